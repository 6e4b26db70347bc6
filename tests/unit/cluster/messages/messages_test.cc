#include "cluster/messages/messages.h"

#include <gtest/gtest.h>

#include <optional>
#include <variant>

#include "base/random.h"
#include "tests/unit/cluster/messages/frame_reader.h"
#include "tests/unit/cluster/messages/shortest_form.h"

namespace cartwheel {
namespace {

std::string FrameOf(const DataMessage& message) {
  std::string frame;
  std::visit([&](const auto& m) { Encode(m, &frame); }, message);
  return frame;
}

// Decodes the fields and encodes them again. Returns nothing if the decoder refuses them.
std::optional<std::string> ReadAndWrite(Fields fields) {
  std::string frame;
  const Decoding decoding =
      DecodeData(fields, [&](const auto& message) { Encode(message, &frame); });
  if (decoding != Decoding::kDone) return std::nullopt;
  return frame;
}

std::vector<DataMessage> Samples() {
  ProgramResponse done;
  done.request = 9;
  done.status = ProgramStatus::kNoQuorum;
  done.which = 'W';
  done.needed = 2;
  done.answered = 1;
  done.sloppy = true;
  done.placement = 303;
  done.outcome.reply = ":1\r\n";
  done.outcome.changed = true;
  done.outcome.hits = 2;
  done.outcome.misses = 3;
  done.outcome.events = {{{4, "key"}, "set", kNotifyString}};
  done.outcome.ends = {4, 300};
  ProgramResponse waits;
  waits.status = ProgramStatus::kWaits;
  waits.home = 5;
  waits.since = 6;
  waits.timeout_ms = UINT64_MAX;
  ProgramResponse refused;
  refused.status = ProgramStatus::kScattered;
  ScanResponse scanned;
  scanned.request = 11;
  scanned.next = kCursorEnd;
  scanned.placement = 304;
  scanned.entries = {{"a", KeyType::kHash, "object"},
                     {std::string_view("\0b", 2), KeyType::kNone, ""}};
  return {
      FollowRequest{4},
      VoteRequest{4,
                  5,
                  6,
                  {7, 8},
                  9,
                  true,
                  true,
                  true,
                  true,
                  true,
                  true,
                  10,
                  "names",
                  "bases",
                  "r",
                  "pops",
                  "w"},
      VoteResponse{4, Vote::kBroken, 5, 6, "lacked", "denied", "holders"},
      HandedRound{4, {5, 6}, 7, UINT64_MAX, "receipts", "writes"},
      PrepareRequest{
          4, {5, 6}, {UINT64_MAX, 7, {8, 9}, 10}, 11, 2, 3, true, true, true, true, "calls"},
      PrepareResponse{4, PrepareStatus::kFailed, 5, 6, 7, 8, true, "promisers", "outcomes"},
      TransactionWord{4, {5, 6}, 7, Saying::kAskStored, 8, 9},
      TransactionVerdict{4, true, true, true, 5},
      LargeAnswer{4, UINT32_MAX},
      SameRequest{4, 5, "keys", true},
      ValuesRequest{4, 5, "keys"},
      ValuesResponse{4, 5, "versions"},
      MatchesRequest{4, 5, "question"},
      MatchesResponse{4, MatchesStatus::kBuilds, "matches"},
      IndexesNotice{4, 5},
      LeaseRequest{4, {6, 7}, true, "sums"},
      LeaseResponse{{6, 7}, UINT64_MAX, 8, "proven"},
      LeaseReturn{4, UINT64_MAX},
      RevokeRequest{4, 5, UINT64_MAX},
      RevokeResponse{4, UINT64_MAX, 110'000},
      UsesNotice{4, "eighteen bytes ..."},
      BatchRequest{UINT64_MAX, 5, 2, 3, {6, 7}, 8, "commands"},
      BatchResponse{UINT64_MAX, true, "replies"},
      MintsRequest{MintsRequest::kLastRequest, 5, true, 250'000, {6, 7}, "puts"},
      MintsResponse{4, 5, "heads"},
      SerialRequest{{15, UINT64_MAX}, 5, 24, 25, {1, 2, 3}, true},
      SerialResponse{{15, UINT64_MAX},
                     300,
                     24,
                     25,
                     {1, 2, 3},
                     {{4, 5, 6}, 7},
                     26,
                     Recovery::kAsks,
                     5,
                     true,
                     false},
      FeedRequest{{15, UINT64_MAX},
                  5,
                  {1, 2, 3},
                  27,
                  28,
                  {{4, 5, 6}, 7},
                  29,
                  5,
                  FeedRequest::Kind::kBatch,
                  {{1, 2, 3}, 30},
                  {{1, 2, 3}, 31},
                  "batch"},
      FeedResponse{{15, UINT64_MAX}, 300, {1, 2, 3}, 27, {{4, 5, 6}, 7}, 9, true},
      CallsRequest{{15, UINT64_MAX}, 5, 8, {1, 2, 3}, {24, 7, 6, 5}, 8, 2, "calls"},
      CallsResponse{{15, UINT64_MAX},
                    8,
                    {{4, 5, 6}, 7},
                    24,
                    6,
                    true,
                    7,
                    false,
                    ScriptKind::kFunction,
                    "replies"},
      PieceRequest{{15, UINT64_MAX}, 5, 4, {16383, 1, 2}, 4, 32, "one sum."},
      PieceResponse{{15, UINT64_MAX}, 4, {{4, 5, 6}, 7}, {16383, 1, 2}, true, "piece"},
      SwitchRequest{9, 5, 4, SwitchStep::kCompare},
      SwitchResponse{9, 4, 33, true, false},
      SiteWrites{4, 5, {6, 7}, true, "writes"},
      SiteStored{4},
      SiteQuestion{4, 5, TreeLevel::kLeaf, "entries"},
      SiteAnswer{4, "verdicts"},
      SiteMarks{5, 7, 0x1030, 0x1031, "partitions"},
      SitesRequest{4, 5, {6, 7}, 3, 8},
      SitesResponse{4, 2},
      BirthRequest{4, 5},
      BirthResponse{4, UINT64_MAX},
      HomeCall{4, 5, {6, 7}, "operation", "bytes"},
      HomeAnswer{4, HomeAnswer::Status::kMoved, 5, "result"},
      HomeRenewal{5, "calls"},
      DrainReport{5, DrainReport::Stage::kDrained},
      SiteFull{4},
      SiteProgress{1, {2, 3}, 4, true, 5, 6, 7, 8, "lacking"},
      StopNotice{4, 5},
      StopHeard{4},
      SameResponse{4, 5, std::string_view("\0\1", 2)},
      MissesRequest{4, {5, 6}, 7, "notes"},
      MissesResponse{{5, 6}, 7, "notes", 8, "lapses", "keys", 9},
      ReadResponse{1, ReadStatus::kNothing, false, 2, {}, UINT64_MAX, {3, 4}},
      ConfirmResponse{.objects = "objects", .floors = "floors"},
      ChangeReport{UINT64_MAX, 4, "changes"},
      Publish{4, true, "channel", std::string_view("\0m", 2), 5},
      ReadRequest{1, 2, UINT64_MAX, true, 15, "key"},
      ReadResponse{1, ReadStatus::kObject, true, 300, "object"},
      ReadResponse{1, ReadStatus::kSame, false, 0, {}},
      CompareRequest{2, 3, 0xffffffffffffffffULL, 1, std::string_view("\r\n\0", 3)},
      MintRequest{3,
                  4,
                  5,
                  true,
                  false,
                  true,
                  255,
                  Kind::kTombstone,
                  -1,
                  250'000,
                  UINT64_MAX,
                  6,
                  {7, 8},
                  "key",
                  "context",
                  "12345678",
                  ""},
      MintResponse{6, MintStatus::kTooMany, false, 301, "", "why"},
      MergeRequest{7, 8, true, false, true, 3, {4, 5}, 9, "key", std::string_view("\0\1\2", 3)},
      MergeRequest{7, 8, false, true, false, 0, {4, 5}, 9, "key", ""},
      MergeResponse{8, true, 302},
      ProgramRequest{8, 9, kSlotCount - 1, 2, 3, 1, true, {5, 6}, "call", {7, 8}, 9, 10, 11, 12},
      done,
      refused,
      waits,
      ConfirmRequest{34, 35, true, "keys", "names", 12, true},
      ConfirmRequest{34, 35, true, "keys", "names", 12, false, true},
      ConfirmRequest{34, 35, true, "keys", "names", 12, false, false, false, true},
      ConfirmResponse{36, true, false, true, 309, "objects", "denied", 310, 311},
      ConfirmResponse{36, false, true, false, 0, ""},
      WritesRequest{37, 38, 39, {40, 41}, "writes", "receipts", "pops", 42, true},
      PopsSettled{57, "names"},
      SilenceRequest{58, 59},
      SilenceResponse{60, 61},
      ReachRequest{62, 63, 64},
      ReachResponse{65, 66, true},
      AudienceUpdate{67, 68, 69, true, {70, 71}, {{Subscription::kPattern, "news.*", 72}}, true},
      AudienceHeard{73, true, 74},
      RelayPublish{1, 2, 3, true, 4, "channel", "text", {{5, 7, 6}, {8, 9, 0}}},
      RelaySettled{1, {2, 3}},
      RelayHeard{{4, 5}},
      DeliveryQuery{1, 2, true},
      DeliveryReport{3},
      StepRequest{1, 2, 3, 4, StepPhase::kCut, 5, 6, 7, 8, 9, true, true, true, "name", "bits"},
      StepResponse{1, 2, StepStatus::kDone, true, true, true, true, 3, "bytes"},
      ExpiredNotice{74, 3, 75, true, "key"},
      PartsRequest{76, 77, 78, "question"},
      PartsResponse{79, {80, 81}, "answer"},
      UsersPush{82, true, {{"name", {2, 84, 83, "on"}}}, 3},
      UsersHeard{true, 85, {{"gone", {1, 87, 86, ""}}}, 4},
      LongTurnNotice{1, 2, 3, 4},
      LongTurnHeard{5},
      FrameSegment{1, 2, {3, 4}, 5, 6, 7, 8, 9, "head", "bytes"},
      SegmentHeard{1, 2, 3, true},
      SyncRequest{88, 89, "keys", "slots"},
      SyncResponse{90, true, "contexts", "sums"},
      BackupRequest{88, 89, 90, 91, 92, true, true, BackupTerms::kStandIn},
      BackupResponse{93, 94, BackupStatus::kFailed, true, 95, 96, "bytes", true, true},
      InquiryRequest{54, "names"},
      InquiryResponse{55, 56, "denied", "receipts"},
      DutyNotice{42, true, {43, 44}},
      DutyHeard{45, {46, 47}},
      TicketWake{48, 49},
      TicketReturn{50, 51},
      TicketsRequest{53, true, UINT64_MAX, "tickets"},
      TicketsResponse{true, "missing"},
      ScriptsRequest{54, 55, ScriptKind::kFunction},
      ScriptsResponse{56, true, {ScriptKind::kScript, true, 57, "name", {"eval", ""}}},
      MintResponse{6, MintStatus::kBusy, false, 301, "", "why"},
      ScanRequest{10, 1, 2, kCursorEnd - 1, 16383, 10, true},
      scanned,
      CountRequest{12, 13, 14, "partitions", true},
      CountResponse{15, 305, "\x10\x01"},
      Ping{17, 18, {19, 20}, true, true, kThisRelease, 21, "\1\2"},
      Pong{19, 20, {21, 22}, true, kThisRelease, {true, true, false, true, 1, 2, 3, {}, {4, 5}}},
      HoldsRequest{20, 21, 22, "key", "context"},
      HoldsResponse{23, true, 306},
      LeavesRequest{31, 32, "leaves"},
      LeavesResponse{33, 34, std::string_view("\0\1", 2)},
      ReapRequest{24, 25, "entries", 26, 2, "actors"},
      ReapResponse{26, std::string_view("\0\1", 2)},
      ReapCommit{28, {29, 30}, "entries"},
      TreeRequest{
          21, 22, TreeLevel::kMissed, true, 307, false, {kSlotCount - 1, UINT64_MAX, 3}, "entries"},
      TreeRequest{21, 22, TreeLevel::kRoot, false, 307, true, {}, "entries"},
      TreeResponse{23, TreeStatus::kHere, true, {1, 2, 3}, "groups"},
      TreeResponse{23, TreeStatus::kBusy, false, {}, {}},
      FetchRequest{24, 25, 308, "positions"},
      TransferRequest{26, 27, 28, {5, 6, 7}, 29, "slots"},
      TransferResponse{29, TransferStatus::kGiven, true, true, {5, 6, 7}, "objects"},
      TransferResponse{29, TransferStatus::kLater, false, false, {}, {}},
      MotionReport{30, 31},
  };
}

TEST(Messages, AMessageAboutOneSlotBeginsWithIt) {
  const auto head_of = [](auto message) {
    message.slot = 77;
    const std::string frame = FrameOf(message);
    return frame.substr(frame.find('\n', frame.find('$')) + 1);
  };
  for (const std::string& head :
       {head_of(ReadRequest()), head_of(CompareRequest()), head_of(MintRequest()),
        head_of(MergeRequest()), head_of(HoldsRequest()), head_of(ProgramRequest()),
        head_of(ConfirmRequest()), head_of(WritesRequest()), head_of(ReadResponse()),
        head_of(MintResponse()), head_of(MergeResponse()), head_of(HoldsResponse()),
        head_of(ProgramResponse()), head_of(ConfirmResponse()), head_of(LargeAnswer())}) {
    EXPECT_EQ(head[1], 77) << "type " << int{head[0]};
  }
}

TEST(Messages, TheRequestOfAResponseIsFoundBehindItsSlot) {
  const std::string frame = FrameOf(MergeResponse{.request = UINT64_MAX, .slot = kSlotCount - 1});
  EXPECT_EQ(RequestOfResponse(FrameReader(frame).fields()), UINT64_MAX);
}

TEST(MessagesTest, EveryMessageReadsBackAsItWasWritten) {
  for (const DataMessage& message : Samples()) {
    const std::string frame = FrameOf(message);
    const FrameReader reader(frame);
    EXPECT_EQ(ReadAndWrite(reader.fields()), frame) << message.index();
  }
}

// A later version sends every optional number that precedes its own.
void AddEndOfLevel3(DataMessage* message) {
  if (auto* const serial = std::get_if<SerialRequest>(message)) serial->succession.successor = 1;
  if (auto* const confirm = std::get_if<ConfirmResponse>(message)) confirm->same_slots = 1;
  if (auto* const publish = std::get_if<Publish>(message)) publish->id = 1;
  if (auto* const heard = std::get_if<AudienceHeard>(message)) heard->last_relayed = {1, 1};
  if (auto* const backup = std::get_if<BackupRequest>(message)) backup->scope = BackupScope::kCopy;
  if (auto* const pong = std::get_if<Pong>(message)) {
    pong->time.is_known = true;
    pong->vitals.notices.indexes.count = 1;
    pong->vitals.notices.conflicts.copies = 1;
    pong->vitals.notices.crowding_db = 1;
    pong->vitals.notices.console.port = 1;
  }
  if (auto* const sites = std::get_if<SitesRequest>(message)) sites->has_keys = true;
}

void AddEndAboutBounds(DataMessage* message) {
  if (auto* const large = std::get_if<LargeAnswer>(message)) large->is_refusal = true;
  if (auto* const values = std::get_if<ValuesRequest>(message)) values->bound = {14};
}

void AddEndAboutLeases(DataMessage* message) {
  if (auto* const same = std::get_if<SameResponse>(message)) same->others = "versions";
  if (auto* const mints = std::get_if<MintsResponse>(message)) mints->has_spread = true;
  if (auto* const writes = std::get_if<WritesRequest>(message)) writes->answer_to = 3;
}

void AddEndOfLevel5(DataMessage* message) {
  if (auto* const vote = std::get_if<VoteRequest>(message)) vote->transaction.id = UINT64_MAX;
  if (auto* const backup = std::get_if<BackupRequest>(message)) backup->step = BackupStep::kCut;
  if (auto* const ping = std::get_if<Ping>(message)) ping->ring = 1;
  if (auto* const pong = std::get_if<Pong>(message)) {
    pong->forgotten_ms = 2;
    pong->vitals.notices.named_master = 1;
  }
  if (auto* const request = std::get_if<ReapRequest>(message)) request->latest_ms = 3;
  if (auto* const commit = std::get_if<ReapCommit>(message)) commit->latest_ms = 4;
  if (auto* const scripts = std::get_if<ScriptsRequest>(message)) scripts->libraries_changed = true;
  if (auto* const sync = std::get_if<SyncRequest>(message)) sync->skips_sync = true;
  if (auto* const request = std::get_if<MissesRequest>(message)) request->wants_relay = true;
  if (auto* const response = std::get_if<MissesResponse>(message)) response->is_relay = true;
  if (auto* const count = std::get_if<CountResponse>(message)) count->was_early = true;
}

TEST(MessagesTest, TrailingFieldsAndNumbersAreIgnored) {
  for (DataMessage message : Samples()) {
    AddEndOfLevel3(&message);
    AddEndAboutBounds(&message);
    AddEndAboutLeases(&message);
    AddEndOfLevel5(&message);
    const std::string frame = FrameOf(message);
    const FrameReader reader(frame);
    const std::string head = std::string(reader.fields()[0]) + '\x05';
    std::vector<std::string_view> longer(reader.fields().begin(), reader.fields().end());
    longer[0] = head;
    longer.push_back("from a later version");
    EXPECT_EQ(ReadAndWrite(longer), frame) << message.index();
  }
}

void DropEndAboutSubscribers(DataMessage* message) {
  if (auto* const publish = std::get_if<Publish>(message)) publish->large = 0;
  if (auto* const update = std::get_if<AudienceUpdate>(message)) update->drains = false;
  if (auto* const heard = std::get_if<AudienceHeard>(message)) heard->last_large = 0;
}

TEST(MessagesTest, ShortFramesAreRefused) {
  for (const DataMessage& message : Samples()) {
    const std::string frame = FrameOf(message);
    const FrameReader reader(frame);
    DataMessage plain = message;  // a pong may also end before its notices, or its vitals
    DropEndAboutSubscribers(&plain);
    if (auto* const ping = std::get_if<Ping>(&plain)) {
      ping->backup_ms = 0;
      ping->imports.clear();
    }
    if (auto* const reap = std::get_if<ReapRequest>(&plain)) reap->ring = 0;
    auto* const pong = std::get_if<Pong>(&plain);
    if (pong != nullptr) pong->vitals.notices = {};
    const size_t quiet = FrameReader(FrameOf(plain)).fields()[0].size();
    if (pong != nullptr) pong->vitals = {};
    const size_t shorter = FrameReader(FrameOf(plain)).fields()[0].size();
    const size_t shortest = FrameReader(FrameOf(WithoutRelease(plain))).fields()[0].size();
    for (size_t length = 0; length < reader.fields()[0].size(); ++length) {
      std::vector<std::string_view> cut(reader.fields().begin(), reader.fields().end());
      cut[0] = cut[0].substr(0, length);
      EXPECT_EQ(ReadAndWrite(cut).has_value(),
                length == shortest || length == shorter || length == quiet)
          << message.index();
    }
    if (reader.fields().size() > 1) {
      EXPECT_FALSE(ReadAndWrite(reader.fields().first(reader.fields().size() - 1)).has_value());
    }
  }
}

TEST(MessagesTest, RandomDamageIsRefusedOrReadButNeverMore) {
  Random random(1);
  for (int round = 0; round < 20000; ++round) {
    const auto samples = Samples();
    const std::string frame = FrameOf(samples[random.Below(samples.size())]);
    const FrameReader reader(frame);
    std::vector<std::string> damaged(reader.fields().begin(), reader.fields().end());
    std::string& field = damaged[random.Below(damaged.size())];
    if (!field.empty()) field[random.Below(field.size())] = static_cast<char>(random.Next());
    const std::vector<std::string_view> views(damaged.begin(), damaged.end());
    EXPECT_NE(ReadAndWrite(views), "");
  }
}

TEST(MessagesTest, NumbersThatNoNodeSendsAreRefused) {
  MergeRequest merge{7, 8, true, false, true, 3, {4, 5}, 9, "key", "object"};
  const auto taken = [](const auto& message) {
    const std::string frame = FrameOf(message);
    return ReadAndWrite(FrameReader(frame).fields()).has_value();
  };
  EXPECT_TRUE(taken(merge));
  for (const int64_t sent_us : {int64_t{-1}, INT64_MIN, INT64_MAX}) {
    merge.stamp.sent_us = sent_us;
    EXPECT_FALSE(taken(merge)) << sent_us;
    EXPECT_FALSE(taken(Ping{1, 2, {3, sent_us}})) << sent_us;
  }
  merge.stamp.sent_us = 5;
  merge.db = kMaxDatabases;
  EXPECT_FALSE(taken(merge));
  merge.db = kMaxDatabases - 1;
  EXPECT_TRUE(taken(merge));
}

TEST(MessagesTest, AnUnknownTypeIsSaidToBe) {
  const std::string_view head("\x7f\x01", 2);
  const std::string_view fields[] = {head};
  EXPECT_EQ(FrameType(fields), 0x7f);
  EXPECT_FALSE(ReadAndWrite(fields).has_value());
  EXPECT_EQ(FrameType({}), 0);
}

}  // namespace
}  // namespace cartwheel
