// What programs write and read: DUMP payloads, calls, and the names by which a home finds them.
#include <gtest/gtest.h>

#include <filesystem>
#include <list>
#include <string>
#include <vector>

#include "commands/node_programs.h"
#include "commands/programs.h"
#include "storage/sibling_copy.h"
#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/old_objects.h"
#include "tests/unit/formats/samples.h"
#include "values/rdb/dump_writer.h"
#include "values/rdb/module_value.h"

namespace cartwheel::frozen {
namespace {

// The only string of a reply, which ends with it.
std::string BulkAtEndOf(const std::string& reply) {
  const size_t begin = reply.find('\n', reply.find('$')) + 1;
  return reply.substr(begin, reply.size() - begin - 2);
}

std::string DumpOf(Copy copy) { return BulkAtEndOf(copy.Run({"dump", "k"})); }

void CheckDump(Samples* samples, const std::string& name, Copy copy, const CommandWords& read) {
  samples->Check(name, DumpOf(copy), [&](const std::string& dump) {
    Copy restored;
    return restored.Run({"restore", "k", "0", dump}) == "+OK\r\n" &&
           restored.Run(read) == copy.Run(read);
  });
}

TEST(FormatOfDumps, StaysAsFrozen) {
  Samples samples(0, "dumps");
  const auto check = [&samples](const std::string& name, const Copy& copy,
                                const CommandWords& read) {
    CheckDump(&samples, name, copy, read);
  };
  check("string", {.object = StringOf("value")}, {"get", "k"});
  check("integer", {.object = StringOf("-70000")}, {"get", "k"});
  check("compressed", {.object = StringOf(std::string(20'000, 'a'))}, {"get", "k"});
  check("hash", After({{"hset", "k", "a", "1", "b", ""}}), {"hgetall", "k"});
  check("set", After({{"sadd", "k", "a", "b", "300"}}), {"smembers", "k"});
  check("sorted_set", After({{"zadd", "k", "-inf", "low", "1.5", "a"}}),
        {"zrange", "k", "0", "-1", "withscores"});
  check("list", After({{"rpush", "k", "a", "b", "a"}}), {"lrange", "k", "0", "-1"});
  check("stream", {.object = OldObjects("stream").Get("busy")},
        {"xinfo|stream", "stream", "k", "full"});
}

TEST(FormatOfDumps, OfLevel3StaysAsFrozen) {
  Samples samples(3, "dumps");
  CheckDump(&samples, "document", After({{"json.set", "k", "$", R"({"a":[1,-2.5,"b",null]})"}}),
            {"json.get", "k"});
  CheckDump(&samples, "released_entry",
            After({{"xadd", "k", "1-0", "f", "v"},
                   {"xgroup|create", "create", "k", "group", "$"},
                   {"xnack", "k", "group", "fail", "ids", "1", "1-0", "force"}}),
            {"xinfo|stream", "stream", "k", "full"});
  Copy filter = After({{"bf.reserve", "k", "0.001", "1"}, {"bf.madd", "k", "a", "b"}});
  const CommandWords read = {"bf.mexists", "k", "a", "b", "c"};
  CheckDump(&samples, "filter", filter, read);

  // The part has the head of BF.SCANDUMP, and the bits of the first layer.
  const auto chain = DecodeBloomHead(BulkAtEndOf(filter.Run({"bf.scandump", "k", "0"})));
  ASSERT_TRUE(chain);
  DumpWriter part(kDumpedModule);
  WriteBloomPart(*chain, 0, BulkAtEndOf(filter.Run({"bf.scandump", "k", "1"})), &part);
  samples.CheckCompressed("part_of_filter", part.Finish(), [&read](const std::string& dump) {
    return After({{"restore", "k", "0", dump}}).Run(read) == "*3\r\n:1\r\n:0\r\n:0\r\n";
  });
}

std::string BytesOfCall(const ProgramCall& call) {
  std::string bytes;
  EncodeCall(call, &bytes);
  return bytes;
}

ProgramCall CallOfOne(const CommandWords& words) {
  ProgramCall call;
  call.commands.push_back(CommandIn(3, words));
  return call;
}

TEST(FormatOfCalls, StaysAsFrozen) {
  Samples samples(0, "calls");
  const auto check = [&samples](const std::string& name, std::string_view written) {
    samples.Check(name, written, [&](const std::string& bytes) {
      ProgramCall decoded;
      return DecodeCall(bytes, &decoded) && BytesOfCall(decoded) == written;
    });
  };
  const auto check_flag = [&check](const std::string& name, bool ProgramCall::*flag) {
    ProgramCall call = CallOfOne({"blpop", "k", "0"});
    call.*flag = true;
    check(name, BytesOfCall(call));
  };
  check("read", BytesOfCall(CallOfOne({"hget", "k", "field"})));
  check("needs_room", BytesOfCall(CallOfOne({"hset", "k", "field", "value"})));
  check("subcommand", BytesOfCall(CallOfOne({"object|encoding", "encoding", "k"})));
  check("moves_group",
        BytesOfCall(CallOfOne({"xreadgroup", "group", "g", "c", "streams", "k", ">"})));
  check_flag("wants_events", &ProgramCall::wants_events);
  check_flag("may_wait", &ProgramCall::may_wait);
  check_flag("has_waited", &ProgramCall::has_waited);

  ProgramCall exec = CallOfOne({"incr", "k"});
  exec.commands.push_back(CommandIn(300, {"lpop", "list"}));
  exec.watched = {{{3, "watched"}, 0x8877665544332211}};
  exec.transaction = true;
  exec.resp = Resp::k3;
  check("exec_in_resp3", BytesOfCall(exec));

  // No node sends the flag of a batch any more. Such a call reads as an EXEC.
  samples.CheckReads("batch", [](const std::string& bytes) {
    ProgramCall decoded;
    return DecodeCall(bytes, &decoded) && decoded.transaction && decoded.commands.size() == 2;
  });
}

TEST(FormatOfCalls, ACallMayCarryRightsFromLevel1On) {
  ProgramCall call;
  call.commands.push_back({0, FindProgram("eval"), {"eval", "return 1", "0"}});
  call.rights = "~a*\n+eval";
  std::string written;
  EncodeCall(call, &written);
  Samples(1, "calls_with_rights").Check("eval", WithNoTouch(written), [&](const auto& bytes) {
    ProgramCall decoded;
    return DecodeCall(bytes, &decoded) && decoded.no_touch && decoded.rights == call.rights;
  });
}

TEST(FormatOfCalls, ACallMaySayNoTouchFromLevel1On) {
  const CommandWords words = {"get", "k"};
  ProgramCall call;
  call.commands.push_back(CommandIn(0, words));
  std::string plain;
  EncodeCall(call, &plain);
  Samples(1, "calls").Check("no_touch", WithNoTouch(plain), [](const std::string& bytes) {
    ProgramCall decoded;
    return DecodeCall(bytes, &decoded) && decoded.no_touch;
  });
}

TEST(FormatOfCalls, ACallMayBeAnImportsFromLevel2On) {
  const CommandWords words = {"pexpireat", "k", "1"};
  ProgramCall call;
  call.imports = true;
  call.commands.push_back(CommandIn(0, words));
  std::string written;
  EncodeCall(call, &written);
  Samples(2, "calls").Check("of_import", WithNoTouch(written), [](const std::string& bytes) {
    ProgramCall decoded;
    return DecodeCall(bytes, &decoded) && decoded.imports && decoded.no_touch;
  });
}

TEST(FormatOfCalls, AScriptMayReportItsReadsFromLevel5On) {
  const CommandWords words = {"eval", "return 1", "0"};
  ProgramCall call;
  call.reports_reads = true;
  call.commands.push_back(CommandIn(0, words));
  std::string written;
  EncodeCall(call, &written);
  Samples(5, "calls").Check("reports_reads", WithNoTouch(written), [](const std::string& bytes) {
    ProgramCall decoded;
    return DecodeCall(bytes, &decoded) && decoded.reports_reads && decoded.no_touch;
  });
}

// Nodes start these programs, and their last word has a format of its own.
TEST(FormatOfCalls, WordsOfNodeProgramsStayAsFrozen) {
  Samples samples(0, "node_programs");
  const std::vector<SiblingCopy> copies = {{0, "newer"}, {kFarMs, "older"}};
  samples.Check("overwrite", EncodeCopies(copies).Flatten(), [&](const std::string& bytes) {
    const auto decoded = DecodeCopies(bytes);
    return decoded && *decoded == copies;
  });

  const Copy before = After({{"hset", "k", "a", "1", "b", "2"}});
  const auto check = [&](const std::string& name, const CommandWords& command) {
    Copy after = After({command}, before);
    samples.Check(name, EncodeChanges(after.delta, ElementKind::kHash), [&](const auto& changes) {
      Copy changed = After({{"|change", "k", changes}}, before);
      return changed.Run({"hgetall", "k"}) == after.Run({"hgetall", "k"}) &&
             changed.Run({"pexpiretime", "k"}) == after.Run({"pexpiretime", "k"});
    });
  };
  check("change_puts", {"hset", "k", "a", "new", "c", "3"});
  check("change_removes", {"hdel", "k", "a"});
  check("change_expires", {"pexpireat", "k", "32503680000000"});
  check("change_replaces",
        {"restore", "k", "0", DumpOf(After({{"hset", "k", "c", "3"}})), "replace"});
}

TEST(FormatOfCalls, ChangesMayCarryDeadlinesFromLevel1On) {
  const Copy after = After({{"hsetex", "k", "pxat", "32503680000000", "fields", "1", "a", "1"}});
  const std::string written = EncodeChanges(after.delta, ElementKind::kHash);
  Samples(1, "node_programs").Check("change_with_deadline", written, [](const auto& changes) {
    return After({{"|change", "k", changes}}).Run({"hpexpiretime", "k", "fields", "1", "a"}) ==
           "*1\r\n:32503680000000\r\n";
  });
}

// A coordinator sends a program's name to the home. So a program must never go, and a new one may
// run only from a new level on. Each level lists the names that it adds.
TEST(FormatOfCalls, EveryProgramBelongsToALevel) {
  std::list<Samples> levels;
  for (int level = 0; std::filesystem::exists(FolderOfLevel(level)); ++level) {
    levels.emplace_back(level, "program_names");
  }
  ASSERT_FALSE(levels.empty());
  for (const CommandRow* const row : AllPrograms()) {
    const std::string name(row->name);
    auto level = levels.begin();
    while (!level->Has(name) && std::next(level) != levels.end()) ++level;
    SCOPED_TRACE("A home of a lower level does not know a new program: refuse it below its level.");
    level->Check(name, "");
  }
}

}  // namespace
}  // namespace cartwheel::frozen
