"""Machines for tests: network namespaces, each with a cable to one switch.

The namespaces have no names, and the switch has its own. So tests run side by side, and change
nothing on the host. A namespace ends with its last process, and that ends with the test's process.

A namespace belongs to a thread. Sockets and processes stay in the one where they were made."""

import contextlib
import ctypes
import os
import shutil
import subprocess
from collections.abc import Iterator, Mapping
from typing import Any, Optional

CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)
OWN_NAMESPACE = "/proc/thread-self/ns/net"
# A user's PATH may lack the folders of `ip` and `nft`.
PATH = os.environ.get("PATH", "") + ":/usr/sbin:/sbin"
ENDS_WITH_PARENT = ["setpriv", "--pdeathsig", "KILL"]
# A daemon that caches names would answer for the host.
OWN_ETC = """set -e
for file in "$0"/*; do mount --bind "$file" "/etc/${file##*/}"; done
[ ! -d /run/nscd ] || mount -t tmpfs tmpfs /run/nscd
exec "$@"
"""
# ARP still passes a cut. Otherwise the sender would learn that the host is unreachable.
SWITCH_RULES = """
table bridge cuts {
  chain forward { type filter hook forward priority 0; }
}"""
NAT_RULES = """
table ip nat {
  chain inward { type nat hook prerouting priority -100; %s }
  chain outward { type nat hook postrouting priority 100; oifname eth0 masquerade; }
}"""


