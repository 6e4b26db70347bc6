#include "server/process/option_exchange.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"

namespace cartwheel {
namespace {

constexpr int64_t kRepeatOptionsUs = 1'000'000;

std::string PackOptions(const EqualOptions& values) {
  std::string bytes;
  for (const auto& [name, value] : values) {
    PutBytes(&bytes, name);
    PutBytes(&bytes, value);
  }
  return bytes;
}

std::optional<EqualOptions> UnpackOptions(std::string_view bytes) {
  EqualOptions values;
  for (Reader reader(bytes); !reader.done();) {
    const std::string_view name = reader.Bytes();
    const std::string_view value = reader.Bytes();
    if (!reader.ok()) return std::nullopt;
    values.emplace(name, value);
  }
  return values;
}

}  // namespace

OptionExchange::OptionExchange(const Server* server, Bus* bus)
    : server_(server),
      bus_(bus),
      run_(Hash64(server->run_id)),
      own_(EqualOptionsOf(server->options)) {}

void OptionExchange::OnChange() {
  EqualOptions values = EqualOptionsOf(server_->options);
  if (values == own_) return;
  own_ = std::move(values);
  ++serial_;
  for (auto& [id, peer] : peers_) peer.next_request_us = 0;
  Look();
}

void OptionExchange::Look() {
  const auto& cluster = server_->node->cluster();
  if (!cluster.serves() || !cluster.state().Has(OptionsTold::kFeature)) return;
  const ClusterState& ring = cluster.whole_state();
  std::erase_if(peers_, [&ring](const auto& entry) { return ring.Find(entry.first) == nullptr; });
  for (const Member& member : ring.members) {
    if (member.id == server_->node->id() || !cluster.IsAlive(member.id)) continue;
    Peer& peer = peers_[member.id];
    if (peer.confirmed_serial == serial_ || server_->now.mono_us < peer.next_request_us) continue;
    peer.next_request_us = server_->now.mono_us + kRepeatOptionsUs;
    Send(member.id, nullptr);
  }
}

void OptionExchange::Send(NodeId to, const OptionsTold* request) {
  const std::string values = PackOptions(own_);
  const bool responds = request != nullptr;
  std::string frame;
  Encode(OptionsTold{run_, serial_, responds ? request->run : 0, responds ? request->serial : 0,
                     values},
         &frame);
  bus_->Send(to, responds, frame);
}

bool OptionExchange::OnTold(const FrameReceived& frame) {
  OptionsTold told;
  if (!Decode(frame.fields, &told)) return false;
  std::optional<EqualOptions> values = UnpackOptions(told.values);
  if (!values) return false;
  // The sender may have heard of its join before this node. It will ask again.
  const auto& cluster = server_->node->cluster();
  if (!cluster.ready() || cluster.whole_state().Find(frame.from) == nullptr) return true;
  Peer& peer = peers_[frame.from];
  // A late frame of an ended run looks like a new run, so only a fresh response settles it.
  const bool has_other_run = peer.serial != 0 && told.run != peer.run;
  if (has_other_run) peer.confirmed_serial = 0;
  // Requests and responses take different links, so older values may come later.
  if (told.run != peer.run || told.serial > peer.serial) {
    peer.run = told.run;
    peer.serial = told.serial;
    peer.values = *std::move(values);
  }
  if (told.heard_serial == 0) {
    Send(frame.from, &told);
  } else if (told.heard_run == run_ && !has_other_run) {
    peer.confirmed_serial = std::max(peer.confirmed_serial, told.heard_serial);
  }
  return true;
}

std::vector<OptionDifference> OptionExchange::Differences() const {
  const auto& cluster = server_->node->cluster();
  if (!cluster.ready()) return {};
  std::vector<MemberOptions> members;
  for (const Member& member : cluster.whole_state().members) {
    const auto peer = peers_.find(member.id);
    if (member.id == server_->node->id()) {
      members.push_back({member.id, member.site, &own_});
    } else if (peer != peers_.end() && cluster.IsAlive(member.id)) {
      members.push_back({member.id, member.site, &peer->second.values});
    }
  }
  std::vector<OptionDifference> differences = DifferencesAmong(members);
  // The ring's own user `default` has replaced that password.
  std::erase_if(differences, [this](const OptionDifference& difference) {
    return difference.name == "requirepass" && server_->users.HaveDefault();
  });
  return differences;
}

}  // namespace cartwheel
