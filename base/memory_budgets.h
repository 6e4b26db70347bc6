// The one table of a node's bounds on memory. It only computes, and each part keeps its own budget.
// See docs/internals/memory.md. tests/rules_test.py refuses a size of over 8 MiB elsewhere.
//
// The constants hold on any node. The budgets of MemoryBudgets follow from `maxmemory`, and from
// the memory limit of the node's control group: a container's limit. Under such a limit they fit
// into it together, whatever `maxmemory` says.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace cartwheel {

inline constexpr size_t kMiB = 1 << 20;
// An empty node with the memory engine needs about this much.
inline constexpr uint64_t kEmptyNodeBytes = 4'000'000;

// --- one command ---
// A program's remaining writes may take this many bytes, or be one value of any size.
inline constexpr size_t kMostWrittenBytes = 64 * kMiB;
// A program may read this many bytes. It may also write and replace as many.
inline constexpr size_t kMostMovedBytes = 1024 * kMiB;
// The keys of one program: 1 GiB of values, and room for their heads.
inline constexpr size_t kMostLoadedBytes = 1040 * kMiB;
// The lmdb engine's copies of these.
inline constexpr size_t kMostLargeReadBytes = 1100 * kMiB;
// The buffer of a reply, which has 1 GiB at most.
inline constexpr size_t kLargestReplyBytes = 1088 * kMiB;
// The words of a MULTI.
inline constexpr size_t kMostQueuedWordBytes = 1024 * kMiB;
// A command that waits for keys of several slots has a call for each, with all its other words.
inline constexpr size_t kMostBytesOfAllCalls = 64 * kMiB;
// The messages that a script publishes in a strict database.
inline constexpr size_t kMostPublishedBytes = 64 * kMiB;
// A JSON text in an argument. A document may grow larger, and its dump must load again.
inline constexpr size_t kMostJsonBytes = 64 * kMiB;
// A pattern in a JSON path: for the visited joins, and again for PCRE2's stack.
inline constexpr size_t kMostJsonPatternBytes = 16 * kMiB;
// Three or more siblings of one key. Each put writes them all again, so they cost their square.
inline constexpr size_t kMostSiblingBytes = 8 * kMiB;
// A Bloom filter grows up to this size.
inline constexpr uint64_t kMostBloomBytes = 512 * kMiB;
inline constexpr size_t kMostHttpBodyBytes = 16 * kMiB;
// One text file, and a config with all that it includes.
inline constexpr size_t kMostTextFileBytes = 16 * kMiB;

// --- scripts ---
// All Lua states. A script may build a value of 512 MB in two pieces.
inline constexpr size_t kMostLuaBytes = 1536 * kMiB;
inline constexpr size_t kMostBuiltBytes = 512 * kMiB;   // by string.rep and the like
inline constexpr size_t kMostCjsonBytes = 64 * kMiB;    // of one cjson.encode
inline constexpr size_t kMostIdleLuaBytes = 32 * kMiB;  // of a state that runs nothing
// Lua gets no block of this size, because filling it takes seconds. The second is for a resolver.
inline constexpr size_t kRefusedLuaBytes = 1024 * kMiB;
inline constexpr size_t kPureRefusedBytes = 64 * kMiB;
// One run of a resolver, beside the copies of its values.
inline constexpr size_t kPureRunBytes = 64 * kMiB;
// Large blocks of Lua since its last full collection.
inline constexpr size_t kMostGarbageBytes = 16 * kMiB;
inline constexpr size_t kMostCompiledBytes = 128 * kMiB;
inline constexpr size_t kMostLibraryBytes = 128 * kMiB;  // the texts of all libraries

// --- search ---
// The groups and sorted rows of one aggregation, one of its rows, and a reply without a cursor.
inline constexpr size_t kMostHeldRowsBytes = 64 * kMiB;
inline constexpr size_t kMostRowBytes = 32 * kMiB;
inline constexpr size_t kMostAggregateReplyBytes = 32 * kMiB;
inline constexpr size_t kMostFoundBytes = 64 * kMiB;     // the documents of one reply
inline constexpr size_t kMostDocumentBytes = 16 * kMiB;  // of one document in an index
inline constexpr size_t kMostLongTextBytes = 16 * kMiB;  // the words of its long texts

