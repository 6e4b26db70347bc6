// The frames of the bus, one sample for each type at least. Within a message all numbers differ,
// and each flag has its own pattern over the samples. So no two parts can change places unnoticed.
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <variant>

#include "cluster/membership/control_messages.h"
#include "cluster/messages/messages.h"
#include "cluster/messages/trouble_messages.h"
#include "cluster/replica/unreplaced.h"
#include "commands/notification.h"
#include "tests/unit/formats/frames.h"
#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

// Numbers of several bytes: a varint then differs from a byte, and from a fixed number.
constexpr uint64_t kRequest = 0x1001;
constexpr uint64_t kEpoch = 0x1002;
constexpr uint64_t kPlacement = 0x1003;
constexpr uint16_t kSlot = 0x1004;
constexpr uint32_t kDb = 0x1005;
constexpr uint64_t kHash = 0xf1e2d3c4b5a69788;
constexpr uint64_t kRing = 0x0102030405060708;
constexpr Stamp kStamp = {0x1006, 0x1007};
constexpr Position kPlace = {0x1008, 0xa1a2a3a4a5a6a7a8, 0xb1b2b3b4b5b6b7b8};
constexpr Ballot kBallot = {0x1009, kNodeA};

// clang-format off
void CheckReads(Frames* frames) {
  for (const bool one : {false, true}) {
    const std::string n = one ? ".1" : ".0";
    frames->Check("ReadRequest" + n, ReadRequest{.request = kRequest, .epoch = kEpoch,
        .have = kHash, .fallback = one, .db = kDb, .key = "key", .peeks = !one, .slot = kSlot});
  }
  frames->Check("ReadResponse.object", ReadResponse{.request = kRequest,
      .status = ReadStatus::kObject, .behind = true, .placement = kPlacement, .object = "object",
      .slot = kSlot});
  frames->Check("ReadResponse.of_cache", ReadResponse{.request = kRequest,
      .status = ReadStatus::kSame, .placement = kPlacement, .floor = kTime, .use = {300, 200},
      .slot = kSlot});
  frames->Check("SameRequest", SameRequest{.request = kRequest, .epoch = kEpoch, .keys = "keys"});
  frames->Check("SameResponse", SameResponse{.request = kRequest, .placement = kPlacement,
      .same = "same"});
  frames->Check("LargeAnswer", LargeAnswer{.request = kRequest, .bytes = 1 << 30, .slot = kSlot});
  frames->Check("CompareRequest", CompareRequest{.epoch = kEpoch, .have = kHash, .holder = kNodeB,
      .db = kDb, .key = "key", .slot = kSlot});
  frames->Check("ScanRequest", ScanRequest{.request = kRequest, .epoch = kEpoch, .db = kDb,
      .cursor = uint64_t{1} << 50, .last_slot = kSlot, .count = 300});
  frames->Check("ScanResponse", ScanResponse{.request = kRequest, .failed = true,
      .next = uint64_t{1} << 50, .placement = kPlacement,
      .entries = {{"one", KeyType::kString, "object"}, {"two", KeyType::kHash, ""}}});
  frames->Check("CountRequest", CountRequest{.request = kRequest, .epoch = kEpoch, .db = kDb,
      .partitions = "partitions"});
  frames->Check("CountResponse", CountResponse{.request = kRequest, .placement = kPlacement,
      .counts = "counts"});
}

void CheckWrites(Frames* frames) {
  for (const bool one : {false, true}) {
    const std::string n = one ? ".1" : ".0";
    frames->Check("MintRequest" + n, MintRequest{.request = kRequest, .epoch = kEpoch,
        .operation = kHash, .plain = one, .may_pass = !one, .warm = true, .attempt = 200,
        .kind = one ? Kind::kTombstone : Kind::kValue, .expires_at_ms = kFarMs,
        .patience_us = 500'000, .hint_for = kNodeB, .db = kDb, .stamp = kStamp, .key = "key",
        .context = "context", .replaces = "replaces", .bytes = "bytes", .slot = kSlot});
    frames->Check("MergeRequest" + n, MergeRequest{.request = kRequest, .epoch = kEpoch,
        .exchange = one, .synced = !one, .compared = true, .hint_for = kNodeB, .stamp = kStamp,
        .db = kDb, .key = "key", .object = "object", .slot = kSlot});
  }
  frames->Check("MintResponse", MintResponse{.request = kRequest, .status = MintStatus::kPrepared,
      .fresh = true, .placement = kPlacement, .object = "object", .error = "error", .slot = kSlot});
  frames->Check("MergeResponse", MergeResponse{.request = kRequest, .stored = true,
      .placement = kPlacement, .slot = kSlot});
  frames->Check("WritesRequest", WritesRequest{.request = kRequest, .epoch = kEpoch,
      .hint_for = kNodeB, .stamp = kStamp, .writes = "writes", .receipts = "receipts",
      .pops = "pops", .slot = kSlot});
}

