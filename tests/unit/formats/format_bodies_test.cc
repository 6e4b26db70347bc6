// The bodies and enumerators of the messages of strict databases, sites and imports.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/hash.h"
#include "cluster/messages/written.h"
#include "cluster/shared/tool_watch.h"
#include "cluster/sites/home/coding.h"
#include "cluster/sites/link/marks.h"
#include "cluster/sites/link/question.h"
#include "cluster/strict/copy/writes.h"
#include "cluster/strict/shared/bundle.h"
#include "cluster/strict/shared/calls.h"
#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

std::string Expanded(std::string_view compressed) {
  std::string bytes;
  EXPECT_TRUE(Compressor().Expand(compressed, 1 << 20, &bytes));
  return bytes;
}

TEST(FormatOfMessages, EnumeratorsOfLevel2KeepTheirNumbers) {
  Samples samples(2, "enumerators");
  const auto check = [&samples](const std::string& name, auto... values) {
    samples.Check(name, BytesOfNumbers({static_cast<uint64_t>(values)...}));
  };
  // clang-format off
  { using enum BackupTerms; check("BackupTerms", kUnnamed, kWithRoom, kStandIn, kEvenIfFull); }
  { using enum Recovery; check("Recovery", kSound, kFollows, kAsks); }
  { using enum Remains; check("Remains", kRecords, kPart, kNothing); }
  { using enum FeedRequest::Kind; check("FeedKind", kBeat, kBatch, kCopy, kBundle); }
  { using enum SwitchStep;
    check("SwitchStep", kPrepare, kEndWork, kHandOver, kCompare, kRepair, kLearn); }
  { using enum strict::Chore; check("Chore", kNone, kUnite, kWipe); }
  { using enum strict::CallKind; check("CallKind", kProgram, kWait, kCancel, kReset, kSync, kRead,
        kWatch, kRemove, kScan, kCount, kFlush, kPutBack); }
  { using enum strict::ReplyKind;
    check("ReplyKind", kDone, kError, kScattered, kNotKept, kWaits, kServed, kReset); }
  { using enum ErrorCode; check("ErrorCode", kInvalid, kCorrupt, kDamaged, kIo, kFull, kBadContext,
        kTooMany, kCollection, kCollision, kBusy); }
  { using enum WaitEnd; check("WaitEnd", kNot, kTimeout, kUnblocked, kGone); }
  { using enum HomeAnswer::Status; check("HomeStatus", kDone, kBlocked, kMoved, kUnknown); }
  { using enum DrainReport::Stage; check("DrainStage", kWrites, kQuiet, kDrained); }
  { using enum SiteStatus; check("SiteStatus", kJoining, kNormal, kAway, kLeaving); }
  // clang-format on
  check("NoQuorum", kOfMajority, kOfSites, kOfReachedSites, kOfHomeSite);
}

TEST(FormatOfStrictBodies, ALedgerSaysThatItsTimeMayLag) {
  Samples samples(3, "strict_time");
  strict::Ledger ledger;
  ledger.progress = {kWallMs, kTime, strict::Chore::kWipe, {}};
  ledger.progress.may_lag = true;
  std::string written;
  ledger.Encode(&written);
  samples.Check("ledger", written, [](const std::string& frozen) {
    Reader in(frozen);
    strict::Ledger read;
    return read.Decode(&in) && read.progress.may_lag && read.progress.chore == strict::Chore::kWipe;
  });
  ledger.progress.wiped = kTime + 1;
  written.clear();
  ledger.Encode(&written);
  Samples(5, "strict_flush").Check("ledger", written, [](const std::string& frozen) {
    Reader in(frozen);
    strict::Ledger read;
    return read.Decode(&in) && read.progress.wiped == kTime + 1;
  });
}

TEST(FormatOfStrictBodies, StaysAsFrozen) {
  Samples samples(2, "strict_bodies");
  std::string call;
  strict::LaneCall{strict::CallKind::kWait, 300, 400, "text"}.AppendTo(&call);
  samples.Check("call", call, [](const std::string& frozen) {
    Reader in(frozen);
    const auto read = strict::LaneCall::Read(&in);
    return in.done() && read.first == 300 && read.second == 400 && read.text == "text";
  });

  ProgramOutcome outcome;
  outcome.reply = "reply";
  outcome.changed = true;
  outcome.hits = 300;
  outcome.misses = 400;
  outcome.ends = {2, 5};
  std::string reply;
  strict::AppendOutcome(strict::ReplyKind::kServed, 500, outcome, &reply);
  samples.Check("reply", reply, [&](const std::string& frozen) {
    Reader in(frozen);
    return strict::LaneReply::Read(&in).Outcome() == outcome && in.done();
  });

  strict::Ledger ledger;
  ledger.progress = {kWallMs, kTime, strict::Chore::kWipe, {}};
  ledger.progress.LaneOf(kNodeB) = {0x1018, 700, 600, 500};
  ledger.receipts.push_back({kNodeB, 0x1018, 550, reply, "put backs"});
  std::string written;
  ledger.Encode(&written);
  samples.Check("ledger", written, [&](const std::string& frozen) {
    Reader in(frozen);
    strict::Ledger read;
    std::string again;
    if (read.Decode(&in)) read.Encode(&again);
    return in.done() && again == written;
  });

  const Copy hash = After({{"hset", "k", "a", "1"}, {"hset", "k", "b", "2"}});
  const Events events{.next = {kActorA, 3}, .delta = hash.delta};
  samples.Check("delta", strict::EncodeEvents({PlaceOf(1, "k"), 1, "k"}, events, hash.object));
  std::string drop;
  strict::AppendDropAt(PlaceOf(1, "k"), &drop);
  samples.Check("drop", drop);

  // DYN.STRICT OFF compares this hash of the struct's memory.
  const Serial serial{.ballot = {.placement = 3, .counter = 4, .node = kNodeB}, .number = 5};
  samples.Check("serial_hash",
                BytesOfNumbers({Hash64({reinterpret_cast<const char*>(&serial), sizeof(serial)})}));
}