// --- one connection ---
// The words and replies of its unanswered commands.
inline constexpr size_t kMostCallBytes = 16 * kMiB;
// With this much output, the client must read before it gets more.
inline constexpr size_t kMostOutputBytes = 16 * kMiB;
// Its input behind a wait for keys.
inline constexpr size_t kMostWaiterInputBytes = 16 * kMiB;

// --- queues that only a slow peer or disk fills ---
// A link fails if its unsent frames exceed these. The second is for frames over 4 MiB, and fits two
// of the largest values.
inline constexpr size_t kMostLinkBytes = 256 * kMiB;
inline constexpr size_t kMostLargeLinkBytes = 1200 * kMiB;
// Frames that wait until the engine has stored the writes that they report.
inline constexpr size_t kMostUnstoredFrameBytes = 64 * kMiB;
// Requests of peers that know a later layout.
inline constexpr size_t kMostEarlyRequestBytes = 64 * kMiB;
// Parcels for another site. The senders' windows allow far less.
inline constexpr size_t kMostPacedBytes = 64 * kMiB;
// Published messages that wait for slow patterns.
inline constexpr size_t kMostUnmatchedBytes = 64 * kMiB;
// What writes have left for a backup's snapshot. Past this, the snapshot fails.
inline constexpr size_t kMostSnapshotBytes = 1024 * kMiB;
// Popped elements that their clients may not have yet.
inline constexpr size_t kMostKeptPopBytes = 32 * kMiB;
// A strict database's calls without an answer, and its batches without a majority.
inline constexpr size_t kMostLaneBytes = 16 * kMiB;
inline constexpr size_t kMostUnchosenBytes = 16 * kMiB;
// Its latest batches, for replicas that lag. MemoryBudgets::Write lowers this.
inline constexpr size_t kMostTailBytes = 64 * kMiB;

// --- the lmdb engine. MemoryBudgets::Caches lowers these. ---
inline constexpr size_t kRecentRecordBytes = 64 * kMiB;   // that were read from the tree
inline constexpr uint64_t kOpenRecordBytes = 128 * kMiB;  // with their pages
// Each of two buffers, at first and in a large store. A start must replay both.
inline constexpr uint64_t kWriteBufferBytes = 32 * kMiB;
inline constexpr uint64_t kMostWriteBufferBytes = 2048 * kMiB;
// During a checkpoint the next buffer takes this many bytes of large images. From half of that on,
// their writers wait for the checkpoint. At the bound all writers wait.
inline constexpr uint64_t kMostLargeImageBytes = 3072 * kMiB;

