// RegisterClients set, delete and read single values, take locks, and let keys and fields expire.
// They also scan, count and flush kFlushedDb. Each Add function adds operations to Requests.
#pragma once

#include <vector>

#include "base/random.h"
#include "tests/simulation/strict/requests.h"

namespace cartwheel::sim::strict {

class RegisterClients {
 public:
  RegisterClients(Requests* requests, bool has_flushed_db, uint64_t seed);

  void AddAny();
  void AddLastReads();
  Finding Check(bool has_right_clocks, const std::vector<int64_t>& offs_us) const;

 private:
  enum class Use : uint8_t { kPlain, kLock, kField };
  struct Register {
    Key key;
    Use use = Use::kPlain;
    std::vector<Access> history = {};
  };

  void AddRead(Register* one);
  void AddWrite(Register* one);
  void AddExpiring(Register* one);
  void AddScan();
  void AddCount();
  void AddFlush();

  Requests* requests_;
  Random random_;
  std::vector<Register> registers_;
  std::vector<Tally> sizes_;
};

}  // namespace cartwheel::sim::strict