void CheckPrograms(Frames* frames) {
  frames->Check("ProgramRequest", ProgramRequest{.request = kRequest, .epoch = kEpoch,
      .slot = kSlot, .r = 2, .w = 3, .passed = 4, .when_full = true, .stamp = kStamp,
      .call = "call", .ticket = {kNodeB, 300}, .since = kTime, .name = kHash, .age_us = 400,
      .placement = kPlacement});
  for (const bool one : {false, true}) {
    const std::string n = one ? ".1" : ".0";
    ProgramOutcome outcome;
    outcome.reply = "reply";
    outcome.changed = !one;
    outcome.hits = 300;
    outcome.misses = 400;
    outcome.events = {{{kDb, "key"}, "event", kNotifyStream}};
    outcome.ends = {2, 500};
    frames->CheckWithRetiredField("ProgramResponse" + n, ProgramResponse{.request = kRequest,
        .status = ProgramStatus::kBusy, .which = 'W', .needed = 3, .answered = 2, .sloppy = one,
        .placement = kPlacement, .bytes = 600, .outcome = outcome, .home = kNodeB, .since = kTime,
        .timeout_ms = 700, .slot = kSlot});
    frames->Check("ConfirmResponse" + n, ConfirmResponse{.request = kRequest, .failed = one,
        .behind = !one, .knows_all = true, .placement = kPlacement, .objects = "objects",
        .denied = "denied", .denied_for_us = 300, .slot_sum = kHash, .floors = "floors",
        .slot = kSlot});
    frames->Check("ScriptsResponse" + n, ScriptsResponse{.request = kRequest, .killed = one,
        .oldest = {.kind = ScriptKind::kFunction, .is_busy = !one, .duration_us = 300,
                   .name = "name", .words = {"fcall", "0"}}});
  }
  frames->Check("ConfirmRequest", ConfirmRequest{.request = kRequest, .epoch = kEpoch,
      .fallback = true, .keys = "keys", .names = "names", .slot = kSlot});
  frames->Check("ScriptsRequest", ScriptsRequest{.request = kRequest, .epoch = kEpoch,
      .kill = ScriptKind::kFunction});
  frames->Check("InquiryRequest", InquiryRequest{.epoch = kEpoch, .names = "names"});
  frames->Check("InquiryResponse", InquiryResponse{.placement = kPlacement, .noted_for_us = 300,
      .denied = "denied", .receipts = "receipts"});
  frames->Check("DutyNotice", DutyNotice{.epoch = kEpoch, .off_duty = true, .stamp = kStamp});
  frames->Check("DutyHeard", DutyHeard{.epoch = kEpoch, .stamp = kStamp});
}

void CheckWaiting(Frames* frames) {
  frames->Check("TicketWake", TicketWake{.epoch = kEpoch, .ticket = 300});
  frames->Check("TicketReturn", TicketReturn{.epoch = kEpoch, .ticket = 300});
  frames->Check("TicketsRequest", TicketsRequest{.epoch = kEpoch, .listed = true, .sum = kHash,
      .tickets = "tickets"});
  frames->Check("TicketsResponse", TicketsResponse{.same = true, .missing = "missing"});
  frames->Check("PopsSettled", PopsSettled{.epoch = kEpoch, .names = "names"});
  frames->Check("SilenceRequest", SilenceRequest{.epoch = kEpoch, .node = kNodeB});
  frames->Check("SilenceResponse", SilenceResponse{.node = kNodeB,
      .silent_us = SilenceResponse::kNeverHeard});
}