class MemoryBudgets {
 public:
  MemoryBudgets() = default;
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
    if (container_bytes_ == 0) return maxmemory_;
    return std::min(Wanted(), Share(3) * 2 - Indexes() - std::min(Aggregations(), Share(16)));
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
    const uint64_t room = Process() - std::min(Process(), kEmptyNodeBytes);
    const uint64_t bytes = Process() != 0 ? room / 4 * 3 : Share(4);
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
  // All Lua states.
  uint64_t Lua() const {
    return std::min(
        {kMostLuaBytes, Share(16), FollowsMaxMemory() ? Process() / 4 + 32 * kMiB : UINT64_MAX});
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

  // The replies that no socket has taken yet.
  uint64_t UnreadReplies() const { return OfTraffic(8, 8 * kMiB, 256 * kMiB); }
  // The large reads in flight, and those that have ended in this turn.
  uint64_t Reads() const { return OfTraffic(16, 4 * kMiB, kMostCallBytes); }
  // The values of an MGET or a transaction, which may name one value many times.
  uint64_t JoinedReads() const { return OfTraffic(4, 16 * kMiB, kMostMovedBytes); }
  // The documents of one search.
  uint64_t FoundDocuments() const { return std::min(JoinedReads(), kMostFoundBytes); }
  // The invalidations that all tracking clients get in one turn.
  uint64_t Invalidations() const { return OfTraffic(16, 4 * kMiB, 32 * kMiB); }
  // The input that all clients read ahead.
  uint64_t ReadAhead() const { return std::min(16 * kMiB, OfMaxMemory(32)); }
  // The arguments and likely replies of all unanswered commands.
  uint64_t Calls() const { return std::max(OfMaxMemory(16), 4 * kMiB); }
  // The commands of clients that have left.
  uint64_t Leavers() const { return std::clamp(OfMaxMemory(16), 4 * kMiB, 32 * kMiB); }

  // All aggregations that the node coordinates.
  uint64_t Aggregations() const {
    return std::clamp(std::min(Wanted() / 4, Share(16)), 2 * kMiB, 256 * kMiB);
  }
  // Those with a cursor get less, so that abandoned ones leave room for the others.
  uint64_t Cursors() const { return Aggregations() / 8 * 7; }
  // The documents that an aggregation fetches at a time. A page of its cursor has half as much.
  uint64_t AggregatedRound() const { return std::min(Aggregations() / 16, 8 * kMiB); }

  // Messages that wait for records from the disk.
  uint64_t ParkedMessages() const { return OfTraffic(8, 8 * kMiB, 64 * kMiB); }
  // Copies of the published messages that a relay passes on. Past this, messages go directly.
  uint64_t RelayCopies() const { return OfTraffic(8, 8 * kMiB, 64 * kMiB); }
  // Relayed messages that wait for an earlier one.
  uint64_t EarlyRelays() const { return 4 * RelayCopies(); }
  // The changed keys that a follower has yet to get. Past this, its next step scans.
  uint64_t UnsentKeys() const { return OfTraffic(8, 8 * kMiB, 64 * kMiB); }
  // The batches of a strict database that wait for a large record.
  uint64_t QueuedBatches() const { return OfTraffic(4, 32 * kMiB, 128 * kMiB); }

  // Whether `maxmemory` bounds the whole process. With lmdb it bounds only caches and indexes.
  bool FollowsMaxMemory() const { return in_memory_ && maxmemory_ != 0; }

 private:
  uint64_t Wanted() const { return maxmemory_ != 0 ? maxmemory_ : UINT64_MAX; }
  uint64_t OfMaxMemory(uint64_t parts) const {
    return FollowsMaxMemory() ? maxmemory_ / parts : UINT64_MAX;
  }
  // For bytes on their way through the node.
  uint64_t OfTraffic(uint64_t parts, uint64_t least, uint64_t most) const {
    // Each request asks several times, and most nodes have neither bound.
    if (maxmemory_ == 0 && container_bytes_ == 0) return most;
    return std::clamp(WholeOf(in_memory_, maxmemory_, container_bytes_) / parts, least, most);
  }
  [[gnu::noinline]] static uint64_t WholeOf(bool in_memory, uint64_t maxmemory, uint64_t limit) {
    const MemoryBudgets all(in_memory, maxmemory, limit);
    const uint64_t whole = all.FollowsMaxMemory() ? all.Process() : UINT64_MAX;
    // In a container, readers must wait before the node closes clients for their buffers.
    return all.Clients() != 0 ? std::min(whole, 4 * all.Clients()) : whole;
  }
  // Less than Clients, so that one client meets its own bound first.
  uint64_t OfOneClient() const { return Share(in_memory_ ? 10 : 6); }
  // A part of the container's limit, less the program itself and its allocator's spare pages.
  uint64_t Share(uint64_t parts) const {
    if (container_bytes_ == 0) return UINT64_MAX;
    return (container_bytes_ - std::min(32 * kMiB, container_bytes_ / 4)) / parts;
  }

  bool in_memory_ = false;
  uint64_t maxmemory_ = 0;
  uint64_t container_bytes_ = 0;
};

}  // namespace cartwheel
