#include "ctl/frame/level.h"

#include <fmt/format.h>

#include "base/feature.h"
#include "ctl/frame/info.h"

namespace cartwheel::ctl {
namespace {

Result<Reply> AskOrBeRefused(Connection* node, std::string_view command) {
  node->Send({command});
  return node->Receive();
}

// Release 0.1.0 names no level, which reads as its level 0.
bool TellsLowLevel(const Reply& status) {
  return !status.is_error() && ValueOf(status, "level").integer < kOldestLevel;
}

}  // namespace

Result<void> CheckRingLevel(Connection* node) {
  auto status = AskOrBeRefused(node, "DYN.STATUS");
  if (status && TellsLowLevel(*status)) {
    // A node of 0.5.0 without a ring also tells level 0, and refuses DYN.NODES. It may have got its
    // ring between the two questions, so only a later level counts.
    const auto members = AskOrBeRefused(node, "DYN.NODES");
    if (members && members->is_error()) return {};
    status = AskOrBeRefused(node, "DYN.STATUS");
  }
  if (!status) return std::unexpected(status.error());
  if (!TellsLowLevel(*status)) return {};
  return Error(
      kRingIsTooOld,
      fmt::format("the ring of {} is at level {}, and this cartwheelctl needs level {}: run "
                  "0.5.0 on all nodes, and send DYN.UPGRADE. Until then, use the "
                  "cartwheelctl of the ring's release",
                  node->endpoint().Name(), ValueOf(*status, "level").integer, kOldestLevel));
}

}  // namespace cartwheel::ctl