void CheckRepair(Frames* frames) {
  frames->Check("HoldsRequest", HoldsRequest{.request = kRequest, .epoch = kEpoch, .db = kDb,
      .key = "key", .context = "context", .slot = kSlot});
  frames->Check("HoldsResponse", HoldsResponse{.request = kRequest, .holds = true,
      .placement = kPlacement, .slot = kSlot});
  frames->Check("LeavesRequest", LeavesRequest{.request = kRequest, .epoch = kEpoch,
      .leaves = "leaves"});
  frames->Check("LeavesResponse", LeavesResponse{.request = kRequest, .placement = kPlacement,
      .same = "same"});
  frames->Check("ReapRequest", ReapRequest{.request = kRequest, .epoch = kEpoch,
      .entries = "entries"});
  frames->Check("ReapResponse", ReapResponse{.request = kRequest, .votes = "votes"});
  frames->Check("ReapCommit", ReapCommit{.epoch = kEpoch, .stamp = kStamp, .entries = "entries"});
  for (const bool one : {false, true}) {
    const std::string n = one ? ".1" : ".0";
    frames->Check("TreeRequest" + n, TreeRequest{.request = kRequest, .epoch = kEpoch,
        .level = TreeLevel::kMissed, .catching_up = one, .placement = kPlacement, .brief = !one,
        .from = kPlace, .entries = "entries"});
    frames->Check("TransferResponse" + n, TransferResponse{.request = kRequest,
        .status = TransferStatus::kLater, .behind = one, .more = !one, .next = kPlace,
        .objects = "objects"});
  }
  frames->Check("TreeResponse", TreeResponse{.request = kRequest, .status = TreeStatus::kBusy,
      .more = true, .next = kPlace, .groups = "groups"});
  frames->Check("FetchRequest", FetchRequest{.request = kRequest, .epoch = kEpoch,
      .placement = kPlacement, .positions = "positions"});
  frames->Check("TransferRequest", TransferRequest{.request = kRequest, .epoch = kEpoch,
      .placement = kPlacement, .from = kPlace, .most_bytes = 300, .slots = "slots"});
  frames->Check("MotionReport", MotionReport{.epoch = kEpoch, .placement = kPlacement});
}

void CheckNews(Frames* frames) {
  for (const bool one : {false, true}) {
    const std::string n = one ? ".1" : ".0";
    frames->Check("Ping" + n, Ping{.request = kRequest, .epoch = kEpoch, .stamp = kStamp,
        .off_duty = one, .full = !one});
  }
  frames->Check("Pong", Pong{.request = kRequest, .wall_ms = kWallMs, .stamp = kStamp,
      .off_duty = true});
  frames->Check("Publish", Publish{.epoch = kEpoch, .sharded = true, .channel = "channel",
      .message = "message"});
  frames->Check("FollowRequest", FollowRequest{.epoch = kEpoch});
  frames->Check("ChangeReport", ChangeReport{.number = 300, .known_epoch = kEpoch,
      .changes = "changes"});
  frames->Check("MissesRequest", MissesRequest{.epoch = kEpoch, .stamp = kStamp, .taken = 300,
      .notes = "notes"});
  frames->Check("MissesResponse", MissesResponse{.asked = kStamp, .number = 300, .notes = "notes",
      .informed_ago_us = 400, .lapses = "lapses", .key_notes = "key notes", .given_up = kTime});
}

void CheckRegister(Frames* frames) {
  frames->Check("Digest", Digest{.ring = kRing, .epoch = kEpoch, .hash = kHash, .response = true,
      .parent = 300});
  for (const bool one : {false, true}) {
    frames->Check(one ? "StatePush.1" : "StatePush.0", StatePush{.response = one,
        .acknowledge = !one, .state = "state", .nonce = kHash});
  }
  frames->Check("StateAsk", StateAsk{.response = true, .nonce = kHash});
  frames->Check("Prepare", Prepare{.name = kRing, .epoch = kEpoch, .ballot = kBallot});
  frames->Check("Promise", Promise{.name = kRing, .epoch = kEpoch, .ballot = kBallot,
      .granted = true, .promised = {300, kNodeB}, .accepted = {400, kNodeC}, .clock = kTime,
      .value = "value"});
  frames->Check("Accept", Accept{.name = kRing, .epoch = kEpoch, .ballot = kBallot,
      .value = "value"});
  frames->Check("Accepted", Accepted{.name = kRing, .epoch = kEpoch, .ballot = kBallot,
      .granted = true, .promised = {300, kNodeB}});
}

