// CursorCall: an FT.CURSOR. If another node has the cursor, the call travels there as the question
// of a MatchesRequest, and the reply comes back as its matches.
//
//   call  := 0xff 0xff 0x7f flags:byte db:varint cursor:varint owner:fixed64 rows:varint
//   flags := 1: DEL, 2: RESP3
//   reply := '+' RESP | '-' error line
//
// A Question begins with its database, and no database has the number of those first three bytes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cluster/api/client_op.h"
#include "cluster/search/exchange.h"

namespace cartwheel::searching {

struct CursorCall {
  bool deletes = false;
  bool is_resp3 = false;
  uint32_t db = 0;
  uint64_t cursor = 0;
  uint64_t owner = 0;  // SearchOperation::owner
  uint32_t rows = 0;   // 0: as FT.AGGREGATE has said

  // The error is a whole line.
  static SearchResult<CursorCall> Parse(const SearchOperation& operation);
  std::string Encode() const;
  static std::optional<CursorCall> Decode(std::string_view bytes);
};

std::string EncodeCursorReply(Answer&& answer);
SearchAnswer DecodeCursorReply(std::string&& bytes);

// A cursor's number has 31 bits, because some clients keep it in an int. Its high bits are a hash
// of its low bits and its node. So any node can tell where it lives.
uint64_t DrawCursorNumber(NodeId node, uint64_t random);
bool MayHaveCursor(NodeId node, uint64_t cursor);

}  // namespace cartwheel::searching
