// Records and their objects, and all that replicas compute from them.
#include <gtest/gtest.h>

#include <string>

#include "base/coding.h"
#include "cluster/repair/merkle_tree.h"
#include "storage/bucket.h"
#include "storage/context_token.h"
#include "storage/memory/memory_engine.h"
#include "storage/object_outline.h"
#include "storage/record.h"
#include "tests/unit/cluster/replica/lone_replica.h"
#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/old_objects.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

// A record begins with its version hash, so this freezes the hash, too.
Samples::Reads ReadsAsRecordOf(const Object& object, uint32_t db, uint64_t mark) {
  return [&object, db, mark](const std::string& image) {
    const auto record = ReadIntact(image);
    if (!record) return false;
    const Result<Object> decoded = DecodeObject(record->object);
    Object trusted;
    Object outline;
    return record->db == db && record->key == "k" && record->mark == mark &&
           record->has_value == HoldsValue(object) && decoded && *decoded == object &&
           record->version_hash == VersionHash(PlaceOf(db, "k"), *decoded) &&
           DecodeIntactObject(record->object, &trusted) && trusted == object &&
           DecodeOutline(record->outline, &outline) && outline.context == object.context &&
           outline.siblings.size() == object.siblings.size();
  };
}

void CheckRecord(Samples* samples, const std::string& name, const Object& object, uint32_t db = 0,
                 uint64_t mark = 0) {
  samples->Check(name, RecordOf(db, "k", object, mark), ReadsAsRecordOf(object, db, mark));
}

// For commands that write other bytes today. The frozen record must encode as it is, and give the
// same reply to `read`.
void CheckOldRecord(Samples* samples, const std::string& name, const Object& today,
                    const CommandWords& read) {
  samples->CheckReads(name, [&](const std::string& image) {
    const Object old = DecodeObject(ReadIntact(image).value().object).value();
    return ReadsAsRecordOf(old, 0, 0)(image) && RecordOf(0, "k", old) == image &&
           old.context == today.context &&
           Copy{.object = old}.Run(read) == Copy{.object = today}.Run(read);
  });
}

Object Merged(Object mine, const Object& theirs) {
  MergeInto(&mine, theirs);
  return mine;
}

Sibling NumberAt(const Dot& dot, std::string_view shown, const CounterParts& parts) {
  Sibling sibling = ValueAt(dot, shown);
  sibling.counter = Counter{.base = 0x0badcafe, .parts = parts};
  return sibling;
}

TEST(FormatOfRecords, StringsStayAsFrozen) {
  Samples samples(0, "string_records");
  CheckRecord(&samples, "string", StringOf("value"));
  CheckRecord(&samples, "empty", StringOf(""));
  CheckRecord(&samples, "marked_in_db_300", StringOf("value"), 300, kActorA.birth);

  Sibling expiring = ValueAt({kActorB, 9}, "until then");
  expiring.expires_at_ms = kFarMs;
  CheckRecord(&samples, "expiry_and_gaps", DeltaOf(ContextWithGaps(), expiring));
  CheckRecord(&samples, "siblings", Merged(StringOf("book"), DeltaOf({}, expiring)));

  Sibling tombstone = ValueAt({kActorA, 2}, "");
  tombstone.kind = Kind::kTombstone;
  const Object deleted = Merged(StringOf("v"), DeltaOf(StringOf("v").context, tombstone));
  CheckRecord(&samples, "tombstone", deleted);
  CheckRecord(&samples, "tombstone_beside_value", Merged(deleted, DeltaOf({}, expiring)));

  Sibling retried = ValueAt({kActorC, 1}, "again");
  retried.attempt = 2;
  retried.replaces = {{0x1111222233334444, 1}, {0x5555, 3}};
  CheckRecord(&samples, "retried", DeltaOf({}, retried));

  Object emptied = DeltaOf({}, expiring);
  DropDeadBytes(&emptied, {kFarMs, 0});
  CheckRecord(&samples, "expired", emptied);
}

