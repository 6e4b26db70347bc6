// Commands on parts of string values: GETRANGE, SUBSTR, SETRANGE, and LCS, which compares two.
#include <algorithm>
#include <string>
#include <utility>

#include "base/decimal.h"
#include "base/text.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/string_parts.h"
#include "commands/strings/large_strings.h"
#include "values/index_range.h"
#include "values/lcs.h"

namespace cartwheel {
namespace {

// The size of one cell of Redis's LCS table. We keep Redis's limit.
constexpr uint64_t kLcsCellBytes = 4;

void GetRange(Execution& x) {
  if (!ParseInteger(x.word(2)) || !ParseInteger(x.word(3))) return x.Error(kNotAnInteger);
  const auto string = x.GetString(x.Key(1));
  if (!string) return x.reply().Bulk("");
  const IndexRange range = PartOf(x.words(), string->size);
  x.NoteRead(range.size());
  std::string room;
  if (!x.reads_too_much()) ReplyString(x, string->Read(range, &room));
}

void SetRange(Execution& x) {
  const auto offset = ParseInteger(x.word(2));
  if (!offset) return x.Error(kNotAnInteger);
  if (*offset < 0) return x.Error("ERR offset is out of range");
  const uint64_t before = x.GetString(x.Key(1)).value_or(Execution::String()).size;
  const StringEdit edit{static_cast<uint64_t>(*offset), x.word(3)};
  if (edit.bytes.empty()) return x.reply().Integer(static_cast<int64_t>(before));
  const uint64_t most = x.settings().max_value_bytes;
  const uint64_t end = edit.offset + edit.bytes.size();
  if (end > most) return x.Error(kValueTooLong);
  if (!x.Edit(x.Key(1), {&edit, 1}, end)) return;
  x.Note(kNotifyString, "setrange", x.Key(1));
  x.reply().Integer(static_cast<int64_t>(std::max(before, end)));
}

struct LcsOptions {
  bool length = false;
  bool indexes = false;
  bool lengths_of_matches = false;
  uint64_t least_match = 0;
};

// Parses [LEN] [IDX] [MINMATCHLEN n] [WITHMATCHLEN]. A failure's message is the error line.
Result<LcsOptions> ParseLcs(std::span<const std::string_view> words) {
  LcsOptions options;
  for (size_t index = 0; index < words.size(); ++index) {
    const std::string_view word = words[index];
    if (EqualsIgnoreCase(word, "IDX")) {
      options.indexes = true;
    } else if (EqualsIgnoreCase(word, "LEN")) {
      options.length = true;
    } else if (EqualsIgnoreCase(word, "WITHMATCHLEN")) {
      options.lengths_of_matches = true;
    } else if (EqualsIgnoreCase(word, "MINMATCHLEN") && index + 1 < words.size()) {
      const auto least = ParseInteger(words[++index]);
      if (!least) return Error(ErrorCode::kInvalid, std::string(kNotAnInteger));
      options.least_match = static_cast<uint64_t>(std::max<int64_t>(*least, 0));
    } else {
      return Error(ErrorCode::kInvalid, "ERR syntax error");
    }
  }
  if (options.indexes && options.length) {
    return Error(ErrorCode::kInvalid,
                 "ERR If you want both the length and indexes, please just use IDX.");
  }
  return options;
}

void WriteSpan(ReplyWriter* reply, uint64_t first, uint64_t length) {
  reply->Array(2);
  reply->Integer(static_cast<int64_t>(first));
  reply->Integer(static_cast<int64_t>(first + length - 1));
}

void ReplyMatches(ReplyWriter reply, const CommonSubsequence& common, const LcsOptions& options) {
  std::vector<CommonRun> runs = common.runs;
  std::erase_if(runs, [&](const CommonRun& run) { return run.length < options.least_match; });
  reply.Map(2);
  reply.Bulk("matches");
  reply.Array(runs.size());
  for (const CommonRun& run : runs) {
    reply.Array(options.lengths_of_matches ? 3 : 2);
    WriteSpan(&reply, run.a_first, run.length);
    WriteSpan(&reply, run.b_first, run.length);
    if (options.lengths_of_matches) reply.Integer(static_cast<int64_t>(run.length));
  }
  reply.Bulk("len");
  reply.Integer(static_cast<int64_t>(common.length));
}

void Lcs(Execution& x) {
  for (const KeyType type : {x.Peek(x.Key(1)), x.Peek(x.Key(2))}) {
    if (type == KeyType::kNone || type == KeyType::kString) continue;
    return x.Error("ERR The specified keys must contain string values");
  }
  const auto options = ParseLcs(x.words().subspan(3));
  if (!options) return x.Error(options.error().message);
  const auto first = x.Get(x.Key(1));
  const auto second = x.Get(x.Key(2));
  const std::string_view a = first ? first->bytes : std::string_view();
  const std::string_view b = second ? second->bytes : std::string_view();
  if ((a.size() + 1) * (b.size() + 1) > x.settings().max_value_bytes / kLcsCellBytes) {
    return x.Error("ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
  }
  if (!x.Affords((a.size() + 1) * (b.size() + 1) * kLcsCellWork)) return;
  if (options->length) {
    return x.reply().Integer(static_cast<int64_t>(LongestCommonLength(a, b, x.meter())));
  }
  const CommonSubsequence common = LongestCommonSubsequence(a, b, x.meter());
  if (options->indexes) return ReplyMatches(x.reply(), common, *options);
  std::string text;
  for (auto run = common.runs.rbegin(); run != common.runs.rend(); ++run) {
    text.append(a.substr(run->a_first, run->length));
  }
  x.reply().Bulk(text);
}

constexpr CommandRow kRangePrograms[] = {
    {"getrange", 4, kReadonly, OneKey(kReadsKey), GetRange, "2.4.0", "Reads a part of a value.",
     "key start end"},
    {"lcs", -3, kReadonly, KeyRange{1, 2, 1, kReadsKey}, Lcs, "7.0.0",
     "Finds the longest subsequence that two values have in common.",
     "key1 key2 [LEN] [IDX] [MINMATCHLEN min-match-len:integer] [WITHMATCHLEN]"},
    {"setrange", 4, kValueWrite, OneKey(kKeyReadWrite | kKeyUpdate), SetRange, "2.2.0",
     "Writes over a part of a value.", "key offset value", kConcurrentUpdates},
    {"substr", 4, kReadonly, OneKey(kReadsKey), GetRange, "1.0.0", "The old name of GETRANGE.",
     "key start end"},
};

}  // namespace

CommandFamily RangePrograms() { return {"string", kRangePrograms}; }

}  // namespace cartwheel
