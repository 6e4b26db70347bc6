// Conversion: the first step of a start. It checks the version of every file in the data directory,
// and converts those of the first release, and the control image of levels 0 to 3. Its calls block.
//
// The store comes first, and the control image last. Each tells its own version, so a start after a
// kill does what is left. Once the store is converted, the first release refuses the directory.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "cluster/api/types.h"
#include "legacy/conversion/store_conversion.h"

namespace cartwheel::legacy {

struct ConversionOptions {
  std::string store;   // the directory of the lmdb engine; empty for the memory engine
  std::string secret;  // cluster-secret
  NodeId node = 0;
  bool recover = false;
  bool ring_has_stopped = false;  // the option `convert`
  ConversionLog log;
};

class Conversion {
 public:
  // Changes no file. The error is one line for the user.
  static Result<Conversion> Plan(ConversionOptions options, std::string_view control);

  // The members of the ring whose control image Run converts. 0 if there is none to convert.
  size_t members() const { return members_; }
  bool is_of_first_release() const { return is_of_first_release_; }

  // `write_control` makes an image durable.
  Result<void> Run(const std::function<Result<void>(std::string_view)>& write_control);

 private:
  explicit Conversion(ConversionOptions options) : options_(std::move(options)) {}

  ConversionOptions options_;
  std::optional<StoreConversion> store_;
  std::optional<std::string> control_;  // the converted image
  size_t members_ = 0;
  bool is_of_first_release_ = false;
  std::optional<uint32_t> old_level_;  // of the ring
};

}  // namespace cartwheel::legacy
