#include "ctl/changes/folder.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <map>
#include <system_error>

#include "base/decimal.h"
#include "base/text.h"
#include "ctl/frame/console.h"
#include "io/files/replacing_file.h"

namespace cartwheel::ctl {
namespace {

constexpr std::string_view kAofName = "appendonly.aof";

std::string BaseName(uint64_t generation) {
  return fmt::format("{}.{}.base.rdb", kAofName, generation);
}

std::string StepsName(uint64_t generation, uint64_t number) {
  return fmt::format("{}.{}.{}.incr.aof", kAofName, generation, number);
}

std::unexpected<Status> FolderFailure(std::string_view verb, const std::string& path) {
  const int error = errno;
  return Error(ErrorCode::kInvalid,
               fmt::format("cannot {} {}: {}", verb, path, std::generic_category().message(error)));
}

}  // namespace

Folder::~Folder() {
  if (lock_ >= 0) close(lock_);
}

std::string Folder::BasePath(uint64_t generation) const {
  return path_ + "/" + BaseName(generation);
}

std::string Folder::StepsPath(uint64_t generation, uint64_t number) const {
  return path_ + "/" + StepsName(generation, number);
}

Result<std::vector<Generation>> Folder::Find(std::vector<std::string>* other_names) const {
  std::map<uint64_t, uint64_t> files;
  std::error_code error;
  for (std::filesystem::directory_iterator at(path_, error), end; !error && at != end;
       at.increment(error)) {
    const std::string name = at->path().filename();
    const std::vector<std::string_view> parts = SplitAt(name, ".");
    const uint64_t generation = parts.size() > 3 ? ParseUnsigned(parts[2]).value_or(0) : 0;
    const uint64_t number = parts.size() > 3 ? ParseUnsigned(parts[3]).value_or(0) : 0;
    if (name == StepsName(generation, number)) {
      files[generation] = std::max(files[generation], number);
    } else {
      other_names->push_back(name);
    }
  }
  if (error)
    return Error(ErrorCode::kInvalid, fmt::format("cannot read {}: {}", path_, error.message()));
  std::vector<Generation> generations;
  for (const auto& [number, count] : files) {
    Generation& generation = generations.emplace_back(number, count);
    const auto note_first = [&generation](const StepEnd& end) {
      generation.first_ms = end.time_ms;
      return false;
    };
    const Result<bool> read = Read(
        generation, [](AofRecord*) { return Result<void>(); }, note_first);
    // A file that is only unreadable must not look unfinished.
    if (!read && read.error().code != ErrorCode::kCorrupt &&
        std::filesystem::exists(StepsPath(number, 1), error))
      return std::unexpected(read.error());
  }
  return generations;
}

Result<std::vector<Generation>> Folder::List() const {
  std::vector<std::string> other_names;
  Result<std::vector<Generation>> generations = Find(&other_names);
  if (!generations) return generations;
  std::erase_if(*generations, [](const Generation& each) { return each.first_ms == 0; });
  if (!generations->empty()) return generations;
  return Error(ErrorCode::kInvalid,
               path_ + " has no backup of `cartwheelctl backup --follow`, or no whole one yet");
}

Result<bool> Folder::Read(const Generation& generation, const OnRecord& on_record,
                          const std::function<bool(const StepEnd&)>& on_step) const {
  using enum StepFileReader::Outcome;
  StepEnd last;
  for (uint64_t number = 1; number <= generation.files; ++number) {
    const std::string path = StepsPath(generation.number, number);
    Result<StepFileReader> reader = StepFileReader::Open(path);
    if (!reader) return std::unexpected(reader.error());
    for (bool is_repeat = number > 1;; is_repeat = false) {
      StepEnd end;
      const Result<StepFileReader::Outcome> outcome = reader->Next(on_record, &end);
      if (!outcome) return std::unexpected(outcome.error());
      if (*outcome == kCut && number == generation.files) return true;
      if (*outcome == kCut || (is_repeat && *outcome == kStep && end.place != last.place)) {
        return Error(ErrorCode::kCorrupt,
                     StepsPath(generation.number, *outcome == kCut ? number : number - 1) +
                         " lacks its end");
      }
      if (*outcome == kEnd) break;
      last = std::move(end);
      if (!is_repeat && !on_step(last)) return false;
    }
  }
  return false;
}

Result<std::vector<Generation>> Folder::Take() {
  if (mkdir(path_.c_str(), 0700) != 0 && errno != EEXIST) return FolderFailure("create", path_);
  lock_ = open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (lock_ < 0) return FolderFailure("open", path_);
  if (flock(lock_, LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return FolderFailure("lock", path_);
    return Error(ErrorCode::kInvalid, "another `cartwheelctl backup --follow` is writing " + path_);
  }
  std::vector<std::string> other_names;
  Result<std::vector<Generation>> generations = Find(&other_names);
  if (!generations) return generations;
  std::erase(other_names, "lost+found");
  if (generations->empty() && !other_names.empty()) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("{} has other files, such as {}: name an empty folder", path_,
                             Quoted(other_names.front())));
  }
  if (fchmod(lock_, 0700) != 0) return FolderFailure("keep other users out of", path_);
  for (const std::string& name : other_names) {
    if (name.starts_with(kAofName) && name.ends_with(".partial")) unlinkat(lock_, name.c_str(), 0);
  }
  // Only the latest can be unfinished. Any other without a step is damaged, and stays.
  if (!generations->empty() && generations->back().first_ms == 0 &&
      generations->back().files == 1) {
    Remove(generations->back());
    generations->pop_back();
  }
  return generations;
}

Result<void> Folder::WriteManifest(const Generation& generation) const {
  std::string text =
      fmt::format("file {} seq {} type b\n", BaseName(generation.number), generation.number);
  for (uint64_t number = 1; number <= generation.files; ++number)
    text += fmt::format("file {} seq {} type i\n", StepsName(generation.number, number), number);
  return ReplacingFile::Create(fmt::format("{}/{}.manifest", path_, kAofName))
      .and_then([&text](const std::unique_ptr<ReplacingFile>& file) {
        return file->Append(text).and_then([&file] { return file->Commit({}); });
      });
}

// What a crash leaves of the generation is a shorter one, or has no step.
void Folder::Remove(const Generation& generation) const {
  for (uint64_t number = generation.files; number > 1; --number)
    unlink(StepsPath(generation.number, number).c_str());
  std::ignore = truncate(StepsPath(generation.number, 1).c_str(), 0);
  unlink(BasePath(generation.number).c_str());
  unlink(StepsPath(generation.number, 1).c_str());
}

uint64_t Folder::BytesOfSteps(const Generation& generation) const {
  uint64_t bytes = 0;
  for (uint64_t number = 1; number <= generation.files; ++number) {
    struct stat file {};
    if (stat(StepsPath(generation.number, number).c_str(), &file) == 0)
      bytes += static_cast<uint64_t>(file.st_size);
  }
  return bytes;
}

}  // namespace cartwheel::ctl
