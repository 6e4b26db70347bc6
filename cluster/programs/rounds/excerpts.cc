#include "cluster/programs/rounds/excerpts.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "commands/string_parts.h"

namespace cartwheel {
namespace {

// Each piece costs a checksum over a megabyte.
constexpr size_t kMostPieces = 32;
constexpr uint64_t kMostBytes = 2 << 20;

// Returns nothing if a program may need the whole string.
std::optional<std::vector<StringRange>> RangesOf(const Round& round, const KeyName& key,
                                                 uint64_t length) {
  std::vector<StringRange> ranges;
  for (const Round::Entry& entry : round.entries) {
    bool names_it = false;
    entry.call.ForEachKey([&](const KeyName& name) { names_it = names_it || name == key; });
    if (!names_it) continue;
    for (const ProgramCall::Command& command : entry.call.commands) {
      if (!ReadsAPart(*command.row)) return std::nullopt;
      if (KeyName(command.db, command.words[1]) != key) continue;
      const IndexRange part = PartOf(command.words, length);
      ranges.push_back({part.begin, part.size()});
    }
  }
  return ranges;
}

}  // namespace

std::vector<Round::Excerpt> PlanExcerpts(NodeContext* context, Round* round,
                                         std::vector<Stretch>* pieces) {
  std::vector<Round::Excerpt> excerpts;
  std::vector<Stretch> wanted;
  uint64_t bytes = 0;
  for (const Workspace::Entry& entry : round->workspace.entries()) {
    const KeyRef key{round->places[entry.number], entry.key.db, entry.key.bytes};
    const size_t record_bytes = context->replica.Head(key).value_or(VersionHead{}).record_bytes;
    if (record_bytes < kLargeObjectBytes) continue;
    const std::optional<LoneString> string = context->replica.FindLoneString(key);
    auto ranges = string ? RangesOf(*round, entry.key, string->length()) : std::nullopt;
    if (!string || !ranges) return {};
    for (const StringRange& range : *ranges) bytes += range.count;
    if (bytes > kMostBytes) return {};
    for (const size_t piece : string->PiecesOf(*ranges)) {
      wanted.push_back({.first = key.position, .last = key.position, .piece = piece});
    }
    excerpts.push_back({entry.number, *std::move(ranges), record_bytes});
  }
  if (wanted.size() > kMostPieces) return {};
  *pieces = std::move(wanted);
  return excerpts;
}

}  // namespace cartwheel
