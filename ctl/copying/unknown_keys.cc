#include "ctl/copying/unknown_keys.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/hash.h"
#include "migration/search_indexes.h"
#include "values/rdb/foreign_data.h"

namespace cartwheel::ctl {

LoadOptions UnknownKeys::With(LoadOptions options) {
  options.skips_unknown = skips_;
  options.on_unknown = std::bind_front(&UnknownKeys::Name, this);
  options.on_left_index = std::bind_front(&UnknownKeys::NameIndex, this);
  return options;
}

void UnknownKeys::Name(uint32_t db, std::string_view key, std::string_view what) {
  if (!named_.emplace(db, Hash64(key)).second) return;
  console_->Warn(fmt::format("left out {}, which has {}", DescribeKey(db, key), what));
}

void UnknownKeys::NameIndex(std::string_view name) {
  if (std::ranges::count(indexes_, name) > 0) return;
  indexes_.emplace_back(name);
  console_->Warn(LeftIndexText(name));
}

Result<void> UnknownKeys::LeaveOut(uint32_t db, std::vector<DumpedKey>* keys) {
  const auto is_too_long = [](const DumpedKey& key) {
    return key.name.size() > kMostLoadedKeyBytes;
  };
  for (DumpedKey& key : *keys) {
    if (key.dump.empty()) continue;
    const std::optional<std::string> what = is_too_long(key)
                                                ? "a name of more than 64 KiB"
                                                : ForeignTypeOf(key.dump, RdbLimits().most_bytes);
    if (!what) continue;
    if (!skips_) {
      return Error(ErrorCode::kInvalid,
                   fmt::format("Cartwheel cannot hold {}, which has {}; --skip-unknown leaves such "
                               "keys out",
                               DescribeKey(db, key.name), *what));
    }
    Name(db, key.name, *what);
    key.dump.clear();
  }
  std::erase_if(*keys, is_too_long);
  return {};
}

void UnknownKeys::Report(uint64_t count, Console* console) {
  console->result().Add("unknown", count);
  if (count == 0) return;
  console->Say(fmt::format("Left out {} that Cartwheel cannot hold.", Counted(count, "key")));
}

}  // namespace cartwheel::ctl
