// TransactionClients change and read keys of all types, with single commands, EXECs and scripts.
// They also keep a counter. Each Add function adds operations to Requests.
#pragma once

#include <set>
#include <vector>

#include "base/random.h"
#include "tests/simulation/strict/requests.h"

namespace cartwheel::sim::strict {

class TransactionClients {
 public:
  TransactionClients(Requests* requests, uint64_t seed) : requests_(requests), random_(seed) {}

  void AddWrite();
  // With `as_program`, the read runs at the home under Dynamo's rules, too.
  void AddRead(bool as_program);
  void AddTally(bool adds);
  void AddLastReads();
  Finding Check() const;

 private:
  using Steps = std::vector<Transaction::Step>;

  Transaction::Step AnyLook();
  Transaction::Step AnyChange();
  void Add(Steps steps, bool may_be_plain);

  Requests* requests_;
  Random random_;
  std::vector<Transaction> history_;
  std::set<size_t> unordered_;  // indices in the history
  std::vector<Tally> tallies_;
  std::map<size_t, Names> added_;  // by key
  size_t last_read_ = 0;
};

}  // namespace cartwheel::sim::strict
