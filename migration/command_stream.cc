#include "migration/command_stream.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/text.h"

namespace cartwheel {
namespace {

// A server has accepted each command, so the parser needs no bounds of its own.
constexpr ParserLimits kStreamLimits = {
    .max_bulk_bytes = 1ULL << 40, .max_arguments = INT32_MAX, .max_command_bytes = 1ULL << 40};

}  // namespace

CommandStream::CommandStream(uint64_t offset, uint32_t db)
    : parser_(kStreamLimits), fed_(offset), offset_(offset), db_(db), selected_(db) {}

void CommandStream::Commit(size_t bytes) {
  parser_.Commit(bytes);
  fed_ += bytes;
}

Result<bool> CommandStream::Next(std::vector<StreamCommand>* commands) {
  const RequestParser::Outcome outcome = parser_.Next();
  if (outcome == RequestParser::Outcome::kNeedMore) return false;
  if (outcome != RequestParser::Outcome::kCommand) {
    return Error(ErrorCode::kCorrupt, fmt::format("the commands are damaged after offset {}: {}",
                                                  offset_, WithoutControls(parser_.error())));
  }
  const auto words = parser_.arguments();
  const uint64_t end = fed_ - parser_.rest().size();
  std::string name = LowerCase(words[0]);
  const auto db = name == "select" && words.size() == 2 ? ParseUnsigned(words[1]) : std::nullopt;
  if (name == "multi" || name == "exec") {
    in_transaction_ = name == "multi";
  } else if (db && *db <= INT32_MAX) {
    selected_ = static_cast<uint32_t>(*db);
  } else if (name != "ping" && name != "replconf" && !name.starts_with('#')) {
    transaction_.push_back({OwnedCommand(words.begin(), words.end()), selected_, end});
    transaction_.back().words[0] = std::move(name);
  }
  if (in_transaction_) return true;
  std::ranges::move(transaction_, std::back_inserter(*commands));
  transaction_.clear();
  offset_ = end;
  db_ = selected_;
  return true;
}

}  // namespace cartwheel
