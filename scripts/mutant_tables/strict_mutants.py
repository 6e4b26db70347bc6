"""The mutants of strict databases, for mutant_table.py.

Each breaks one rule of docs/internals/strict.md, and names the test of that rule. The word in
front of its name is the rule's. A rule that several places keep has a mutant for each."""

from outage_mutants import OUTAGE_MUTANTS

Mutant = tuple[str, str, str, str, tuple[str, ...]]

ELECTION = "cluster/strict/election.cc"
DATABASES = "cluster/strict/databases.cc"
FOLLOWER = "cluster/strict/copy/follower.cc"
PIECES = "cluster/strict/copy/pieces.cc"
FEED = "cluster/strict/home/feed.cc"
INHERITS_LAG = 'CODE_PROBE_IF(group_, "strict/new-home-inherits-lag", progress->may_lag);'
HOME_CLOCK = "cluster/strict/home/home_clock.cc"
RECEIVER = "cluster/strict/home/lane_receiver.cc"
LONG_CALLS = "cluster/strict/home/long_calls.cc"
LONG_TURNS = "cluster/links/long_turns.cc"
TAIL = "cluster/strict/shared/tail.cc"
LANE = "cluster/strict/lane/lane.cc"
PUBLISHER = "cluster/strict/home/publisher.cc"
STEPS = "cluster/strict/switch/switch_steps.cc"
ENGINE = "storage/lmdb/lmdb_engine.cc"
DISKS = "cluster/health/disk_watch.cc"
DUTY = "cluster/requests/home_duty.cc"
SEEDS = ("cartwheel-sim", "--strict", "--seeds", "200", "--seconds", "2", "--failures", "1")
CLOCK_SEEDS = ("cartwheel-sim", "--strict", "--seeds", "300", "--seconds", "1", "--failures", "1")


def mutant(name: str, file: str, text: str, becomes: str, test: str) -> Mutant:
    program = "unit_storage" if file == ENGINE else "unit_simulation"
    return f"strict: {name}", file, text, becomes, (program, f"--gtest_filter=*.{test}")


def seen_by_clients(name: str, file: str, text: str, becomes: str) -> Mutant:
    seeds = "cartwheel-sim", "--strict", "--seeds", "200", "--seconds", "12", "--failures", "1"
    return f"strict: {name}", file, text, becomes, seeds