TEST(FormatOfRecords, CountersStayAsFrozen) {
  Samples samples(0, "counter_records");
  const CounterPart of_a = {{kActorA, 2}, 4, AmountOf(1000)};
  const CounterPart of_b = {{kActorB, 1}, 1, -AmountOf(5) / 4};
  const CounterPart added_up = {{kActorC, 3}, 0, AmountOf(INT64_MAX / 2)};
  CausalContext seen;
  seen.AddRun({kActorA, 1, 3});
  const Object counted = DeltaOf(seen, NumberAt({kActorA, 4}, "1000", {of_a}));
  CheckRecord(&samples, "integer", counted);
  CheckRecord(&samples, "two_sides",
              Merged(counted, DeltaOf({}, NumberAt({kActorB, 1}, "-1.25", {of_b}))));
  CheckRecord(&samples, "part_of_forgotten_actor",
              DeltaOf(seen, NumberAt({kActorA, 4}, "4611686018427388903", {of_a, added_up})));

  Object flushed = counted;
  DropDeadBytes(&flushed, {kWallMs, kTime + 100});
  CheckRecord(&samples, "flushed", flushed);
  Object expired = counted;
  expired.siblings[0].expires_at_ms = kWallMs;
  DropDeadBytes(&expired, {kWallMs, 0});
  CheckRecord(&samples, "expired", expired);
}

TEST(FormatOfRecords, OutlinesStayAsFrozen) {
  Samples samples(0, "large_records");
  CheckRecord(&samples, "largest_without_outline", StringOf(std::string((64 << 10) - 1, 'a')));
  CheckRecord(&samples, "one_piece", StringOf(std::string(64 << 10, 'a')));
  const Object other = DeltaOf({}, ValueAt({kActorB, 1}, std::string(2 << 20, 'b')));
  const Object both = Merged(StringOf(std::string(1 << 20, 'a')), other);
  samples.CheckReads("siblings_in_pieces", ReadsAsRecordOf(both, 1, kActorA.birth));
  // The outline has stand-ins for the values, which every release skips.
  Samples level4(4, "large_records");
  CheckRecord(&level4, "siblings_in_pieces", both, 1, kActorA.birth);
}

TEST(FormatOfRecords, CollectionsStayAsFrozen) {
  Samples samples(0, "collection_records");
  const auto check = [&samples](const std::string& name, const Copy& copy) {
    CheckRecord(&samples, name, copy.object);
    CheckRecord(&samples, name + ".last_delta", copy.delta);
  };
  Samples level5(5, "collection_records");
  const auto check_old = [&](const std::string& name, const Copy& copy, const CommandWords& read) {
    CheckOldRecord(&samples, name, copy.object, read);
    CheckOldRecord(&samples, name + ".last_delta", copy.delta, read);
    CheckRecord(&level5, name, copy.object);
  };
  const Copy hash = After({{"hset", "k", "a", "1", "b", "", "gone", "x"}, {"hdel", "k", "gone"}});
  check("hash", hash);
  check_old("hash_with_counters",
            After({{"hincrby", "k", "a", "5"}, {"hincrbyfloat", "k", "f", "-0.5"}}, hash),
            {"hmget", "k", "a", "b", "f", "gone"});
  check("hash_with_expiry",
        After({{"pexpireat", "k", "32503680000000"}, {"hset", "k", "later", "v"}}, hash));
  check("hash_of_blocks", LargeHash());
  check("set", After({{"sadd", "k", "a", "b", "3"}, {"srem", "k", "b"}}));
  check_old("sorted_set",
            After({{"zadd", "k", "-inf", "low", "1.5", "a", "0", "b"}, {"zincrby", "k", "2", "a"}}),
            {"zrange", "k", "0", "-1", "withscores"});
  check("geo", After({{"geoadd", "k", "13.361389", "38.115556", "Palermo"}}));
  check("list", After({{"rpush", "k", "b", "d"},
                       {"lpush", "k", "a"},
                       {"lset", "k", "0", "A"},
                       {"linsert", "k", "before", "d", "c"}}));
  CheckRecord(&samples, "stream", OldObjects("stream").Get("busy"));
  CheckRecord(&samples, "stream.last_delta", BusyStream().delta);
  CheckRecord(&level5, "stream", BusyStream().object);
  check("last_element_removed", After({{"hdel", "k", "a", "b"}}, hash));
  CheckRecord(&samples, "hyperloglog", After({{"pfadd", "k", "a", "b", "c"}}).object);
}

