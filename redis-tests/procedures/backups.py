"""Procedures that take a backup and bring it back: docs/backup.md and layout.md."""

import os
import pathlib
import shutil

from cluster import pairs, wait_until
from procedures.procedure import WITH_A_SPARE, procedure
from procedures.trial import Trial


def back_up(trial: Trial) -> pathlib.Path:
    file = trial.folder / "backup.rdb"
    trial.ctl("backup", file)
    return file


def flush_and_restore(trial: Trial, file: pathlib.Path) -> None:
    node = trial.running()[0]
    node.call("FLUSHALL")
    node.call("FUNCTION", "FLUSH")
    assert node.call("EXISTS", "a:string", "large:list") == 0
    trial.ctl("restore", file)


@procedure()
def back_up_and_restore(trial: Trial) -> None:
    flush_and_restore(trial, back_up(trial))


@procedure()
def change_layouts_with_data(trial: Trial) -> None:
    file = back_up(trial)
    for db, layout in enumerate(("together", "spread")):
        trial.ctl("layout", db, layout, "--flush")
        trial.ctl("restore", file, "--db", db)
        for node in trial.nodes:
            assert pairs(node.call("DYN.LAYOUT")[db])["layout"] == layout.encode()


@procedure()
def start_a_new_ring_from_a_backup(trial: Trial) -> None:
    old = trial.nodes[-1]
    old.call("SAVE")
    trial.stop_cleanly(*trial.nodes)
    trial.contents.has_script = False  # a backup has no scripts, and no users
    if "aclfile" not in trial.options:
        trial.set_login()
    trial.make_ring()
    os.mkdir(trial.nodes[0].directory)
    shutil.copy(os.path.join(old.directory, "dump.rdb"), trial.nodes[0].directory)
    trial.start_all()
    for value in trial.values:
        value.establish(trial)


@procedure(nodes=WITH_A_SPARE)
def back_up_without_a_node(trial: Trial) -> None:
    away = trial.nodes[0]
    trial.take_down(away)
    file = back_up(trial)
    away.start()
    trial.wait_ready()
    flush_and_restore(trial, file)


@procedure(engine="lmdb")
def back_up_after_a_power_loss(trial: Trial) -> None:
    """Without `store/run`, a node starts as after a reboot. One stays away, if the ring can spare
    it."""
    for node in trial.nodes:
        node.kill()
        os.remove(os.path.join(node.directory, "store", "run"))
    away = trial.nodes[:1] if trial.size > 2 else []
    for node in trial.nodes[len(away):]:
        node.start()
    for node in trial.running():
        wait_until(node.serves, "a read")  # one only: each may wait for `replica-timeout`
    file = back_up(trial)
    for node in away:
        node.start()
    trial.wait_ready()
    flush_and_restore(trial, file)
