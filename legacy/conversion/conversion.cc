#include "legacy/conversion/conversion.h"

#include <filesystem>
#include <utility>

#include "cluster/membership/membership_image.h"
#include "cluster/node/control_image.h"
#include "cluster/node/node.h"
#include "legacy/conversion/first_control.h"
#include "storage/lmdb/posix_file.h"

namespace cartwheel::legacy {
namespace {

// The image has passed Node::CheckControl.
ClusterState StateIn(std::string_view control) {
  const std::string membership = DecodeControlImage(control, kThisRelease)->membership;
  const std::string state = DecodeMembershipImage(membership)->state;
  return state.empty() ? ClusterState() : *DecodeState(state);
}

}  // namespace

Result<Conversion> Conversion::Plan(ConversionOptions options, std::string_view control) {
  Conversion conversion(options);
  const bool has_first_control = IsFirstControl(control);
  if (has_first_control) {
    auto converted = ConvertFirstControl(control, options.secret);
    if (!converted) return tl::unexpected(converted.error());
    control = conversion.control_.emplace(std::move(*converted));
  }
  if (auto known = Node::CheckControl(control); !known) return tl::unexpected(known.error());
  const ClusterState state = StateIn(control);
  if (has_first_control) conversion.members_ = state.members.size();
  if (options.store.empty()) return conversion;
  auto store = StoreConversion::Plan({.directory = std::move(options.store),
                                      .recover = options.recover,
                                      .has_first_control = has_first_control,
                                      .flushed_before = state.flushed_before,
                                      .log = std::move(options.log)});
  if (!store) return tl::unexpected(store.error());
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
  if (done && control_) done = write_control(*control_);
  if (done && members_ > 0) {
    options_.log(LogLevel::kNotice, "conversion: no key moves, so this ring has `together none`");
  }
  if (done && (store_ || control_)) options_.log(LogLevel::kNotice, "conversion: done");
  return done;
}

}  // namespace cartwheel::legacy
