// Many fields of messages have a grammar of their own, which only their handler knows. This test
// spells such fields by the grammar, gives the requests to a node, and freezes the node's answers.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>

#include "base/coding.h"
#include "base/hash.h"
#include "cluster/messages/messages.h"
#include "cluster/node/node.h"
#include "cluster/programs/waiting/waiting_room.h"
#include "cluster/replica/strict_records.h"
#include "cluster/sites/link/partition_set.h"
#include "cluster/sites/unchanged_keys.h"
#include "cluster/strict/shared/calls.h"
#include "commands/notification.h"
#include "storage/memory/memory_engine.h"
#include "tests/unit/cluster/messages/frame_reader.h"
#include "tests/unit/cluster/replica/lone_replica.h"
#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

constexpr uint64_t kSettledEpoch = 3;
constexpr uint64_t kSettledPlacement = 5;
constexpr Stamp kSent = {1, 1};

std::string BytesOfObject(const Object& object) {
  std::string bytes;
  EncodeObject(object, &bytes);
  return bytes;
}

std::string Varints(std::initializer_list<uint64_t> numbers) {
  std::string bytes;
  for (const uint64_t number : numbers) PutVarint(&bytes, number);
  return bytes;
}

// db:varint key:bytes, in database 1
std::string Named(std::string_view key) { return Varints({1, key.size()}).append(key); }

std::string WithLength(std::string_view bytes) {
  std::string out;
  PutFixed32(&out, static_cast<uint32_t>(bytes.size()));
  return out.append(bytes);
}

std::string Placed(const Position& position) {
  std::string bytes;
  PutPosition(position, &bytes);
  return bytes;
}

// Node A of the settled ring. Database 1 has a string and a set.
class FormatOfAnswers : public testing::Test {
 protected:
  void Start(Evicts evicts = Evicts::kNothing, const ClusterState& state = SettledRing()) {
    NodeOptions options;
    options.id = kNodeA;
    options.self = SettledRing().members[0];
    options.evicts = evicts;
    options.shares_users = shares_users_;
    const auto image =
        ImageOf({.level = static_cast<uint8_t>(state.level), .state = BytesOf(state)});
    Effects effects;
    auto node = Node::Start(options, &engine_, image, now_, &effects);
    ASSERT_TRUE(node) << node.error().message;
    node_ = *std::move(node);
  }

  void Fill() {
    engine_.Put(string_place_, RecordOf(1, "string", string_));
    engine_.Put(PlaceOf(1, "set"), RecordOf(1, "set", set_));
  }

  // Lets the node begin its background work.
  void Wait(int ms = 100) {
    Effects effects;
    for (int i = 0; i < ms; ++i) {
      now_.mono_us += 1000;
      node_->Step(now_, Tick(), &effects);
      node_->EndTurn(now_, &effects);
    }
  }

  template <typename Request>
  Effects Deliver(const Request& request, NodeId from = kNodeB) {
    std::string frame;
    Encode(request, &frame);
    Effects effects;
    now_.mono_us += 1000;
    node_->Step(now_, FrameReceived{from, FrameReader(frame).fields()}, &effects);
    node_->EndTurn(now_, &effects);
    return effects;
  }

  // Returns the frames that answer the request.
  template <typename Request>
  std::string Ask(const Request& request, NodeId from = kNodeB) {
    const Effects effects = Deliver(request, from);
    std::string answers;
    for (const Send& send : effects.outbox.sends) {
      if (send.response) answers += effects.outbox.CopyFrame(send);
    }
    EXPECT_NE(answers, "") << "no answer to type " << int{Request::kType};
    EXPECT_EQ(node_->status().counters().messages_bad, 0U) << "after type " << int{Request::kType};
    return answers;
  }

  // The sample has the request, and then its answers.
  template <typename Request>
  void Check(Samples* samples, const std::string& name, const Request& request) {
    std::string frame;
    Encode(request, &frame);
    samples->Check(name, frame + Ask(request));
  }

