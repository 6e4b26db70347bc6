#include "server/statistics/fault_log.h"

#include <fmt/format.h>

namespace cartwheel {
namespace {

struct Fault {
  std::string_view counter;
  std::string_view what;
};

constexpr Fault kFaults[] = {
    {"busy-refusals", "commands got -BUSY: they had waited for a second"},
    {"passwords-not-read",
     "passwords refused unread: their addresses had sent too many wrong ones"},
    {"timeouts-widened", "deadlines put off, because this node was late itself"},
    {"links-lost", "established links to other nodes ended"},
    {"clock-skew-refused", "versions of a peer whose clock is past max-clock-skew: not followed"},
    {"clock-amnesia", "copies lacked writes of this node that its peers knew"},
    {"hints-refused", "writes for other nodes refused: hints-max-bytes is reached"},
    {"hints-given-up", "hints given up, too old or too many: W replicas hold them"},
    {"mints-too-late", "writes refused that had waited too long on their way here"},
    {"programs-too-late", "programs refused that had waited too long on their way here"},
    {"merges-too-late", "copies refused that had waited too long on their way here"},
    {"programs-refused", "programs of peers refused: too many are in flight here"},
    {"frames-late", "messages to peers dropped: the disk of this node is late"},
    {"publications-dropped", "published messages dropped: matching patterns takes too long"},
    {"messages-bad", "messages of peers refused: malformed, or from a node that is no member"},
    {"no-quorum", "operations that too few nodes answered"},
    {"reads-behind",
     "reads answered by nodes that may have lost writes, because no others answered"},
};

}  // namespace

std::vector<std::string> FaultLog::Note(int64_t now_us, const std::vector<StatusEntry>& counters) {
  std::vector<std::string> lines;
  for (const auto& [name, count] : counters) {
    for (const Fault& fault : kFaults) {
      if (fault.counter != name) continue;
      Told& told = told_[fault.counter];
      if (count == told.count || now_us - told.at_us < kPauseUs) continue;
      lines.push_back(fmt::format("{} {} ({})", count - told.count, fault.what, fault.counter));
      told = {count, now_us};
    }
  }
  return lines;
}

}  // namespace cartwheel
