#include "values/rdb/rdb_reader.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "base/compression.h"
#include "tests/unit/values/rdb/rdb_files.h"
#include "values/rdb/dumped_value.h"
#include "values/rdb/expiring_hash.h"
#include "values/rdb/listpack_writer.h"

namespace cartwheel {
namespace {

using namespace std::string_literals;

constexpr const char* kSampleServers[] = {"redis-7.0", "redis-7.2", "redis-7.4", "redis-8",
                                          "valkey-9"};
constexpr RdbLimits kTinyParts = {.part_bytes = 1};

// By "db:key": a text for each fact of the key. Only those of a list have an order.
using RdbFacts = std::map<std::string, std::set<std::string>>;

void AddStreamFacts(const DumpedStream& stream, bool is_last, std::set<std::string>* facts) {
  for (const auto& entry : stream.entries) {
    // The sample's entry with a producer has the time of its making as its id.
    facts->insert(entry.id.ms > 9 ? "later" : FormatStreamId(entry.id));
  }
  if (is_last) facts->insert(fmt::format("added {}", stream.added));
  for (const auto& group : stream.groups) {
    facts->insert(fmt::format("{} at {}", group.name, FormatStreamId(group.last)));
    for (const auto& consumer : group.consumers) {
      facts->insert(fmt::format("'{}' {}", consumer.name, consumer.active_ms < 0 ? "new" : "used"));
    }
    for (const auto& pending : group.pending) {
      facts->insert(fmt::format("'{}' has {}", group.consumers[pending.consumer].name,
                                FormatStreamId(pending.id)));
    }
  }
}

void AddKeyFacts(const RdbEntry& entry, std::set<std::string>* facts) {
  if (entry.expires_at_ms != 0) facts->insert(fmt::format("until {}", entry.expires_at_ms));
  auto value = DumpedValue::Read(entry.part.dump, UINT64_MAX);
  ASSERT_TRUE(value.has_value());
  if (value->type() == DumpedType::kStream) {
    return AddStreamFacts(value->stream(), entry.part.is_last, facts);
  }
  if (value->type() == DumpedType::kString) {
    facts->insert(value->text());
    return;
  }
  uint64_t position = entry.part.position;
  value->ForEach([&](const DumpedElement& element) {
    std::string fact(element.name);
    if (value->type() == DumpedType::kList) fact = fmt::format("{}:{}", position++, fact);
    if (value->type() == DumpedType::kHash) fact += fmt::format("={}", element.value);
    if (value->type() == DumpedType::kSortedSet) fact += fmt::format("={}", element.score);
    if (element.expires_at_ms != 0) fact += fmt::format("@{}", element.expires_at_ms);
    facts->insert(fact);
  });
}

RdbFacts FactsOf(RdbSource source, RdbLimits limits = {}, RdbPlace from = {}) {
  RdbFacts facts;
  RdbReader reader(std::move(source), from, limits);
  RdbEntry entry;
  do {
    const auto read = reader.Next(&entry);
    if (!read) return {{"error", {read.error().message}}};
    if (entry.kind == RdbEntry::Kind::kLibrary) facts["library"] = {entry.text.substr(0, 17)};
    if (entry.kind == RdbEntry::Kind::kKey) {
      AddKeyFacts(entry, &facts[fmt::format("{}:{}", entry.db, entry.name)]);
    }
  } while (entry.kind != RdbEntry::Kind::kEnd);
  return facts;
}

std::string RefusalOf(const std::string& file) {
  const auto checked = CheckRdb(SourceOfBytes(file));
  return checked ? "accepted" : checked.error().message;
}

// It gives one byte at a time, and does not know its size.
RdbSource TrickleOf(std::string_view bytes) {
  return {[whole = SourceOfBytes(bytes)](uint64_t offset, std::span<char> room) {
    return whole.read(offset, room.first(1));
  }};
}

RdbFacts FactsOfSample(const std::string& server) {
  const std::string long_word(70, 'x');
  RdbFacts facts = {
      {"library", {"#!lua name=sample"}},
      {"0:text", {"hello"}},
      {"0:number", {"-70000", "until 4102444800000"}},
      {"0:packed", {long_word}},
      {"0:list", {"0:a", "1:7", "2:b", "3:c", "4:a"}},
      {"0:integers", {"1", "2", "300"}},
      {"0:words", {"a", "b"}},
      {"0:long-words", {"a", long_word}},
      {"0:small-hash", {"a=1@4102444800000"}},
      {"0:hash", {"a=1", "b=2@4102444800000", "c=3@4102444800005", "d=4"}},
      {"0:small-zset", {"a=1.5", "b=-inf"}},
      {"0:zset", {"a=1", "b=2", "c=3", "d=4"}},
      {"0:stream", {"2-1", "3-1", "group at 2-1", "'reader' used", "'reader' has 1-1"}},
      {"3:elsewhere", {"3"}}};
  if (server == "redis-7.0" || server == "redis-7.2") {
    facts["0:small-hash"] = {"a=1"};
    facts["0:hash"] = {"a=1", "b=2", "c=3", "d=4"};
  }
  std::set<std::string>& stream = facts["0:stream"];
  stream.insert(server == "redis-7.0" ? "'idler' used" : "'idler' new");
  if (server == "redis-8") {
    stream.insert({"later", "added 4", "'' new", "'' has 2-1"});
  } else {
    stream.insert({"added 3", "'reader' has 2-1"});
  }
  return facts;
}

TEST(RdbReaderTest, ReadsWhatRealServersWrote) {
  for (const std::string server : kSampleServers) {
    SCOPED_TRACE(server);
    const std::string file = SampleRdb(server);
    EXPECT_EQ(FactsOf(SourceOfBytes(file)), FactsOfSample(server));
    EXPECT_EQ(FactsOf(SourceOfBytes(file), kTinyParts), FactsOfSample(server));
    EXPECT_EQ(FactsOf(TrickleOf(file)), FactsOfSample(server));
  }
}

TEST(RdbReaderTest, TheCheckSaysWhereAnAofContinues) {
  const std::string file = SampleRdb("valkey-9");
  const std::string aof = file + "*1\r\n$4\r\nPING\r\n";
  EXPECT_EQ(CheckRdb(SourceOfBytes(aof), {}, kTinyParts).value_or(0), file.size());
}

TEST(RdbReaderTest, AnotherReaderContinuesAtEachPlace) {
  const std::string file = SampleRdb("redis-8");
  RdbFacts left = FactsOfSample("redis-8");
  const auto on_entry = [&](const RdbEntry& entry, uint64_t) -> Result<void> {
    EXPECT_EQ(FactsOf(SourceOfBytes(file), {}, entry.place), left);
    if (entry.kind == RdbEntry::Kind::kLibrary) left.erase("library");
    if (entry.kind == RdbEntry::Kind::kKey && entry.part.is_last) {
      left.erase(fmt::format("{}:{}", entry.db, entry.name));
    }
    return {};
  };
  EXPECT_TRUE(CheckRdb(SourceOfBytes(file), on_entry, kTinyParts).has_value());
  EXPECT_TRUE(left.empty());
}

TEST(RdbReaderTest, EveryCutAndEveryChangedByteIsFound) {
  const std::string file = SampleRdb("redis-8");
  for (size_t at = 0; at < file.size(); ++at) {
    const std::string cause = at < 9 ? "no RDB file" : "cut short";
    EXPECT_NE(RefusalOf(file.substr(0, at)).find(cause), std::string::npos) << at;
    std::string changed = file;
    changed[at] ^= 0x10;
    EXPECT_NE(RefusalOf(changed).find("(at offset "), std::string::npos) << at;
  }
}

TEST(RdbReaderTest, AChecksumOfZeroOrAnOldVersionHasNone) {
  std::string file = RdbFile().String("k", "v").Finish();
  file[13] = 'w';
  EXPECT_TRUE(RefusalOf(file).starts_with("the checksum is wrong"));
  file.replace(file.size() - 8, 8, 8, '\0');
  EXPECT_EQ(RefusalOf(file), "accepted");
  EXPECT_EQ(RefusalOf("REDIS0004\xff"), "accepted");
}

TEST(RdbReaderTest, AHugeLengthFailsAtOnce) {
  const std::string huge = "\x81\x10\0\0\0\0\0\0\0"s;
  const std::string text = RdbFile().Raw("\x00\x02k\n"s).Raw(huge).Finish();
  EXPECT_EQ(
      RefusalOf(text),
      "the file is cut short, or a length is damaged: it ends after 31 bytes, and has no room "
      "for 1152921504606846976 more bytes (at offset 13, in key \"k\\n\" of database 0)");
  EXPECT_EQ(CheckRdb(TrickleOf(text)).error().code, ErrorCode::kTooMany);
  EXPECT_NE(RefusalOf(RdbFile().Raw("\x01\x01k").Raw(huge).Finish()).find("846976 elements"),
            std::string::npos);
  const std::string packed = RdbFile().Raw("\x00\x01k\xc3\x01"s).Raw(huge).Raw("x").Finish();
  EXPECT_EQ(CheckRdb(SourceOfBytes(packed)).error().code, ErrorCode::kTooMany);
}

TEST(RdbReaderTest, WhatWeLackIsRefusedByName) {
  const std::string id = "\x81\x45\xe2\x52\x38\xdf\x91\x2c\x00"s;
  EXPECT_EQ(RefusalOf(RdbFile().Select(2).Raw("\x07\x01k").Raw(id).Finish()),
            "Cartwheel cannot load a value of the module ReJSON-RL in version 0; "
            "`cartwheelctl import "
            "--skip-unknown` leaves such keys out (at offset 23, in key \"k\" of database 2)");
  const auto names = [](const std::string& file, std::string_view name) {
    return RefusalOf(file).find(name) != std::string::npos;
  };
  EXPECT_TRUE(names(RdbFile().Raw("\x1c\x01k").Finish(), "an array"));
  EXPECT_TRUE(names(RdbFile("VALKEY080").Raw("\x18\x01k").Finish(), "type 24 of Valkey"));
  EXPECT_TRUE(names(RdbFile("REDIS0015").Raw("\x63\x01k").Finish(), "later RDB version 15"));
}

// One field of each kind.
std::string ModuleFields() { return "\1\7\2\x40\xff\3abcd\4abcdefgh\5\2hi\0"s; }

TEST(RdbReaderTest, ALaterVersionAndTheNotesOfModulesAreNoObstacle) {
  RdbFile file("REDIS0015");
  file.Raw("\xf7\x09" + ModuleFields()).Raw("\xf2\1\2\1f\1g").Expiry(5);
  file.Raw("\xf1\xf3\2name" + ModuleFields() + "more" + ModuleFields()).String("a", "1");
  const std::string bytes = file.Finish();
  const RdbFacts expected = {{"0:a", {"1", "until 5"}}};
  EXPECT_EQ(FactsOf(SourceOfBytes(bytes)), expected);
  EXPECT_EQ(FactsOf(TrickleOf(bytes)), expected);
  EXPECT_EQ(RefusalOf(RdbFile("VALKEY081").String("a", "1").Finish()), "accepted");
  EXPECT_TRUE(RefusalOf(RdbFile().Raw("\xf7\x09\6").Finish()).starts_with("the bytes are damaged"));
}

TEST(RdbReaderTest, OnRequestForeignKeysWithAKnownEndArePassedOver) {
  RdbFile file("REDIS0015");
  file.Expiry(5).Raw("\7\1m\x09" + ModuleFields()).String("a", "1");
  file.Raw("\x1c\1r\2\1\7\0\3\1x\5\1zzzzzzzz"s);
  const std::string bytes = file.String("b", "2").Finish();
  std::string seen;
  const auto note = [&seen](const RdbEntry& entry, uint64_t) -> Result<void> {
    if (entry.kind == RdbEntry::Kind::kForeignKey) seen += "-" + entry.name;
    if (entry.kind == RdbEntry::Kind::kKey && entry.expires_at_ms == 0) seen += "+" + entry.name;
    return {};
  };
  EXPECT_TRUE(CheckRdb(TrickleOf(bytes), note, {.passes_foreign = true}).has_value());
  EXPECT_EQ(seen, "-m+a-r+b");
  const std::string paths =
      RdbFile("VALKEY081").Raw("\x17\1p\2\1/\1\1f\1v\2/a\2\1f\1v\1g\1w").String("c", "3").Finish();
  EXPECT_TRUE(CheckRdb(TrickleOf(paths), note, {.passes_foreign = true}).has_value());
  EXPECT_EQ(seen, "-m+a-r+b-p+c");
  const std::string endless = RdbFile().Raw("\x63\1k").Finish();
  EXPECT_FALSE(CheckRdb(SourceOfBytes(endless), {}, {.passes_foreign = true}).has_value());
}

// A string of a dump, with a listpack of these entries.
std::string PackedTexts(std::initializer_list<std::string_view> texts) {
  ListpackWriter entries;
  for (const std::string_view text : texts) entries.Text(text);
  DumpWriter out;
  out.String(entries.Finish());
  return out.Take();
}

// Template 5 has the names a and 7.
RdbFile FileWithTemplate() {
  RdbFile file("REDIS0015");
  file.Raw("\xf2\5\2\1a\xc0\7").Select(0);
  return file;
}

std::string CompactHashes() {
  RdbFile file = FileWithTemplate();
  file.Raw("\x1d\1k\0"s + PackedTexts({"a", "7"}) + PackedTexts({"9", "k", "2"}));
  file.Raw("\x1e\1l" + PackedTexts({"5", "l", "2"}));
  file.Raw("\x1f\1m\1\2\1a\xc0\7\1m\xc0\2");
  return file.Expiry(5).Raw("\x20\1n\5\1n\xc0\2").Finish();
}

RdbFacts FactsOfCompactHashes() {
  return {{"0:k", {"a=k", "7=2"}},
          {"0:l", {"a=l", "7=2"}},
          {"0:m", {"a=m", "7=2"}},
          {"0:n", {"a=n", "7=2", "until 5"}}};
}

// In a frame of LZ4 whose blocks are stored as they are, and have no checksums.
std::string InLz4Frame(std::string_view rdb) {
  std::string file = "VCS\1\1\0\1\x04\x22\x4d\x18\x60\x40\x82"s;
  for (; !rdb.empty(); rdb.remove_prefix(std::min<size_t>(rdb.size(), 50'000))) {
    const std::string_view block = rdb.substr(0, 50'000);
    PutFixed32(&file, static_cast<uint32_t>(block.size()) | 1U << 31);
    file += block;
  }
  PutFixed32(&file, 0);
  return file;
}

std::string InZstdFrame(std::string_view rdb) {
  return "VCS\1\2\0\1"s.append(Compressor().Compress(rdb));
}

TEST(RdbReaderTest, EveryFormOfACompactHashBecomesAPlainOne) {
  const std::string file = CompactHashes();
  EXPECT_EQ(FactsOf(SourceOfBytes(file)), FactsOfCompactHashes());
  EXPECT_EQ(FactsOf(TrickleOf(file), kTinyParts), FactsOfCompactHashes());
  const auto is_plain = [](const RdbEntry& entry, uint64_t) -> Result<void> {
    if (entry.kind != RdbEntry::Kind::kKey) return {};
    EXPECT_EQ(entry.part.dump[0], kDumpedHash);
    EXPECT_EQ(VersionOfDump(entry.part.dump), kDumpVersion);
    return {};
  };
  EXPECT_TRUE(CheckRdb(SourceOfBytes(file), is_plain, kTinyParts).has_value());
}

TEST(RdbReaderTest, AReaderThatContinuesKnowsTheTemplates) {
  for (const std::string& file : {CompactHashes(), InLz4Frame(CompactHashes())}) {
    RdbFacts left = FactsOfCompactHashes();
    const auto on_entry = [&](const RdbEntry& entry, uint64_t) -> Result<void> {
      EXPECT_EQ(FactsOf(SourceOfBytes(file), {}, entry.place), left);
      if (entry.kind == RdbEntry::Kind::kKey) left.erase("0:" + entry.name);
      return {};
    };
    EXPECT_TRUE(CheckRdb(SourceOfBytes(file), on_entry).has_value());
    EXPECT_TRUE(left.empty());
  }
}

TEST(RdbReaderTest, ABrokenCompactHashIsRefused) {
  const std::pair<std::string, std::string_view> cases[] = {
      {"\x20\1k\6\1x\1y", "the hash's template 6 is missing"},
      {"\x1e\1k" + PackedTexts({"6", "x", "y"}), "the hash's template 6 is missing"},
      {"\x1e\1k" + PackedTexts({"5", "x"}), "the bytes are damaged"},
      {"\x1e\1k" + PackedTexts({"5", "x", "y", "z"}), "the bytes are damaged"},
      {"\x1e\1k" + PackedTexts({"id", "x", "y"}), "the bytes are damaged"},
      {"\x1f\1k\2\1\1a\1x", "the bytes are damaged"},
      {"\xf2\6\2\1a\1a", "the bytes are damaged"},
      {"\xf2\6\0"s, "the bytes are damaged"}};
  for (const auto& [bytes, why] : cases) {
    const std::string refusal = RefusalOf(FileWithTemplate().Raw(bytes).Finish());
    EXPECT_TRUE(refusal.starts_with(why)) << refusal;
  }
}

TEST(RdbReaderTest, AllTemplatesTogetherHaveABound) {
  RdbFile file("REDIS0015");
  for (char id = 0; id < 60; ++id) file.Raw("\xf2"s + id + "\1\1a");
  const std::string bytes = file.Finish();
  const auto checked = CheckRdb(SourceOfBytes(bytes), {}, {.most_bytes = 10'000});
  ASSERT_FALSE(checked.has_value());
  EXPECT_EQ(checked.error().code, ErrorCode::kTooMany);
}

TEST(RdbReaderTest, ACompressedFileReadsAsItsRdbAndEndsWithItsFrame) {
  const std::string rdb = SampleRdb("valkey-9");
  for (const std::string& file : {InLz4Frame(rdb), InZstdFrame(rdb)}) {
    EXPECT_EQ(FactsOf(TrickleOf(file)), FactsOfSample("valkey-9"));
    const std::string aof = file + "*1\r\n$4\r\nPING\r\n";
    EXPECT_EQ(CheckRdb(SourceOfBytes(aof)).value_or(0), file.size());
    for (size_t at = CompressedRdb::kEnvelopeBytes; at < file.size(); ++at) {
      EXPECT_TRUE(RefusalOf(file.substr(0, at)).starts_with("the file is cut short")) << at;
    }
  }
  EXPECT_TRUE(RefusalOf(InLz4Frame(rdb + "x")).starts_with("the compressed frame has more"));
  EXPECT_TRUE(RefusalOf(InLz4Frame(InLz4Frame(rdb))).starts_with("this is no RDB file"));
  EXPECT_TRUE(RefusalOf("VCS\1\1\0\1"s + rdb).starts_with("the LZ4 frame is damaged"));
  EXPECT_NE(RefusalOf("VCS\1\3\0\1"s + rdb).find("rdbcompression"), std::string::npos);
}

TEST(RdbReaderTest, AReaderContinuesFarIntoACompressedFile) {
  const std::string file =
      InZstdFrame(RdbFile().List("long", {100'000, "0123456789"}).String("k", "v").Finish());
  RdbPlace last;
  const auto on_entry = [&last](const RdbEntry& entry, uint64_t) -> Result<void> {
    if (entry.kind == RdbEntry::Kind::kKey) last = entry.place;
    return {};
  };
  ASSERT_TRUE(CheckRdb(SourceOfBytes(file), on_entry).has_value());
  EXPECT_EQ(FactsOf(SourceOfBytes(file), {}, last), (RdbFacts{{"0:k", {"v"}}}));
}

TEST(RdbReaderTest, HintsAndEmptyCollectionsArePassedOver) {
  const std::string file = RdbFile("VALKEY080")
                               .Raw("\xf4\x01\x02\x03\xf3\x01j\x01\x04\x05\xf8\x07")
                               .Expiry(5)
                               .List("empty", {})
                               .String("a", "1")
                               .Raw("\xfd\x02\0\0\0"s)
                               .String("b", "2")
                               .Expiry(0)
                               .String("c", "3")
                               .Finish();
  const RdbFacts expected = {
      {"0:a", {"1"}}, {"0:b", {"2", "until 2000"}}, {"0:c", {"3", "until 1"}}};
  EXPECT_EQ(FactsOf(SourceOfBytes(file)), expected);
}

TEST(RdbReaderTest, SiblingsNeedAString) {
  EXPECT_EQ(RefusalOf(RdbFile().Sibling("a").String("k", "b").Finish()), "accepted");
  EXPECT_TRUE(RefusalOf(RdbFile().Sibling("a").List("k", {"b"}).Finish()).starts_with("siblings"));
  EXPECT_TRUE(RefusalOf(RdbFile().Sibling("a").Finish()).starts_with("no key follows"));
}

TEST(RdbReaderTest, ALargeCollectionNeedsLittleRoom) {
  const std::string file = RdbFile().List("k", {300'000, "0123456789abcdef"}).Finish();
  RdbSource source = SourceOfBytes(file);
  size_t largest = 0;
  source.read = [&, read = source.read](uint64_t offset, std::span<char> room) {
    largest = std::max(largest, room.size());
    return read(offset, room);
  };
  const auto on_entry = [&](const RdbEntry& entry, uint64_t) -> Result<void> {
    largest = std::max(largest, entry.part.dump.size());
    return {};
  };
  EXPECT_TRUE(CheckRdb(source, on_entry).has_value());
  EXPECT_LT(largest, file.size() / 10);
}

TEST(ExpiringHashTest, EachFamilyHasItsForm) {
  const auto dump_of = [](RdbFamily family) {
    return ExpiringHash(family, 256, {{"a", "x", 0, 258}, {"b", "y"}});
  };
  const std::string of_redis = dump_of(RdbFamily::kRedis);
  const std::string of_valkey = dump_of(RdbFamily::kValkey);
  EXPECT_TRUE(of_redis.starts_with("\30\0\1\0\0\0\0\0\0\2\3\1a\1x\0\1b\1y\14\0"s));
  EXPECT_TRUE(of_valkey.starts_with("\26\2\1a\1x\2\1\0\0\0\0\0\0\1b\1y"s + std::string(8, '\xff') +
                                    "\120\0"s));
}

}  // namespace
}  // namespace cartwheel