  const Object string_ = StringOf("value");
  const Object set_ = After({{"sadd", "k", "member"}}).object;
  const Position string_place_ = PlaceOf(1, "string");
  const uint64_t string_hash_ = VersionHash(string_place_, string_);
  const uint16_t slot_ = string_place_.slot;
  Now now_ = {.mono_us = 1'000'000, .wall_ms = kWallMs + 1000};
  bool shares_users_ = false;
  MemoryEngine engine_;
  std::unique_ptr<Node> node_;
};

TEST_F(FormatOfAnswers, ToRoundsAndReadsStayAsFrozen) {
  Samples samples(0, "answers_to_requests");
  ASSERT_NO_FATAL_FAILURE(Start());
  // The asker has the string, lacks the set, and has a key that the node lacks.
  const std::string keys = Named("string") + BytesOfNumbers({string_hash_}) + Named("set") +
                           BytesOfNumbers({0}) + Named("other") + BytesOfNumbers({7});
  const std::string name = BytesOfNumbers({0x7172737475767778});
  ProgramOutcome outcome;
  outcome.reply = ":1\r\n";
  outcome.changed = true;
  outcome.events = {{{1, "set"}, "sadd", kNotifySet}};
  outcome.ends = {4};
  // The frozen outcome has a script's message in a field that stays empty today.
  std::string receipt;
  samples.CheckReads("outcome", [&](const std::string& bytes) {
    receipt = bytes;
    std::string written;
    EncodeOutcome(outcome, &written);
    ProgramOutcome decoded;
    return DecodeOutcome(bytes, &decoded) && decoded == outcome && written.back() == 0 &&
           bytes.starts_with(written.substr(0, written.size() - 1));
  });

  Check(&samples, "writes",
        WritesRequest{.request = 1,
                      .epoch = kSettledEpoch,
                      .stamp = kSent,
                      .writes = Named("string") + WithLength(BytesOfObject(string_)) +
                                Named("set") + WithLength(BytesOfObject(set_)),
                      .receipts = name + WithLength(receipt),
                      .slot = slot_});
  Check(&samples, "confirm",
        ConfirmRequest{
            .request = 2, .epoch = kSettledEpoch, .keys = keys, .names = name, .slot = slot_});
  Check(&samples, "inquiry", InquiryRequest{kSettledEpoch, name + BytesOfNumbers({9})});
  // The frozen answer sends a version that differs in a frame of its own, as a large one still
  // goes.
  std::string same;
  Encode(SameRequest{3, kSettledEpoch, keys}, &same);
  samples.CheckReads("same", [&](const std::string& bytes) { return bytes.starts_with(same); });
  Samples level5(5, "answers_to_requests");
  Check(&level5, "same", SameRequest{3, kSettledEpoch, keys});
  Check(&samples, "scan", ScanRequest{10, kSettledEpoch, 1, CursorOfSlot(slot_), slot_, 10});
  const std::string partitions = Varints({0, 1, 2, 3, 4, 5, 6, 7});
  const CountRequest count{11, kSettledEpoch, 1, partitions};
  Deliver(count);  // the first count after a write waits for pongs
  Wait(1000);
  Check(&samples, "count", count);
  Check(&samples, "tickets", TicketsRequest{kSettledEpoch, true, 0, Varints({5, 300})});
  samples.Check("ticket_sum", BytesOfNumbers({TicketSum(300)}));

  const KeyChange change = {{300, "key"}, string_hash_};
  std::string changes;
  AppendKeyChange(change, &changes);
  samples.Check("key_change", changes, [&](const std::string& bytes) {
    const auto decoded = DecodeKeyChanges(bytes).value_or(std::vector<KeyChange>());
    return decoded.size() == 1 && decoded[0].key == change.key &&
           decoded[0].version == change.version;
  });
}

