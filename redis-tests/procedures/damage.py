"""Procedures for full and damaged disks, and for copies of a directory: docs/operating.md."""

import functools
import os
import pathlib
import shutil
import tempfile

import speed
from cluster import wait_until
from disks.small_disk import SmallDisk, may_mount
from procedures.backups import back_up
from procedures.contents import string
from procedures.members import wipe_and_replace
from procedures.procedure import WITH_A_SPARE, procedure
from procedures.restarts import miss_writes
from procedures.trial import Member, Trial


@functools.cache
def lacks_mounts() -> str:
    with tempfile.TemporaryDirectory() as scratch:
        return "" if may_mount(scratch) else "the right to mount a file system"


def use_small_disk(trial: Trial) -> None:
    """All nodes share it."""
    trial.disk = SmallDisk(str(trial.folder / "disk"), 200 * trial.size)
    for node in trial.nodes:
        node.directory = os.path.join(trial.disk.path, os.path.basename(node.directory))


def write_until_refused(trial: Trial) -> None:
    def write() -> str:
        key = f"filler:{len(trial.contents.in_doubt)}"
        trial.contents.in_doubt.add((0, key))
        return str(client.ask("SET", key, bytes(2 << 20)))

    with trial.nodes[0].connect() as client:
        while write() == "OK":  # the disk bounds this, and not the machine's speed
            pass
        wait_until(lambda: write().startswith("MISCONF "), "the full disk refuses values")


def await_writes(trial: Trial) -> None:
    for node in trial.nodes:
        wait_until(lambda: b"aof_last_write_status:ok" in node.call("INFO", "persistence"),
                   f"{node.address()} has room")
    for node in trial.nodes:  # it learns of its peers' room from their next pings
        with node.connect() as client:
            wait_until(lambda: client.ask("SET", "probe", "") == "OK", f"{node.address()} writes")
            client.call("DEL", "probe")


@procedure(use_small_disk, lacks_mounts, engine="lmdb")
def free_a_full_disk(trial: Trial) -> None:
    """A full ring serves reads, gives a backup, and can stop and start."""
    trial.disk.fill()  # others take all free room once
    trial.disk.filling.set()
    write_until_refused(trial)
    trial.check_reads()
    back_up(trial)
    trial.stop_cleanly(*trial.nodes)
    trial.start_all()
    trial.check_reads()
    trial.disk.make_room()
    await_writes(trial)


def flush_and_restore(trial: Trial, file: str) -> None:
    write_until_refused(trial)
    trial.nodes[0].call("FLUSHALL")
    with speed.within("until a flushed ring has room", 10):
        await_writes(trial)
    trial.contents.in_doubt.clear()
    trial.ctl("restore", file)


@procedure(use_small_disk, lacks_mounts, engine="lmdb")
def flush_a_full_disk(trial: Trial) -> None:
    """The ring's own keys have filled the disk."""
    flush_and_restore(trial, back_up(trial))


@procedure(use_small_disk, lacks_mounts, engine="lmdb")
def flush_a_disk_that_others_filled(trial: Trial) -> None:
    file = back_up(trial)
    for number in range(40):
        trial.nodes[0].call("SET", f"ballast:{number}", bytes(500_000))
    trial.stop_cleanly(*trial.nodes)  # the checkpoint moves the ballast into the tree
    trial.start_all()
    for node in trial.nodes:  # no flush gives back the room of a spare segment that was never made
        wait_until(lambda: b"cartwheel_checkpoints:0\r" not in node.call("INFO", "everything"),
                   f"{node.address()} has made its log")
    trial.disk.fill()
    trial.disk.filling.set()
    flush_and_restore(trial, file)


def start_once_with_recover(trial: Trial, node: Member) -> None:
    node.options["recover"] = "yes"
    node.start()
    trial.wait_ready()
    del node.options["recover"]
    trial.check()
    trial.stop_cleanly(node)
    node.start()


@procedure(engine="lmdb", nodes="1 " + WITH_A_SPARE)
def lose_a_control_file(trial: Trial) -> None:
    node = trial.nodes[0]
    old_id = node.id()
    trial.stop_cleanly(node)
    os.remove(os.path.join(node.directory, "node.1"))
    node.start()
    assert node.wait_end() == 1
    if trial.size == 1:
        start_once_with_recover(trial, node)
    else:
        wipe_and_replace(trial, node, old_id)


@procedure(engine="lmdb", nodes="1", users="none aclfile")
def lose_both_control_files(trial: Trial) -> None:
    """They take the users with them, so these must come from the configuration."""
    node = trial.nodes[0]
    trial.stop_cleanly(node)
    for name in ("node.0", "node.1"):
        os.remove(os.path.join(node.directory, name))
    start_once_with_recover(trial, node)


@procedure(engine="lmdb")
def skip_a_bad_log_record(trial: Trial) -> None:
    victim = string("victim", "the value of the damaged record")
    node = trial.in_order_of(victim.key)[0]
    for entry in (victim, string("later", "v")):
        with node.connect() as client:
            trial.contents.write(client, [entry])
            client.call("WAITAOF", 1, min(trial.size, 3) - 1, 0)
    node.kill()
    for segment in pathlib.Path(node.directory, "store").glob("log-*"):
        with open(segment, "r+b") as file:
            if (offset := file.read(4 << 20).find(b"of the damaged")) >= 0:
                file.seek(offset)
                file.write(b"!")
    if trial.size == 1:
        trial.contents.give_up(victim)
    start_once_with_recover(trial, node)


@procedure(engine="lmdb")
def go_back_to_a_copy(trial: Trial) -> None:
    """The other nodes repair a copy that has missed writes."""
    node = trial.nodes[0]
    copy = str(trial.folder / "copy")
    trial.stop_cleanly(node)
    shutil.copytree(node.directory, copy)
    if trial.size > 1:
        node.start()
        trial.wait_ready()
        miss_writes(trial)
        trial.await_copies()
        trial.stop_cleanly(node)
    node.directory = copy
    node.start()
