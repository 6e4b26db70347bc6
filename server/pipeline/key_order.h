// KeyOrder: the keys and slots that one client's unanswered commands use. It says whether the
// client's next command must wait. The loop's thread only.
//
// A read waits for the writes of its keys, and a write for the reads. Keys with one hash count as
// one key. The writes of one slot take effect in their order. Their home keeps that order, so
// writes that go there need not wait for each other. Every other write has its slots to itself.
// Some kinds of writes also wait for those of other slots (cluster/api/write_kind.h).
//
// A script may use keys that it does not name. So it counts as a command on all keys, except
// towards writes that know their slots. Within a run, its RunPlan keeps the order.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "cluster/api/write_kind.h"
#include "server/execution/queue_place.h"
#include "server/table/command_table.h"

namespace cartwheel {

struct Server;

class KeyOrder {
 public:
  struct Request {
    const Command& command;
    uint32_t db;
    std::span<const std::string_view> words;
    bool is_followed = false;      // more commands are in the input
    bool in_exec = false;          // of an EXEC over several slots, which keeps the order of all
    bool stays_direct = false;     // a SET or DEL must not become a program
    bool in_run = false;           // so it waits for no data, and its script needs no second try
    bool counts_as_write = false;  // it is a part of a transaction in a run

    bool Writes() const { return counts_as_write || MayWrite(command); }
  };
  enum class Verdict : uint8_t { kWaits, kBegins, kBeginsAtHome };

  explicit KeyOrder(const Server* server) : server_(server) {}

  // After kWaits, ask again about the same command.
  Verdict Judge(const Request& request) {
    if (request.Writes()) return JudgeWrite(request);
    return all_.writers > 0 && ReadMustWait(request) ? Verdict::kWaits : Verdict::kBegins;
  }
  // The command holds up others until Release. `place` has its verdict, and gets its claims.
  void Claim(const Request& request, QueuePlace* place);
  void Release(const QueuePlace& place);
  // The claims of an earlier layout name other slots, and those of a closed database soon may.
  bool KnowsSlotsOf(uint32_t db) const;

 private:
  // A count of commands that have claimed something.
  struct Claims {
    uint32_t readers = 0;
    uint32_t writers = 0;

    uint32_t& Of(bool writes) { return writes ? writers : readers; }
    uint32_t sum() const { return readers + writers; }
  };
  struct SlotClaims {
    uint32_t writers = 0;
    uint32_t at_home = 0;  // of those
  };

  bool ReadMustWait(const Request& request) const;
  bool ScriptMustWait(const Request& request) const;
  Verdict JudgeWrite(const Request& request);
  bool WaitsForOtherKind(const Request& request) const;
  bool IsBeingRead(const Request& request) const;
  bool BeginsRun(const Request& request) const;
  uint16_t SlotOf(const Request& request, size_t index) const;
  std::optional<uint16_t> FirstSlotOf(const Request& request) const;

  const Server* const server_;
  absl::flat_hash_map<uint64_t, Claims> keys_;  // by the hash of a key
  absl::flat_hash_map<uint16_t, SlotClaims> slots_;
  // The hashes of some readers' keys, which are not in keys_. Most reads meet no write, and a short
  // list costs less than the table.
  std::vector<uint64_t> few_reads_;
  ClaimCounts all_;
  std::array<uint32_t, kWriteKinds> of_kind_ = {};  // the calls that have such writes
  uint8_t kinds_ = 0;                               // those whose count is above 0
  uint64_t layout_epoch_ = 0;    // Layouts::epoch when `slots_` got its first entry
  bool waits_for_slot_ = false;  // the next command
};

}  // namespace cartwheel
