"""Trial: the ring on which one row of the table is played, and the operator's steps on it."""

import dataclasses
import pathlib
import re
import time
from collections.abc import Callable, Iterable
from typing import Any

from certificates import Authority
from cluster import PATIENT_SECONDS, Cluster, Node, free_ports, pairs, wait_until
from ctl import run_ctl
from disks.small_disk import SmallDisk
from procedures.contents import Contents, Entry, first_entries, string

Step = Callable[["Trial"], None]


def nothing(trial: "Trial") -> None:
    pass


@dataclasses.dataclass
class Value:
    """One value of a setting."""

    options: dict[str, Any] = dataclasses.field(default_factory=dict)  # of each node
    prepare: Step = nothing  # before the first start
    establish: Step = nothing  # once the ring serves
    check: Step = nothing  # before and after the procedure
    fits: Callable[[dict[str, str]], bool] = lambda row: True  # with the row's other values


class Member(Node):
    """A node with a configuration file, which is empty until CONFIG REWRITE."""

    def command(self) -> list[str]:
        file = pathlib.Path(self.log_path).with_suffix(".conf")
        file.touch()
        program, *flags = super().command()
        return [program, str(file), *flags]

    def address(self) -> str:
        return f"127.0.0.1:{self.port}"

    def id(self) -> str:
        """A standalone node has no CLUSTER MYID."""
        return pairs(self.call("DYN.HEALTH"))["id"].decode()

    def ready(self, members: int) -> bool:
        if super().ready(members):
            return True
        time.sleep(0.2)  # with TLS, each look costs the waiting rings two handshakes
        return False

    def call(self, *command: Any) -> Any:
        with self.connect(PATIENT_SECONDS) as client:
            return client.call(*command)


