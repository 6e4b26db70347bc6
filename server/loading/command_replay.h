// CommandReplay: runs the commands of an append-only file on this node, with held deadlines
// (migration/replay_plan.h). No command may run twice, and there is no source to ask. So any error
// ends the load, and so does a write that is lost. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "migration/replay_plan.h"
#include "server/loading/own_client.h"
#include "storage/together_set.h"

namespace cartwheel {

// Names the command and its offset.
Status ReplayFailure(std::string_view name, uint64_t offset, std::string_view why);

class CommandReplay {
 public:
  // The client's selected database is unknown before and afterwards.
  CommandReplay(OwnClient* client, TogetherSet together)
      : client_(client), together_(std::move(together)) {}

  Result<void> Run(StreamCommand command, const std::vector<std::string>& keys);
  // Waits for all replies.
  Result<void> Finish() {
    return Collect(0).transform([](const Reply&) {});
  }

  HeldKinds held() const { return held_; }
  // Names the first command that was ReplayEffect::kIdle. Empty if there was none.
  const std::string& first_idle() const { return first_idle_; }

 private:
  struct Sent {
    std::string name;
    uint64_t offset;
    EffectCheck effect;
  };

  Result<void> Send(const OwnedCommand& words, uint64_t offset, EffectCheck effect = {});
  // Takes replies until only `left` are outstanding, and returns the last.
  Result<Reply> Collect(size_t left);

  OwnClient* client_;
  TogetherSet together_;
  std::optional<uint32_t> db_;
  std::deque<Sent> sent_;
  size_t sent_bytes_ = 0;
  HeldKinds held_;
  std::string first_idle_;
};

}  // namespace cartwheel