TEST(FormatOfCollections, DocumentsStayAsFrozen) {
  Samples samples(3, "json_records");
  Copy copy;
  const std::string text = R"({"l":[1,2],"n":1,"s":")" + std::string(4096, 's') + "\"}";
  copy = After({{"json.set", "k", "$", text},
                {"json.set", "k", "l[1]", "{}"},
                {"json.arrinsert", "k", "l", "1", "3"},
                {"json.numincrby", "k", "n", "1"},
                {"json.del", "k", "s"}},
               copy);
  CheckRecord(&samples, "span_patches_and_mark", copy.object);
  EXPECT_EQ(copy.Run({"json.get", "k"}), "$20\r\n{\"l\":[1,3,{}],\"n\":2}\r\n");
}

TEST(FormatOfCollections, FieldsAndConsumersNoteMoreFromLevel1On) {
  Samples samples(1, "collection_records");
  Copy hash = After({{"hset", "k", "b", "1", "a", "2"}});
  hash = After({{"hset", "k", "b", "3"}, {"hincrby", "k", "b", "1"}}, hash);
  CheckOldRecord(&samples, "hash_with_insertion", hash.object, {"hgetall", "k"});
  EXPECT_EQ(hash.Run({"hkeys", "k"}), "*2\r\n$1\r\nb\r\n$1\r\na\r\n");

  hash = After({{"hpexpireat", "k", "32503680000000", "fields", "1", "a"},
                {"hsetex", "k", "pxat", "32503680000001", "fields", "1", "c", "text"}},
               hash);
  CheckOldRecord(&samples, "hash_with_deadlines", hash.object,
                 {"hpexpiretime", "k", "fields", "3", "a", "b", "c"});
  Samples level5(5, "field_records");
  CheckRecord(&level5, "hash_with_deadlines", hash.object);

  const Copy stream = After({{"xgroup|create", "create", "k", "group", "0", "mkstream"},
                             {"xgroup|createconsumer", "createconsumer", "k", "group", "idle"}});
  CheckRecord(&samples, "stream_with_idle_consumer", stream.object);
}

TEST(FormatOfRecords, OriginsAndCutsExistFromLevel2On) {
  Samples samples(2, "origin_records");
  const Object set = StringOf("10");
  const auto over_set = [&set](const Actor& actor, std::string_view bytes, bool is_copy) {
    Sibling sibling = ValueAt({actor, 1}, bytes);
    sibling.time = set.siblings[0].time + 70'000;
    sibling.operation = actor.node;
    if (is_copy) sibling.origin = set.siblings[0].OwnOrigin();
    return DeltaOf(set.context, std::move(sibling));
  };
  Object extended = over_set(kActorB, "10", true);
  extended.siblings[0].expires_at_ms = kFarMs;
  CheckRecord(&samples, "copy", extended);

  const CounterParts parts{{{kActorB, 1}, 1, AmountOf(3)},
                           {{{kNodeGone, 1}, 2}, 9, AmountOf(7), -kAmountOfOne / 2, 9, true}};
  Object counted = over_set(kActorB, "20.5", true);
  counted.siblings[0].counter = Counter{set.siblings[0].operation, parts, true};
  counted.siblings[0].origin->from_nothing = true;
  CheckRecord(&samples, "counted_copy", counted);

  Object put = over_set(kActorC, "text", false);
  put.siblings[0].stands_apart = true;
  put.siblings[0].counter = Counter{.base = kActorC.node, .has_cuts = true};
  put.siblings[0].counter->TakeAsCut({parts[1]});
  CheckRecord(&samples, "put_with_cuts", put);
  CheckRecord(&samples, "orphan", Merged(put, extended));
  CheckRecord(&samples, "orphan_with_increments", Merged(put, counted));

  CheckRecord(&samples, "hash_with_cuts",
              After({{"hincrby", "k", "reset", "5"},
                     {"hset", "k", "reset", "1"},
                     {"hincrby", "k", "reset", "2"},
                     {"hincrby", "k", "new", "1"}})
                  .object);
  std::string replaced;
  EncodeReplaces({{7, 1}}, put.siblings[0].counter, &replaced);
  samples.Check("replaced_with_cuts", replaced, [&put](const std::string& frozen) {
    std::vector<Replaced> replaces;
    Boxed<Counter> cuts;
    return DecodeReplaces(frozen, &replaces, &cuts) && replaces.size() == 1 &&
           cuts == put.siblings[0].counter;
  });
  Object long_cuts = put;
  for (uint64_t birth = 2; birth < 14; ++birth) {
    long_cuts.siblings[0].counter->TakeAsCut(
        {CounterPart{{{kNodeGone, birth}, 2}, 9, AmountOf(7)}});
  }
  CheckRecord(&samples, "cuts_without_length", long_cuts);
  const Copy scores =
      After({{"zincrby", "k", "5", "a"}, {"zadd", "k", "1", "a"}, {"zincrby", "k", "2", "a"}});
  CheckRecord(&samples, "sorted_set_with_cuts", scores.object);
}