TEST_F(FormatOfAnswers, ToRepairStayAsFrozen) {
  Samples samples(0, "answers_to_repair");
  Fill();
  ASSERT_NO_FATAL_FAILURE(Start());
  const uint64_t leaf = Bucket(string_place_, 1).number();
  const auto check_tree = [&](const std::string& name, TreeLevel level, uint64_t index,
                              bool brief) {
    const std::string entries = Varints({index}) + BytesOfNumbers({7});
    Check(&samples, name,
          TreeRequest{1, kSettledEpoch, level, true, kSettledPlacement, brief, {}, entries});
  };
  check_tree("root", TreeLevel::kRoot, 0, false);
  check_tree("slot", TreeLevel::kSlot, slot_, false);
  check_tree("brief_bucket", TreeLevel::kBucket, leaf, true);
  check_tree("leaf", TreeLevel::kLeaf, leaf, false);

  Check(&samples, "leaves",
        LeavesRequest{2, kSettledEpoch,
                      Varints({leaf}) + BytesOfNumbers({SumOf(engine_, Bucket(string_place_, 1))}) +
                          Varints({leaf}) + BytesOfNumbers({7})});

  // The gainer has nothing in the slot. Then it has all but the string's leaf.
  const auto check_transfer = [&](const std::string& name, const std::string& slots) {
    Check(&samples, name, TransferRequest{4, kSettledEpoch, kSettledPlacement, {}, 1 << 20, slots});
  };
  check_transfer("transfer_of_empty_slot", Varints({slot_, 0, 1}));
  check_transfer(
      "transfer_by_sums",
      Varints({slot_, 1, string_place_.leaf() % kBucketsPerSlot, 1}) + BytesOfNumbers({7}));

  Wait();  // until the node knows that it has no left-overs
  Check(&samples, "reap",
        ReapRequest{3, kSettledEpoch,
                    Placed(string_place_) + BytesOfNumbers({7}) + Placed(PlaceOf(1, "other")) +
                        BytesOfNumbers({7})});
}

TEST_F(FormatOfAnswers, OfACacheStayAsFrozen) {
  Samples samples(0, "answers_of_cache");
  ASSERT_NO_FATAL_FAILURE(Start(Evicts::kAll));
  // B says that C has missed a write, and C then asks.
  const std::string note = BytesOfNumbers({kNodeC}) + Varints({300}) + BytesOfNumbers({kTime});
  Wait();
  Ask(MissesRequest{kSettledEpoch, kSent, 0, note});
  const FrameReader answer(Ask(MissesRequest{kSettledEpoch, kSent, 0, ""}, kNodeC));
  MissesResponse response;
  ASSERT_TRUE(Decode(answer.fields(), &response));
  samples.Check("miss_note", response.notes,
                [&](const std::string& bytes) { return bytes == note; });
}

TEST_F(FormatOfAnswers, OfAStrictCopyStayAsFrozen) {
  Samples samples(2, "answers_of_strict");
  constexpr StrictName kName{1, 0x1010};
  const Position hole = PlaceOf(1, "hole");
  const std::string ballot = Varints({kSettledPlacement, 4}) + BytesOfNumbers({kNodeB});
  const std::string lane = BytesOfNumbers({kNodeC, 0x1018});
  Fill();
  {
    LoneReplica lone(&engine_);
    StrictRecords records(&lone.replica, 1, slot_);
    // One receipt stands in note 0, and the other one in note 1.
    records.WriteNote(0, BytesOfNumbers({kName.life}) + ballot + Varints({300}) + ballot +
                             Varints({299, 0, kWallMs, 0, 0, 1}) + lane + Varints({9, 8, 6, 1}) +
                             Placed(hole) + BytesOfNumbers({7}) + Varints({2, 0}) + lane +
                             Varints({6, 0, 0, 1}));
    records.WriteNote(1, lane + Varints({7, 0, 0}));
  }
  std::string notes;
  ASSERT_TRUE(engine_.Scan(HintPosition(0, {}), HintPosition(0, kLastPosition),
                           [&notes](const Position& position, ScannedRecord& met) {
                             notes += Placed(position) + WithLength(met.stored_image());
                             return true;
                           }));
  ASSERT_NE(notes, "");
  samples.Check("notes", notes);

  ClusterState state = SettledRing();
  state.strict = {{1, {StrictMode::kOn, kName.life}}};
  ASSERT_NO_FATAL_FAILURE(Start(Evicts::kNothing, state));
  const PieceRequest request{kName, kSettledEpoch, 0, string_place_};
  const FrameReader answer(Ask(request));
  PieceResponse response;
  ASSERT_TRUE(Decode(answer.fields(), &response));
  ASSERT_EQ(response.serial.number, 300U) << "the node has not read its notes";
  Check(&samples, "piece", request);
  Check(&samples, "piece_with_hole", PieceRequest{kName, kSettledEpoch, 0, hole});

  Samples level3(3, "answers_of_strict");
  Check(
      &level3, "rank",
      BackupRequest{
          .backup = 1, .epoch = kSettledEpoch, .number = 1, .scope = BackupScope::kRank, .db = 1});
}