STRICT_MUTANTS = [
    # Messages of scripts, WATCH and FLUSHALL
    seen_by_clients("a new home sends no earlier messages", PUBLISHER,
                    "receipt.node != kMessageLane", "true"),
    seen_by_clients("a repeated message arrives twice", "cluster/pubsub/ring_subscriptions.cc",
                    "if (!is_new) return;", ""),
    mutant("a message leaves before its batch is chosen", PUBLISHER,
           "if (copy_->chosen() < first.serial) return;", "", "AMessageWaitsUntilItsBatchIsChosen"),
    mutant("an idle home leaves its messages unsettled", PUBLISHER,
           "return MustSettle();", "return false;", "AnIdleHomeSettlesItsMessages"),
    seen_by_clients("WATCH misses a key that comes and goes", "cluster/strict/home/service.cc",
                    "WatchedVersion(", "LiveVersion("),
    seen_by_clients("FLUSHALL drops no records", "cluster/strict/home/chores.cc",
                    "return Wipe(progress);", ""),

    *OUTAGE_MUTANTS,
    # Elections
    mutant("promise: a replica follows a ballot below its promise", ELECTION,
           "if (ballot < promise()) return false;",
           "if (ballot < promise()) pledged_->promise = ballot;",
           "AReplicaRefusesABallotBelowItsPromise"),
    mutant("loss: the high-water mark does not follow the log", ENGINE,
           "NoteLog(log_->LastWhole(written_), log_->LastWhole(syncer_->synced()))",
           "NoteLog(0, 0)", "NoLossIsSilentAfterAKill"),
    mutant("forget: a restart forgets the promise", ELECTION,
           "= ballot;\n  group_->common()->is_control_dirty = true;", "= ballot;",
           "APromiseOutlivesARestart"),
    mutant("vote: a candidate wins although a voter has a higher serial", ELECTION,
           " && RankOfCopy(*Fresh(node)) <= RankOfCopy(own)", "",
           "NoCandidateWinsWithAVoterThatIsAhead"),
    mutant("first: a new home takes its copy for chosen", FEED,
           "peer->counts = response.counts;",
           "peer->counts = response.counts; if (peer->acknowledged.stored == 0) {"
           " copy_->NoteChosen(copy_->serial(), 0); peer->acknowledged.beat = response.beat; }",
           "ANewHomeRunsNoCallBeforeItsFirstBatchIsChosen"),
    mutant("first: a new home writes before its first batch is chosen", FEED,
           "if (chosen.ballot != ballot_) return false;", "",
           "ANewHomeRunsNoCallBeforeItsFirstBatchIsChosen"),

    # Long work
    *(mutant(f"long: {name}", file, text, becomes,
             "TurnsBeyondAllTimeoutsCauseNoElectionAndNoError") for name, file, text, becomes in (
        ("a home announces no turn", LONG_CALLS, "if (allowance_us < least_us) return true;",
         "return true;"),
        ("a follower announces no turn", FOLLOWER, "work.AllowanceUs()", "0"),
        ("the link to a working node is closed", LONG_TURNS,
         "SilentPeers(step.now)) context_->liveness.NoteLink(peer, now_us);",
         "SilentPeers(step.now)) (void)peer;"),
        ("calls time out during a turn", "cluster/strict/database.cc",
         "lane_client_.lane()->Excuse();", "(void)peer;"))),
    mutant("long: a notice is never withdrawn", LONG_TURNS, "SetAllowance(0);",
           "repeats_left_ = 1;", "AHomeThatFreezesAfterALongCallIsReplacedAsSoonAsEver"),
    mutant("long: a call that returns gets no more time", LONG_CALLS, "if (leaderships > 0)",
           "if (false)", "ACallThatReturnsToANodeGetsMoreTime"),
    mutant("long: a call returns for ever", LONG_CALLS, "calls.push_back(begun);", "",
           "NoCallDeposesHomesForEver"),
    mutant("long: all lanes share one warning", LONG_CALLS, "warned_[name.node]", "warned_[0]",
           "LargeCallsOfTwoNodesDoNotWaitForEachOther"),
    mutant("long: each tail has a budget", TAIL, "most_bytes = MostBytes(context);",
           "most_bytes = MostBytes(context) * tails_.size();", "AllTailsShareOneBudget"),
    mutant("long: tails take the room of data", TAIL,
           "!context.replica.HasRoomFor(bytes + reserve)", "reserve == 1", "TailsYieldToData"),
    mutant("long: an outrun copy drops its piece", FOLLOWER,
           "copying_->is_outrun = copying_->near_source == 0;",
           "BeginCopy();", "ACopyOfALargeListEndsUnderWrites"),
    mutant("long: a mended record lacks the later writes", PIECES,
           "if (is_outdated) Replay(position, theirs);", "",
           "AHoleIsMendedByARecordThatWritesHaveOvertaken"),

    # After a possible loss
    mutant("lost: a replica that may have lost data counts at once", DATABASES,
           "if (may_have_lost) pledged.recovery = Recovery::kAsks;", "",
           "ARestoredReplicaCompletesNoMajority"),
    mutant("ask: it does not ask the others for their promises", ELECTION,
           "if (!std::ranges::all_of(group_->voters(), has_told)) return;", "",
           "ARestoredReplicaFirstLearnsAllPromises"),
    mutant("early: it counts before it has reached the home's serial", ELECTION,
           " || copy_->serial() < to_reach_", "", "ARestoredReplicaCountsOnlyAtTheHomesSerial"),
    mutant("early: its vote counts while it catches up", ELECTION,
           " && Fresh(node)->recovery == Recovery::kSound", "",
           "ARestoredReplicaCountsOnlyAtTheHomesSerial"),
    mutant("nobody: no election counts such replicas, even if all answer", ELECTION,
           "if (!std::ranges::all_of(group_->voters(), agrees)) return kLoses;", "return kLoses;",
           "TheBestCopyServesAfterAllHaveLostPower"),

    # Placements
    mutant("joint: the serving placement alone chooses a batch", "cluster/strict/shared/group.h",
           "!SwitchesIn(ring) || HasMost(ring.TargetSeats(slot_), is)", "true",
           "DuringTheSwitchABatchNeedsBothMajorities"),
    mutant("settle: the switch ends without a batch that the target holds", DATABASES,
           "one.second.election().IsChosenInPlacement()", "true",
           "TheSwitchLastsUntilTheTargetHoldsABatch"),
    mutant("placement: a replica follows a ballot of an earlier placement", ELECTION,
           "if (ballot.placement != group_->context()->placement()) return false;", "",
           "ABallotEndsWithItsPlacement"),
    mutant("placement: a home outlives its placement", ELECTION,
           "Resign();\n  is_chosen_ = false;", "is_chosen_ = false;",
           "ABallotEndsWithItsPlacement"),

    # Progress (docs/internals/progress.md)
    ("strict: progress: a home whose syncs hang stays", DISKS,
     "faster.push_back(peer);", "(void)peer;", SEEDS),
    ("strict: progress: a peer passes the test without a write", DISKS,
     "  context_->replica.WriteForTest();\n  return true;", "  return true;", SEEDS),
    ("strict: progress: a home behind a closed port stays", DUTY,
     "++context_->fitness.one_way_rounds[from];", "", SEEDS),
    ("strict: progress: a follower that stores nothing counts", FEED,
     "if (stored >= copy_->serial().number) ", "", SEEDS),
    ("strict: progress: an election ignores the successor", ELECTION,
     "node == Successor()", "node == 0", SEEDS),
    mutant("progress: calls stay with a relay that cannot dial the home", ELECTION,
           "way_ = node;", "", "CallsFindARelayThatReachesTheHome"),
    mutant("progress: a stalled home of another database stays", DUTY,
           "if (is_sick && state_ == DutyState::kOn) GiveWay(step);", "",
           "AnotherHomeOrMinterGivesWayAndReturns"),

    # Batches
    mutant("door: repair merges a peer's key", "cluster/shared/local_writes.h",
           "if (replica_->IsStrict(key->db)) return OnlyByBatch();", "", "NoMergeChangesARecord"),
    mutant("gap: a follower applies a batch that does not follow its serial", FOLLOWER,
           "queued_.find(at_)", "queued_.begin()", "AFollowerSkipsNoBatch"),
    mutant("whole: a batch leaves its large values behind", "cluster/strict/copy/copy.cc",
           "records_.JoinWrites();", "", "EachReplicaJoinsTheWritesOfABatch"),
    mutant("whole: only a part of a large value joins its turn", ENGINE,
           "while (!large_->empty() && sequence >", "if (!large_->empty() && sequence >",
           "AFinishedOneSurvivesOnlyWithItsTurn"),
    mutant("whole: a large value is outside its turn's group", ENGINE,
           "log_->BeginGroup();\n    unsynced_parts_", "unsynced_parts_",
           "AFinishedOneSurvivesOnlyWithItsTurn"),
    mutant("stored: the home sends a batch before it is stored", FEED,
           "next->bytes, copy_->sequence()", "next->bytes, 0", "AWriteWaitsForBothDisks"),
    mutant("stored: a follower acknowledges a batch before it is stored", FOLLOWER,
           "waits ? copy_->sequence() : 0", "0", "AWriteWaitsForBothDisks"),
    mutant("stored: the answer to a heartbeat acknowledges such a batch", FOLLOWER,
           " && (waits || group_->IsStored(copy_->sequence()))", "", "AWriteWaitsForBothDisks"),
    mutant("stored: an early receipt does not wait for the disk", LANE,
           "next.is_early ? proof.sequence : next.after", "next.after", "AWriteWaitsForBothDisks"),
    mutant("time: a new home forgets the time of the last batch", HOME_CLOCK,
           INHERITS_LAG, "time_us_ = progress->time_ms = 0;",
           "TimeNeverGoesBackBehindABatch"),
    ("strict: time: the heard clocks set the time", "cluster/shared/ring_clock.cc",
     "return WithinMajority(time_ms);", "return EarlierMedian().value_or(time_ms);", CLOCK_SEEDS),
    ("strict: time: a corrected time leaps over a lock", HOME_CLOCK,
     "(gap_ms > kSmallGapMs && !follows_ring_)", "false", CLOCK_SEEDS),
    ("strict: time: a new home leaps from a time that lags", HOME_CLOCK,
     INHERITS_LAG, "follows_ring_ = true;", CLOCK_SEEDS),
    ("strict: time: it never steps back", HOME_CLOCK,
     "has_room : context.ring_clock.is_sure()", "has_room : false", CLOCK_SEEDS),
    ("strict: time: it steps back over expired keys", HOME_CLOCK,
     "} else if (is_ours) {", "} else if (false) {", CLOCK_SEEDS),
    mutant("expired: a read shows an expiry without a batch", "cluster/strict/home/leadership.cc",
           "executor->TakeSawExpiry()", "false", "NoLaterHomeShowsAKeyThatAReadSawExpired"),

    # Copying
    mutant("merge: a copy merges the home's version with the follower's", PIECES,
           "record.object ? records->Install(key, *record.object) : records->Erase(key);",
           "StoredVersion own; (void)context_->replica.Load(key, &own);"
           " if (record.object) MergeInto(&own.object, *record.object);"
           " record.object ? records->Install(key, own.object) : records->Erase(key);",
           "ACopyUndoesWhatADeposedHomeWroteAlone"),
    mutant("merge: a copy keeps a key that only the follower has", PIECES,
           "piece->records[position].key = met.Head()->key;", "",
           "ACopyUndoesWhatADeposedHomeWroteAlone"),
    mutant("piece: a follower takes a piece of another serial", FOLLOWER,
           "at_ != copying_->piece->serial || ", "", "APieceWaitsForTheBatchesUpToItsSerial"),
    mutant("tear: a follower gives up its serial although no later one is chosen", FOLLOWER,
           "copy_->serial().empty() || chosen_ > copy_->serial()", "true",
           "AFollowerKeepsASerialThatAMajorityMayNeed"),
    mutant("keep: a follower that copies in steps keeps its serial", FOLLOWER,
           "if (in_steps) copy_->BecomePartial();", "", "AHalfMadeCopyHasNoSerial"),
    mutant("keep: a follower that keeps its serial stores single pieces", FOLLOWER,
           "return copying_->in_steps ?", "return true ?", "ACopyWithASerialStoresNoSinglePiece"),

    # Replies
    mutant("alone: the home answers before the batch is chosen", FEED,
           "if (copy_->chosen() < Serial{ballot_, mark.number}) return false;", "",
           "AWriteWaitsUntilItsBatchIsChosen"),
    mutant("pair: a follower and the home count as a quorum in any placement", FEED,
           "group_->IsPair(node, ballot_.node)", "true", "TwoOfFiveReplicasAnswerNothing"),
    mutant("old: a later home's batch confirms an early receipt", LANE,
           "proof.serial.ballot != home_ || ", "", "AnEarlyReceiptEndsWithItsBallot"),
    mutant("beat: the home answers a read without a later acknowledgement", FEED,
           "beat_ + 1}", "0}", "ADeposedHomeAnswersNoRead"),
    mutant("dirty: the home answers a read before its serial is chosen", RECEIVER,
           "kept.mark = feed->Mark();",
           "kept.mark = feed->Mark(); if (!kept.is_stored) kept.mark.number = 0;",
           "AReadWaitsUntilWhatItSawIsChosen"),
    mutant("mark: a follower takes an early receipt without its serial", LANE,
           " || proof.serial < next.serial", "", "AnEarlyReceiptWaitsForItsSerial"),

    # Lanes
    mutant("receipt: a new home knows no receipts", RECEIVER,
           "if (of == node) marks_ = marks;", "return;", "ANewHomeAnswersFromItsReceipts"),
    mutant("floor: the home runs a call below its lane's floor", RECEIVER,
           "std::max(marks_.call, request.marks.call)", "request.marks.call",
           "AFailedCallNeverRunsBehindALaterOne"),
    mutant("order: the home takes a call before the one in front of it", RECEIVER,
           "if (parcel.next > marks_.call) break;",
           "marks_.call = std::max(marks_.call, parcel.next);", "ACallWaitsForTheOneInFrontOfIt"),
    mutant("run: the home takes a call of a coordinator's earlier run", RECEIVER,
           "if (request.marks.run < marks_.run) return;", "", "TheHomeRefusesACallOfAnEarlierRun"),
    mutant("put-back: a pop's receipt is settled while its put-back is open", LANE,
           "if (floor_ <= last_put_back_) return;", "", "APopsReceiptStaysWhileItsPutBackIsOpen"),
    mutant("put-back: a repeated put-back does not count as open", LANE,
           "if (floor_ <= last_put_back_) last_put_back_ = floor_ + open_.size();", "",
           "APopsReceiptStaysWhileItsPutBackIsOpen"),

    # Damage, and copies that are half made
    mutant("doubt: a home feeds a copy with a hole that only it could fill", PIECES,
           "if (request.depth != 0 && copy_->DoubtsElection()) return;", "",
           "ADamagedWriteThatWasNotChosenReplacesNoIntactOne"),
    mutant("doubt: a copy with such a hole wins by a bare majority", ELECTION,
           "own.is_doubtful ? group_->IsMajority(is_equal) : group_->IsMajority(counts)",
           "group_->IsMajority(is_equal) || group_->IsMajority(counts)",
           "ACopyWithSuchDamageWaitsForAllReplicas"),
    mutant("doubt: no intact copy passes over a batch that was not chosen", ELECTION,
           "if (!own.is_doubtful && is_sound() && group_->IsHalf(counts)) return by_majority;", "",
           "TheIntactOneOfTwoReplicasPassesOverSuchAWrite"),
    mutant("partial: a half-made copy counts as a lost disk", ELECTION,
           "replica.remains == Remains::kNothing && ", "replica.serial.empty() && ",
           "AHalfMadeCopyIsNoLostDisk"),
    mutant("run: two starts that hear of one run both take the next", LANE,
           " + group_->context()->random.Below(kMostRunLeap)", "",
           "TwoStartsFromOneCopyTakeTwoRuns"),
    mutant("scan: a listing passes over a record with a damaged head",
           "cluster/quorum/ranges/local_keys.cc", "checks_all_ && !met.Head()", "false",
           "AListingWaitsForAKeyWithADamagedHead"),

    # The switch
    mutant("off: the home does not learn of a coordinator's restart", "cluster/strict/database.cc",
           "lane_client_.lane()->Add({}, {CallKind::kSync});", "",
           "OffPutsBackThePopOfACoordinatorThatHasRestarted"),
    mutant("off: receipts with pops end with the strict mode", STEPS,
           "if (std::ranges::any_of(strict->copy->ledger().receipts, has_pops)) return false;",
           "(void)has_pops;", "OffPutsBackThePopOfACoordinatorThatHasGone"),
    mutant("off: a key that all copies have lost vanishes", STEPS,
           "task->figure = strict.copy->holes().size();", "",
           "OffNeedsForceWhileAllCopiesOfAKeyAreDamaged"),
    mutant("on: damage after the comparison leaves no hole", "cluster/replica/strict_records.cc",
           "if (position.slot == slot) findings_->damaged.emplace_back(position, 0);",
           "(void)position;", "OnKeepsAKeyWhoseDamageShowsAfterTheComparison"),
    mutant("on: a late hint stays", "cluster/replica/strict_records.cc",
           "if (!replica_->hints().AnyIn(slot_)) return;", "return;",
           "OnDropsAHintThatCameAfterTheHandOver"),
    mutant("a switch gives up on a member that still answers",
           "cluster/strict/switch/switch_driver.cc", "answers || ", "",
           "ItWaitsForAMemberThatSeemsDownAndStillAnswers"),
]
