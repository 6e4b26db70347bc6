// MemoryBudgets: how much memory each part of a node may take. The budgets follow from `maxmemory`,
// and from the memory limit of the node's control group: a container's limit. Under such a limit
// they fit into it together, whatever `maxmemory` says. This class only computes, and each part
// keeps its own budget. See docs/internals/memory.md.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cartwheel {

// An empty node with the memory engine needs about this much.
inline constexpr uint64_t kEmptyNodeBytes = 4'000'000;

class MemoryBudgets {
 public:
  // A `maxmemory` or `container_bytes` of 0 means that there is none.
  MemoryBudgets(bool in_memory, uint64_t maxmemory, uint64_t container_bytes)
      : in_memory_(in_memory), maxmemory_(maxmemory), container_bytes_(container_bytes) {}

  // With the memory engine: all that the node holds for longer than a command. 0: no bound.
  uint64_t Process() const {
    if (!in_memory_) return 0;
    if (container_bytes_ == 0) return maxmemory_;
    return maxmemory_ == 0 ? Share(4) * 3 : std::min(maxmemory_, Share(5) * 4);
  }
  // With lmdb: the engine's buffers and caches. 0: no bound.
  uint64_t Caches() const {
    return container_bytes_ == 0 ? maxmemory_ : std::min(Wanted(), Share(3) * 2 - Indexes());
  }
  // All search indexes. 0: no bound.
  uint64_t Indexes() const {
    if (in_memory_) return Process() / 2;
    return container_bytes_ == 0 ? maxmemory_ / 2 : std::min(Wanted(), Share(1)) / 2;
  }
  // One command or transaction, and all large commands that arrive at a time. A write holds a few
  // copies for a moment. Evicting small keys frees no pages for these copies, so they must fit
  // beside a full cache.
  uint64_t Write() const {
    if (!FollowsMaxMemory()) return Share(in_memory_ ? 20 : 12);
    const uint64_t process = Process();
    const uint64_t room = process - std::min(process, kEmptyNodeBytes);
    return std::min(std::clamp<uint64_t>(room / 4, kMiB, process / 32 + 6 * kMiB), Share(16));
  }
  // The input that waits until its client reads.
  uint64_t Spooled() const {
    return std::min(1024 * kMiB, FollowsMaxMemory() ? Process() / 4 : OfOneClient());
  }
  // One client's queued commands and watched keys, with their bookkeeping.
  uint64_t Transaction() const {
    return std::clamp(FollowsMaxMemory() ? Process() / 4 : OfOneClient(), 8 * kMiB, 2048 * kMiB);
  }
  // All clients' buffers, transactions and subscriptions, without `maxmemory-clients`. 0: no bound.
  uint64_t Clients() const {
    if (container_bytes_ == 0) return 0;
    return in_memory_ ? std::max(Share(8) * 7, Process() + Share(8)) - Process() : Share(5);
  }
  // The same outside a container, for all clients but the largest. That one has its own bounds, and
  // may need a reply as large as the node's keys.
  uint64_t OtherClients() const {
    return FollowsMaxMemory() ? std::max(Process() / 4 * 3, 64 * kMiB) : 0;
  }
  // How many clients may connect, whatever `maxclients` says. Each takes memory from the keys.
  uint64_t Connections() const {
    constexpr uint64_t kBytesOfOne = 4 << 10;
    const uint64_t bytes = Process() != 0 ? Process() / 4 * 3 : Share(4);
    return std::max<uint64_t>(bytes / kBytesOfOne, 1024);
  }
  // The table of the keys that clients cache.
  uint64_t Tracking() const {
    return std::clamp(Process() != 0 ? Process() / 8 : Share(64), kMiB, 1024 * kMiB);
  }
  // The node's own subscriptions, and its copies of the peers'.
  uint64_t Subscriptions() const {
    return Process() != 0 ? std::max(Process() / 2, kMiB) : std::min(2048 * kMiB, Share(8));
  }
  // All Lua states. UINT64_MAX leaves them their own bound.
  uint64_t Lua() const {
    return std::min(Share(16), FollowsMaxMemory() ? Process() / 4 + 32 * kMiB : UINT64_MAX);
  }
  // The texts and the code of the scripts that the node has compiled.
  uint64_t CompiledScripts() const {
    return std::max(std::min(Wanted() / (in_memory_ ? 16 : 4), Share(64)), kMiB);
  }
  // The ring's copies of the scripts that only EVAL has brought. They are one key.
  uint64_t EvaluatedScripts() const {
    const uint64_t most = std::min({32 * kMiB, Write(), in_memory_ ? Wanted() / 8 : UINT64_MAX});
    return std::max(most, kMiB / 4);
  }

  // The texts of the ring's libraries. A node has four copies of each, and its code.
  uint64_t Libraries() const {
    return std::max(std::min(FollowsMaxMemory() ? Process() / 16 : UINT64_MAX, Share(128)), kMiB);
  }
  // In a cache: this node's copies of the scripts of SCRIPT LOAD, for which it evicts keys.
  uint64_t LoadedScripts() const { return Process() != 0 ? Process() / 4 : UINT64_MAX; }

  // Whether `maxmemory` bounds the whole process. With lmdb it bounds only caches and indexes.
  bool FollowsMaxMemory() const { return in_memory_ && maxmemory_ != 0; }

 private:
  static constexpr uint64_t kMiB = 1 << 20;

  uint64_t Wanted() const { return maxmemory_ != 0 ? maxmemory_ : UINT64_MAX; }
  // Less than Clients, so that one client meets its own bound first.
  uint64_t OfOneClient() const { return Share(in_memory_ ? 10 : 6); }
  // A part of the container's limit, less the program itself and its allocator's spare pages.
  uint64_t Share(uint64_t parts) const {
    if (container_bytes_ == 0) return UINT64_MAX;
    return (container_bytes_ - std::min(32 * kMiB, container_bytes_ / 4)) / parts;
  }

  bool in_memory_;
  uint64_t maxmemory_;
  uint64_t container_bytes_;
};

}  // namespace cartwheel
