#include "ctl/following/link.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "base/text.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

constexpr int64_t kLinkTickMs = 10;
constexpr int64_t kAckPeriodMs = 1000;
// As Redis's repl-timeout. A master sends a PING every ten seconds.
constexpr int64_t kSilenceMs = 60'000;
constexpr int64_t kArrivalGrainMs = 100;
constexpr size_t kBatchCommands = 2000;
constexpr uint64_t kBatchBytes = 4 << 20;
constexpr uint64_t kDiscardBytes = 16 << 20;
// The source has accepted each command, so the parser needs no bounds of its own.
constexpr ParserLimits kStreamLimits = {
    .max_bulk_bytes = 1ULL << 40, .max_arguments = INT32_MAX, .max_command_bytes = 1ULL << 40};

}  // namespace

Link::Link(std::unique_ptr<Connection> source, StreamPlace start,
           std::unique_ptr<ScratchFile> spool)
    : source_(std::move(source)),
      spool_(std::move(spool)),
      start_(start.offset),
      heard_ms_(SteadyMs()),
      parser_(kStreamLimits),
      fed_(start_),
      place_(std::move(start)),
      db_(place_.db),
      received_(start_),
      thread_([this] { Receive(); }) {}

Link::~Link() {
  is_closing_ = true;
  thread_.join();
}

void Link::Receive() {
  while (!is_closing_) {
    const auto received = ReceiveSome();
    if (received) continue;
    const std::lock_guard lock(mutex_);
    failure_ = received.error();
    break;
  }
  source_.reset();
}

Result<void> Link::ReceiveSome() {
  // After a snapshot, the source sends nothing until it gets an ACK, even one of 0.
  const uint64_t acknowledged = acknowledged_;
  if (acknowledged != told_ ||
      SteadyMs() - told_ms_ >= (spool_->size() == 0 ? 100 : kAckPeriodMs)) {
    source_->Send({"REPLCONF", "ACK", std::to_string(acknowledged)});
    told_ = acknowledged;
    told_ms_ = SteadyMs();
  }
  const auto bytes = source_->PeekFor(kLinkTickMs);
  if (!bytes) return tl::unexpected(bytes.error());
  const int64_t now_ms = SteadyMs();
  if (bytes->empty()) {
    if (now_ms - heard_ms_ < kSilenceMs) return {};
    return Error(ErrorCode::kIo, source_->endpoint().Name() + " has been silent for a minute");
  }
  heard_ms_ = now_ms;
  if (auto spooled = spool_->Append(*bytes); !spooled) return spooled;
  source_->Consume(bytes->size());
  const std::lock_guard lock(mutex_);
  received_ = start_ + spool_->size();
  if (arrivals_.empty() || now_ms - arrivals_.back().second >= kArrivalGrainMs) {
    arrivals_.emplace_back(0, now_ms);
  }
  arrivals_.back().first = received_;
  return {};
}

// Returns false if the spool has nothing new.
Result<bool> Link::Feed() {
  uint64_t waiting = 0;
  {
    const std::lock_guard lock(mutex_);
    waiting = received_ - fed_;
  }
  if (waiting == 0) return false;
  const std::span<char> room = parser_.Prepare();
  const auto count = spool_->Read(fed_ - start_, room.first(std::min(room.size(), waiting)));
  if (!count) return tl::unexpected(count.error());
  parser_.Commit(*count);
  fed_ += *count;
  if (fed_ - start_ >= discarded_ + kDiscardBytes) spool_->Discard(discarded_ = fed_ - start_);
  return true;
}

Result<std::vector<StreamCommand>> Link::Read() {
  std::vector<StreamCommand> commands;
  const uint64_t begin = place_.offset;
  while (commands.size() < kBatchCommands && place_.offset - begin < kBatchBytes) {
    const RequestParser::Outcome outcome = parser_.Next();
    is_dry_ = outcome == RequestParser::Outcome::kNeedMore;
    if (outcome == RequestParser::Outcome::kCommand) {
      Take(&commands);
      continue;
    }
    if (!is_dry_) {
      return Error(ErrorCode::kCorrupt,
                   fmt::format("the source's stream is broken at offset {}: {}", place_.offset,
                               parser_.error()));
    }
    const auto is_fed = Feed();
    if (!is_fed) return tl::unexpected(is_fed.error());
    if (!*is_fed) break;
  }
  return commands;
}

void Link::Take(std::vector<StreamCommand>* commands) {
  const auto words = parser_.arguments();
  const uint64_t offset = fed_ - parser_.rest().size();
  std::string name = LowerCase(words[0]);
  if (name == "multi" || name == "exec") {
    in_transaction_ = name == "multi";
  } else if (name == "select" && words.size() == 2) {
    db_ = static_cast<uint32_t>(ParseUnsigned(words[1]).value_or(0));
  } else if (name != "ping" && name != "replconf") {
    transaction_.push_back({Command(words.begin(), words.end()), db_, offset});
    transaction_.back().words[0] = std::move(name);
  }
  if (in_transaction_) return;
  std::ranges::move(transaction_, std::back_inserter(*commands));
  transaction_.clear();
  place_.offset = offset;
  place_.db = db_;
}

void Link::Acknowledge() {
  const std::lock_guard lock(mutex_);
  acknowledged_ = place_.offset;
  while (!arrivals_.empty() && arrivals_.front().first <= place_.offset) arrivals_.pop_front();
}

std::optional<Status> Link::End() const {
  const std::lock_guard lock(mutex_);
  return is_dry_ && fed_ == received_ ? failure_ : std::nullopt;
}

Link::Lag Link::lag() const {
  const std::lock_guard lock(mutex_);
  const uint64_t offset = std::max<uint64_t>(acknowledged_, start_);
  return {offset, received_ - offset,
          arrivals_.empty() ? 0 : SteadyMs() - arrivals_.front().second};
}

}  // namespace cartwheel::ctl
