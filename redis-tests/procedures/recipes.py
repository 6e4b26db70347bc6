"""Each recipe restarts node by node: docs/recipe-cache.md, recipe-queue.md and recipe-store.md."""

from cluster import PATIENT_SECONDS
from procedures.contents import deleted, string
from procedures.procedure import WITH_A_SPARE, procedure
from procedures.trial import Step, Trial
from recipe_pages import options_of


def follow(recipe: str) -> Step:
    return lambda trial: trial.give_options(**options_of(recipe))


def restart_while_serving(trial: Trial) -> None:
    """While each node is away, the others show all keys, and take writes."""
    for number, node in enumerate(trial.nodes):
        trial.ctl("wait", "--timeout", PATIENT_SECONDS, at=node)
        trial.stop_cleanly(node)
        trial.write([string(f"app:{number}", "changed"), string(f"away:{number}", "new"),
                     deleted(f"app:{7 - number}")])
        trial.check_reads()
        node.start()
        trial.wait_ready()
    trial.ctl("wait", "--timeout", PATIENT_SECONDS, at=trial.nodes[0])


@procedure(follow("cache"), engine="memory", mode="both", nodes="3 4")
def restart_the_cache_recipe(trial: Trial) -> None:
    restart_while_serving(trial)


@procedure(follow("queue"), engine="lmdb", mode="standalone", nodes=WITH_A_SPARE)
def restart_the_queue_recipe(trial: Trial) -> None:
    restart_while_serving(trial)


@procedure(follow("store"), engine="lmdb", mode="both", nodes=WITH_A_SPARE)
def restart_the_store_recipe(trial: Trial) -> None:
    restart_while_serving(trial)