// Every replica must merge the same objects into the same bytes.
TEST(FormatOfRecords, MergedCollectionsStayAsFrozen) {
  Samples samples(0, "merged_records");
  const Copy both = After({{"hset", "k", "a", "1", "b", "2", "n", "10"}});
  OldObjects old("merged_sides");
  const auto side = [&old](const std::string& name) {
    return Copy{.object = old.Get(name), .delta = old.Get(name + ".last_delta")};
  };
  // Both sides have overwritten "a", and added to "n". The right one has then removed "b".
  const Copy left = side("left");
  const Copy right = side("right");
  CheckRecord(&samples, "concurrent_fields", Merged(left.object, right.object));
  CheckRecord(&samples, "delta_before_its_past", Merged({}, left.delta));
  CheckRecord(&samples, "removal_before_its_element",
              Merged(After({{"hset", "k", "c", "3"}}, {.home = kActorC}).object, right.delta));
  CheckRecord(&samples, "two_kinds",
              Merged(both.object, After({{"sadd", "k", "m"}}, {.home = kActorC}).object));
  CheckRecord(&samples, "string_beside_elements",
              Merged(both.object, DeltaOf({}, ValueAt({kActorC, 1}, "v"))));

  Object deleted = both.object;
  Events events{.next = {kActorC, 1}, .time = kTime + 50, .operation = 0xde1};
  DeleteAll(0, &deleted, &events);
  CheckRecord(&samples, "deleted", deleted);
  CheckRecord(&samples, "deleted.delta", events.delta);
  CheckRecord(&samples, "deleted_beside_write", Merged(deleted, right.object));

  // This replica knows dots that its context lacks, so its tombstone gets a cover.
  Object with_gaps = Merged({}, left.delta);
  Events later{.next = {kActorC, 1}, .time = kTime + 50, .operation = 0xde1};
  DeleteAll(0, &with_gaps, &later);
  CheckRecord(&samples, "deleted_with_cover", with_gaps);
  CheckRecord(&samples, "cover_beside_write", Merged(with_gaps, right.object));

  // Both sides have added an entry to BusyStream, and read it.
  CheckRecord(&samples, "stream_of_two_sides", Merged(old.Get("stream"), old.Get("stream_ahead")));
}

TEST(FormatOfRecords, AForkedStreamStaysAsFrozen) {
  Samples samples(2, "collection_records");
  const Copy left = After({{"xadd", "k", "1-0", "side", "a"}});
  const Copy right = After({{"xadd", "k", "2-0", "side", "b"}}, {.home = kActorB});
  const Copy met =
      After({{"xadd", "k", "3-0", "side", "both"}}, {.object = Merged(left.object, right.object)});
  CheckRecord(&samples, "forked_stream", met.object);
}

TEST(FormatOfRecords, AReleasedEntryStaysAsFrozen) {
  Samples samples(3, "released_entries");
  const Copy stream = After({{"xadd", "k", "1-0", "f", "v"},
                             {"xgroup|create", "create", "k", "group", "$"},
                             {"xnack", "k", "group", "fatal", "ids", "1", "1-0", "force"}});
  CheckRecord(&samples, "stream", stream.object);
}

std::string BytesOfPosition(const Position& position) {
  std::string bytes(kPositionBytes, '\0');
  EncodePosition(position, bytes.data());
  return bytes;
}

