#include "storage/control_file.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <optional>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
#include "storage/later_release.h"

namespace cartwheel {
namespace {

constexpr std::string_view kMagic = "CARTWHEEL NODE 2\n";
constexpr std::string_view kMagicWords = kMagic.substr(0, kMagic.size() - 2);
constexpr uint64_t kControlFileFormat = kMagic[kMagicWords.size()] - '0';

struct Version {
  uint64_t number = 0;
  std::string_view bytes;
};

std::string Encode(uint64_t number, std::string_view bytes) {
  std::string body;
  PutFixed64(&body, number);
  PutFixed64(&body, bytes.size());
  body.append(bytes);
  std::string copy(kMagic);
  copy.append(body, 0, 16);
  PutFixed64(&copy, Hash64(body));
  return copy.append(bytes);
}

std::optional<Version> DecodeVersion(std::string_view copy) {
  if (!copy.starts_with(kMagic)) return std::nullopt;
  Reader reader(copy.substr(kMagic.size()));
  Version version;
  version.number = reader.Fixed64();
  const uint64_t size = reader.Fixed64();
  reader.Fixed64();
  version.bytes = reader.Raw(size);
  if (!reader.ok() || !copy.starts_with(Encode(version.number, version.bytes))) return std::nullopt;
  return version;
}

// The newest complete copy. The second copy starts at a power of two. This tries all of them, so
// that a half-written copy cannot become complete when the file grows.
std::optional<Version> Newest(std::string_view file, size_t least_room) {
  std::optional<Version> newest = DecodeVersion(file);
  for (size_t room = least_room; room < file.size(); room *= 2) {
    const auto second = DecodeVersion(file.substr(room));
    if (second && (!newest || second->number > newest->number)) newest = second;
  }
  return newest;
}

// The format that the file's first line names, or 0.
uint64_t FormatOfFile(std::string_view file) {
  uint64_t format = 0;
  if (file.starts_with(kMagicWords)) {
    std::from_chars(file.data() + kMagicWords.size(), file.data() + file.size(), format);
  }
  return format;
}

}  // namespace

ControlFile::ControlFile(FileSystem* files, std::string directory, size_t least_room)
    : files_(files), directory_(std::move(directory)), least_room_(least_room) {
  for (size_t i = 0; i < places_.size(); ++i) {
    places_[i].path = directory_ + "/node." + std::to_string(i);
  }
}

Result<std::string> ControlFile::Peek() {
  const auto names = files_->List(directory_);
  if (!names) return std::unexpected(names.error());
  std::array<std::string, 2> contents;
  std::array<std::optional<Version>, 2> versions;
  for (size_t i = 0; i < places_.size(); ++i) {
    Place& place = places_[i];
    const std::string name = place.path.substr(directory_.size() + 1);
    if (std::find(names->begin(), names->end(), name) == names->end()) continue;
    auto file = files_->Open(place.path, OpenMode::kExisting);
    if (!file) return std::unexpected(std::move(file.error()));
    auto bytes = (*file)->ReadAll();
    if (!bytes) return std::unexpected(std::move(bytes.error()));
    place.file = std::move(*file);
    contents[i] = std::move(*bytes);
    place.room = std::bit_floor(contents[i].size() / 2);
    versions[i] = Newest(contents[i], least_room_);
    if (const uint64_t format = FormatOfFile(contents[i]);
        !versions[i] && format > kControlFileFormat) {
      return LaterRelease(place.path, "file format", format, kControlFileFormat);
    }
  }
  // The first write was interrupted in its first version. Its second version has the same bytes.
  if (places_[0].file == nullptr && !versions[1]) return std::string();
  for (size_t i = 0; i < places_.size() && !accepts_loss_; ++i) {
    if (versions[i] || (i == 0 && versions[1] && versions[1]->number == 1)) continue;
    return Error(
        ErrorCode::kCorrupt,
        places_[i].path + (places_[i].file == nullptr ? ": it is missing" : ": it is damaged"));
  }
  const Version last = std::ranges::max(versions[0].value_or(Version()),
                                        versions[1].value_or(Version()), {}, &Version::number);
  number_ = last.number;
  return std::string(last.bytes);
}

Result<std::string> ControlFile::Read() {
  auto bytes = Peek();
  if (!bytes) return bytes;
  // A killed process may have created a file that would not survive a power loss yet.
  if (auto done = files_->SyncDirectory(directory_); !done) return std::unexpected(done.error());
  if (number_ == 0) return bytes;
  // A killed process may have left this version in memory only. Write it again: if that process's
  // sync failed, another sync alone would do nothing.
  if (auto done = Put(*bytes); !done) return std::unexpected(std::move(done.error()));
  return bytes;
}

Result<void> ControlFile::Write(std::string_view bytes) {
  // The first write goes to both files.
  const uint64_t last = std::max<uint64_t>(number_ + 1, places_.size());
  while (number_ < last) {
    ++number_;
    if (auto done = Put(bytes); !done) return done;
  }
  return {};
}

Result<void> ControlFile::Grow(size_t copy_bytes, size_t least_room, Place* place) {
  const size_t needed = std::max(least_room, copy_bytes);
  size_t room = std::max(least_room, std::bit_ceil(kAhead * copy_bytes));
  while (place->room < room) {
    auto done = place->file->Allocate(2 * room);
    // A start finds the second copy by the file's size, so the size must be durable first.
    if (done) done = place->file->Sync();
    if (done) {
      place->room = room;
    } else if (done.error().code != ErrorCode::kFull || room / 2 < needed) {
      return done;
    }
    room /= 2;
  }
  return {};
}

Result<void> ControlFile::Put(std::string_view bytes) {
  Place& place = places_[number_ % 2];
  const bool is_new = place.file == nullptr;
  if (is_new) {
    auto file = files_->Open(place.path, OpenMode::kCreate);
    if (!file) return std::unexpected(std::move(file.error()));
    place.file = std::move(*file);
  }
  std::string copy = Encode(number_, bytes);
  const size_t room = place.room;
  if (auto done = Grow(copy.size(), least_room_, &place); !done) return done;
  if (place.room > room) copy.resize(place.room);
  // Sync the copies one after the other, so that one is always complete. The second goes first: if
  // the file has grown, it lies behind all old data.
  for (const uint64_t offset : {uint64_t{place.room}, uint64_t{0}}) {
    if (auto done = place.file->Write(offset, copy); !done) return done;
    if (auto done = place.file->Sync(); !done) return done;
  }
  return is_new ? files_->SyncDirectory(directory_) : Result<void>();
}

}  // namespace cartwheel
