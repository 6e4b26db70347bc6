#include "legacy/conversion/conversion.h"

#include <fmt/format.h>

#include <filesystem>
#include <utility>

#include "cluster/membership/membership_image.h"
#include "cluster/node/control_image.h"
#include "cluster/node/node.h"
#include "legacy/conversion/first_control.h"
#include "legacy/conversion/old_levels.h"
#include "storage/lmdb/posix_file.h"

namespace cartwheel::legacy {
namespace {

// The image has passed CheckControl.
MembershipImage MembershipIn(std::string_view control) {
  return *DecodeMembershipImage(DecodeControlImage(control, kThisRelease)->membership);
}

// A converted node cannot talk to members that still run at the old level, and cannot go back.
std::unexpected<Status> NeedsStoppedRing(uint32_t level) {
  return Error(
      ErrorCode::kInvalid,
      fmt::format("this node's ring is at level {}, and Cartwheel {} serves rings from level {} "
                  "on. No file was changed. Either run release 0.5.0 on all nodes, and send "
                  "DYN.UPGRADE first. Or stop all nodes, and start each once with `--convert yes`; "
                  "that empties the memory engine",
                  level, VersionText(kThisRelease), kConvertedLevel));
}

}  // namespace

Result<Conversion> Conversion::Plan(ConversionOptions options, std::string_view control) {
  Conversion conversion(options);
  const bool has_first_control = IsFirstControl(control);
  conversion.is_of_first_release_ = has_first_control;
  if (has_first_control) {
    auto converted = ConvertFirstControl(control, options.secret);
    if (!converted) return std::unexpected(converted.error());
    control = conversion.control_.emplace(std::move(*converted));
  } else {
    auto raised = RaiseControl(control);
    if (!raised) return std::unexpected(raised.error());
    conversion.old_level_ = raised->ring_level;
    if (raised->image != control) control = conversion.control_.emplace(std::move(raised->image));
  }
  if (auto known = CheckControl(control); !known) return std::unexpected(known.error());
  const MembershipImage membership = MembershipIn(control);
  if (conversion.old_level_ && !options.ring_has_stopped && MayHavePeers(membership, options.node))
    return NeedsStoppedRing(*conversion.old_level_);
  // Its image does not tell that ring's level.
  if (conversion.control_ && !has_first_control && membership.target && membership.state.empty() &&
      !options.ring_has_stopped) {
    return Error(ErrorCode::kInvalid,
                 "an earlier release has asked a ring to take this node, and has no answer yet. "
                 "No file was changed. Either let that release finish the join. Or, if that ring "
                 "has stopped or is at level 4, start once with `--convert yes`");
  }
  const ClusterState state = DecodeState(membership.state).value_or(ClusterState());
  if (conversion.control_) conversion.members_ = state.members.size();
  if (options.store.empty()) return conversion;
  auto store = StoreConversion::Plan({.directory = std::move(options.store),
                                      .recover = options.recover,
                                      .has_first_control = has_first_control,
                                      .flushed_before = state.flushed_before,
                                      .log = std::move(options.log)});
  if (!store) return std::unexpected(store.error());
  conversion.store_ = std::move(*store);
  return conversion;
}

Result<void> Conversion::Run(const std::function<Result<void>(std::string_view)>& write_control) {
  Result<void> done = store_ ? store_->Run() : Result<void>();
  // The rename must be durable before the engine removes the old log. A killed start may have
  // renamed the tree, so every start syncs.
  if (std::error_code error; done && std::filesystem::is_directory(options_.store, error)) {
    done = PosixFileSystem()->SyncDirectory(options_.store);
  }
  // Two files take the images in turn. After the loss of one, the other must not be the old one.
  for (int file = 0; file < 2 && done && control_; ++file) done = write_control(*control_);
  if (done && is_of_first_release_ && members_ > 0) {
    options_.log(LogLevel::kNotice, "conversion: no key moves, so this ring has `together none`");
  }
  if (done && old_level_) {
    options_.log(LogLevel::kNotice,
                 fmt::format("conversion: from level {} to {}", *old_level_, kConvertedLevel));
  }
  if (done && (store_ || is_of_first_release_ || old_level_))
    options_.log(LogLevel::kNotice, "conversion: done");
  return done;
}

}  // namespace cartwheel::legacy
