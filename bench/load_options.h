// The command-line options of bench/load_generator.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace cartwheel {

// Which connection a request takes.
enum class Route : uint8_t {
  kRound,   // each in turn
  kRandom,  // one to a random node, as behind a load balancer
  kFirst,   // one to the key's first replica, as a client with the cluster's map does
};

struct LoadOptions {
  double rate = 1000;
  double duration_s = 10;
  double warmup_s = 1;
  uint64_t connections = 50;
  uint64_t keys = 100000;
  uint64_t value_bytes = 16;
  double sets = 0.5;
  uint64_t seed = 1;
  double timeout_s = 10;
  Route route = Route::kRound;
  bool wait = false;  // each SET is followed by WAIT 1
  bool fill = false;
  bool json = false;
  std::string log;  // a path; empty for no log
  std::vector<std::string> hosts;
};

// Ends the process with that line on standard error.
[[noreturn]] void Die(const std::string& line);

LoadOptions ReadLoadOptions(char** argv);

}  // namespace cartwheel
