"""Procedures that change the members of a ring: docs/operating.md, sites.md and cache.md."""

import shutil

from cluster import wait_until
from procedures.contents import string
from procedures.procedure import SEVERAL, WITH_A_SPARE, procedure
from procedures.trial import Member, Trial

# A removal fails with these for up to `node-timeout`.
STILL_HEARD = "still runs|is still heard"
STILL_COUNTED = "NOQUORUM a change of the ring needs"


def start_alone(trial: Trial) -> Member:
    """Starts a node without seeds. It has only the users of its configuration."""
    node = trial.make_node()
    if "aclfile" not in node.options:
        node.login = ()
    node.start()
    wait_until(node.serves, "the new node runs alone")
    node.login = trial.login
    return node


def add_with_seeds(trial: Trial) -> None:
    node = trial.make_node(trial.nodes)
    trial.nodes.append(node)
    node.start()


def wipe_and_replace(trial: Trial, node: Member, old_id: str) -> None:
    shutil.rmtree(node.directory)
    node.options["replace"] = old_id
    node.start()
    trial.wait_ready()
    assert node.id() != old_id
    trial.ctl("repair")


@procedure()
def add_by_seeds(trial: Trial) -> None:
    trial.ctl("plan", "join")
    add_with_seeds(trial)


@procedure(nodes=WITH_A_SPARE)
def change_copies(trial: Trial) -> None:
    trial.ctl("sites", "copies", "default", 1)
    trial.write([string("with-one-copy", "written")])
    trial.check_reads()
    trial.ctl("sites", "copies", "default", 3)


@procedure()
def add_small_site(trial: Trial) -> None:
    far = trial.make_node(trial.nodes, site="far")
    far.start()
    trial.ctl("sites", "copies", "far", 1, passing="names no site")
    wait_until(lambda: far.ready(len(trial.nodes) + 1), far.log)
    with far.connect() as client:
        trial.contents.check(client)
    trial.write([string("from-afar", "written")], far)
    trial.ctl("sites", "remove", "far")
    assert far.wait_end() == 0


@procedure()
def add_by_join(trial: Trial) -> None:
    node = start_alone(trial)
    trial.ctl("join", node.address())
    trial.nodes.append(node)


@procedure(nodes=SEVERAL)
def retire(trial: Trial) -> None:
    leaver = trial.nodes.pop(0)
    trial.ctl("leave", leaver.address())
    assert leaver.wait_end() == 0


@procedure(nodes=WITH_A_SPARE)
def replace_by_ctl(trial: Trial) -> None:
    lost = trial.nodes[0]
    trial.lose(lost)
    node = start_alone(trial)
    trial.ctl("replace", lost.address(), node.address(), passing=STILL_HEARD)
    trial.nodes.append(node)
    trial.ctl("repair")


@procedure(nodes=WITH_A_SPARE)
def replace_at_its_address(trial: Trial) -> None:
    node = trial.nodes[0]
    old_id = node.id()
    trial.take_down(node)
    wipe_and_replace(trial, node, old_id)


def give_each_one_partition(trial: Trial) -> None:
    trial.give_options(partitions=trial.size)


@procedure(give_each_one_partition, nodes="4")
def replace_in_a_full_ring(trial: Trial) -> None:
    replace_at_its_address(trial)
    replace_by_ctl(trial)


@procedure(engine="memory", nodes=WITH_A_SPARE)
def return_with_an_empty_directory(trial: Trial) -> None:
    node = trial.nodes[0]
    trial.take_down(node)
    shutil.rmtree(node.directory)
    node.start()


@procedure(nodes=WITH_A_SPARE)
def remove(trial: Trial) -> None:
    lost = trial.nodes[0]
    trial.lose(lost)
    trial.ctl("remove", lost.address(), passing=STILL_HEARD)


def remove_by_force(trial: Trial, lost: list[Member]) -> None:
    """The new ring must serve, and take a new node."""
    trial.ctl("remove", *(node.address() for node in lost), "--force", passing=STILL_COUNTED)
    trial.check()
    add_with_seeds(trial)


@procedure(nodes=SEVERAL)
def force_with_one_survivor(trial: Trial) -> None:
    lost = trial.nodes[:-1]
    trial.lose(*lost)
    remove_by_force(trial, lost)


@procedure(nodes="4 5")
def force_with_two_survivors(trial: Trial) -> None:
    lost = trial.nodes[:-2]
    trial.lose(*lost)
    remove_by_force(trial, lost)


def keep_fewer_copies_than_nodes(trial: Trial) -> None:
    """Otherwise a leave moves no data, and may end before the others are lost."""
    copies = min(3, trial.size - 1)
    trial.give_options(n=copies, r=min(2, copies), w=min(2, copies))


@procedure(keep_fewer_copies_than_nodes, nodes=SEVERAL)
def leaver_outlives_the_rest(trial: Trial) -> None:
    load = [string(f"{{load}}{number}", "x" * 30_000) for number in range(50)]
    trial.write(load)
    trial.await_copies()
    leaver, *lost = trial.in_order_of("load")
    for node in trial.nodes:
        node.call("CONFIG", "SET", "transfer-rate", "1kb")
    trial.lose(*lost, just_after=lambda: leaver.call("DYN.LEAVE"))
    leaver.call("CONFIG", "SET", "transfer-rate", "64mb")
    remove_by_force(trial, lost)