TEST(FormatOfStrictBodies, BundlesStayAsFrozen) {
  Samples samples(2, "strict_bundles");
  Compressor compressor;
  for (const size_t length : {1, 1000}) {
    const std::vector<std::string> batches = {"first", std::string(length, 'b')};
    strict::BundleWriter writer;
    writer.AddMate(kNodeC);
    for (const std::string& batch : batches) writer.Add(Rope(Bytes(batch)));
    const auto reads = [&](const std::string& frozen) {
      FeedRequest bundle;
      bundle.serial.number = 2;
      bundle.batch = frozen;
      std::vector<std::string> found;
      const auto add = [&found](const FeedRequest& one) { found.emplace_back(one.batch); };
      return strict::ForEachBatchOf(bundle, &compressor, add) && found == batches;
    };
    const std::string written = writer.Finish(&compressor).Flatten();
    length == 1 ? samples.Check("plain", written, reads)
                : samples.CheckCompressed("compressed", written, reads);
  }
}

TEST(FormatOfSiteBodies, OperationsStayAsFrozen) {
  Samples samples(2, "site_operations");
  const auto check = [&samples](const std::string& name, const auto& operation) {
    const auto written = sites::EncodeOperation(ClientOp{0, operation, 5}, 9000);
    samples.Check(name, written.operation, [&](const std::string& frozen) {
      const auto read = sites::DecodeOperation(frozen, written.bytes, 9000);
      return read && sites::EncodeOperation(*read, 9000).operation == written.operation;
    });
  };
  const Key key{15, "key"};
  check("peek", ReadOperation{key, 2, false, true, false});
  check("watch", ReadOperation{key, 2, false, false, true});
  check("set", PutOperation{key, {}, Kind::kValue, "value", kFarMs, 3});
  check("with_context", PutOperation{key, ContextWithGaps(), Kind::kTombstone, "", 0, 3, {{7, 1}}});
  check("delete", DeleteOperation{key, 4, 3});
  check("program", ProgramOperation{key, "call", 2, 4, 0, {}, 1000});
}

TEST(FormatOfSiteBodies, ResultsStayAsFrozen) {
  Samples samples(2, "site_results");
  const auto check = [&samples](const std::string& name, const auto& result, bool sloppy = false) {
    const std::string written = sites::EncodeResult(Answer{0, 0, result, sloppy});
    samples.Check(name, written, [&](const std::string& frozen) {
      return sites::EncodeResult(sites::DecodeResult(frozen)) == written;
    });
  };
  ProgramAnswer ran;
  ran.outcome.reply = "reply";
  ran.outcome.hits = 300;
  ran.outcome.misses = 400;
  check("unknown", Unknown{});
  check("read", ReadAnswer{StringOf("value"), {}, {300, 200}, kTime});
  check("put", PutAnswer{ContextWithGaps(), true});
  check("delete", DeleteAnswer{true});
  check("program", ran, true);
  check("no_quorum", NoQuorum{kOfSites, 3, 2});
  check("scattered", Scattered{});
  check("error", Status{ErrorCode::kBusy, "text"});
}

TEST(FormatOfSiteBodies, LinksStayAsFrozen) {
  Samples samples(2, "site_links");
  Compressor compressor;
  const TreeEntry entries[] = {{300, kNodeA}, {1000, kNodeB}};
  samples.Check("question", Expanded(sites::EncodeQuestion(0x1001, entries, &compressor)));
  samples.Check("verdicts", "\x24\x01", [](const std::string& frozen) {
    using enum sites::Verdict;
    return sites::DecodeVerdicts(frozen, 5) ==
           std::vector{kSame, kDiffers, kEmpty, kSame, kDiffers};
  });
  samples.Check("marks", "\x02\x01", [](const std::string& frozen) {
    sites::Marks marks(16);
    marks.Note({.began_ms = 7, .partitions = frozen});
    return marks.MsOf(0) == 0 && marks.MsOf(1) == 7 && marks.MsOf(8) == 7;
  });
  std::string writes;
  AppendWrittenBy({1, "key"}, &writes,
                  [](std::string* out) { EncodeObject(StringOf(std::string(1000, 'v')), out); });
  samples.CheckCompressed("writes", compressor.Compress(writes),
                          [&](const std::string& frozen) { return Expanded(frozen) == writes; });
}

TEST(FormatOfPings, ImportsStayAsFrozen) {
  ClusterState state = SettledRing();
  state.imports.push_back({300, "name", "source", "owner", kWallMs, {}});
  KnownRing known;
  known.state = &state;
  Ping ping;
  ToolWatch(&known).AddTo(&ping);
  Samples(2, "pings").Check("imports", ping.imports);
}

}  // namespace
}  // namespace cartwheel::frozen
