// The calls and the elements that a Forger makes.
#include <algorithm>
#include <bit>

#include "base/coding.h"
#include "commands/program_call.h"
#include "commands/programs.h"
#include "commands/streams/stream_names.h"
#include "storage/shown.h"
#include "tests/fuzz/forger/forger.h"
#include "tests/fuzz/forger/sample_commands.h"
#include "values/rdb/dumped_stream.h"

namespace cartwheel {

ElementKind Forger::AnyKind() {
  const auto kind =
      static_cast<ElementKind>(1 + random_.Below(static_cast<uint64_t>(kLastElementKind)));
  return IsCollectionKind(kind) ? kind : ElementKind::kHash;
}

// It may be too short for its kind.
std::string_view Forger::NameOfElement(ElementKind kind) {
  if (kind == ElementKind::kList) return Bytes();
  if (kind != ElementKind::kStream) return Key();
  const GroupNames group("g");
  const StreamPlace place{{Mostly(random_.Below(3)), Mostly(1)}, Small<uint32_t>(1)};
  switch (random_.Below(9)) {
    case 0: return KeepEncoded(StreamHeadName());
    case 1:
    case 2: return KeepEncoded(group.Itself());
    case 3: return KeepEncoded(group.Consumer("c"));
    case 4: return KeepEncoded(group.Pending(place));
    case 5: return KeepEncoded(group.PendingOf("c", place));
    case 6: return KeepEncoded(group.Late(place));
    default: return KeepEncoded(StreamEntryName(place));
  }
}

std::string_view Forger::ValueOfElement(ElementKind kind) {
  if (kind == ElementKind::kSet) return {};
  if (kind == ElementKind::kList && Flag()) return "a";
  std::string value;
  if (kind == ElementKind::kSortedSet) {
    PutFixed64(&value, std::bit_cast<uint64_t>(static_cast<double>(Signed())));
  } else if (kind == ElementKind::kStream && Flag()) {
    if (Flag()) PutBytes(&value, "c");
    for (int left = Small(8); left > 0; --left) PutVarint(&value, Number());
  } else {
    return Bytes();
  }
  return Keep(std::move(value));
}

std::string_view Forger::EncodedChanges() {
  const ElementKind kind = AnyKind();
  const bool expires = Chance(1, 8);
  std::string changes = {Small<char>(1), static_cast<char>(kind), static_cast<char>(expires)};
  if (expires) PutVarint(&changes, Number());
  for (int left = Small(8); left > 0; --left) {
    PutBytes(&changes, NameOfElement(kind));
    const bool puts = Chance(7, 8);
    changes.push_back(static_cast<char>(puts));
    if (puts) PutBytes(&changes, ValueOfElement(kind));
  }
  return KeepEncoded(std::move(changes));
}

// Its checksum is right.
std::string_view Forger::AnyDump() {
  if (Flag()) {
    DumpWriter out(Small(kDumpedSortedSet));
    out.Count(Mostly(2));
    for (int left = Flag() ? 2 : 4; left > 0; --left) out.String(Bytes());
    return Keep(out.Finish());
  }
  DumpedStream stream;
  stream.entries.push_back({{1, 1}, "\1f\1v"});
  stream.last = {Number(), Number()};
  stream.added = Number();
  stream.groups.push_back(
      {"g", {Number(), 0}, Number(), {{"c", Signed()}}, {{{Mostly(1), 1}, Signed(), Number(), 0}}});
  DumpWriter out(kDumpedStream);
  WriteStream(stream, &out);
  return Keep(out.Finish());
}

std::vector<std::string_view> Forger::AnyCommand(std::string_view key) {
  switch (random_.Below(12)) {
    case 0:
    case 1: return {"|change", key, EncodedChanges()};
    case 2:
      return {"|overwrite", key, KeepEncoded(EncodeCopies(CopiesOf(AnyObject(), {})).Flatten())};
    case 3: return {"restore", key, "0", AnyDump(), "REPLACE"};
    default: break;
  }
  std::vector<std::string_view> words = SampleCommand(key, &random_);
  if (Chance(1, 8)) words[1 + random_.Below(words.size() - 1)] = Bytes();
  return words;
}

// One command, which may wait; or an EXEC of one key, or of that and any other.
std::string_view Forger::EncodedCall(std::string_view key) {
  ProgramCall call;
  const auto add = [&](const std::vector<std::string_view>& words) {
    call.commands.push_back({Db(), FindProgram(words[0]), {words.begin(), words.end()}});
  };
  call.wants_events = Flag();
  if (Chance(1, 4)) {
    call.may_wait = true;
    call.has_waited = Flag();
    add(Chance(1, 4) ? std::vector<std::string_view>{"blpop", key, "0"}
                     : SampleWait(key, &random_));
  } else {
    call.transaction = Flag();
    add(AnyCommand(key));
  }
  if (call.transaction) {
    if (Chance(1, 4)) call.watched.push_back({{0, key}, Number()});
    for (int left = Small(6); left > 0; --left) add(AnyCommand(Chance(31, 32) ? key : Key()));
  }
  std::string bytes;
  EncodeCall(call, &bytes);
  return KeepEncoded(std::move(bytes));
}

}  // namespace cartwheel
