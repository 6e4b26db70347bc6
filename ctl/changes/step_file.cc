#include "ctl/changes/step_file.h"

#include <absl/strings/escaping.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <optional>
#include <system_error>
#include <utility>

#include "base/decimal.h"
#include "base/text.h"
#include "values/rdb/crc64.h"

namespace cartwheel::ctl {
namespace {

constexpr std::string_view kStepEndName = "cartwheel-step";
// Redis reads at most 1,023 bytes of an annotation.
constexpr size_t kMostLineText = 900;
constexpr size_t kStepLineRoom = 1024;

void AppendAnnotation(std::string_view name, std::string_view text, std::string* out) {
  for (; text.size() > kMostLineText; text.remove_prefix(kMostLineText))
    *out += fmt::format("#+ {}\r\n", text.substr(0, kMostLineText));
  *out += fmt::format("#{} {}\r\n", name, text);
}

std::string TextOfEnd(const StepEnd& end, uint64_t sum) {
  const std::string text = fmt::format("{} {}", end.time_ms, end.place);
  return fmt::format("{:016x} {}", ExtendCrc64(sum, text), text);
}

std::unexpected<Status> StepFileFailure(std::string_view verb, const std::string& path) {
  const int error = errno;
  // Not kIo, which tells a follower to try its ring again.
  return Error(ErrorCode::kFull,
               fmt::format("cannot {} {}: {}", verb, path, std::generic_category().message(error)));
}

}  // namespace

Result<std::unique_ptr<StepWriter>> StepWriter::Open(const std::string& path, uint64_t size) {
  const int fd = open(path.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
  if (fd < 0) return StepFileFailure("open", path);
  std::unique_ptr<StepWriter> writer(new StepWriter(path, fd, size));
  if (ftruncate(fd, static_cast<off_t>(size)) != 0) return StepFileFailure("shorten", path);
  return writer;
}

StepWriter::StepWriter(std::string path, int fd, uint64_t size)
    : path_(std::move(path)), fd_(fd), size_(size) {}

StepWriter::~StepWriter() { close(fd_); }

std::string StepWriter::EmptyStep(const StepEnd& end) {
  std::string bytes;
  AppendAnnotation(kStepEndName, TextOfEnd(end, 0), &bytes);
  return bytes;
}

Result<void> StepWriter::Write(std::string_view bytes, uint64_t* offset) const {
  while (!bytes.empty()) {
    const ssize_t written = pwrite(fd_, bytes.data(), bytes.size(), static_cast<off_t>(*offset));
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return StepFileFailure("write", path_);
    *offset += static_cast<uint64_t>(written);
    bytes.remove_prefix(static_cast<size_t>(written));
  }
  return {};
}

Result<void> StepWriter::Append(RdbSource rdb, const StepEnd& end, bool is_lost) {
  constexpr size_t kWrittenTogether = 1 << 20;
  uint64_t offset = size_;
  uint64_t sum = 0;
  std::string bytes;
  bool has_begun = false;
  std::optional<uint32_t> db;
  const auto add = [&](const std::vector<std::string>& words) { AppendCommand(words, &bytes); };
  Result<void> done = ForEachRecordOf(std::move(rdb), [&](AofRecord* record) -> Result<void> {
    if (is_lost && !record->is_flush()) return {};
    if (is_lost)
      *record = {true,
                 0,
                 {std::string(kLostFlushNote),
                  record->Is("FLUSHDB") ? std::to_string(record->db) : "all"}};
    if (!std::exchange(has_begun, true)) {
      bytes += fmt::format("#TS:{}\r\n", (end.time_ms + 999) / 1000);
      add({"MULTI"});
    }
    if (record->is_note) {
      AppendAnnotation(record->words[0], absl::Base64Escape(record->words[1]), &bytes);
    } else {
      if (std::exchange(db, record->db) != record->db) add({"SELECT", std::to_string(record->db)});
      add(record->words);
    }
    if (bytes.size() < kWrittenTogether) return {};
    sum = ExtendCrc64(sum, bytes);
    return Write(std::exchange(bytes, {}), &offset);
  });
  if (has_begun) add({"EXEC"});
  AppendAnnotation(kStepEndName, TextOfEnd(end, ExtendCrc64(sum, bytes)), &bytes);
  if (done) done = Write(bytes, &offset);
  if (done && fdatasync(fd_) != 0) done = StepFileFailure("sync", path_);
  if (done) size_ = offset;
  // If that fails, the next start drops the rest.
  if (!done) std::ignore = ftruncate(fd_, static_cast<off_t>(size_));
  return done;
}

Result<StepFileReader> StepFileReader::Open(const std::string& path) {
  StepFileReader reader;
  reader.path_ = path;
  reader.in_.open(path, std::ios::binary | std::ios::ate);
  if (!reader.in_) return StepFileFailure("open", path);
  reader.size_ = static_cast<uint64_t>(reader.in_.tellg());
  reader.in_.seekg(0);
  return reader;
}

bool StepFileReader::ReadLine(std::string* line) {
  std::array<char, kStepLineRoom> room;
  in_.getline(room.data(), room.size());
  const auto count = static_cast<size_t>(in_.gcount());
  offset_ += count;
  is_cut_ = in_.eof() || offset_ > size_;
  if (!in_ || is_cut_ || count < 3 || room[count - 2] != '\r') return false;
  room[count - 1] = '\n';
  sum_ = ExtendCrc64(sum_, {room.data(), count});
  line->assign(room.data(), count - 2);
  return true;
}

bool StepFileReader::ReadWords(std::string_view head, std::vector<std::string>* words) {
  const uint64_t count = ParseUnsigned(head.substr(1)).value_or(0);
  for (std::string line; words->size() < count;) {
    if (!ReadLine(&line) || line[0] != '$') return false;
    const std::optional<uint64_t> length = ParseUnsigned(std::string_view(line).substr(1));
    is_cut_ = length && (*length >= size_ || *length + 2 > size_ - offset_);
    if (!length || is_cut_) return false;
    std::string& word = words->emplace_back(*length + 2, '\0');
    if (!in_.read(word.data(), static_cast<std::streamsize>(word.size()))) return false;
    offset_ += word.size();
    sum_ = ExtendCrc64(sum_, word);
    word.resize(*length);
  }
  return count != 0;
}

bool StepFileReader::ReadAnnotation(std::string line, std::vector<std::string>* words) {
  std::string text;
  while (line.starts_with("#+ ")) {
    text += std::string_view(line).substr(3);
    if (!ReadLine(&line)) return false;
  }
  const size_t blank = line.find(' ');
  if (line[0] != '#' || blank == std::string::npos) return false;
  *words = {line.substr(1, blank - 1), text + line.substr(blank + 1)};
  return true;
}

Result<StepFileReader::Outcome> StepFileReader::Next(const OnRecord& visit, StepEnd* end) {
  if (offset_ == size_) return Outcome::kEnd;
  sum_ = 0;
  uint32_t db = 0;
  for (std::string line;;) {
    const uint64_t sum = sum_;
    if (!ReadLine(&line)) break;
    if (line.starts_with("#TS:")) continue;
    AofRecord record{line[0] != '*', db};
    std::vector<std::string>& words = record.words;
    if (!(record.is_note ? ReadAnnotation(line, &words) : ReadWords(line, &words))) break;
    if (record.is_note && record.Is(kStepEndName)) {
      const std::vector<std::string_view> parts = SplitAt(words[1], " ");
      if (parts.size() != 3) break;
      *end = {ParseInteger(parts[1]).value_or(0), std::string(parts[2])};
      if (TextOfEnd(*end, sum) != words[1]) break;
      step_offset_ = offset_;
      return Outcome::kStep;
    }
    if (record.is_note && !absl::Base64Unescape(std::string(words[1]), &words[1])) break;
    if (record.Is("SELECT") && words.size() == 2) {
      db = static_cast<uint32_t>(ParseUnsigned(words[1]).value_or(0));
    } else if (!record.Is("MULTI") && !record.Is("EXEC")) {
      if (auto visited = visit(&record); !visited) return std::unexpected(visited.error());
    }
  }
  if (is_cut_) return Outcome::kCut;
  return Error(ErrorCode::kCorrupt,
               fmt::format("{} is damaged behind offset {}", path_, step_offset_));
}

}  // namespace cartwheel::ctl
