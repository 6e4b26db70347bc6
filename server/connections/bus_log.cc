// What Bus logs about links that end, and about the messages that it drops.
#include <fmt/format.h>

#include <algorithm>

#include "io/log/log.h"
#include "io/network/hosts.h"
#include "server/connections/bus.h"

namespace cartwheel {
namespace {

constexpr int64_t kMinuteUs = 60'000'000;
constexpr size_t kMaxLoggedPeers = 1024;
constexpr size_t kReasonKindBytes = 15;  // the rest of a reason may be a stranger's text

}  // namespace

// Logs once for each outage. OnUp logs its end.
void Bus::NoteDropped(NodeId to) {
  if (closing_ || asks_first_ || ++by_node_[to].dropped > 1) return;
  const std::optional<Address> address = events_.address_of(to);
  if (!address) return;
  LogEvent(LogLevel::kWarning, "messages to {} are dropped: there is no link", ToString(*address));
}

// Whether the end of this link is to be expected in a healthy ring.
bool Bus::IsRoutine(const BusLink& link, std::string_view reason) const {
  if (link.was_up) return false;
  // A seed is dialled by its IP address first. It then tells the name that it announces.
  const auto is_name_for = [](const Address& announced, const Address& dialled) {
    return announced.port == dialled.port && !IsNumericHost(announced.host) &&
           IsNumericHost(dialled.host);
  };
  if (link.role() == HelloRole::kAcceptor) {
    return reason.starts_with("it dialled ") &&
           is_name_for(events_.hello().address, link.peer_hello().address);
  }
  const auto is_its_route = [&link](const auto& entry) { return entry.second.link == &link; };
  if (std::ranges::any_of(by_node_, is_its_route)) return false;
  if (link.elsewhere()) return is_name_for(*link.elsewhere(), link.address());
  // A member goes on probing its seeds, also those addresses at which no node listens.
  return link.bytes_in() == 0 && server_->node->cluster().whole_state().members.size() > 1;
}

// Once per peer, minute and kind of reason: a peer that is down is dialled again and again.
void Bus::LogRefusal(const BusLink& link, std::string_view reason) {
  const bool dialled = link.role() == HelloRole::kDialler;
  const std::string peer = dialled ? ToString(link.address()) : link.address().host;
  const int64_t now = server_->now.mono_us;
  if (logged_at_us_.size() > kMaxLoggedPeers) logged_at_us_.clear();
  const bool is_routine = IsRoutine(link, reason);
  const LogLevel level = is_routine ? LogLevel::kVerbose : LogLevel::kNotice;
  const std::string kind =
      fmt::format("{} {} {}", is_routine, peer, reason.substr(0, kReasonKindBytes));
  const auto [found, first] = logged_at_us_.try_emplace(kind, now);
  if (!first && now - found->second < kMinuteUs) return;
  found->second = now;
  const bool may_be_closed =
      !server_->options.ProtectsBus() && by_address_.contains(link.address()) && !link.was_up &&
      (reason == uv_strerror(UV_ECONNREFUSED) || reason == BusLink::kClosedByPeer);
  LogEvent(level, "bus link {} {} ended: {}{}", dialled ? "to" : "from", peer, reason,
           may_be_closed
               ? " (no node runs there, or it has users or requirepass and no cluster-secret)"
               : "");
}

}  // namespace cartwheel
