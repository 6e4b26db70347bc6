"""The mutants of mixed runs, for mutant_table.py. Each breaks a rule of docs/internals/runs.md."""

PLAN = "cluster/api/run_plan.cc"
PIPELINES = "cartwheel-sim", "--pipelines", "--seeds", "100", "--seconds", "10", "--failures", "1"


def story(test: str) -> tuple[str, ...]:
    return "unit_simulation", f"--gtest_filter=Mixed*.{test}"


RUN_MUTANTS = [
    ("runs: a read shares the wave of a later write", PLAN,
     "first + (reads_lead ? 1 : 0)", "first", PIPELINES),
    ("runs: a script counts only for the keys that it names", PLAN,
     "if (command.RunsScript()) {", "if (false) {", PIPELINES),
    ("runs: a strict read before a write runs again", PLAN,
     "if (reads < count) PlanLane();", "",
     story("AReadBeforeAWriteKeepsItsReplyThroughAnElection")),
    ("runs: a strict read without a stored reply fails", "cluster/strict/lane/lane.cc",
     "reply.kind == ReplyKind::kAgain && open_.front().may_repeat", "false",
     story("AReadWithoutAStoredReplyRunsAgainAfterAnElection")),
    ("runs: a script uses a late key although the sums differ",
     "cluster/programs/rounds/confirmation.cc",
     "round.batched.same_slots &= is_replica ? response.same_slots : 0;", "",
     story("TheHomeAsksForALateKeyOnlyIfTheSumsOfItsSlotDiffer")),
    ("runs: a coordinator sends a script's text only once",
     "cluster/programs/in_place/script_texts.h", "known_.clear();", "",
     story("AHomeGetsAScriptsTextAgainAfterItsRestart")),
]
