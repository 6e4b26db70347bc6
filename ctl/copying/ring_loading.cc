// Ring::Load: drives a Loader over a connection of its own.
#include <algorithm>
#include <deque>
#include <memory>
#include <utility>

#include "base/decimal.h"
#include "ctl/copying/ring.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {

class Ring::Loading {
 public:
  Loading(Ring* ring, Loader* loader, const LoadHooks& hooks)
      : ring_(ring), loader_(loader), hooks_(hooks), node_(ring->loader_node_) {}

  // Sends what may be sent, and takes some replies.
  Result<void> Step() {
    if (node_ == nullptr) {
      auto opened = ring_->node_.OpenAnother(0);
      if (!opened) return OnLost(opened.error());
      node_ = *std::move(opened);
    }
    if (auto sent = SendAll(); !sent) return sent;
    if (loader_->awaited() == 0 && loader_->pauses(WallMs())) SleepMs(Loader::kPauseMs);
    // The other half keeps the node busy while the next commands are made.
    for (size_t count = (loader_->awaited() + 1) / 2; count > 0; --count) {
      const auto reply = node_->Receive();
      if (!reply) return OnLost(reply.error());
      if (IsRingFailure(*reply)) {
        Doubt(sent_.front());
      } else if (sent_.front()) {
        ring_->failing_since_ms_.reset();
      }
      sent_.pop_front();
      if (auto judged = loader_->OnReply(*reply, WallMs()); !judged) return judged;
    }
    return {};
  }

 private:
  Result<void> SendAll() {
    for (;;) {
      const auto words = loader_->Next(WallMs());
      if (!words) return std::unexpected(words.error());
      if (words->empty()) return {};
      const std::string_view name = words->front();
      if (name == "SELECT") {
        db_ = static_cast<uint32_t>(ParseUnsigned((*words)[1]).value_or(0));
        node_->Send({name, std::to_string(hooks_.into_db.value_or(db_))});
      } else {
        node_->Send(*words);
      }
      sent_.emplace_back();
      if (name != "SELECT" && name != "FUNCTION" && name != "FT.CREATE")
        sent_.back() = {db_, std::string((*words)[1])};
    }
  }

  Result<void> OnLost(const Status& why) {
    if (why.code != ErrorCode::kIo) return std::unexpected(why);
    const bool has_unknown_writes =
        std::ranges::any_of(sent_, [](const auto& key) { return key.has_value(); });
    for (const auto& key : std::exchange(sent_, {})) Doubt(key);
    return loader_->OnDisconnect(WallMs())
        .and_then([&] { return ring_->Recover(why.message); })
        .transform([&] {
          if (has_unknown_writes) ring_->Fence();
        });
  }

  void Doubt(const std::optional<DbKey>& key) const {
    if (key && hooks_.doubted != nullptr) hooks_.doubted->insert(*key);
  }

  Ring* ring_;
  Loader* loader_;
  const LoadHooks& hooks_;
  std::unique_ptr<Connection>& node_;
  uint32_t db_ = 0;
  std::deque<std::optional<DbKey>> sent_;  // the key of each command that has no reply yet
};

Result<LoadCounts> Ring::Load(RdbSource source, LoadOptions options, const LoadHooks& hooks) {
  options.patience_ms = patience_ms_;
  Loader loader(std::move(source), std::move(options));
  Loading loading(this, &loader, hooks);
  while (!loader.done()) {
    auto stepped = loading.Step();
    if (stepped && hooks.on_progress) stepped = hooks.on_progress(loader);
    if (stepped) continue;
    loader_node_.reset();
    Status failure = stepped.error();
    if (const auto& half = loader.half_written()) {
      failure.message += "; the ring may have only a part of " + DescribeKey(half->db, half->name) +
                         ", so run this command again";
    }
    return std::unexpected(failure);
  }
  return loader.counts();
}

}  // namespace cartwheel::ctl