TEST(FormatOfPositions, StaysAsFrozen) {
  Samples samples(0, "positions");
  const auto check = [&samples](const std::string& name, const Position& position) {
    samples.Check(name, BytesOfPosition(position), [&](const std::string& bytes) {
      return DecodePosition(bytes.data()) == position;
    });
  };
  check("key", PlaceOf(0, "key"));
  check("empty_key", PlaceOf(0, ""));
  check("long_key", PlaceOf(0, std::string(1000, 'k')));
  check("hash_tag", PlaceOf(0, "a{tag}b{other}"));
  check("empty_hash_tag", PlaceOf(0, "a{}{tag}"));
  check("together_in_db_1", PlaceOf(1, "key"));
  check("spread_in_db_16", PlaceOf(16, "key"));
  check("script", PlaceOf(kScriptsDb, "key"));
  check("library", PlaceOf(kLibrariesDb, "key"));
  check("md5", PositionOf(0, "key", Partitioner::kMd5));
  check("md5_with_hash_tag", PositionOf(0, "a{tag}b", Partitioner::kMd5));
  check("hint", HintPosition(kNodeB, PlaceOf(0, "key")));

  const Position place = PlaceOf(0, "key");
  samples.Check("leaves", BytesOfNumbers({place.leaf(), place.fine_leaf()}));
  samples.Check("scan_cursor", BytesOfNumbers({ToCursor(place)}));
  samples.Check("buckets", BytesOfNumbers({Bucket(place, 1).number(), Bucket(place, 4).number(),
                                           Bucket(place, 7).number()}));
}

TEST(FormatOfPositions, PreferenceListsStayAsFrozen) {
  Samples samples(0, "preference_lists");
  const auto check = [&samples](const std::string& name, const ClusterState& state) {
    const Ring ring(state);
    std::string lists;
    for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
      const uint16_t slot = ring.FirstSlot(partition);
      PutVarint(&lists, slot);
      for (const auto nodes :
           {ring.Replicas(slot), ring.PreferenceList(slot), ring.OtherReplicas(slot)}) {
        PutVarint(&lists, nodes.size());
        for (const NodeId node : nodes) lists.push_back(static_cast<char>(node));
      }
    }
    samples.Check(name, lists);
  };
  ClusterState two_of_three = SettledRing();
  two_of_three.settings.n = two_of_three.serving.n = 2;
  check("settled", SettledRing());
  check("two_of_three", two_of_three);
  check("fetch", RingInMotion(MotionPhase::kFetch));
  check("switch", RingInMotion(MotionPhase::kSwitch));
}

TEST(FormatOfSums, StaysAsFrozen) {
  Samples samples(0, "sums");
  MemoryEngine engine;
  for (int i = 0; i < 100; ++i) {
    const std::string key = std::to_string(i);
    for (const uint32_t db : {0, 1}) engine.Put(PlaceOf(db, key), RecordOf(db, key, StringOf(key)));
  }
  const Position place = PlaceOf(1, "7");
  engine.Put(HintPosition(kNodeB, place), RecordOf(1, "7", StringOf("hints have no share")));
  const Ring ring(SettledRing());
  const LoneReplica lone(&engine);
  const MerkleTree tree(&lone.replica, &ring, kNodeA, kNodeB);
  const auto check = [&](const std::string& name, TreeLevel level, uint64_t index) {
    samples.Check(name, BytesOfNumbers({tree.Sum(level, index)}));
  };
  check("root", TreeLevel::kRoot, 0);
  check("partition", TreeLevel::kPartition, ring.PartitionOf(place.slot));
  check("slot", TreeLevel::kSlot, place.slot);
  check("leaf", TreeLevel::kBucket, Bucket(place, 1).number());
  check("fine_leaf", TreeLevel::kBucket, Bucket(place, 4).number());

  // WATCH takes these at one node, and EXEC compares them at another.
  const View view{kWallMs, 0};
  const View flushed{kWallMs, kTime + 1000};
  const Object stream = OldObjects("stream").Get("busy");
  samples.Check("watched_versions",
                BytesOfNumbers({WatchedVersion(StringOf("v"), view), WatchedVersion(stream, view),
                                WatchedVersion(StringOf("v"), flushed)}));
}

TEST(FormatOfTokens, StaysAsFrozen) {
  Samples samples(0, "tokens");
  const Position place = PlaceOf(0, "key");
  const auto check = [&](const std::string& name, const CausalContext& context) {
    samples.Check(name, EncodeToken(Secret(), place, context), [&](const std::string& token) {
      const Result<CausalContext> decoded = DecodeToken(Secret(), place, token);
      return decoded && *decoded == context;
    });
  };
  check("empty", {});
  check("one_dot", StringOf("v").context);
  check("gaps", ContextWithGaps());
}

}  // namespace
}  // namespace cartwheel::frozen