def _check(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


@contextlib.contextmanager
def _returning() -> Iterator[None]:
    """After the block, the thread is in its present namespace again."""
    with open(OWN_NAMESPACE, "rb") as before:
        try:
            yield
        finally:
            LIBC.setns(before.fileno(), CLONE_NEWNET)


class Namespace:
    def __init__(self) -> None:
        with _returning():
            _check(LIBC.unshare(CLONE_NEWNET))
            self._descriptor = os.open(OWN_NAMESPACE, os.O_RDONLY)
        self.path = "/proc/%d/fd/%d" % (os.getpid(), self._descriptor)

    def close(self) -> None:
        os.close(self._descriptor)

    @contextlib.contextmanager
    def inside(self) -> Iterator[None]:
        with _returning():
            _check(LIBC.setns(self._descriptor, CLONE_NEWNET))
            yield

    def _feed(self, command: list[str], text: str) -> None:
        with self.inside():
            done = subprocess.run(command, input=text, capture_output=True, text=True, check=False,
                                  env={"PATH": PATH})
        if done.returncode != 0:
            raise OSError("%s: %s" % (command[0], done.stderr.strip()))

    def ip(self, *lines: str) -> None:
        self._feed(["ip", "-batch", "-"], "\n".join(lines) + "\n")

    def nft(self, *lines: str) -> None:
        self._feed(["nft", "-f", "-"], "\n".join(lines) + "\n")


class Machine(Namespace):
    """Its `address` is that of eth0. It has its own hosts and resolv.conf."""

    def __init__(self, directory: str, cable: str, address: str) -> None:
        super().__init__()
        self.cable = cable
        self.address = address
        self.address6 = ""
        self._etc = os.path.join(directory, "etc-" + cable)
        self._processes: list["subprocess.Popen[bytes]"] = []
        os.mkdir(self._etc)
        self._write("hosts", "127.0.0.1 localhost\n::1 localhost\n")
        self._write("nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n")
        self._write("host.conf", "multi on\n")
        self.use_name_servers()

    def _write(self, name: str, text: str) -> None:
        if os.path.exists("/etc/" + name):
            with open(os.path.join(self._etc, name), "w", encoding="ascii") as file:
                file.write(text)

    def use_name_servers(self, *addresses: str) -> None:
        """Holds at once, also for running programs."""
        self._write("resolv.conf", "".join("nameserver %s\n" % one for one in addresses))

    def add_ipv6(self) -> None:
        self.address6 = "2001:db8::" + self.address.rpartition(".")[2]
        self.ip("address add %s/64 dev eth0 nodad" % self.address6)

    def start(self, command: list[str], **how: Any) -> "subprocess.Popen[bytes]":
        """Takes the arguments of Popen. The process is killed when the calling thread ends."""
        how.setdefault("stdin", subprocess.DEVNULL)
        with self.inside():
            process: "subprocess.Popen[bytes]" = subprocess.Popen(
                [*ENDS_WITH_PARENT, "unshare", "--mount", "--propagation", "private",
                 "sh", "-c", OWN_ETC, self._etc, *command], **how)
        self._processes.append(process)
        return process

    def close(self) -> None:
        for process in self._processes:
            process.kill()
            process.wait()
        super().close()


class Network:
    """A switch for 192.0.2.0/24. It keeps the machines' files in `directory`."""

    def __init__(self, directory: str) -> None:
        self._directory = directory
        self._machines: list[Machine] = []
        self._switch = Namespace()
        self._switch.ip("link add name switch type bridge mcast_snooping 0", "link set switch up")
        self._switch.nft(SWITCH_RULES)

    def close(self) -> None:
        for machine in self._machines:
            machine.close()
        self._switch.close()

    def _wire(self, other_end: Namespace, address: str) -> Machine:
        machine = Machine(self._directory, "cable%d" % len(self._machines), address)
        self._machines.append(machine)
        other_end.ip("link add name %s type veth peer name eth0 netns %s"
                     % (machine.cable, machine.path), "link set %s up" % machine.cable)
        machine.ip("link set lo up", "address add %s/24 dev eth0" % address, "link set eth0 up")
        return machine

    def machine(self, number: Optional[int] = None) -> Machine:
        """A new machine at 192.0.2.`number`. By default it gets an address that none has had."""
        machine = self._wire(self._switch, "192.0.2.%d" % (number or 101 + len(self._machines)))
        self.plug(machine)
        return machine

    def behind(self, router: Machine, ports: Mapping[int, int]) -> Machine:
        """A new machine at 10.0.0.2. The router maps each of its `ports` to one of that machine."""
        machine = self._wire(router, "10.0.0.2")
        router.ip("address add 10.0.0.1/24 dev " + machine.cable)
        machine.ip("route add default via 10.0.0.1")
        with router.inside(), open("/proc/sys/net/ipv4/ip_forward", "w", encoding="ascii") as flag:
            flag.write("1")
        router.nft(NAT_RULES % " ".join("iifname eth0 tcp dport %d dnat to 10.0.0.2:%d;" % pair
                                        for pair in ports.items()))
        return machine

    def unplug(self, machine: Machine) -> None:
        """The machine vanishes. Its own interface stays up."""
        self._switch.ip("link set %s nomaster" % machine.cable)

    def plug(self, machine: Machine) -> None:
        self._switch.ip("link set %s master switch" % machine.cable)

    def _drop(self, source: Machine, target: Machine, what: str) -> None:
        self._switch.nft("add rule bridge cuts forward iifname %s oifname %s %s drop"
                         % (source.cable, target.cable, what))

    def cut(self, source: Machine, target: Machine) -> None:
        """Packets in this direction get lost, and nobody is told."""
        self._drop(source, target, "meta l4proto { tcp, udp }")

    def cut_both(self, one: Machine, other: Machine) -> None:
        self.cut(one, other)
        self.cut(other, one)

    def block(self, source: Machine, target: Machine, port: int) -> None:
        """As a firewall: silences connections to that port. Those from `target` still work."""
        self._drop(source, target, "tcp dport %d" % port)

    def heal(self) -> None:
        """Ends all cuts and blocks."""
        self._switch.nft("flush chain bridge cuts forward")


def why_no_machines(scratch: str) -> str:
    """Empty if this process can make machines."""
    if os.geteuid() != 0:
        return "only root can make network namespaces"
    for program in ("ip", "nft", "setpriv", "unshare"):
        if not shutil.which(program, path=PATH):
            return "`%s` is not installed" % program
    try:
        with contextlib.closing(Network(scratch)) as network:
            machine = network.machine()
            machine.add_ipv6()
            if network.behind(machine, {}).start(["true"]).wait() != 0:
                return "a machine cannot have its own files in /etc"
    except OSError as error:
        return "network namespaces do not work here: %s" % error
    return ""
