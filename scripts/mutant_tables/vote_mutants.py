"""The mutants of votes and transactions, for mutant_table.py. Each breaks a rule of
docs/internals/votes.md or across.md."""

VOTES = "cluster/programs/rounds/votes.cc"
VOTER = "cluster/programs/votes/voter.cc"
VOIDS = "cluster/programs/votes/voids.cc"
ATTEMPT = "cluster/programs/across/attempt.cc"
PARTICIPANT = "cluster/programs/across/participant.cc"
RACES = ("cartwheel-sim", "--races", "--no-strict", "--seed", "0", "--seeds", "400",
         "--seconds", "10", "--failures", "1")
ACROSS = (*RACES, "--across")


def story(test: str) -> tuple[str, ...]:
    return "unit_simulation", f"--gtest_filter=*{test}*"


VOTE_MUTANTS = [
    ("votes: a peer checks nothing", VOTER,
     "if (unseen != 0) return Vote::kUnseen;", "", RACES),
    ("votes: a home votes on keys that it holds", VOTER,
     "if (context_->holds.IsHeld(place)) return Vote::kHeld;", "", RACES),
    ("votes: a home mints a write of a held key", "cluster/quorum/replica_service.cc",
     "  if (!context_->waits.MayWrite(step, from, request, {&place, 1})) return;\n", "", RACES),
    ("votes: a peer takes a denied name", VOTER,
     "if (!denied->empty()) return Vote::kDenied;", "", RACES),
    ("votes: a peer takes a round that lacks a flush", VOTER,
     " || request.epoch < context_->epoch()", "", story("LetsNoProgramBuildOnAReplacedValue")),
    ("votes: a round in doubt is dropped", VOTES,
     "if (round.writes.empty()) return Lose(step, op);", "return Lose(step, op);",
     story("LeaveNoTraceAtTheSilentPeer")),
    ("votes: a void ignores the round's dots", VOIDS,
     "  if (HasDotsOf(doubtful)) return Next::kRoundHasWon;\n", "", RACES),
    ("votes: a single receipt stays where it is", VOTER,
     "if (is_known) return {};", "return {};", story("TheOnlyVoterHandsTheRoundOn")),
    ("votes: a round runs on young siblings", "cluster/replica/unreplaced.cc",
     "if (object.siblings.size() + (HasCollection(object) ? 1 : 0) < 2) return false;",
     "return false;", RACES),
    ("votes: both sides of a split decide", "cluster/programs/rounds/round_checks.cc",
     "!LacksMajority(*op) || ", "true || ", story("BothSidesOfASplitTakeWrites")),
    ("votes: a node that was cut off trusts its fallbacks at once",
     "cluster/quorum/operations/operation_table.cc", "now.mono_us >= until_us ||", "true ||",
     RACES),
    ("across: a promise keeps no key", PARTICIPANT,
     "  context_->holds.Promise(*places);\n", "", ACROSS),
    ("across: the coordinator asks no judge", ATTEMPT,
     "if (head_.judges[0] == 0) return Commit(step, 0);", "return Commit(step, 0);",
     story("StruckTransaction")),
    ("across: one abort decides", PARTICIPANT,
     "  if (!verdict.is_final && !HaveAllAborted(open.head, open.aborting)) return;\n", "", ACROSS),
    ("across: nobody settles", PARTICIPANT,
     "!IsDeserted(step, open, may_doubt)) continue;", "(may_doubt || true)) continue;",
     story("StruckTransaction")),
    ("across: a changed watched key stops only its slot", ATTEMPT,
     "if (is_sound && !part->HasRun())", "if (false)", story("AChangedWatchedKey")),
    ("across: a backup freezes nothing", PARTICIPANT,
     "    if (gate.before_commit) gate.before_commit(step.now);\n", "",
     story("TearsNoTransferAcrossSlots")),
]
