#include "server/sentinel/cut_off_watch.h"

#include <algorithm>
#include <utility>

#include "io/log/log.h"
#include "server/statistics/readings.h"

namespace cartwheel {
namespace {

// The pause between two closings, in multiples of `node-timeout`. A link may flap.
constexpr int64_t kTimeoutsBetweenClosings = 20;
// The same for the wait if the peers seem to have ended. Clients would then find no better node.
// But a firewall may reset connections in their place.
constexpr int64_t kTimeoutsBesideEndedPeers = 10;
constexpr int64_t kRefusalCountsUs = 5'000'000;
// After so long without a look, this node has stood still. Its peers only seem silent then.
constexpr int64_t kStandstillUs = 1'000'000;

// What this node can still do for its clients.
class LeftToServe {
 public:
  explicit LeftToServe(const Server& server) : ring_(server.node->cluster().ring()) {
    const auto& members = server.node->cluster().state().members;
    is_cache_ = server.options.maxmemory_policy.evicts != Evicts::kNothing;
    members_ = std::ssize(members);
    alive_ = std::ranges::count_if(
        members, [&](const Member& member) { return server.node->cluster().IsAlive(member.id); });
    has_no_database_ =
        IsMinority() && ServesNoDatabase(server.options, server.node->status().JudgeHealth());
  }

  // A quorum of 0 is the ring's.
  bool Serves(uint8_t r, uint8_t w) const {
    const int writers = w != 0 ? w : ring_.w();
    // A cache that is cut off answers each read with a miss.
    const int least = is_cache_ ? writers : std::min<int>(r != 0 ? r : ring_.r(), writers);
    return !IsMinority() || (alive_ >= least && !has_no_database_);
  }
  ptrdiff_t alive() const { return alive_; }
  ptrdiff_t members() const { return members_; }

 private:
  // Otherwise no other node is better off.
  bool IsMinority() const { return 2 * alive_ <= members_; }

  const Ring& ring_;
  ptrdiff_t members_;
  ptrdiff_t alive_;
  bool is_cache_;
  bool has_no_database_;
};

}  // namespace

void CutOffWatch::NoteDial(const Address& address, bool is_refused, int64_t now_us) {
  is_refused ? void(refused_us_[address] = now_us) : void(refused_us_.erase(address));
}

bool CutOffWatch::HaveAllEnded(const Server& server) const {
  const auto& cluster = server.node->cluster();
  return std::ranges::all_of(cluster.state().members, [&](const Member& member) {
    const auto lost = was_silent_.find(member.id);
    const bool was_silent = lost != was_silent_.end() && lost->second;
    return cluster.IsAlive(member.id) ||
           (!was_silent && refused_us_.contains(cluster.AddressOf(member.id).value_or(Address())));
  });
}

std::vector<uint64_t> CutOffWatch::Look(const Server& server) {
  const int64_t now_us = server.now.mono_us;
  std::erase_if(refused_us_,
                [now_us](const auto& one) { return one.second < now_us - kRefusalCountsUs; });
  if (now_us - std::exchange(looked_us_, now_us) > kStandstillUs) cut_off_us_.reset();
  if (!server.node->cluster().serves() || server.stops) return {};
  const LeftToServe left(server);
  if (left.Serves(0, 0)) {
    has_served_ = true;
    cut_off_us_.reset();
    return {};
  }
  if (!cut_off_us_ || server.node->cluster().HasBusyPeer(server.now)) cut_off_us_ = now_us;
  const int64_t timeout_us = server.options.node_timeout_ms * 1000;
  const int64_t wait_us = (HaveAllEnded(server) ? kTimeoutsBesideEndedPeers : 1) * timeout_us;
  if (!has_served_ || now_us < std::max(*cut_off_us_ + wait_us, next_closing_us_)) return {};
  has_served_ = false;
  next_closing_us_ = now_us + kTimeoutsBetweenClosings * timeout_us;
  std::vector<uint64_t> closed;
  for (const auto& [id, session] : server.sessions) {
    if (!session->is_console && !left.Serves(session->r, session->w)) closed.push_back(id);
  }
  if (!closed.empty()) {
    LogEvent(LogLevel::kWarning,
             "this node reaches {} of {} members, and can serve nothing: it closes {} clients, so "
             "that they look for another node",
             left.alive(), left.members(), closed.size());
  }
  return closed;
}

}  // namespace cartwheel
