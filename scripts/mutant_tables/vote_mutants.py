"""The mutants of votes and transactions, for mutant_table.py. Each breaks a rule of
docs/internals/votes.md or across.md."""

VOTES = "cluster/programs/rounds/votes.cc"
PART_VOTES = "cluster/programs/rounds/part_votes.cc"
VOTER = "cluster/programs/votes/voter.cc"
VOIDS = "cluster/programs/votes/voids.cc"
INQUIRY = "cluster/programs/shared/inquiry.cc"
SERVICE = "cluster/quorum/replica_service.cc"
ROUND_SERVICE = "cluster/quorum/replica_service_rounds.cc"
ATTEMPT = "cluster/programs/across/attempt.cc"
PARTICIPANT = "cluster/programs/across/participant.cc"
PART_ROUNDS = "cluster/programs/across/part_rounds.cc"


def races(first: int, count: int, *flags: str) -> tuple[str, ...]:
    """A seed's remainder by 8 chooses its fault."""
    return ("cartwheel-sim", "--races", "--no-strict", *flags, "--seed", str(first),
            "--seeds", str(count), "--seconds", "10", "--failures", "1")


def story(test: str) -> tuple[str, ...]:
    return "unit_simulation", "--gtest_fail_fast", f"--gtest_filter=*{test}*"


RACES = races(1, 7)
ACROSS = races(515, 5, "--across")
STRUCK = story("StruckTransaction")