class Trial(Cluster):
    """`nodes` are the members that must serve in the end."""

    def __init__(self, row: dict[str, str], values: list[Value]) -> None:
        super().__init__(0)
        self.row = row
        self.values = values
        self.size = int(row["nodes"])
        self.is_durable = row["engine"] == "lmdb"
        self.folder = pathlib.Path(self.directory)
        self.contents = Contents()
        self.options = {name: given for value in values for name, given in value.options.items()}
        self.authority: Authority | None = None  # with it, clients use TLS
        self.login: tuple[str, ...] = ()
        self.all_nodes: list[Member] = []
        self.disk: SmallDisk | None = None  # if the nodes share one

    def make_node(self, seeds: Iterable[Node] = (), **options: Any) -> Member:
        """Returns a node with the ring's configuration, and does not start it."""
        directory = str(self.folder / f"node{len(self.all_nodes)}")
        node = Member(*free_ports(2), directory, seeds_of(seeds), {**self.options, **options})
        node.login = self.login
        node.tls = self.authority.client() if self.authority else None
        self.all_nodes.append(node)
        return node

    def make_ring(self) -> None:
        self.nodes = [self.make_node() for _ in range(self.size)]
        self.renew_seeds()

    def renew_seeds(self) -> None:
        for node in self.nodes:
            node.seeds = seeds_of(self.nodes) if len(self.nodes) > 1 else ""

    def give_options(self, **options: Any) -> None:
        """They hold for each later start of any node."""
        for given in (self.options, *(node.options for node in self.nodes)):
            given.update(options)

    def set_login(self, *login: str) -> None:
        self.login = login
        for node in self.nodes:
            node.login = login

    def start_all(self) -> None:
        for node in self.nodes:
            node.start()
        self.wait_ready()

    def begin(self, prepare: Step) -> None:
        """Starts the ring, and fills it."""
        for value in self.values:
            value.prepare(self)
        self.make_ring()
        prepare(self)
        self.start_all()
        for value in self.values:
            value.establish(self)
        with self.nodes[-1].connect() as client:
            self.contents.write_programs(client)
        self.write(first_entries())
        self.await_copies()

    def running(self) -> list[Member]:
        return [node for node in self.nodes if node.process is not None]

    def write(self, entries: list[Entry], through: Node | None = None) -> None:
        with (through or self.running()[0]).connect() as client:
            self.contents.write(client, entries)

    def await_copies(self) -> None:
        with self.nodes[0].connect() as client:
            self.contents.await_copies(client)

    def check_reads(self) -> None:
        for node in self.running():
            with node.connect() as client:
                self.contents.check(client)

    def check(self) -> None:
        """All nodes serve, and have all that was promised."""
        self.wait_ready()
        for node in self.nodes:
            self.write([string(f"through:{node.port}", "written")], node)
        self.check_reads()
        self.await_copies()
        with self.nodes[-1].connect() as client:
            self.contents.check_names(client)
        for value in self.values:
            value.check(self)

    def ctl(self, *words: Any, at: Member | None = None, passing: str = "^$") -> None:
        """Runs cartwheelctl. It runs again while its error matches `passing`."""
        flags = ["-p", (at or self.running()[0]).port, "--yes"]
        flags += self.authority.flags() if self.authority else []
        flags += ["--user", self.login[0]] if self.login else []
        environment = {"REDISCLI_AUTH": self.login[1]} if self.login else {}
        errors = []

        def succeeds() -> bool:
            try:
                run_ctl(*flags, *words, environment=environment)
            except AssertionError as error:
                if not re.search(passing, str(error)):
                    raise
                errors.append(str(error))
                return False
            return True
        wait_until(succeeds, lambda: errors[-1])

    def stop_cleanly(self, *nodes: Member) -> None:
        for node in nodes:
            node.process.terminate()
        for node in nodes:
            assert node.wait_end() == 0, f"{node.address()} has not stopped with status 0"

    def restart_each(self, change: Callable[[Member], Any] = lambda node: None) -> None:
        """Restarts the nodes one at a time. `change` runs while a node is stopped."""
        for node in self.nodes:
            if len(self.nodes) > 2:  # a smaller ring can never spare a node
                self.ctl("wait", "--timeout", PATIENT_SECONDS, at=node)
            self.stop_cleanly(node)
            self.note_stop()
            change(node)
            node.start()
            self.wait_ready()
            if len(self.nodes) > 1:
                wait_until(lambda: node.status("may-have-lost") == 0, "the node has caught up")

    def note_stop(self) -> None:
        """With the memory engine, a ring loses its keys and programs when no node runs."""
        if not self.is_durable and not self.running():
            self.contents = Contents()

    def take_down(self, *nodes: Member) -> None:
        """Kills these nodes, and waits until the others have noticed."""
        for node in nodes:
            node.kill()
        for node in self.running():
            wait_until(lambda: sum(pairs(member)["alive"] for member in node.call("DYN.NODES")) ==
                       len(self.running()), f"{node.address()} notices the deaths")

    def lose(self, *nodes: Member, just_after: Callable[[], Any] = lambda: None) -> None:
        """These nodes never return. A key that only they held is lost with them."""
        lost = {node.id().encode() for node in nodes}
        with nodes[0].connect() as client:
            if len(nodes) >= pairs(client.call("DYN.SETTINGS"))["n-in-force"]:
                self.contents.has_script = self.contents.has_library = False
            for entry in list(self.contents.entries.values()):
                client.call("SELECT", entry.db)
                if {replica[0] for replica in client.call("DYN.PREFLIST", entry.key)} <= lost:
                    self.contents.give_up(entry)
        just_after()
        self.take_down(*nodes)
        self.nodes = [node for node in self.nodes if node not in nodes]

    def logs(self) -> str:
        return "".join(f"--- {node.address()}, {pathlib.Path(node.log_path).name}\n" +
                       "".join(node.log().splitlines(keepends=True)[-25:])
                       for node in self.all_nodes if pathlib.Path(node.log_path).exists())

    def stop(self) -> None:
        for node in self.all_nodes:
            node.kill()
        if self.disk:
            self.disk.unmount()
        super().stop()


def seeds_of(nodes: Iterable[Node]) -> str:
    return ",".join(f"127.0.0.1:{node.bus_port}" for node in nodes)
