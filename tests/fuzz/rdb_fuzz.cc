// Feeds arbitrary bytes to the reader of RDB files, and to the loader. RESTORE must take each part
// that the reader gives. An accepted file must read the same in small pieces, and its load must end
// with every key counted.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "migration/loader.h"
#include "values/rdb/dumped_value.h"
#include "values/rdb/rdb_reader.h"

using namespace cartwheel;

namespace {

constexpr RdbLimits kLimits = {.part_bytes = 200, .most_bytes = 1 << 16, .passes_foreign = true};

Result<void> CheckPart(const RdbEntry& entry) {
  if (entry.kind != RdbEntry::Kind::kKey) return {};
  const ValuePart& part = entry.part;
  CHECK(part.dump.empty() ? part.is_last && !part.is_first
                          : DumpedValue::Read(part.dump, UINT64_MAX).has_value());
  return {};
}

// The file's size chooses the options.
uint64_t CountLoaded(std::string_view file) {
  LoadOptions options;
  options.limits = kLimits;
  options.skips_unknown = true;
  options.siblings = file.size() % 2 == 0;
  options.holds_deadlines = file.size() % 3 == 0;
  RdbSource source = SourceOfBytes(file);
  source.read = [read = source.read](uint64_t offset, std::span<char> room) {
    return read(offset, room.first(std::min<size_t>(room.size(), 61)));
  };
  Loader loader(source, options);
  while (!loader.done()) {
    CHECK(loader.Next(1000).has_value());
    if (loader.awaited() > 0) CHECK(loader.OnReply({}, 1000).has_value());
  }
  return loader.counts().keys();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string file(reinterpret_cast<const char*>(data), size);
  // A changed file would hardly ever have the right checksum. Zeros say that it has none.
  if (size >= sizeof(uint64_t)) std::fill(file.end() - sizeof(uint64_t), file.end(), '\0');
  uint64_t keys = 0;
  const auto check = [&](const RdbEntry& entry, uint64_t offset) {
    CHECK(entry.place.offset <= offset || file.starts_with(kCompressedRdbMagic));
    keys += entry.kind == RdbEntry::Kind::kKey && entry.part.is_first ? 1 : 0;
    keys += entry.kind == RdbEntry::Kind::kForeignKey ? 1 : 0;
    return CheckPart(entry);
  };
  const auto bytes = CheckRdb(SourceOfBytes(file), check, kLimits);
  if (bytes) CHECK(*bytes <= size && CountLoaded(file) == keys);
  return 0;
}
