// History: the commands that the clients of a chaos run sent for one key, and the replies. It holds
// only facts that are visible from outside. These are contexts decoded from tokens, dots from
// DYN.SIBLINGS, and times of one clock.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/causal_context.h"

namespace cartwheel::chaos {

enum class Verb : uint8_t { kPut, kDelete, kPlainSet, kPlainDelete };  // DYN.PUT, DYN.DEL, SET, DEL

// kUnknown: no answer came, or -NOQUORUM. kNotDone: the write was refused before it had any effect.
enum class WriteOutcome : uint8_t { kAcknowledged, kUnknown, kNotDone };

struct Write {
  Verb verb = Verb::kPut;
  WriteOutcome outcome = WriteOutcome::kUnknown;
  std::string value;     // unique in the run; empty for deletes
  CausalContext given;   // of kPut, kDelete
  CausalContext answer;  // of an acknowledged kPut, kDelete
  int64_t began_us = 0;
  int64_t ended_us = 0;
  int node = 0;  // the coordinator
  // quorum_watch.h sets these two. From `visible_us` on, a read of R replicas sees an acknowledged
  // write. `saw_all` is true if a DEL first read R replicas, and no fallback.
  int64_t visible_us = 0;
  bool saw_all = true;
};

struct SeenSibling {
  Dot dot;
  std::string value;
  bool deleted = false;

  auto operator<=>(const SeenSibling&) const = default;
};

// An answered DYN.GET has a context and values. An answered DYN.SIBLINGS has siblings. An answered
// GET has one value or none.
struct Read {
  bool plain = false;  // GET
  std::optional<CausalContext> context;
  std::vector<std::string> values;
  std::vector<SeenSibling> siblings;
  int64_t began_us = 0;
  int64_t ended_us = 0;
  int node = 0;
  bool certain = true;  // R replicas answered, and no fallback (quorum_watch.h)
};

struct KeyHistory {
  std::string key;
  std::vector<Write> writes;
  std::vector<Read> reads;
};

// The state on which all nodes agree in the end.
struct FinalState {
  CausalContext context;
  std::vector<SeenSibling> siblings;

  bool operator==(const FinalState&) const = default;
};

// One line for each operation, in the order in which they began.
std::string ToText(const KeyHistory& history);
std::string ToText(const FinalState& state);

}  // namespace cartwheel::chaos
