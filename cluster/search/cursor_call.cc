#include "cluster/search/cursor_call.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
#include "cluster/search/aggregation.h"
#include "search/option_words.h"

namespace cartwheel::searching {
namespace {

constexpr std::string_view kCursorCallMark = "\xff\xff\x7f";
constexpr int kDrawnCursorBits = 19;
constexpr uint64_t kCursorTags = (1 << 12) - 1;

}  // namespace

SearchResult<CursorCall> CursorCall::Parse(const SearchOperation& operation) {
  const std::vector<std::string_view> views(operation.words.begin(), operation.words.end());
  OptionWords words(views);
  CursorCall call{operation.verb == SearchOperation::Verb::kDeleteCursor, operation.is_resp3,
                  operation.db, 0, operation.owner};
  const auto cursor = ParseUnsigned(words.Next());
  if (!cursor) return std::unexpected("Bad cursor ID");  // Redis's words
  call.cursor = *cursor;
  while (!words.AtEnd()) {
    if (words.Take("COUNT")) {
      call.rows = words.Count(0, UINT32_MAX);
    } else if (words.Take("MAXIDLE")) {
      words.Count(0, UINT32_MAX);  // redis-py can send it, and only FT.AGGREGATE's counts
    } else {
      words.Refuse("option", "COUNT");
    }
  }
  if (!words.error().empty()) return std::unexpected(words.error());
  return call;
}

std::string CursorCall::Encode() const {
  std::string out(kCursorCallMark);
  out.push_back(static_cast<char>((deletes ? 1 : 0) | (is_resp3 ? 2 : 0)));
  PutVarint(&out, db);
  PutVarint(&out, cursor);
  PutFixed64(&out, owner);
  PutVarint(&out, rows);
  return out;
}

std::optional<CursorCall> CursorCall::Decode(std::string_view bytes) {
  if (!bytes.starts_with(kCursorCallMark)) return std::nullopt;
  Reader in(bytes.substr(kCursorCallMark.size()));
  const uint8_t flags = in.Byte();
  CursorCall call{(flags & 1) != 0, (flags & 2) != 0};
  call.db = static_cast<uint32_t>(in.Varint());
  call.cursor = in.Varint();
  call.owner = in.Fixed64();
  call.rows = static_cast<uint32_t>(in.Varint());
  return in.ok() ? std::optional(call) : std::nullopt;
}

std::string EncodeCursorReply(Answer&& answer) {
  auto* const found = std::get_if<SearchAnswer>(&answer.result);
  if (found == nullptr)
    return "-NOQUORUM the cursor's node could not read its documents: send FT.AGGREGATE again";
  switch (found->findings->outcome) {
    case SearchFindings::Outcome::kDone: return "+" + std::move(found->findings->reply);
    case SearchFindings::Outcome::kRefused: return "-" + found->findings->error;
    default: return "-Unknown index name";
  }
}

SearchAnswer DecodeCursorReply(std::string&& bytes) {
  const bool is_reply = bytes.starts_with('+');
  bytes.erase(0, 1);
  return is_reply ? AnswerOfReply(std::move(bytes)) : RefusalOf(std::move(bytes));
}

uint64_t DrawCursorNumber(NodeId node, uint64_t random) {
  const uint64_t drawn = random % (uint64_t{1} << kDrawnCursorBits);
  std::string bytes;
  PutFixed64(&bytes, node);
  return (1 + Hash64(bytes, drawn) % kCursorTags) << kDrawnCursorBits | drawn;
}

bool MayHaveCursor(NodeId node, uint64_t cursor) {
  return DrawCursorNumber(node, cursor) == cursor;
}

}  // namespace cartwheel::searching
