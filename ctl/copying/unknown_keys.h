// UnknownKeys: the keys of a source that Cartwheel cannot hold, for their type or the length of
// their name. With --skip-unknown it names and counts each one once. It also names the search
// indexes that stay behind. The main thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "ctl/copying/dumps.h"
#include "ctl/frame/console.h"
#include "migration/load_commands.h"

namespace cartwheel::ctl {

class UnknownKeys {
 public:
  UnknownKeys(bool skips, Console* console) : skips_(skips), console_(console) {}

  // Options for a load that reports such keys here.
  LoadOptions With(LoadOptions options);
  // Makes such keys look missing, and removes those for whose name the ring cannot even be asked.
  // Without --skip-unknown, such a key is an error.
  Result<void> LeaveOut(uint32_t db, std::vector<DumpedKey>* keys);

  // Warns once of each index.
  void NameIndex(std::string_view name);
  const std::vector<std::string>& indexes() const { return indexes_; }

  size_t count() const { return named_.size(); }
  // Adds such a count to the result.
  static void Report(uint64_t count, Console* console);

 private:
  void Name(uint32_t db, std::string_view key, std::string_view what);

  const bool skips_;
  Console* console_;
  std::set<std::pair<uint32_t, uint64_t>> named_;  // the database, and the hash of the name
  std::vector<std::string> indexes_;
};

}  // namespace cartwheel::ctl
