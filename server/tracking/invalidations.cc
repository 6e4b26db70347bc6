#include "server/tracking/invalidations.h"

#include <string>
#include <utility>

#include "base/memory_budgets.h"
#include "protocol/reply_writer.h"

namespace cartwheel {
namespace {

// A blocked command that is served at this moment replies before its own invalidations.
constexpr int64_t kHeldBehindBlockedUs = 200'000;

bool HasRoomForPush(const Session& receiver) {
  return receiver.outlet->output_bytes() < kMostOutputBytes;
}

}  // namespace

Session* Invalidations::Find(uint64_t id) const {
  Session* const found = sessions_->Find(id);
  return found == nullptr || found->outlet->closing() ? nullptr : found;
}

void Invalidations::Send(Session* client, std::span<const std::string_view> keys) {
  const uint64_t redirect = client->tracking.mode.redirect;
  if (redirect == 0) {
    if (client->resp == Resp::k3) Write(client, keys);
    return;
  }
  if (Session* const receiver = Find(redirect)) return Write(receiver, keys);
  client->tracking.broken_redirect = true;
  if (client->resp == Resp::k2 || !HasRoomForPush(*client)) return;
  std::string message;
  ReplyWriter writer(&message, Resp::k3);
  writer.Push(2);
  writer.Bulk("tracking-redir-broken");
  writer.Integer(static_cast<int64_t>(redirect));
  Push(client, message);
}

void Invalidations::Write(Session* receiver, std::span<const std::string_view> keys) {
  if (receiver->resp == Resp::k2 && receiver->Subscriptions() == 0) return;
  if (!HasRoomForPush(*receiver)) {
    overflowed_.insert(receiver->id);
    return;
  }
  std::string message;
  ReplyWriter writer(&message, receiver->resp);
  if (receiver->resp == Resp::k3) {
    writer.Push(2);
    writer.Bulk("invalidate");
  } else {
    writer.Push(3);
    writer.Bulk("message");
    writer.Bulk("__redis__:invalidate");
  }
  if (keys.empty()) {
    writer.Null();
  } else {
    writer.Array(keys.size());
  }
  for (const std::string_view key : keys) writer.Bulk(key);
  Push(receiver, message);
}

void Invalidations::Push(Session* receiver, std::string_view message) {
  Outlet& outlet = *receiver->outlet;
  if (!outlet.holds_pushes()) held_since_us_.erase(receiver->id);
  outlet.PushEncoded(message);
  if (outlet.holds_pushes()) held_since_us_.try_emplace(receiver->id, now_->mono_us);
}

void Invalidations::Tick() {
  for (const uint64_t id : std::exchange(overflowed_, {})) {
    if (Session* const receiver = Find(id)) Write(receiver, {});
  }
  std::erase_if(held_since_us_, [this](const auto& held) {
    if (now_->mono_us - held.second < kHeldBehindBlockedUs) return false;
    const Session* const receiver = Find(held.first);
    if (receiver == nullptr) return true;
    receiver->outlet->ReleasePushesIfBlocked();
    return !receiver->outlet->holds_pushes();
  });
}

}  // namespace cartwheel
