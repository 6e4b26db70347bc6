// The bodies of level 2's messages: commands and replies of batches, asked keys, and edits.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "cluster/messages/asked_key.h"
#include "cluster/messages/far_key.h"
#include "cluster/programs/in_place/batch_coding.h"
#include "cluster/quorum/writes/batched_put.h"
#include "commands/programs.h"
#include "storage/collection/collection.h"
#include "storage/collection/edit.h"
#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

void CheckBatchedCommand(Samples* samples) {
  CommandRun run;
  run.words = {"HSET", "key", "field", ""};
  run.commands.push_back({.row = FindProgram("hset"),
                          .at = {},
                          .db = 15,
                          .words = 4,
                          .keys = {1, 1},
                          .resp = Resp::k3});
  std::string bytes;
  AppendCommand(run, run.commands[0], &bytes);
  samples->Check("command", bytes, [&run](const std::string& frozen) {
    Reader in(frozen);
    CommandRun read;
    if (!ReadCommand(&in, &read) || !in.done()) return false;
    const CommandRun::Command& command = read.commands[0];
    return command.row == run.commands[0].row && command.db == 15 && command.resp == Resp::k3 &&
           read.words == std::vector<std::string_view>{"hset", "key", "field", ""};
  });
}

void CheckBatchedReply(Samples* samples) {
  ProgramOutcome outcome;
  outcome.reply = "reply";
  outcome.changed = true;
  outcome.hits = 2;
  outcome.misses = 3;
  std::string bytes;
  AppendReply(200, outcome, false, &bytes);
  samples->Check("reply", bytes, [](const std::string& frozen) {
    Reader in(frozen);
    const BatchReply reply = ReadReply(&in);
    return in.done() && reply.index == 200 && reply.changed && reply.hits == 2 &&
           reply.misses == 3 && reply.text == "reply";
  });
}

void CheckBatchedPut(Samples* samples) {
  std::string bytes;
  BatchedPut{15, kFarMs, "key", "value"}.AppendTo(&bytes);
  samples->Check("put", bytes, [](const std::string& frozen) {
    Reader in(frozen);
    const BatchedPut put = BatchedPut::Read(&in);
    return in.done() && put.db == 15 && put.expires_at_ms == kFarMs && put.key == "key" &&
           put.value == "value";
  });
}

void CheckAskedKey(Samples* samples) {
  constexpr AskedKey kAsked{300, "key", 0xa1a2a3a4a5a6a7a8, 0x1004, 0xb1b2b3b4b5b6b7b8};
  std::string bytes;
  Writer out(&bytes);
  kAsked.Write(true, &out);
  out.Flush();
  samples->Check("asked_key", bytes, [&](const std::string& frozen) {
    Reader in(frozen);
    const AskedKey key = AskedKey::Read(true, &in);
    return in.done() && key.db == kAsked.db && key.bytes == kAsked.bytes &&
           key.have == kAsked.have && key.slot == kAsked.slot && key.slot_sum == kAsked.slot_sum;
  });
}

// The minter is the hash's second actor, and the edit's first.
void CheckEdit(Samples* samples) {
  Object parent;
  Events earlier{.next = {{kNodeA, 300}, 1}, .time = kTime};
  for (const char* field : {"changed", "removed", "left"})
    Collection(ElementKind::kHash, {}, &parent, &earlier).Put(field, "old");

  Object object = parent;
  Journal journal;
  journal.Reset(false, true);
  Events events{.next = {{kNodeB, 400}, 1}, .time = kTime + 1, .journal = &journal};
  ASSERT_TRUE(journal.Begin(object, events.next));
  Collection hash(ElementKind::kHash, {}, &object, &events);
  hash.Put("changed", "new");
  hash.Remove("removed");
  hash.Put("added", "value", kFarMs);
  hash.SetExpiry(kFarMs + 1);
  ASSERT_TRUE(events.Journals());

  const Edit::Head head{VersionHash({}, parent),
                        VersionHash({}, object),
                        events.time,
                        {events.next.actor, 1, events.next.counter - 1}};
  std::string bytes;
  Edit::Encode(head, journal, &bytes);
  samples->Check("edit", bytes, [&](const std::string& frozen) {
    Edit edit;
    if (!edit.Decode(frozen)) return false;
    Object applied = parent;
    Object merged = parent;
    Journal unused;
    MergeInto(&merged, edit.Delta());
    return edit.head().before == head.before && edit.head().after == head.after &&
           edit.Apply(&applied, &unused) && applied == object && merged == object;
  });
}

TEST(FormatOfBatches, AtLevel2StaysAsFrozen) {
  Samples samples(2, "batches");
  for (const auto check :
       {CheckBatchedCommand, CheckBatchedReply, CheckBatchedPut, CheckAskedKey, CheckEdit})
    check(&samples);
}

TEST(FormatOfFarReads, AtLevel3StaysAsFrozen) {
  constexpr uint64_t kToldHash = 0xa1a2a3a4a5a6a7a8;
  Samples samples(3, "far_reads");
  std::string bytes;
  Writer out(&bytes);
  FarKey{300, 15, "key", true}.Write(&out);
  FarVersion{1, "object"}.Write(&out);
  FarVersion{2, {}, kToldHash}.Write(&out);
  out.Flush();
  samples.Check("entries", bytes, [](const std::string& frozen) {
    Reader in(frozen);
    const FarKey key = FarKey::Read(&in);
    const FarVersion value = FarVersion::Read(&in);
    const FarVersion hash = FarVersion::Read(&in);
    return in.done() && key.offset == 300 && key.db == 15 && key.bytes == "key" && key.wants_hash &&
           value.offset == 1 && value.object == "object" && hash.hash == kToldHash;
  });
}

}  // namespace
}  // namespace cartwheel::frozen
