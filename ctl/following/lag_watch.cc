#include "ctl/following/lag_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "ctl/frame/progress.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

constexpr int64_t kLookPeriodMs = 400;
constexpr int64_t kLookTimeoutMs = 3000;
// The writes that were on their way at a look get this long to arrive. Otherwise a busy source
// would never show a lag of 0.
constexpr int64_t kLookGraceMs = 100;
constexpr int64_t kLagLinePeriodMs = 5000;
constexpr int64_t kWatchTickMs = 10;

}  // namespace

LagWatch::LagWatch(const Source& source, const Links& links, Console* console)
    : console_(console),
      shards_(ShardsOf(source, links)),
      thread_([this](const std::stop_token& stop) { Watch(stop); }) {}

std::vector<LagWatch::Shard> LagWatch::ShardsOf(const Source& source, const Links& links) {
  std::vector<Shard> shards(links.size());
  for (size_t index = 0; index < links.size(); ++index) {
    shards[index].endpoint = source.shards[index].endpoint;
    shards[index].link = links[index];
    shards[index].id = links[index]->place().id;
  }
  return shards;
}

void LagWatch::Watch(const std::stop_token& stop) {
  int64_t line_due_ms = 0;
  bool was_known = true;
  bool has_caught_up = false;
  while (!stop.stop_requested()) {
    Result<void> looked;
    for (Shard& shard : shards_) {
      if (looked) looked = LookAt(&shard);
    }
    const int64_t now_ms = SteadyMs();
    bool is_level = DropReached();
    for (; !is_level && SteadyMs() < now_ms + kLookGraceMs; is_level = DropReached()) {
      SleepMs(kWatchTickMs);
    }
    const bool is_known = looked.has_value();
    const bool catches_up = is_known && is_level && !std::exchange(has_caught_up, true);
    if (std::exchange(was_known, is_known) != is_known || catches_up || now_ms >= line_due_ms) {
      Show(looked);
      line_due_ms = console_->is_terminal() ? 0 : now_ms + kLagLinePeriodMs;
    }
    while (!stop.stop_requested() && SteadyMs() < now_ms + kLookPeriodMs) SleepMs(kWatchTickMs);
  }
  console_->ClearStatus();
}

Result<void> LagWatch::LookAt(Shard* shard) {
  if (shard->server == nullptr) {
    auto opened = Connection::Open(shard->endpoint, kLookTimeoutMs);
    if (!opened) return std::unexpected(opened.error());
    shard->server = *std::move(opened);
  }
  const auto standing = AskStanding(shard->server.get());
  shard->link->set_shuts_down(standing && standing->shuts_down);
  if (!standing) {
    shard->server.reset();
    return std::unexpected(standing.error());
  }
  const std::string name = shard->endpoint.Name();
  if (!std::exchange(shard->fails_over, standing->fails_over) && standing->fails_over) {
    MeetFailover(shard, standing->replicas);
  }
  if (std::exchange(shard->master, standing->master) != standing->master &&
      !standing->master.empty()) {
    console_->Warn(fmt::format("{} is a replica of {}: for the switch, stop the writes there", name,
                               standing->master));
  }
  if (!standing->why_stale.empty()) return Error(ErrorCode::kIo, standing->why_stale);
  if (standing->id != shard->id) {
    return Error(ErrorCode::kIo, name + " has restarted, or has changed its role");
  }
  if (shard->looks.empty() || shard->looks.back().offset < standing->received) {
    shard->looks.push_back({standing->received, SteadyMs()});
  }
  return {};
}

// Without the follower, a server with no other replica would have refused the FAILOVER.
void LagWatch::MeetFailover(Shard* shard, uint64_t replicas) {
  const bool is_aborted = replicas == 1 && shard->server->Call({"FAILOVER", "ABORT"});
  shard->fails_over = !is_aborted;
  console_->Warn(fmt::format(
      "FAILOVER at {} cannot choose a follower: {}", shard->endpoint.Name(),
      is_aborted ? "it had no other replica, and is aborted"
                 : "if no other replica catches up, its writes wait until FAILOVER ABORT"));
}

bool LagWatch::DropReached() {
  for (Shard& shard : shards_) {
    const uint64_t stored = shard.link->acknowledged();
    while (!shard.looks.empty() && shard.looks.front().offset <= stored) shard.looks.pop_front();
  }
  return std::ranges::all_of(shards_, [](const Shard& shard) { return shard.looks.empty(); });
}

void LagWatch::Show(const Result<void>& looked) {
  uint64_t offset = 0;
  uint64_t bytes = 0;
  int64_t lag_ms = 0;
  for (const Shard& shard : shards_) {
    const uint64_t stored = shard.link->acknowledged();
    offset += stored;
    if (shard.looks.empty() || shard.looks.back().offset <= stored) continue;
    bytes += shard.looks.back().offset - stored;
    lag_ms = std::max(lag_ms, SteadyMs() - shard.looks.front().at_ms);
  }
  JsonObject facts;
  facts.Add("doing", "following").Add("offset", offset);
  if (looked) {
    console_->ShowStatus(fmt::format("following: offset {}, lag {}, {}", offset, FormatBytes(bytes),
                                     FormatDuration(lag_ms)),
                         facts.Add("lag_bytes", bytes).Add("lag_ms", lag_ms));
    return;
  }
  const std::string& why = looked.error().message;
  console_->ShowStatus(fmt::format("following: offset {}, lag unknown: {}", offset, why),
                       facts.Add("lag_unknown", why));
}

}  // namespace cartwheel::ctl
