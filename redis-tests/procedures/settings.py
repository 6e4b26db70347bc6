"""The settings that each procedure meets in pairs. A new feature adds one entry to SETTINGS.

The first value of a setting is its default: a row's name may leave it out."""

from certificates import Authority
from cluster import pairs, wait_until
from procedures import users
from procedures.trial import Trial, Value


def give_certificates(trial: Trial) -> None:
    trial.authority = Authority(trial.folder / "certificates")
    trial.options.update(trial.authority.options())


def mode(name: str) -> Value:
    def check(trial: Trial) -> None:
        for node in trial.nodes:
            assert f"redis_mode:{name}\r" in node.call("INFO", "server").decode()
    return Value({"redis_mode": name}, check=check)


def has_arcs(trial: Trial) -> bool:
    return all(pairs(node.call("DYN.SETTINGS"))["placement"] == b"arcs" for node in trial.nodes)


def change_to_arcs(trial: Trial) -> None:
    trial.nodes[0].call("DYN.SETTINGS", "PLACEMENT", "arcs")
    trial.give_options(placement="arcs")
    wait_until(lambda: has_arcs(trial), "all nodes know of the arcs")
    trial.wait_ready()


def check_arcs(trial: Trial) -> None:
    assert has_arcs(trial)
    runs = trial.nodes[0].call("DYN.RING")
    assert len({tuple(nodes) for _, _, nodes in runs}) == len(trial.nodes), runs


SETTINGS = {
    "users": {
        "none": Value(),
        "setuser": Value(establish=users.give_by_command, check=users.check),
        "aclfile": Value(prepare=users.give_file, check=users.check),
    },
    "tls": {
        "secret": Value(),  # the harness gives each node a secret
        "none": Value({"cluster_secret": ""}, fits=lambda row: row["users"] == "none"),
        "certificates": Value({"cluster_secret": "", "tls_cluster": "yes"}, give_certificates),
    },
    "engine": {"lmdb": Value(), "memory": Value({"engine": "memory"})},
    "mode": {
        "both": Value(),
        "standalone": mode("standalone"),
        "cluster": mode("cluster"),
    },
    "placement": {
        "equal": Value(),
        "arcs": Value({"placement": "arcs"}, check=check_arcs),
        "changed": Value({"placement": "equal"}, establish=change_to_arcs, check=check_arcs),
    },
    "nodes": {str(count): Value() for count in (3, 1, 2, 4, 5)},
}
