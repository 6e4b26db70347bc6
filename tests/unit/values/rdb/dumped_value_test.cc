// The payloads come from DUMP of redis-server 7.0.15. For older encodings, that server restores the
// payload to the content that is shown.
#include "values/rdb/dumped_value.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <limits>
#include <string>

#include "base/coding.h"
#include "base/random.h"
#include "values/rdb/crc64.h"
#include "values/rdb/dump_writer.h"

namespace cartwheel {
namespace {

using namespace std::string_literals;

constexpr uint64_t kMostBytes = 1 << 20;

std::string FromHex(std::string_view digits) {
  std::string bytes;
  for (size_t at = 0; at < digits.size(); at += 2) {
    bytes.push_back(static_cast<char>(std::stoi(std::string(digits.substr(at, 2)), nullptr, 16)));
  }
  return bytes;
}

std::string Sealed(std::string value) {
  value += "\x0a\x00"s;
  PutFixed64(&value, Crc64(value));
  return value;
}

// "5-1=name,v1 | last 7-0, added 6, deleted 5-2 | g at 5-4: a=5-1"
std::string ShowStream(const DumpedStream& stream) {
  std::string shown = "stream:";
  for (const DumpedStream::Entry& entry : stream.entries) {
    shown += ' ' + FormatStreamId(entry.id);
    for (Reader in(entry.texts); !in.done();) shown += fmt::format(",{}", in.Bytes());
  }
  shown += fmt::format(" | last {}, added {}, deleted {}", FormatStreamId(stream.last),
                       stream.added, FormatStreamId(stream.max_deleted));
  for (const DumpedStream::Group& group : stream.groups) {
    shown += fmt::format(" | {} at {}:", group.name, FormatStreamId(group.last));
    for (const DumpedStream::Pending& pending : group.pending) {
      shown +=
          fmt::format(" {}={}", group.consumers[pending.consumer].name, FormatStreamId(pending.id));
    }
  }
  return shown;
}

// "set: a b", "hash: a=1", "error 2"
std::string Show(const std::string& dump, uint64_t most_bytes = kMostBytes) {
  auto value = DumpedValue::Read(dump, most_bytes);
  if (!value) {
    switch (value.error().code) {
      case ErrorCode::kCorrupt: return "corrupt";
      case ErrorCode::kInvalid: return "bad format";
      case ErrorCode::kTooMany: return "too large";
      default: return "?";
    }
  }
  constexpr std::string_view kTypes[] = {"string", "list", "set", "hash", "zset"};
  if (value->type() == DumpedValue::Type::kStream) return ShowStream(value->stream());
  std::string shown = fmt::format("{}:", kTypes[static_cast<size_t>(value->type())]);
  if (value->type() == DumpedValue::Type::kString) return shown + " " + value->text();
  value->ForEach([&](const DumpedValue::Element& element) {
    shown += fmt::format(" {}", element.name);
    if (value->type() == DumpedValue::Type::kHash) shown += fmt::format("={}", element.value);
    if (value->type() == DumpedValue::Type::kSortedSet) shown += fmt::format("={}", element.score);
  });
  return shown;
}

std::string ShowHex(std::string_view digits) { return Show(FromHex(digits)); }

TEST(DumpedValueTest, StringsOfRedis) {
  EXPECT_EQ(ShowHex("000568656c6c6f0a006372df766534200a"), "string: hello");
  EXPECT_EQ(ShowHex("00c0050a00632f5f66832fb351"), "string: 5");
  EXPECT_EQ(ShowHex("00c17fff0a001760822854808480"), "string: -129");
  EXPECT_EQ(ShowHex("00c290eefeff0a002875de7b13eb2800"), "string: -70000");
  EXPECT_EQ(ShowHex("00c30c412d017878e0ff00e018000178790a00ecf5927442100b48"),
            "string: " + std::string(300, 'x') + "y");
  EXPECT_EQ(Show(Sealed("\x00\x81\0\0\0\0\0\0\0\x01"
                        "a"s)),
            "string: a");
}

TEST(DumpedValueTest, SetsOfRedis) {
  EXPECT_EQ(ShowHex("0203c00c016301620a008f693091ac68b1f2"), "set: 12 c b");
  EXPECT_EQ(ShowHex("0b0c0200000002000000fdff07000a0027b7636d2148eb0b"), "set: -3 7");
  EXPECT_EQ(ShowHex("0b100400000002000000fdffffff701101000a0049af53eaf2eb95c2"), "set: -3 70000");
  EXPECT_EQ(ShowHex("0b180800000002000000fdffffffffffffff00863ba1010000000a001a130a9a05d42493"),
            "set: -3 7000000000");
}

TEST(DumpedValueTest, ListsOfRedis) {
  EXPECT_EQ(
      ShowHex("1202020c0c00000002008161020701ff020d0d0000000200816302816102ff0a00f07a2074d99d1ec3"),
      "list: a 7 c a");
  EXPECT_EQ(ShowHex("01020161c0070a005041604df04bc654"), "list: a 7");
  EXPECT_EQ(ShowHex("0a10100000000d000000020000016103f8ff0a005228a4df9a973bcc"), "list: a 7");
  EXPECT_EQ(ShowHex("0e0210100000000d000000020000016103f8ff10100000000d000000020000016103f8ff0a00"
                    "bef81327f327184d"),
            "list: a 7 a 7");
  EXPECT_EQ(ShowHex("12020101620101630a00d62b288a998b5db4"), "list: b c");
  EXPECT_EQ(Show(Sealed("\x12\x01\x03\x01"
                        "b"s)),
            "bad format");
}

TEST(DumpedValueTest, HashesOfRedis) {
  EXPECT_EQ(ShowHex("1040474700000012008161020101816202dffb02816302f2e0930404816402817802816502f400"
                    "3c534c10000000098166028001816702d06002816802f1d08a03816902f2404b4c04ff0a00510b"
                    "5d3ae570a698"),
            "hash: a=1 b=-5 c=300000 d=x e=70000000000 f= g=-4000 h=-30000 i=5000000");
  EXPECT_EQ(ShowHex("04020166c3094046016161e039000161610167c0070a0092de8412bf10ae2c"),
            "hash: f=" + std::string(70, 'a') + " g=7");
  // Of Redis before 7.0 and before 2.6.
  EXPECT_EQ(ShowHex("0d4055550000004b000000120000016103f102016203fd02016303fe8003016403c00080040165"
                    "03f000008005016603d00000008006016703e000000000000000800a016803400378797a060169"
                    "03800000000378797aff0a0032ff4279f49a58b0"),
            "hash: a=0 b=12 c=-128 d=-32768 e=-8388608 f=-2147483648 g=-9223372036854775808 h=xyz "
            "i=xyz");
  EXPECT_EQ(ShowHex("0d14140000000d0000000200000161fe03000000f6ff0a001f7c6fe482ee123b"),
            "hash: a=5");
  EXPECT_EQ(ShowHex("091102016101023178780162020278797878ff0a004ffe31745bcd8f39"),
            "hash: a=1 b=xy");
}

TEST(DumpedValueTest, SortedSetsOfRedis) {
  EXPECT_EQ(ShowHex("11c3404c405f1c5f0000000e00816402842d696e6605816502dffd0281670293302e3130e00500"
                    "143114816102010181620283322e350481660297312ee005220b3031652b333030188163028320"
                    "4e0104ff0a0054aefb83266c723f"),
            "zset: d=-inf e=-3 g=0.1 a=1 b=2.5 f=1e+300 c=inf");
  EXPECT_EQ(ShowHex("0503016200000000000004400161000000000000f03f0164000000000000f0ff0a00a8e60b53bb"
                    "b4cd6a"),
            "zset: b=2.5 a=1 d=-inf");
  EXPECT_EQ(ShowHex("0c181800000012000000040000016103f60201620303362e35ff0a00459b8cf08b6c3807"),
            "zset: a=5 b=6.5");
  EXPECT_EQ(ShowHex("0303016103312e350162ff0163fe0a00ec7dee8cbb928758"),
            "zset: a=1.5 b=-inf c=inf");
}

TEST(DumpedValueTest, StreamsOfRedis) {
  const std::string entries =
      "stream: 5-1,name,v1,n,1000 5-3,name,v3,n,3000 5-4,name,v4,n,4000 6-0,other,x "
      "7-0,name,y,n,-5 "
      "| last 7-0, ";
  const std::string groups = " | g at 5-4: a=5-1 a=5-3 b=5-4 | h at 7-0:";
  const std::string dump = FromHex(
      "13011000000000000000050000000000000001c34070407815780000002b00050101010201846e61"
      "6d6505816e0200200c000020010982763103c3e802050103200c0001200e033203c7d0200e401d00"
      "02200e033303cbb8a00e0003200e033403cfa0200e402a0fdfff020101856f746865720681780206"
      "202e0002401404817902dffb202300ff0507000501050206020167050481ffffffffffffffff0300"
      "000000000000050000000000000001e014bca9a20100000100000000000000050000000000000003"
      "e014bca9a20100000100000000000000050000000000000004e114bca9a201000001020161e014bc"
      "a9a20100000200000000000000050000000000000001000000000000000500000000000000030162"
      "e114bca9a201000001000000000000000500000000000000040168070081ffffffffffffffff0000");
  EXPECT_EQ(Show(Sealed(dump)), entries + "added 6, deleted 5-2" + groups);
  // Redis 6 did not count.
  EXPECT_EQ(Show(Sealed(FromHex(
                "0f011000000000000000050000000000000001c34070407815780000002b00050101010201846e61"
                "6d6505816e0200200c000020010982763103c3e802050103200c0001200e033203c7d0200e401d00"
                "02200e033303cbb8a00e0003200e033403cfa0200e402a0fdfff020101856f746865720681780206"
                "202e0002401404817902dffb202300ff050700020167050403000000000000000500000000000000"
                "01e014bca9a20100000100000000000000050000000000000003e014bca9a2010000010000000000"
                "0000050000000000000004e114bca9a201000001020161e014bca9a2010000020000000000000005"
                "0000000000000001000000000000000500000000000000030162e114bca9a2010000010000000000"
                "0000050000000000000004016807000000"))),
            entries + "added 5, deleted 0-0" + groups);
  for (size_t size = 1; size < dump.size(); ++size) {
    EXPECT_EQ(Show(Sealed(dump.substr(0, size))), "bad format") << size;
  }
}

// An entry of a listpack ends with its length. Some lengths have one byte more than they need.
TEST(DumpedValueTest, LongEntriesOfAListpack) {
  const struct {
    size_t entry_bytes;
    std::string back;
  } cases[] = {{127, "\x7f"},
               {128, "\x01\x80"},
               {16382, "\x7f\xfe"},
               {16383, "\x00\xff\xff"s},
               {16384, "\x01\x80\x80"}};
  for (const auto& [entry_bytes, back] : cases) {
    std::string entry;
    if (entry_bytes < 4096) {
      entry = {static_cast<char>(0xe0), static_cast<char>(entry_bytes - 2)};
    } else {
      entry.push_back(static_cast<char>(0xf0));
      PutFixed32(&entry, static_cast<uint32_t>(entry_bytes - 5));
    }
    const std::string text(entry_bytes - entry.size(), 'x');
    std::string listpack = "\x02\x00\x81"s + "a\x02" + entry + text + back + "\xff";
    std::string dump = "\x10\x80"s;
    PutFixed32(&dump, __builtin_bswap32(static_cast<uint32_t>(listpack.size() + 4)));
    PutFixed32(&dump, static_cast<uint32_t>(listpack.size() + 4));
    EXPECT_EQ(Show(Sealed(dump + listpack)), "hash: a=" + text) << entry_bytes;
    listpack[listpack.size() - 2] ^= 1;
    EXPECT_EQ(Show(Sealed(dump + listpack)), "bad format") << entry_bytes;
  }
}

TEST(DumpedValueTest, ADamagedDumpIsRefused) {
  const std::string dump = FromHex("0b0c0200000002000000fdff07000a0027b7636d2148eb0b");
  for (size_t at = 0; at < dump.size(); ++at) {
    std::string damaged = dump;
    damaged[at] ^= 1;
    EXPECT_EQ(Show(damaged), "corrupt") << at;
    EXPECT_EQ(Show(dump.substr(0, at)), "corrupt") << at;
  }
}

TEST(DumpedValueTest, TheTypeDecidesAndNotTheVersion) {
  const auto show = [](const std::string& value, char version) {
    std::string dump = value + version + '\0';
    PutFixed64(&dump, Crc64(dump));
    return Show(dump);
  };
  for (const char version : "\x09\x0a\x0e\x0f\x50\x51"s) {
    EXPECT_EQ(show("\0\1a"s, version), "string: a");
  }
  EXPECT_EQ(show("\x63\1a"s, 15), "corrupt");
  EXPECT_EQ(show("\xf3\1name\2\5\0\0\1a"s, 14), "string: a");
  EXPECT_EQ(show("\xf3\1name\7"s, 15), "bad format");
}

TEST(DumpedValueTest, MalformedPayloadsAreRefused) {
  const std::string payloads[] = {
      ""s,
      "\x1c\x01"s,                // an array of Redis 8
      "\x12\x01\x02\x01"s + "a",  // a list
      "\x00\x05"s + "a",          // shorter than it says
      "\x00\x01"s + "ab",         // longer
      "\x00\xc4"s + "a",
      "\x00\x82\0\0\0\x01"s + "a",
      // LZF that gives more or fewer bytes, or repeats what was never there.
      "\x00\xc3\x06\x14\x01"s + "aa\xe0\n\x00"s,
      "\x00\xc3\x06\x16\x01"s + "aa\xe0\n\x00"s,
      "\x00\xc3\x06\x15\x01"s + "aa\xe0\n\x02"s,
      "\x00\xc3\x05\x15\x01"s + "aa\xe0\n"s,
      // Nothing in it, the same twice, fewer than it says.
      "\x02\x00"s,
      "\x02\x02\xc0\x01\x01"s + "1",
      "\x02\x03\x01"s + "a\x01" + "b",
      "\x02\x81\x7f\xff\xff\xff\xff\xff\xff\xff\x01"s + "a",
      "\x04\x02\x01"s + "a\x01" + "b\x01" + "a\x01" + "c",
      "\x04\x01\x01"s + "a",
      "\x05\x01\x01"s + "a\0\0\0\0\0\0\xf8\x7f"s,  // NaN
      "\x03\x01\x01"s + "a\xfd",
      "\x03\x01\x01"s + "a\x03" + "nan",
      "\x03\x01\x01"s + "a\x04" + "1.5x",
      // intset: not in order, the same twice, a width of 3, more than it says.
      "\x0b\x0c\x02\0\0\0\x02\0\0\0\x02\0\x01\0"s,
      "\x0b\x0c\x02\0\0\0\x02\0\0\0\x01\0\x01\0"s,
      "\x0b\x0b\x03\0\0\0\x01\0\0\0\x01\0\0"s,
      "\x0b\x0c\x02\0\0\0\x01\0\0\0\x01\0\x02\0"s,
      "\x0b\x08\x02\0\0\0\0\0\0\0"s,
      // listpack: a field without a value, another count, another length, no end, an unknown mark.
      "\x10\x0a\x0a\0\0\0\x01\0\x81"s + "a\x02\xff",
      "\x10\x0c\x0c\0\0\0\x03\0\x81"s + "a\x02\x05\x01\xff",
      "\x10\x0c\x0d\0\0\0\x02\0\x81"s + "a\x02\x05\x01\xff",
      "\x10\x0b\x0b\0\0\0\x02\0\x81"s + "a\x02\x05\x01",
      "\x10\x0c\x0c\0\0\0\x02\0\x81"s + "a\x02\xf5\x01\xff",
      "\x11\x0d\x0d\0\0\0\x02\0\x81"s + "a\x02\x81x\x02\xff",  // a score that is none
      // ziplist: another length of the entry before, another last one, another count.
      "\x0d\x10\x10\0\0\0\x0d\0\0\0\x02\0\0\x01"s + "a\x04\xf6\xff",
      "\x0d\x10\x10\0\0\0\x0a\0\0\0\x02\0\0\x01"s + "a\x03\xf6\xff",
      "\x0d\x10\x10\0\0\0\x0d\0\0\0\x03\0\0\x01"s + "a\x03\xf6\xff",
      // zipmap: another count, a field without a value.
      "\x09\x07\x02\x01"s + "a\x01\0"s + "1\xff",
      "\x09\x04\x01\x01"s + "a\xff",
  };
  for (const std::string& payload : payloads) {
    const auto number = &payload - payloads;
    EXPECT_EQ(Show(Sealed(payload)), "bad format") << number;
  }
  // The same without the fault.
  EXPECT_EQ(Show(Sealed("\x10\x0c\x0c\0\0\0\x02\0\x81"s + "a\x02\x05\x01\xff")), "hash: a=5");
  EXPECT_EQ(Show(Sealed("\x0d\x10\x10\0\0\0\x0d\0\0\0\x02\0\0\x01"s + "a\x03\xf6\xff")),
            "hash: a=5");
  EXPECT_EQ(Show(Sealed("\x09\x07\x01\x01"s + "a\x01\0"s + "1\xff")), "hash: a=1");
  EXPECT_EQ(Show(Sealed("\x00\xc3\x06\x15\x01"s + "aa\xe0\n\x01"s)),
            "string: " + std::string(21, 'a'));
}

TEST(DumpedValueTest, AValueThatIsTooLargeIsNotUnpacked) {
  const std::string dump = FromHex("00c30c412d017878e0ff00e018000178790a00ecf5927442100b48");
  EXPECT_EQ(Show(dump, 300), "too large");
  EXPECT_EQ(Show(dump, 301), "string: " + std::string(300, 'x') + "y");
  EXPECT_EQ(Show(Sealed("\x02\x02\x01"s + "a\x01" + "b"), 33), "too large");
  EXPECT_EQ(Show(Sealed("\x02\x02\x01"s + "a\x01" + "b"), 34), "set: a b");
}

// As DUMP of redis-server 7.0.15 gives them with `rdbcompression no`.
TEST(DumpWriterTest, WritesWhatRedisWrites) {
  const auto string = [](std::string_view text) {
    DumpWriter out(kDumpedString);
    out.String(text);
    return out.Finish();
  };
  EXPECT_EQ(string("hello"), FromHex("000568656c6c6f0a006372df766534200a"));
  EXPECT_EQ(string("5"), FromHex("00c0050a00632f5f66832fb351"));
  EXPECT_EQ(string("-129"), FromHex("00c17fff0a001760822854808480"));
  EXPECT_EQ(string("-70000"), FromHex("00c290eefeff0a002875de7b13eb2800"));
  EXPECT_EQ(string("2147483648"), FromHex("000a323134373438333634380a00e7b129a34c1d76ee"));
  DumpWriter set(kDumpedSet);
  set.Count(3);
  for (const char* const member : {"12", "c", "b"}) set.String(member);
  EXPECT_EQ(set.Finish(), FromHex("0203c00c016301620a008f693091ac68b1f2"));
  DumpWriter sorted(kDumpedSortedSet);
  sorted.Count(3);
  sorted.String("b");
  sorted.Score(2.5);
  sorted.String("a");
  sorted.Score(1);
  sorted.String("d");
  sorted.Score(-std::numeric_limits<double>::infinity());
  EXPECT_EQ(sorted.Finish(),
            FromHex("0503016200000000000004400161000000000000f03f0164000000000000f0"
                    "ff0a00a8e60b53bbb4cd6a"));
}

std::string Noise(size_t bytes) {
  Random random(1);
  std::string text;
  while (text.size() < bytes) text.push_back(static_cast<char>(random.Next()));
  return text;
}

TEST(DumpWriterTest, CompressesWhatRepeats) {
  for (const size_t period : {1, 7, 300, 8192, 8193}) {
    std::string text = Noise(period);
    while (text.size() < 40'000) text.push_back(text[text.size() - period]);
    DumpWriter out(kDumpedString);
    out.String(text);
    const std::string dump = out.Finish();
    EXPECT_TRUE(Show(dump) == "string: " + text) << period;
    // A repetition reaches back 8192 bytes.
    EXPECT_EQ(dump.size() < text.size() / 2, period <= 8192) << period;
  }
}

TEST(DumpWriterTest, LengthsOfEachForm) {
  for (const size_t length : {0, 63, 64, 16383, 16384, 70000}) {
    DumpWriter out(kDumpedString);
    const std::string text = Noise(length);
    out.String(text);
    EXPECT_EQ(Show(out.Finish()), "string: " + text);
  }
}

}  // namespace
}  // namespace cartwheel