VOTE_MUTANTS = [
    ("votes: a peer checks nothing", VOTER,
     "if (unseen != 0) return Vote::kUnseen;", "", RACES),
    ("votes: a peer checks only the written keys", VOTER,
     "if (head->hash == base.hash) continue;",
     "if (head->hash == base.hash || !request.writes.contains(base.key.bytes)) continue;",
     story("ChecksTheKeysThatARoundOnlyReads")),
    ("votes: a yes counts without the base", VOTER,
     "stored.after ? StillLacked() : std::string();", "std::string();",
     story("OutlivesItOnceItIsRead")),
    ("votes: a home stores its round first", VOTES,
     "  round.ballot.epoch = context_->epoch();\n",
     "  round.ballot.epoch = context_->epoch();\n"
     "  (void)round.ballot.unstored.Store(context_, step.now);\n", RACES),
    ("votes: a home votes on keys that it holds", VOTER,
     "if (context_->holds.IsHeld(place)) return Vote::kHeld;", "", RACES),
    ("votes: a home mints a write of a held key", SERVICE,
     "  if (!context_->waits.MayWrite(step, from, request, {&place, 1})) return;\n", "", RACES),
    ("votes: a home reports on a write of a held key", SERVICE,
     "request.wants_report && !context_->waits.MayWrite(", "false && !context_->waits.MayWrite(",
     story("IsNoCopyOfASetWhileItHoldsTheKey")),
    ("votes: a peer forgets its verdicts", VOTER,
     "if (judged_.contains(name)) return false;", "", story("JudgesARepeatedRequestOnce")),
    ("votes: a refusal reserves nothing", VOTER,
     "(response.vote == Vote::kUnseen && request.reserves)", "false", story("StarvesNoProgram")),
    ("votes: a peer takes a denied name", VOTER,
     "if (!denied->empty()) return Vote::kDenied;", "", RACES),
    ("votes: a peer takes a round that lacks a flush", VOTER,
     " || request.epoch < context_->epoch()", "", story("LetsNoProgramBuildOnAReplacedValue")),
    ("votes: a round in doubt is dropped", VOTES,
     "if (round.writes.empty()) return Lose(step, op);", "return Lose(step, op);",
     story("LeaveNoTraceAtTheSilentPeer")),
    ("votes: a round in doubt waits", VOTES,
     "return Follow(step, op, voids_.Begin(step, op));", "return Tally::kOpen;",
     story("LeaveNoTraceAtTheSilentPeer")),
    ("votes: a void ignores the round's dots", VOIDS,
     "  if (HasDotsOf(doubtful)) return Next::kRoundHasWon;\n", "", RACES),
    ("votes: a void runs on young siblings", VOIDS,
     "operations_->AwaitsSecondVersion(op, present.object, step.now)", "false",
     story("DelayAVoid")),
    ("votes: a round runs on young siblings", "cluster/replica/unreplaced.cc",
     "if (object.siblings.size() + (HasCollection(object) ? 1 : 0) < 2) return false;",
     "return false;", story("DelayARound")),
    ("votes: a single receipt stays where it is", VOTER,
     "if (is_known) return {};", "return {};", story("TheOnlyVoterHandsTheRoundOn")),
    ("votes: a coordinator ignores a void", INQUIRY,
     "  if (program.is_voided) return Verdict::kNeverRuns;\n", "",
     story("AVoidedProgramGoesAgainIfItsHomeDies")),
    ("votes: a witness denies what it may have forgotten", INQUIRY,
     "if (remembers && response.placement", "if (response.placement",
     story("AWitnessThatHasRestartedDeniesNothing")),
    ("votes: a peer that has lost writes votes at once", VOTER,
     "!request.is_confirmed && context_->IsBehind(place.slot)", "false",
     story("HasLostWritesOutvotesNobody")),
    ("votes: a home that has just started confirms nothing", VOTES,
     "  if (!context_->MintsPlain(slot) || context_->IsBehind(slot)) return true;\n",
     "  return false;\n", story("HasJustStartedHearsBothPeers")),
    ("votes: a home that gives a vote up goes on as before", VOTES,
     "  Abandon(step);\n  return Tally::kUnknown;", "  return Tally::kUnknown;",
     story("UsesItsDotsNoMore")),
    ("votes: both sides of a split decide", "cluster/programs/rounds/round_checks.cc",
     "!LacksMajority(*op) || ", "true || ", story("BothSidesOfASplitTakeWrites")),
    ("votes: a node that was cut off trusts its fallbacks at once",
     "cluster/quorum/operations/operation_table.cc", "now.mono_us >= until_us ||", "true ||",
     races(13, 1)),
    ("across: a call loses the place of its hold", PART_ROUNDS,
     "AppendOrFollow(slot, request.replaces, op);", "Append(slot, op);",
     story("AHoldKeepsProgramsOff")),
    ("across: a hold never lapses", ATTEMPT,
     "  const int64_t still_us = now_us - moved_us_;\n",
     "  if (phase_ == Phase::kHolding) Allow(step, 0);\n"
     "  const int64_t still_us = now_us - moved_us_;\n", story("AHoldWithoutItsCallLapses")),
    ("across: transactions wait in any order", PART_ROUNDS,
     "!status && !request.may_wait &&", "false &&", story("TwoNeverWaitForEachOther")),
    ("across: a promise keeps no key", PARTICIPANT,
     "  context_->holds.Promise(*places);\n", "", ACROSS),
    ("across: a promise keeps no key that is only read", PARTICIPANT,
     "  context_->holds.Promise(*places);\n",
     "  if (!request.writes.empty()) context_->holds.Promise(*places);\n", ACROSS),
    ("across: a peer promises in spite of an unseen write", VOTER,
     "if (unseen != 0) return", "if (unseen != 0 && request.transaction.id == 0) return", ACROSS),
    ("across: a home takes a key that it has promised", VOTES,
     "if (context_->holds.has_promises() &&", "if (false &&", ACROSS),
    ("across: a promise counts without the base", PART_VOTES,
     "!ballot.is_confirmed && !voters.AreEnough(with_bases)", "false",
     story("OutlivesTheOnlyNodeThatHadIt")),
    ("across: a home needs no promise", VOTES,
     "if (!round.is_voted) return CountPromises(step, op);",
     "if (is_part) round.is_voted = false;\n  if (!round.is_voted) return CountPromises(step, op);",
     ACROSS),
    ("across: a home that only reads needs no promise", VOTES,
     "if (!round.is_voted) return CountPromises(step, op);",
     "if (is_part && round.writes.empty()) round.is_voted = false;\n"
     "  if (!round.is_voted) return CountPromises(step, op);", ACROSS),
    ("across: one promise is enough", PART_VOTES,
     "    if (context_->liveness.IsPrompt(asked.node)) return Tally::kOpen;\n", "",
     story("BeforeAllPromptPeersHavePromised")),
    ("across: a second try is like the first", ATTEMPT,
     ".is_retry = first.refusals != 0", ".is_retry = false", story("StarvesNoTransaction")),
    ("across: the coordinator asks no judge", ATTEMPT,
     "if (head_.judges[0] == 0) return Commit(step, 0);", "return Commit(step, 0);", STRUCK),
    ("across: the coordinator is a judge", ATTEMPT,
     "node != context_->self() && node != head_.judges[0]", "node != head_.judges[0]", STRUCK),
    ("across: a judge changes its word", PARTICIPANT,
     "rulings_.Keep(word.transaction, {commits}, now_us);",
     "rulings_.Keep(word.transaction, {commits}, now_us) = {commits};", STRUCK),
    ("across: a judge speaks on what it may have forgotten", PARTICIPANT,
     "!rulings_.RemembersSince(now_us - waited_us - word.age_us)", "false",
     story("WhatItMayHaveForgotten")),
    ("across: one abort decides", PARTICIPANT,
     "  if (!verdict.is_final && !HaveAllAborted(open.head, open.aborting)) return;\n", "",
     story("DividedJudges")),
    ("across: nobody settles", PARTICIPANT,
     "!IsDeserted(step, open, may_doubt)) continue;", "(may_doubt || true)) continue;", STRUCK),
    ("across: a node gives up without the judges", PARTICIPANT,
     "now_us - open.settles_since_us < context_->timeouts.ReplicaUs()", "false", STRUCK),
    ("across: a home spreads no commit", PART_ROUNDS,
     "part.is_committed ? Saying::kCommitted : Saying::kReleased", "Saying::kReleased", STRUCK),
    ("across: the reply needs no copies", ATTEMPT,
     "return std::ranges::all_of(calls_, &AcrossCall::only_reads) ?", "return true ?",
     story("CouldNotBeStoredIsNoCopy")),
    ("across: a share that has failed is a copy", PARTICIPANT,
     "earlier->failed_stores == context_->transaction_gate.failed_stores", "true",
     story("CouldNotBeStoredIsNoCopy")),
    ("across: a peer names no holder without a write", ROUND_SERVICE,
     "if (writes.empty()) result.holders", "if (false) result.holders",
     story("WaitsForTheHoldersOfLeases")),
    ("across: no slot waits for the messages", PART_ROUNDS,
     "RoundOf(*op).lingers = lingers;", "", story("ItsSlotsWaitForItsMessages")),
    ("across: a changed watched key stops only its slot", ATTEMPT,
     "if (is_sound && !part->HasRun())", "if (false)", story("AChangedWatchedKey")),
    ("across: a backup freezes nothing", PARTICIPANT,
     "    if (gate.before_commit) gate.before_commit(step.now);\n", "",
     story("TearsNoTransferAcrossSlots")),
]
