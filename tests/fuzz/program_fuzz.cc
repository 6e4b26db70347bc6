// Runs arbitrary commands on arbitrary values, as a peer could send them. No command may grow a
// value beyond its bound. A command that answers with an error must not write. An EXEC of the
// commands must give the same answers as they do one by one. The decoder of calls also gets the
// unchanged input.
//
// Grammar (bytes as in base/coding.h):
//   input := value:bytes value:bytes { command }       the versions of "k"; the second is "other"'s
//   command := name:bytes more:byte { word }           as many words as it needs, and up to 7 more
//   word := length:byte { byte } | 0x80 + index:byte   of kWords
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/coding.h"
#include "base/hash.h"
#include "base/random.h"
#include "commands/node_programs.h"
#include "commands/program_call.h"
#include "commands/programs.h"
#include "values/hyperloglog_coding.h"

using namespace cartwheel;

namespace {

constexpr uint64_t kMaxValueBytes = 1 << 16;
// Of a field that begins in the last byte.
constexpr uint64_t kFieldBytes = 8;
constexpr uint64_t kDenseBytes = 16 << 10;
constexpr ProgramSettings kSettings{.max_value_bytes = kMaxValueBytes};
constexpr int64_t kWall = 1000;
constexpr size_t kMostCommands = 8;
constexpr uint8_t kFromList = 0x80;
constexpr std::string_view kWords[] = {
    "k",       "other",   "new",     "0",        "1",
    "2",       "-1",      "7",       "100",      "65535",
    "65536",   "1e300",   "9999",    "524287",   "#3",
    "u8",      "i64",     "u1",      "GET",      "SET",
    "NX",      "XX",      "INCRBY",  "OVERFLOW", "FAIL",
    "SAT",     "WRAP",    "EX",      "PX",       "PXAT",
    "EXAT",    "KEEPTTL", "PERSIST", "REPLACE",  "DB",
    "ABSTTL",  "STORE",   "BY",      "LIMIT",    "AND",
    "NOT",     "XOR",     "OR",      "BIT",      "BYTE",
    "todense", "LEN",     "IDX",     "getreg",   "encoding",
    "decode",  "GT",      "LT",      "SAMPLES",  "9223372036854775807"};

void AddRows(std::span<const CommandRow> rows, std::vector<const CommandRow*>* all) {
  for (const CommandRow& row : rows) {
    // PFSELFTEST takes no arguments and runs for half a second.
    if (row.action.program != nullptr && row.name != "pfselftest") all->push_back(&row);
    AddRows(row.subcommands, all);
  }
}

const std::vector<const CommandRow*>& Rows() {
  static const std::vector<const CommandRow*> kRows = [] {
    std::vector<const CommandRow*> rows = {&kMemoryUsage, &kOverwrite, &kChangeElements,
                                           &kExpireKey};
    for (const CommandFamily& family : ProgramFamilies()) AddRows(family.rows, &rows);
    return rows;
  }();
  return kRows;
}

std::string_view ReadWord(Reader* in) {
  const uint8_t byte = in->Byte();
  if (byte >= kFromList) return kWords[(byte - kFromList) % std::size(kWords)];
  return in->Raw(std::min<size_t>(byte, in->rest().size()));
}

ProgramCall::Command ReadCommand(Reader* in) {
  const std::string_view name = in->Bytes();
  const CommandRow* row = FindProgram(name);
  if (row == nullptr || name == "pfselftest") row = Rows()[Hash64(name) % Rows().size()];
  const uint8_t more = in->Byte();
  const size_t count = row->arity > 0 ? row->arity : -row->arity + more % 8;
  ProgramCall::Command command{0, row, {row->name}};
  while (command.words.size() < count) command.words.push_back(ReadWord(in));
  return command;
}

Object ObjectOf(const std::vector<std::string_view>& versions) {
  Object object;
  for (const std::string_view bytes : versions) {
    const uint64_t number = object.siblings.size() + 1;
    Sibling sibling;
    sibling.dot = {{number, 1}, 1};
    sibling.time = sibling.operation = number;
    sibling.bytes = bytes;
    PutInto(&object, {}, std::move(sibling));
  }
  return object;
}

// Runs the call as the home does: first with the keys that it names, then with its late keys too.
ProgramOutcome Run(const ProgramCall& call, Workspace* workspace) {
  const View view{kWall, 0};
  call.ForEachKey([&](const KeyName& key) {
    if (workspace->Find(key) == nullptr) workspace->Add(key, view, Object());
  });
  ProgramOutcome outcome;
  while (!RunCall(call, kSettings, kWall, workspace, &outcome)) {
    CHECK(outcome == ProgramOutcome());
    const std::vector<Key> missing = workspace->TakeMissing();
    CHECK(!missing.empty());
    for (const Key& key : missing) {
      if (workspace->Find(key) == nullptr) workspace->Add(key, view, Object());
    }
  }
  return outcome;
}

void CheckValues(Workspace* workspace, const ProgramCall::Command& command, bool changed,
                 size_t* longest) {
  for (const std::string_view word : command.words) *longest = std::max(*longest, word.size());
  for (const Workspace::Entry& entry : workspace->entries()) {
    for (const SiblingCopy& version : entry.versions) CHECK(version.bytes.size() <= *longest);
  }
  if (command.row->name != "pfadd" || !changed) return;
  HllRegisters registers{};
  const Bytes& bytes = workspace->Find({0, command.words[1]})->versions[0].bytes;
  CHECK(IsHyperLogLog(bytes) && MergeRegisters(bytes, &registers));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  ProgramCall unread;
  DecodeCall(input, &unread);

  Reader in(input);
  const std::string_view newer = in.Bytes();
  const std::string_view older = in.Bytes();
  Workspace one_by_one;
  Workspace together;
  for (Workspace* workspace : {&one_by_one, &together}) {
    workspace->Add({0, "k"}, {kWall, 0}, ObjectOf({older, newer}));
    workspace->Add({0, "other"}, {kWall, 0}, ObjectOf({older}));
  }
  size_t longest =
      std::max<size_t>({kMaxValueBytes + kFieldBytes, newer.size(), older.size(), kDenseBytes});
  ProgramCall all;
  all.transaction = true;
  std::string replies;
  bool refuses_result = false;
  while (in.ok() && !in.done() && all.commands.size() < kMostCommands) {
    ProgramCall call;
    call.commands.push_back(all.commands.emplace_back(ReadCommand(&in)));
    std::string bytes;
    EncodeCall(call, &bytes);
    ProgramCall read;
    CHECK(DecodeCall(bytes, &read));
    CHECK(GrowthOf(bytes, kSettings) <= bytes.size() + kMaxValueBytes);
    const ProgramOutcome outcome = Run(read, &one_by_one);
    CHECK(!outcome.reply.empty() && !(outcome.reply[0] == '-' && outcome.changed));
    CheckValues(&one_by_one, call.commands[0], outcome.changed, &longest);
    replies += outcome.reply;
    refuses_result |= outcome.reply[0] == '-' && CarriesResult(*call.commands[0].row);
  }
  const ProgramOutcome outcome = Run(all, &together);
  if (refuses_result) {
    CHECK(outcome.reply[0] == '-' && outcome.ends.empty() && !outcome.changed);
  } else {
    CHECK(outcome.reply == replies && outcome.ends.size() == all.commands.size());
  }
  return 0;
}

// Each command with words of the list.
extern "C" size_t FuzzSeed(size_t number, uint8_t* out, size_t room) {
  constexpr size_t kOfEach = 8;
  if (number >= kOfEach * Rows().size()) return 0;
  Random random(number);
  std::string input;
  PutBytes(&input, std::to_string(random.Below(1000)));
  PutBytes(&input, "text");
  for (size_t command = number; command < number + 3; ++command) {
    PutBytes(&input, Rows()[command % Rows().size()]->name);
    input.push_back(static_cast<char>(random.Below(8)));
    input.push_back(static_cast<char>(kFromList + random.Below(3)));  // a key
    for (int words = 0; words < 9; ++words) {
      input.push_back(static_cast<char>(kFromList + random.Below(std::size(kWords))));
    }
  }
  const size_t size = std::min(room, input.size());
  std::copy_n(input.begin(), size, out);
  return size;
}