void CheckJoining(Frames* frames) {
  const ClusterState ring = RingInMotion(MotionPhase::kFetch);
  for (const bool one : {false, true}) {
    const std::string n = one ? ".1" : ".0";
    frames->Check("SeedProbe" + n, SeedProbe{.asked = "asked", .node = kNodeA, .bus_port = 17001,
        .host = "host", .ring = kRing, .members = 300, .has_data = one, .joining = !one,
        .replaces = kNodeB});
    ClusterSettings settings = ring.settings;
    if (one) settings.placement = PlacementStrategy::kEqual;
    frames->Check("SeedAnswer" + n, SeedAnswer{.asked = "asked", .ring = kRing, .epoch = kEpoch,
        .members = 300, .has_data = one, .joining = !one, .candidate = true, .settings = settings,
        .refusal = "refusal", .refused_for_good = false});
  }
  frames->Check("SeedAnswer.for_good", SeedAnswer{.asked = "asked", .settings = ring.settings,
      .refusal = "refusal", .refused_for_good = true});
  frames->Check("JoinRequest", JoinRequest{.ring = kRing, .member = ring.members[1],
      .replaces = kNodeC});
  frames->Check("JoinAnswer", JoinAnswer{.status = JoinStatus::kOtherRing, .text = "text",
      .state = "state"});
  frames->Check("HearAsk", HearAsk{.request = kRequest, .nodes = "8 bytes."});
  frames->Check("HearAnswer", HearAnswer{.request = kRequest, .heard = kNodeB});
}

// Nodes of level 1 add their release to some messages. Nodes of level 0 ignore it.
void CheckLevel1(Frames* frames) {
  const Release release = {.highest_level = 300, .version = VersionNumber(1, 2, 3)};
  frames->Check("Ping", Ping{.request = kRequest, .epoch = kEpoch, .stamp = kStamp,
      .off_duty = true, .release = release});
  frames->Check("Pong", Pong{.request = kRequest, .wall_ms = kWallMs, .stamp = kStamp,
      .off_duty = true, .release = release});
  frames->Check("Pong.vitals", Pong{.request = kRequest, .wall_ms = kWallMs, .stamp = kStamp,
      .release = release,
      .vitals = {true, true, false, true, 10, 1, 2, {3, 4, 5, 6, 7, 8, 9, Vitals::kMost}}});
  frames->Check("SeedProbe", SeedProbe{.asked = "asked", .node = kNodeA, .bus_port = 17001,
      .host = "host", .ring = kRing, .replaces = kNodeB, .release = release});
  frames->Check("JoinRequest", JoinRequest{.ring = kRing, .member = SettledRing().members[1],
      .replaces = kNodeC, .release = release});
  frames->Check("LevelAsk", LevelAsk{.request = kRequest, .ring = kRing, .epoch = kEpoch,
      .pledge = 400});
  frames->Check("LevelAnswer", LevelAnswer{.request = kRequest, .waits_for_command = true,
      .release = release});
  frames->Check("LevelAnswer-waits", LevelAnswer{.request = kRequest, .waits_for_delay = true,
      .release = release});
  frames->Check("Unsupported", Unsupported{.head = "head"});
  frames->Check("SeedAnswer", SeedAnswer{.asked = "asked", .ring = kRing,
      .settings = SettledRing().settings, .refusal = "refusal", .occupant = kNodeC});
  frames->Check("ScanRequest", ScanRequest{.request = kRequest, .epoch = kEpoch, .db = kDb,
      .cursor = 400, .last_slot = kSlot, .count = 300, .lean = true});
  frames->Check("CountRequest", CountRequest{.request = kRequest, .epoch = kEpoch, .db = kDb,
      .partitions = "partitions", .expiring = true});
  frames->Check("ConfirmRequest", ConfirmRequest{.request = kRequest, .epoch = kEpoch,
      .keys = "keys", .names = "names", .slot = kSlot, .peeks = true});
  frames->Check("ReachRequest", ReachRequest{.request = kRequest, .epoch = kEpoch, .node = kNodeB});
  frames->Check("ReachResponse", ReachResponse{.request = kRequest, .node = kNodeB, .hears = true});
  frames->Check("AudienceUpdate", AudienceUpdate{.request = kRequest, .epoch = kEpoch,
      .follows = 300, .covers_ring = true, .setting = {400, 500},
      .counts = {{Subscription::kChannel, "a", 1}, {Subscription::kPattern, "b*", 200},
                 {Subscription::kShard, "c", 0}}});
  frames->Check("AudienceHeard", AudienceHeard{.request = kRequest, .taken = true});
  frames->Check("ExpiredNotice", ExpiredNotice{.epoch = kEpoch, .db = kDb, .at_ms = 300,
      .met = true, .key = "key"});
  frames->Check("PartsRequest", PartsRequest{.request = kRequest, .epoch = kEpoch, .offer = kHash,
      .question = "question"});
  frames->Check("PartsResponse", PartsResponse{.request = kRequest, .stamp = kStamp,
      .answer = "answer"});
  const UserTable users = {{"app", {.life = 2, .time = 300, .follows = 200, .rules = "on\n+get"}},
                           {"gone", {.life = 1, .time = 400, .follows = 1, .rules = ""}}};
  frames->Check("UsersPush", UsersPush{.epoch = kEpoch, .knows = true, .table = users});
  frames->Check("UsersHeard", UsersHeard{.knows = true, .hash = kHash, .table = users});
  frames->Check("SyncRequest", SyncRequest{.request = kRequest, .epoch = kEpoch, .keys = "keys",
      .slots = "slots"});
  frames->Check("SyncResponse", SyncResponse{.request = kRequest, .has_disk = true,
      .contexts = "contexts", .sums = "sums"});
  frames->Check("BackupRequest", BackupRequest{.backup = kHash, .epoch = kEpoch, .number = 300,
                .partition = 200, .offset = 70000, .for_valkey = true});
  frames->Check("BackupResponse", BackupResponse{.backup = kHash, .number = 300,
                .status = BackupStatus::kDone, .has_deadlines = true, .keys = 2, .work = 4000,
                .bytes = "entries"});
}