TEST_F(FormatOfAnswers, OfAStrictHomeStayAsFrozen) {
  Samples samples(2, "answers_of_home");
  constexpr StrictName kName{1, 0x1010};
  // As the only replica, the node needs no vote.
  ClusterState state = SettledRing();
  state.strict = {{1, {StrictMode::kOn, kName.life}}};
  state.settings.n = state.settings.r = state.settings.w = 1;
  state.serving.n = state.target.n = 1;
  std::ranges::fill(state.serving.owners, 0);
  Fill();
  ASSERT_NO_FATAL_FAILURE(Start(Evicts::kNothing, state));
  Wait(2000);  // until it does without the clocks of its peers
  SerialResponse home;
  ASSERT_TRUE(
      Decode(FrameReader(Ask(SerialRequest{kName, kSettledEpoch, 1, 1, {}})).fields(), &home));
  ASSERT_EQ(home.promise.node, kNodeA);

  uint64_t number = 0;
  const auto check = [&](const std::string& name, const strict::LaneCall& call) {
    std::string calls;
    call.AppendTo(&calls);
    ++number;
    const LaneMarks marks{1, number, number, number};
    const FrameReader answer(
        Ask(CallsRequest{kName, kSettledEpoch, kNodeB, home.promise, marks, number, 1, calls}));
    CallsResponse response;
    ASSERT_TRUE(Decode(answer.fields(), &response));
    ASSERT_NE(response.replies, "") << name;
    samples.Check(name, calls.append(response.replies));
  };
  using enum strict::CallKind;
  std::string removal;
  PutBytes(&removal, "string");
  EncodeContext(string_.context, &removal);
  check("read", {kRead, 0, 0, "string"});
  check("watch", {kWatch, 0, 0, "string"});
  check("scan", {kScan, CursorOfSlot(slot_), 10});
  check("count", {kCount});
  check("remove", {kRemove, 0, 0, removal});
  check("count_after_remove", {kCount});
}

// Each node makes the same deletion of a user that is older than the mark.
TEST_F(FormatOfAnswers, ToAResetOfUsersStayAsFrozen) {
  Samples samples(2, "answers_of_users");
  shares_users_ = true;
  ASSERT_NO_FATAL_FAILURE(Start());
  const UserTable users = {{" reset", {1, 400, 0, "host:7001"}}, {"old", {2, 300, 200, "on"}}};
  Check(&samples, "reset", UsersPush{.epoch = kSettledEpoch, .knows = true, .table = users});
}

TEST_F(FormatOfAnswers, ToSegmentsStayAsFrozen) {
  Samples samples(3, "answers_to_segments");
  Fill();
  ASSERT_NO_FATAL_FAILURE(Start());
  std::string frame;
  Encode(ReadRequest{.request = 9, .epoch = kSettledEpoch, .db = 1, .key = "string"}, &frame);
  const FrameReader read(frame);
  constexpr std::string_view kFirst = "$6\r\nstr";
  Check(&samples, "first", FrameSegment{1, kSettledEpoch, kSent, 0, 7, 12, 0, 0, {}, kFirst});
  Check(&samples, "last",
        FrameSegment{2, kSettledEpoch, kSent, 0, 7, 12, kFirst.size(), Hash64(kFirst, 0),
                     read.fields()[0], "ing\r\n"});
}

TEST(FormatOfSiteFields, LostPartitionsAndUnchangedKeysStayAsFrozen) {
  Samples samples(3, "site_fields");
  sites::PartitionSet lost;
  lost.Add(0);
  lost.Add(17);
  samples.Check("partitions", lost.bytes(), [](const std::string& bytes) {
    const sites::PartitionSet read(bytes);
    return read.Has(0) && !read.Has(16) && read.Has(17);
  });
  samples.Check("unchanged_keys", sites::UnchangedKeys({300, "key"}, {}, false));
}

}  // namespace
}  // namespace cartwheel::frozen
