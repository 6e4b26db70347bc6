// Witness remembers recent programs that a coordinator has sent to a home on another node. If the
// home dies, the coordinator asks the witnesses whether its program has run. See
// cluster/programs/shared/inquiry.h and docs/internals/programs.md.
//
// - A *witness* is any node of the slot's preference list that remembers the slot's programs.
// - A *name* is a random number that the coordinator gives a program each time that it sends it.
// - A *receipt* is a program's name and outcome, which the home sends with the program's writes.
//   One without an outcome says that the program's round was voided.
// - A witness *denies* a name if a coordinator asks about it before the witness has recorded it.
//
// A program takes effect only after R nodes, or a voter, have recorded its name. A witness never
// records a name that it has denied. A witness keeps all this in memory only, and tells how far
// back it remembers.
//
//   names    := { name:fixed64 }
//   receipts := { name:fixed64 length:fixed32 outcome }
#pragma once

#include <absl/container/flat_hash_set.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "cluster/api/types.h"

namespace cartwheel {

template <typename Visit>
void ForEachName(std::string_view names, Visit visit) {
  for (Reader in(names); in.rest().size() >= sizeof(uint64_t);) visit(in.Fixed64());
}

// Calls visit(name, outcome). Returns false if the receipts are malformed.
template <typename Visit>
bool ForEachReceipt(std::string_view receipts, Visit visit) {
  Reader in(receipts);
  while (in.ok() && !in.done()) {
    const uint64_t name = in.Fixed64();
    const std::string_view outcome = in.Raw(in.Fixed32());
    if (in.ok()) visit(name, outcome);
  }
  return in.ok();
}

class Witness {
 public:
  // The witness remembers at least this much, and at most twice as much.
  static constexpr size_t kMostNames = 128 << 10;
  static constexpr size_t kMostReceiptBytes = 2 << 20;

  explicit Witness(int64_t now_us = 0)
      : noted_(now_us), denied_(now_us), receipts_(now_us), batches_(now_us) {}

  // Records the names of programs that are about to run. Returns the denied ones: they must not
  // run.
  std::string Note(std::string_view names, int64_t now_us);
  // The same without recording any.
  std::string DeniedOf(std::string_view names) const;
  // Keeps the receipts of programs whose writes this node has stored.
  void Keep(std::string_view receipts, int64_t now_us);

  // A round on which this node has voted yes.
  struct Batch {
    NodeId home = 0;
    uint16_t slot = 0;
    std::string_view receipts;
    std::string_view writes;
  };
  // Keeps its receipts, and its writes unless they are large.
  void Keep(const Batch& batch, int64_t now_us);
  // The kept batches with a receipt for one of the names. They last until the next Keep.
  std::vector<Batch> BatchesOf(std::string_view names) const;

  // Denies the names that this node has not recorded, and returns them.
  std::string Deny(std::string_view names, int64_t now_us);
  std::string ReceiptsOf(std::string_view names) const;

  // The witness remembers every name that it has recorded, or denied, within this time.
  int64_t NotedForUs(int64_t now_us) const { return now_us - noted_.older_us; }
  int64_t DeniedForUs(int64_t now_us) const { return now_us - denied_.older_us; }

 private:
  // Has two halves. When the newer half is full, it drops the older half.
  template <typename Half>
  struct Memory {
    explicit Memory(int64_t now_us) : older_us(now_us), newer_us(now_us) {}
    Half& WithRoom(size_t most, int64_t now_us) {
      if (newer.size() <= most) return newer;
      older.swap(newer);
      newer.clear();
      older_us = std::exchange(newer_us, now_us);
      return newer;
    }

    Half older;
    Half newer;
    int64_t older_us;  // when each half began
    int64_t newer_us;
  };

  bool HasDenied(uint64_t name) const {
    return denied_.newer.contains(name) || denied_.older.contains(name);
  }

  // Strings are enough: every program appends to them, but a search is rare.
  Memory<std::string> noted_;
  Memory<absl::flat_hash_set<uint64_t>> denied_;
  Memory<std::string> receipts_;
  Memory<std::string> batches_;  // { home:fixed64 slot:varint receipts:bytes writes:bytes }
};

}  // namespace cartwheel
