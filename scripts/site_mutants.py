"""The mutants of sites, for mutant_table.py. Each breaks one rule of docs/internals/sites.md."""

from strict_mutants import Mutant

REAPER = "cluster/repair/reaper.cc"
SITES = "cluster/sites/sites.cc"
DRAIN = "cluster/sites/drain.cc"


def mutant(name: str, file: str, text: str, becomes: str, test: str) -> Mutant:
    return f"sites: {name}", file, text, becomes, ("unit_simulation", f"--gtest_filter=*.{test}")


SITE_MUTANTS = [
    mutant("an absent site has no vote on a tombstone", REAPER,
           "return absent == 0 ||", "return true ||", "ALongAbsenceLosesNothing"),
    mutant("only the proposer checks its fences", REAPER,
           "!context || !NeedsNoneOf(request.absent, *context)", "!context",
           "ATombstoneWaitsIfOneNodeHadALinkForLonger"),
    mutant("a fence checks the births of one member only", "cluster/sites/fences.cc",
           "return fence != births.end() && dots.actor.birth > fence->second;",
           "return fence != births.begin() || dots.actor.birth > fence->second;",
           "ATombstoneWaitsIfOneNodeHadALinkForLonger"),
    mutant("a sweep does not wait for the marks", SITES,
           "if (unheard == 0) return true;", "if (unheard < 256) return true;",
           "ASessionThatOneSiteExtendsSurvivesWhole"),
    mutant("a new site serves without the data", SITES,
           "joins_ = own->status == SiteStatus::kJoining;", "", "GetsNoDataAndHasNoVote"),
    mutant("a site leaves without a comparison", DRAIN,
           "if (HasCompared()) own = Stage::kDrained;", "own = Stage::kDrained;",
           "ALeavingSiteHandsOverWhatItsQueueHasDropped"),
    mutant("a write does not wait for its sites", "cluster/sites/held_answers.cc",
           "if (fate == Queue::Fate::kStored) ++stored;", "++stored;", "AWriteMayWaitForBothSites"),
    mutant("a full node stays the receiver", SITES,
           "if (context_->replica.Refuses(true)) step", "if (context_->self() == 0) step",
           "AFullNodeHoldsUpNoWrites"),
    mutant("a receiver uses no fallbacks", "cluster/sites/receiver.cc",
           "storing.stand_ins = FindStandIns(storing.slots);", "", "FallbacksStandIn*"),
    mutant("a parcel leaves until it is too old", "cluster/sites/link/queue.cc",
           "OldestDataUs() / 2", "OldestDataUs()", "ALinkThatIsSlowerThanTheWrites*"),
    mutant("calls overtake a large one", "cluster/sites/home/caller.cc",
           "way.sent > 0 &&", "false &&", "ALargeCallKeepsItsPlace"),
    mutant("a renewal overtakes a large answer", "cluster/sites/home/gateway.cc",
           "if (large_answers_.contains({from, request})) continue;", "",
           "ALargeJobReachesItsFarClient"),
    mutant("a database opens without its old home site", "cluster/ring/sites.cc",
           "(state.IsStrict(db) || Site", "(true || Site",
           "ADatabaseStaysClosed*"),
    mutant("the last site goes on leaving", "cluster/ring/sites.cc",
           "if (site.status == SiteStatus::kLeaving) site.status = SiteStatus::kNormal;",
           "(void)site;", "ALeavingSiteStays*"),
    mutant("a strict write does not wait for its sites", "cluster/strict/home/feed.cc",
           "return peer.stored >= mark.number;", "return peer.stored + mark.number > 0;",
           "ForceKeepsWhatHasWaitedForTwoSitesAndDiscardsTheRest"),
    mutant("each far replica gets its own bundle", "cluster/strict/home/feed.cc",
           "!AreMates(*peer, mate)", "true", "OneCompressedCopyOfABatchCrossesTheLink"),
    mutant("no bundle is passed on", "cluster/strict/database.cc",
           "if (is_direct) PassBundleOn(step, group_, request);", "",
           "OneCompressedCopyOfABatchCrossesTheLink"),
    mutant("a home resigns without its last bundle", "cluster/strict/database.cc",
           "tenure_->feed()->SendLastBundles(step);", "", "AHomeThatStopsSendsItsLastBundleAtOnce"),
    mutant("a home site that has lost writes overwrites the others", "cluster/strict/far_copies.cc",
           "if (answer->serial > own)", "if (answer->serial > own && own.empty())",
           "WaitsUntilTheOtherSiteTakesOver"),
    mutant("the last copies lose their seats", "cluster/strict/database.cc",
           "group_.IsMostOfTarget(has_copy)", "(group_.IsMostOfTarget(has_copy) || true)",
           "TheLastCopiesKeepTheirSeatsWhileTheHomeSiteIsAway"),
    mutant("FORCE takes any copy", "cluster/sites/home/best_copy.cc",
           "if (best->second == own) return {};", "if (best->second >= own) return {};",
           "ForceTakesOnlyTheBestCopyOfAStrictDatabase"),
    mutant("the new home site need not have the batches", "cluster/strict/shared/group.h",
           "gaining() == nullptr || HasCopyIn(*gaining(), is)", "true",
           "AMovingDatabaseNeedsMajoritiesOfBothSites"),
]
