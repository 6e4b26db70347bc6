#include "storage/lmdb/store_formats.h"

#include <filesystem>
#include <fstream>

#include "base/coding.h"
#include "storage/later_release.h"
#include "storage/lmdb/log/log_format.h"
#include "storage/lmdb/posix_file.h"
#include "storage/lmdb/tree/tree.h"
#include "storage/lmdb/tree/tree_reader.h"

namespace cartwheel {
namespace {

Result<uint64_t> ReadTreeFormat(const std::string& path) {
  const auto tree = TreeReader::Open(path);
  if (!tree) return std::unexpected(tree.error());
  const auto stored = (*tree)->Get("meta", kTreeFormatKey);
  if (!stored) return std::unexpected(stored.error());
  if (!stored->has_value()) return 0;
  const uint64_t format = Reader(**stored).Fixed64();
  if (format == 0) return Error(ErrorCode::kCorrupt, path + ": its format number is damaged");
  if (auto known = CheckNotLater(path, format); !known) return std::unexpected(known.error());
  return format;
}

// The replay reports a segment that cannot be read.
Result<void> CheckSegmentFormat(const std::string& path, bool recover) {
  std::string header(kSegmentHeaderBytes, '\0');
  std::ifstream(path, std::ios::binary).read(header.data(), kSegmentHeaderBytes);
  const unsigned format = SegmentFormat(header);
  if (format <= kLogFormat || (recover && HasDamagedFormat(header))) return {};
  auto refusal = LaterRelease(path, "log format", format, kLogFormat);
  if (HasDamagedFormat(header)) refusal.error().message += " (if there is none, see --recover)";
  return refusal;
}

}  // namespace

Result<StoreFormats> ReadStoreFormats(const std::string& directory, bool recover) {
  StoreFormats formats;
  if (std::error_code error; !std::filesystem::is_directory(directory, error)) return formats;
  const auto names = PosixFileSystem()->List(directory);
  if (!names) return std::unexpected(names.error());
  const std::string folder = directory + "/";
  for (const std::string& name : *names) {
    if (!SegmentNumber(name)) continue;
    formats.has_log = true;
    if (auto known = CheckSegmentFormat(folder + name, recover); !known) {
      return std::unexpected(known.error());
    }
  }
  const auto tree = ReadTreeFormat(folder + kTreeName);
  if (!tree) return std::unexpected(tree.error());
  formats.tree = *tree;
  return formats;
}

}  // namespace cartwheel
