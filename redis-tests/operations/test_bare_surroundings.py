"""The programs work with closed standard descriptors, and in a pod whose root is read-only."""

import os
import pathlib
import re
import subprocess
import unittest

from cluster import PATIENT_SECONDS, ROOT, Cluster
from ctl import CTL, run_ctl

CLOSINGS = "<&-", ">&-", "2>&-", "<&- >&- 2>&-"


def with_closed(closing, *words):
    return ["sh", "-c", f'exec "$@" {closing}', "sh", *map(str, words)]


class BareSurroundings(unittest.TestCase):
    def test_the_tool_fails_only_if_it_needs_a_closed_descriptor(self):
        def run(closing, *words):
            done = subprocess.run(with_closed(closing, CTL, "-p", ring.nodes[0].port, *words),
                                  capture_output=True, text=True, timeout=PATIENT_SECONDS)
            return f"{done.returncode} {done.stderr}"

        with Cluster(1) as ring:
            for number, closing in enumerate(CLOSINGS):
                backup = f"{ring.directory}/{number}.rdb"
                for words in ("status",), ("backup", backup), ("restore", backup):
                    self.assertRegex(run(closing, *words), "^0 ", (closing, words))
            self.assertRegex(run(">&-", "backup", "-"), "(?s)^1 .*cannot write to standard output")
            self.assertRegex(run("<&-", "restore", "-"), "(?s)^1 .*cannot read standard input")

    def test_no_file_of_a_node_gets_a_closed_descriptor(self):
        ring = Cluster(1)
        self.addCleanup(ring.stop)
        [node] = ring.nodes
        for starts, closing in enumerate(CLOSINGS, 1):
            node.process = subprocess.Popen(
                with_closed(closing, *node.command()), stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            ring.wait_ready()
            for standard in range(3):
                self.assertEqual(os.readlink(f"/proc/{node.process.pid}/fd/{standard}"), os.devnull)
            with node.connect() as client:
                self.assertEqual(client.call("INCR", "starts"), starts)
            self.assertEqual(node.stop(), 0)

    def test_the_pod_has_a_writable_volume_for_the_spool(self):
        manifest = pathlib.Path(ROOT, "deploy/kubernetes.yaml").read_text()
        for command in "restore", "import":
            [spool] = re.findall(r"\(default (/\S+)\)", run_ctl(command, "--help").stdout)
            self.assertRegex(
                manifest, rf"(?s)name: (\w+), mountPath: {spool}}}.*- name: \1\s+emptyDir: {{}}")


if __name__ == "__main__":
    unittest.main()
