#include "ctl/following/link.h"

#include <algorithm>

#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

constexpr int64_t kLinkTickMs = 10;
constexpr int64_t kAckPeriodMs = 1000;
// As Redis's repl-timeout. A master sends a PING every ten seconds.
constexpr int64_t kSilenceMs = 60'000;
constexpr size_t kBatchCommands = 2000;
constexpr uint64_t kBatchBytes = 4 << 20;
constexpr uint64_t kDiscardBytes = 16 << 20;

}  // namespace

Link::Link(std::unique_ptr<Connection> source, StreamPlace start,
           std::unique_ptr<ScratchFile> spool)
    : source_(std::move(source)),
      spool_(std::move(spool)),
      start_(start.offset),
      heard_ms_(SteadyMs()),
      stream_(start_, start.db),
      place_(std::move(start)),
      stored_(place_),
      acknowledged_(start_),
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
  // A fresh source stands at offset 0, and no command ends at 1.
  const uint64_t stored = acknowledged_;
  const uint64_t acknowledged = shuts_down_ ? stored : std::max<uint64_t>(stored, 2) - 1;
  // After a snapshot, the source sends nothing until it gets an ACK.
  if (acknowledged != told_ ||
      SteadyMs() - told_ms_ >= (spool_->size() == 0 ? 100 : kAckPeriodMs)) {
    source_->Send({"REPLCONF", "ACK", std::to_string(acknowledged)});
    told_ = acknowledged;
    told_ms_ = SteadyMs();
  }
  const auto bytes = source_->PeekFor(kLinkTickMs);
  if (!bytes) return std::unexpected(bytes.error());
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
  return {};
}

// Returns false if the spool has nothing new.
Result<bool> Link::Feed(CommandStream* stream) const {
  uint64_t waiting = 0;
  {
    const std::lock_guard lock(mutex_);
    waiting = received_ - stream->fed();
  }
  if (waiting == 0) return false;
  const std::span<char> room = stream->Prepare();
  return spool_->Read(stream->fed() - start_, room.first(std::min(room.size(), waiting)))
      .transform([stream](size_t count) {
        stream->Commit(count);
        return true;
      });
}

Result<void> Link::LookAhead(uint64_t until,
                             const std::function<Result<void>(const StreamCommand&)>& look) {
  if (!ahead_ || ahead_->offset() < stored_.offset) ahead_.emplace(stored_.offset, stored_.db);
  CommandStream& stream = *ahead_;
  for (std::vector<StreamCommand> commands; stream.offset() < until; commands.clear()) {
    auto goes_on = stream.Next(&commands);
    if (goes_on == false) goes_on = Feed(&stream);
    if (!goes_on) return std::unexpected(goes_on.error());
    for (const StreamCommand& command : commands) {
      if (auto seen = look(command); !seen) return seen;
    }
    if (*goes_on) continue;
    SleepMs(1);
    const std::lock_guard lock(mutex_);
    if (failure_ && stream.fed() == received_) return std::unexpected(*failure_);
  }
  return {};
}

Result<std::vector<StreamCommand>> Link::Read() {
  std::vector<StreamCommand> commands;
  while (commands.size() < kBatchCommands && stream_.offset() - place_.offset < kBatchBytes) {
    auto goes_on = stream_.Next(&commands);
    is_dry_ = goes_on == false;
    if (is_dry_) goes_on = Feed(&stream_);
    if (!goes_on) return std::unexpected(goes_on.error());
    if (!*goes_on) break;
  }
  place_.offset = stream_.offset();
  place_.db = stream_.db();
  return commands;
}

void Link::Acknowledge() {
  stored_ = place_;
  const uint64_t done = stored_.offset - start_;
  if (done >= discarded_ + kDiscardBytes) spool_->Discard(discarded_ = done);
  acknowledged_ = place_.offset;
}

std::optional<Status> Link::End() const {
  const std::lock_guard lock(mutex_);
  return is_dry_ && stream_.fed() == received_ ? failure_ : std::nullopt;
}

uint64_t Link::received() const {
  const std::lock_guard lock(mutex_);
  return received_;
}

}  // namespace cartwheel::ctl
