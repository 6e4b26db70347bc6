#include "storage/lmdb/high_water.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <utility>

#include "base/hash.h"
#include "storage/lmdb/posix_file.h"

namespace cartwheel {
namespace {

constexpr uint64_t kHighWaterMagic = 0x3148474948575443;

// Little-endian, as in base/coding.h.
template <typename Plain>
std::string_view BytesOfWords(const Plain& words) {
  return {reinterpret_cast<const char*>(&words), sizeof(words)};
}

}  // namespace

HighWater::HighWater(const std::string& directory, std::string_view boot)
    : directory_(directory),
      path_(directory + "/" + kHighWaterName),
      boot_(boot.empty() ? 0 : Hash64(boot)) {}

HighWater::~HighWater() {
  if (words_ != &unmapped_) ::munmap(words_, sizeof(Words));
}

Result<void> HighWater::Read() {
  if (::access(path_.c_str(), F_OK) != 0 && errno == ENOENT) return {};
  auto file = PosixFileSystem()->Open(path_, OpenMode::kExisting);
  if (!file) return std::unexpected(file.error());
  const auto bytes = (*file)->ReadAll();
  if (!bytes) return std::unexpected(bytes.error());
  is_damaged_ = bytes->size() < sizeof(Words) || !bytes->starts_with(BytesOfWords(kHighWaterMagic));
  if (is_damaged_) return {};
  bytes->copy(reinterpret_cast<char*>(&unmapped_), sizeof(Words));
  file_ = std::move(*file);
  return {};
}

Result<void> HighWater::Begin(uint64_t sequence) {
  CHECK(words_ == &unmapped_);
  unmapped_ = {kHighWaterMagic, boot_, sequence, sequence, 0, words_->control, words_->checksum};
  const Result<void> done =
      file_ == nullptr
          ? Create()
          : file_->Write(0, BytesOfWords(unmapped_)).and_then([this] { return file_->Sync(); });
  if (done) return Map();
  file_.reset();
  return done.error().code == ErrorCode::kFull ? Result<void>() : done;
}

// The file gets its name when it is whole. So no crash leaves one that looks damaged.
Result<void> HighWater::Create() {
  const std::string draft = path_ + ".new";
  auto file = PosixFileSystem()->Open(draft, OpenMode::kCreate);
  if (!file) return std::unexpected(file.error());
  if (auto done = (*file)->Write(0, BytesOfWords(unmapped_)); !done) return done;
  if (auto done = (*file)->Sync(); !done) return done;
  if (std::rename(draft.c_str(), path_.c_str()) != 0) return SystemError(draft, "cannot rename");
  file = PosixFileSystem()->Open(path_, OpenMode::kExisting);  // so that errors name it
  if (!file) return std::unexpected(file.error());
  file_ = std::move(*file);
  return PosixFileSystem()->SyncDirectory(directory_);
}

Result<void> HighWater::Map() {
  const int descriptor = ::open(path_.c_str(), O_RDWR | O_CLOEXEC);
  if (descriptor < 0) return SystemError(path_, "cannot open");
  void* const map =
      ::mmap(nullptr, sizeof(Words), PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0);
  Result<void> done = map != MAP_FAILED ? Result<void>() : SystemError(path_, "cannot map");
  ::close(descriptor);
  if (done) words_ = static_cast<Words*>(map);
  return done;
}

Result<void> HighWater::End(uint64_t sequence) {
  NoteLog(sequence, sequence);
  words_->segment = 0;
  return file_ != nullptr ? file_->Sync() : Result<void>();
}

void HighWater::NoteControl(const ControlMark& control) {
  words_->control = control;
  words_->checksum = Hash64(BytesOfWords(control));
}

ControlMark HighWater::control() const {
  const bool is_whole = words_->checksum == Hash64(BytesOfWords(words_->control));
  return is_whole ? words_->control : ControlMark();
}

}  // namespace cartwheel
