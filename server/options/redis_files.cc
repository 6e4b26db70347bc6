#include "server/options/redis_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "server/options/config_file.h"
#include "server/options/config_text.h"

namespace cartwheel {
namespace {

using FileTime = std::optional<std::filesystem::file_time_type>;

FileTime TimeOfFile(const std::filesystem::path& path) {
  std::error_code error;
  const auto time = std::filesystem::last_write_time(path, error);
  return error ? FileTime() : time;
}

// Nothing if the folder is empty or missing. One that cannot be read has its own time.
FileTime TimeOfLastFile(const std::filesystem::path& folder) {
  std::error_code error;
  std::filesystem::directory_iterator entry(folder, error);
  if (error) return TimeOfFile(folder);
  FileTime last;
  for (; entry != std::filesystem::directory_iterator(); entry.increment(error)) {
    last = std::max(last, TimeOfFile(entry->path()));
  }
  return last;
}

}  // namespace

std::optional<RedisFiles> FindRedisFiles(const Options& options, const std::string& directory) {
  const RedisFiles snapshot{RedisFiles::Kind::kSnapshot, directory + "/" + options.dbfilename};
  const std::string folder = directory + "/" + options.appenddirname;
  RedisFiles log{RedisFiles::Kind::kManifest, folder + "/" + options.appendfilename + ".manifest"};
  FileTime log_time = TimeOfLastFile(folder);
  if (!log_time) {
    log = {RedisFiles::Kind::kAppendOnlyFile, directory + "/" + options.appendfilename};
    log_time = TimeOfFile(log.path);
  }
  const FileTime snapshot_time = TimeOfFile(snapshot.path);
  if (!log_time) return snapshot_time ? std::optional(snapshot) : std::nullopt;
  if (!snapshot_time) return log;
  return options.appendonly.value_or(log_time >= snapshot_time) ? log : snapshot;
}

// A line of a manifest is `file NAME seq NUMBER type b|i|h`, in pairs of any order. The base comes
// first, then the increments as they are listed. Type h is history, which the base has replaced.
Result<std::vector<std::string>> PathsOf(const RedisFiles& files) {
  if (files.kind != RedisFiles::Kind::kManifest) return std::vector{files.path};
  const auto refuse = [&files](std::string_view why) {
    return Error(ErrorCode::kInvalid, fmt::format("cannot read {}: {}", files.path, why));
  };
  const Result<std::string> text = ReadTextFile(files.path);
  if (!text) return refuse(text.error().message + " (see `appendfilename`)");
  std::vector<std::string> paths;
  size_t number = 0;
  for (const std::string_view line : LinesOf(*text)) {
    ++number;
    const auto words = WordsOfLine(line).value_or(std::vector<std::string>{""});
    if (words.empty()) continue;
    std::string name;
    std::string type;
    for (size_t at = 0; at + 1 < words.size(); at += 2) {
      if (words[at] == "file") name = words[at + 1];
      if (words[at] == "type") type = words[at + 1];
    }
    if (type == "h") continue;
    if (name.empty() || name.find('/') != std::string::npos || (type != "b" && type != "i")) {
      return refuse(fmt::format("line {} is damaged", number));
    }
    paths.insert(type == "b" ? paths.begin() : paths.end(),
                 std::filesystem::path(files.path).replace_filename(name));
  }
  if (paths.empty()) return refuse("it names no file");
  return paths;
}

}  // namespace cartwheel
