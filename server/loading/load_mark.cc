#include "server/loading/load_mark.h"

#include <fmt/format.h>

#include <array>
#include <filesystem>
#include <system_error>

#include "base/text.h"
#include "io/files/input_file.h"
#include "io/files/replacing_file.h"
#include "storage/lmdb/posix_file.h"

namespace cartwheel {
namespace {

std::string PathOfMark(const std::string& directory) { return directory + "/loading"; }

}  // namespace

Result<std::optional<LoadMark>> LoadMark::Read(const std::string& directory) {
  const std::string path = PathOfMark(directory);
  std::error_code error;
  if (!std::filesystem::exists(path, error) && !error) return std::nullopt;
  const auto file = InputFile::Open(path);
  if (!file) return std::unexpected(file.error());
  if ((*file)->size() == 0) return LoadMark();
  std::array<char, 100> text{};
  const auto words = SplitAt({text.data(), (*file)->Bytes().read(0, text).value_or(0)}, " ");
  const auto offset = words.size() == 3 ? ParseUnsigned(words[0]) : std::nullopt;
  const auto db = offset ? ParseUnsigned(words[1]) : std::nullopt;
  if (!offset || !db) return Error(ErrorCode::kCorrupt, path + " is no mark of a load");
  return LoadMark{std::string(words[2]), {*offset, static_cast<uint32_t>(*db)}};
}

Result<void> LoadMark::Write(const std::string& directory) const {
  const auto file = ReplacingFile::Create(PathOfMark(directory));
  if (!file) return std::unexpected(file.error());
  return (*file)->Commit(stamp.empty() ? ""
                                       : fmt::format("{} {} {}", place.offset, place.db, stamp));
}

Result<void> LoadMark::Remove(const std::string& directory) {
  return PosixFileSystem()->Remove(PathOfMark(directory)).and_then([&] {
    return PosixFileSystem()->SyncDirectory(directory);
  });
}

}  // namespace cartwheel