// The optional ends with which a leaving subscriber waits for its messages.
void CheckDraining(Frames* frames) {
  frames->Check("Publish.large", Publish{.epoch = kEpoch, .sharded = true, .channel = "channel",
      .message = "message", .large = 300});
  frames->Check("AudienceUpdate.drains", AudienceUpdate{.request = kRequest, .epoch = kEpoch,
      .follows = 300, .covers_ring = true, .setting = {400, 500},
      .counts = {{Subscription::kShard, "c", 0}}, .drains = true});
  frames->Check("AudienceHeard.large", AudienceHeard{.request = kRequest, .taken = true,
      .last_large = 300});
}

// A pong may have notices behind its vitals. Older nodes ignore them.
void CheckNotices(Frames* frames) {
  frames->Check("Pong.notices", Pong{.request = kRequest, .wall_ms = kWallMs, .stamp = kStamp,
      .release = {.highest_level = 300, .version = VersionNumber(1, 2, 3)},
      .vitals = {true, true, false, true, 10, 1, 2, {3, 4, 5, 6, 7, 8, 9, Vitals::kMost},
                 {.certificate_end_s = 0x100a, .stop_asked_ms = 0x100b}}});
  frames->Check("Ping.tools", Ping{.request = kRequest, .epoch = 0x100c, .stamp = kStamp,
      .release = {.highest_level = 300, .version = VersionNumber(1, 2, 3)},
      .backup_ms = kWallMs, .imports = "\2\3"});
}

