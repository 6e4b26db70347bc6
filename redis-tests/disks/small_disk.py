"""A file system of a few megabytes that others fill. Only root may mount one."""

import os
import subprocess
import threading


class SmallDisk:
    """A tmpfs at `path`."""

    def __init__(self, path, megabytes):
        self.path = path
        self.filling = None
        self.others = os.path.join(path, "others")
        os.makedirs(path)
        done = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=%dm" % megabytes, "tmpfs", path],
                              capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise PermissionError(done.stderr.strip())

    def fill(self):
        """Takes all free room from now on, including room that becomes free later."""
        self.filling = threading.Event()
        threading.Thread(target=self._keep_full, args=(self.filling,), daemon=True).start()
        while not self.is_full():
            self.filling.wait(0.01)

    def _keep_full(self, stopped):
        with open(self.others, "ab", buffering=0) as others:
            while not stopped.is_set():
                try:
                    while not stopped.is_set():
                        others.write(bytes(1 << 16))
                except OSError:
                    stopped.wait(0.01)

    def is_full(self):
        return os.statvfs(self.path).f_bavail == 0

    def make_room(self):
        self.filling.set()
        os.truncate(self.others, 0)

    def unmount(self):
        """Stop the nodes first: one whose directory vanishes ends with a failure."""
        if self.filling is not None:
            self.filling.set()
        subprocess.run(["umount", "--lazy", self.path], check=True)


def may_mount(scratch):
    try:
        SmallDisk(os.path.join(scratch, "probe"), 1).unmount()
    except (OSError, subprocess.SubprocessError):
        return False
    return True