void CheckToldTime(Frames* frames) {
  frames->Check("Pong.time", Pong{.request = kRequest, .wall_ms = kWallMs, .stamp = kStamp,
      .release = {.highest_level = 300, .version = VersionNumber(1, 2, 3)},
      .time = {.is_known = true, .backed_size = 5, .correction_ms = -60'000}});
  Pong pong{.stamp = {}, .release = {300, VersionNumber(0, 1, 0)}, .time = {.is_known = true}};
  pong.vitals.notices.cross_slot_db = 300;
  frames->Check("Pong.cross_slot", pong);
  pong.vitals.notices.indexes = {.count = 3, .building = 2, .past_memory = 1, .bytes = 300};
  frames->Check("Pong.indexes", pong);
}

void CheckBatches(Frames* frames) {
  frames->Check("BatchRequest", BatchRequest{.request = kRequest, .epoch = kEpoch, .r = 2, .w = 3,
      .stamp = kStamp, .placement = kPlacement, .commands = "commands"});
  frames->Check("BatchResponse", BatchResponse{kRequest, true, "replies"});
  frames->Check("MintsRequest", MintsRequest{.request = kRequest, .epoch = kEpoch, .may_pass = true,
      .patience_us = 500'000, .stamp = kStamp, .puts = "puts"});
  frames->Check("MintsResponse", MintsResponse{kRequest, kPlacement, "heads"});
  frames->Check("SameRequest.sums", SameRequest{kRequest, kEpoch, "keys", true});
  frames->Check("ConfirmRequest.sums", ConfirmRequest{.request = kRequest, .epoch = kEpoch,
      .keys = "keys", .names = "names", .slot = kSlot, .has_sums = true});
  frames->Check("WritesRequest.plain", WritesRequest{.request = kRequest, .epoch = kEpoch,
      .stamp = kStamp, .writes = "writes", .slot = kSlot, .is_plain = true});
}

void CheckStrict(Frames* frames) {
  constexpr StrictName kName{9, 0x1010};
  constexpr HomeBallot kHome{0x1011, 0x1012, kNodeA};
  constexpr Serial kSerial{{0x1013, 0x1014, kNodeB}, 0x1015};
  frames->Check("SerialRequest", SerialRequest{kName, kEpoch, 0x1018, 0x1019, kHome, true});
  frames->Check("SerialResponse", SerialResponse{kName, kPlacement, 0x1018, 0x1019, kHome,
      kSerial, 0x101a, Recovery::kAsks, 5, true, false, true, Remains::kPart});
  frames->Check("FeedRequest", FeedRequest{kName, kEpoch, kHome, 0x101b, 0x101c, kSerial, 0x101d, 5,
      FeedRequest::Kind::kBatch, {kHome, 0x101e}, {kHome, 0x101f}, "batch"});
  frames->Check("FeedResponse", FeedResponse{kName, kPlacement, kHome, 0x101b, kSerial, 9, true});
  frames->Check("CallsRequest", CallsRequest{kName, kEpoch, kNodeB, kHome, {0x1018, 7, 6, 5}, 8, 2,
      "calls"});
  frames->Check("CallsResponse", CallsResponse{kName, kNodeB, kSerial, 0x1018, 6, true, 7, false,
      ScriptKind::kFunction, "replies"});
  frames->Check("PieceRequest", PieceRequest{kName, kEpoch, kRequest, {kSlot, 1, 2}, 4, 0x1020,
      "one sum."});
  frames->Check("PieceResponse", PieceResponse{kName, kRequest, kSerial, {kSlot, 1, 2}, true,
      "piece"});
  frames->Check("SwitchRequest", SwitchRequest{9, kEpoch, kRequest, SwitchStep::kCompare});
  frames->Check("SwitchResponse", SwitchResponse{9, kRequest, 0x1021, true, false});
}

void CheckSites(Frames* frames) {
  frames->Check("SiteWrites", SiteWrites{kRequest, kEpoch, kStamp, true, "writes"});
  frames->Check("SiteStored", SiteStored{kRequest});
  frames->Check("SiteQuestion", SiteQuestion{kRequest, kEpoch, TreeLevel::kLeaf, "entries"});
  frames->Check("SiteAnswer", SiteAnswer{kRequest, "verdicts"});
  frames->Check("SiteMarks", SiteMarks{kEpoch, 7, 0x1030, 0x1031, "partitions"});
  frames->Check("SitesRequest", SitesRequest{kRequest, kEpoch, kStamp, 3, 15});
  frames->Check("SitesResponse", SitesResponse{kRequest, 2});
  frames->Check("BirthRequest", BirthRequest{kRequest, kEpoch});
  frames->Check("BirthResponse", BirthResponse{kRequest, kHash});
  frames->Check("HomeCall", HomeCall{kRequest, kEpoch, kStamp, "operation", "bytes"});
  frames->Check("HomeAnswer", HomeAnswer{kRequest, HomeAnswer::Status::kMoved, kEpoch, "result"});
  frames->Check("HomeRenewal", HomeRenewal{kEpoch, "calls"});
  frames->Check("DrainReport", DrainReport{kEpoch, DrainReport::Stage::kDrained});
  frames->Check("SiteFull", SiteFull{kRequest});
  frames->Check("StopNotice", StopNotice{kRequest, kEpoch});
  frames->Check("StopHeard", StopHeard{kRequest});
  frames->Check("ReapRequest_of_sites", ReapRequest{kRequest, kEpoch, "entries", kRing, 6, "actors"});
  frames->Check("SeedProbe_with_site", SeedProbe{"asked", kNodeA, 17001, "host", kRing, 3, false,
      false, 0, {2, 0x300}, "site"});
  frames->Check("SeedAnswer_of_sites", SeedAnswer{.asked = "asked", .settings = {}, .refusal = {},
      .has_sites = true, .knows_site = true});
  frames->Check("JoinRequest_with_site", JoinRequest{kRing, {kNodeA, "host", 7001, 17001}, 0,
      {2, 0x300}, "site"});
}

// The flags and ends that the samples above leave out, or cannot tell apart.
void CheckFlagsOfLevel2(Frames* frames) {
  constexpr StrictName kName{9, 0x1010};
  frames->Check("BackupRequest.terms", BackupRequest{.backup = kHash, .ends = true,
      .terms = BackupTerms::kEvenIfFull});
  frames->Check("TreeResponse.lost", TreeResponse{.next = kPlace, .groups = "groups",
      .may_have_lost = true});
  for (const bool one : {false, true}) {
    const std::string n = one ? ".1" : ".0";
    frames->Check("BackupResponse" + n, BackupResponse{.is_behind = one, .is_full = !one});
    frames->Check("SeedAnswer" + n, SeedAnswer{.asked = "asked", .settings = {}, .refusal = {},
        .has_strict = one, .has_sites = !one});
  }
  frames->Check("SerialResponse.unwilling", SerialResponse{.name = kName, .promise = {},
      .serial = {}, .is_unwilling = true, .is_doubtful = true});
  frames->Check("FeedResponse.full", FeedResponse{.name = kName, .promise = {}, .received = {},
      .lacks_memory = true});
  frames->Check("CallsResponse.under_way", CallsResponse{.name = kName, .serial = {},
      .is_under_way = true});
  frames->Check("SwitchResponse.evicts", SwitchResponse{9, kRequest, 0x1021, false, true});
  frames->Check("UsersPush.pauses", UsersPush{.epoch = kEpoch, .table = {}, .pauses = 300});
  frames->Check("UsersHeard.pauses", UsersHeard{true, kHash, {}, 300});
}

void CheckReports(Frames* frames) {
  frames->Check("MintResponse.stale", MintResponse{.request = kRequest,
      .status = MintStatus::kMinted, .object = "object", .error = "", .may_be_stale = true});
  frames->Check("MergeRequest.put", MergeRequest{.stamp = kStamp, .key = "key",
      .wants_report = true});
  frames->Check("MergeRequest.plain", MergeRequest{.stamp = kStamp, .key = "key",
      .wants_report = true, .is_plain = true});
  frames->Check("MergeResponse.behind", MergeResponse{.request = kRequest, .behind = true});
  PutFindings findings;
  findings.Report({kPlace, kDb, "key"}, {ContextWithGaps(), {{kHash, 2}}, {}});
  frames->Check("MergeResponse.report", MergeResponse{.stored = true, .report = findings.report});
}
// clang-format on

template <typename... Messages>
std::set<uint8_t> TypesOf(const std::variant<Messages...>& /*any*/) {
  return {Messages::kType...};
}

TEST(FormatOfMessages, EveryTypeHasASampleAndStaysAsFrozen) {
  std::set<uint8_t> sampled;
  Frames level0(0, &sampled);
  for (const auto check : {CheckReads, CheckWrites, CheckPrograms, CheckWaiting, CheckRepair,
                           CheckNews, CheckRegister, CheckJoining}) {
    check(&level0);
  }
  Frames level1(1, &sampled);
  CheckLevel1(&level1);
  Frames level2(2, &sampled);
  CheckNotices(&level2);
  CheckDraining(&level2);
  CheckBatches(&level2);
  CheckStrict(&level2);
  CheckSites(&level2);
  CheckFlagsOfLevel2(&level2);
  Frames level4(4, &sampled);
  CheckReports(&level4);
  CheckLeases(&level4);
  Frames level5(5, &sampled);
  CheckFramesOfLevel5(&level5);
  Frames level3(3, &sampled);
  level3.Check(
      "SeedAnswer_with_weight",
      SeedAnswer{.asked = "asked", .settings = {}, .refusal = {}, .required_weight = 2500});
  level3.Check("SerialRequest.succession",
               SerialRequest{{9, kRing}, kEpoch, kHash, 1, {}, false, {{2, 3, kNodeA}, kNodeB}});
  level3.Check("SerialResponse.wanted",
               SerialResponse{.name = {9, 0x1010}, .promise = {}, .serial = {}, .is_wanted = true});
  level3.Check("SerialResponse.chosen",
               SerialResponse{.name = {9, 0x1010}, .promise = {}, .serial = {}, .is_chosen = true});
  level3.Check("BackupRequest.scope",
               BackupRequest{.backup = kHash, .scope = BackupScope::kCopy, .db = 9});
  level3.Check("BackupRequest.rank", BackupRequest{.backup = kHash, .scope = BackupScope::kRank});
  Pong pong;
  pong.release = {.highest_level = 300, .version = VersionNumber(1, 2, 3)};
  pong.vitals.is_known = pong.vitals.has_outage = pong.vitals.disk_stalls = true;
  level3.Check("Pong.outage", pong);
  level3.Check("AudienceUpdate.lease", AudienceUpdate{.request = kRequest, .wants_lease = true});
  level3.Check("AudienceHeard.lease", AudienceHeard{kRequest, true, 0, kHash, {kRing, 300}});
  level3.Check("RelayPublish",
               RelayPublish{kEpoch, kHash, kRing, true, 300, "a", "b", {{kRequest, 300, 1}}});
  level3.Check("RelaySettled", RelaySettled{kEpoch, {kRing, 300}});
  level3.Check("RelayHeard", RelayHeard{{kRing, 300}});
  CheckToldTime(&level3);
  level3.Check("SwitchRequest.seal", SwitchRequest{9, kEpoch, kRequest, SwitchStep::kSeal});
  SeedAnswer seed;
  seed.has_new_layout = true;
  level3.Check("SeedAnswer.layout", seed);
  level3.Check("SiteProgress", SiteProgress{kEpoch, {1, 2}, 3, true, 4, 5, 6, 7, "lacking"});
  level3.Check("SitesRequest.keys",
               SitesRequest{kRequest, kEpoch, {1, 2}, 3, 9, true, true, "\11\3key"});
  level3.Check("ValuesRequest", ValuesRequest{kRequest, kEpoch, "keys"});
  level3.Check("ValuesResponse", ValuesResponse{kRequest, kPlacement, "versions"});
  level3.Check("MatchesRequest", MatchesRequest{kRequest, kEpoch, "question"});
  level3.Check("MatchesResponse", MatchesResponse{kRequest, MatchesStatus::kTooLarge, "matches"});
  level3.Check("IndexesNotice", IndexesNotice{kEpoch, kHash});
  level3.Check("ReadRequest.hash", ReadRequest{.key = "key", .wants_hash = true});
  level3.Check("ReadResponse.hash", ReadResponse{.status = ReadStatus::kSame, .hash = kHash});
  level3.Check("LongTurnNotice", LongTurnNotice{kEpoch, 0x1006, kRequest, 0x1007});
  level3.Check("LongTurnHeard", LongTurnHeard{kRequest});
  level3.Check("FrameSegment", FrameSegment{kRequest, kEpoch, kStamp, 1, 2, 9, 4, 5, "h", "bytes"});
  level3.Check("SegmentHeard", SegmentHeard{kRequest, 9, 5, true});
  level3.CheckOfDriver("TroubleRequest", TroubleRequest{kRequest, "user", "browser"});
  level3.CheckOfDriver("TroubleResponse", TroubleResponse{kRequest, "replies"});

  std::set<uint8_t> types = TypesOf(DataMessage());
  types.merge(TypesOf(ControlMessage()));
  for (const uint8_t type : types) {
    EXPECT_TRUE(sampled.contains(type))
        << "The message of type " << int{type} << " has no sample. Add a check for it to this "
        << "file, under the newest level (docs/internals/formats.md).";
  }
}

}  // namespace
}  // namespace cartwheel::frozen
