// A file of steps. It is an incremental file of Redis's AOF, and Redis skips its annotations.
//
//   file       := { step }
//   step       := [ "#TS:" seconds CRLF MULTI { command | annotation } EXEC ] end
//   annotation := { "#+ " text CRLF } "#" name " " text CRLF        the texts together are one
//   end        := the annotation "cartwheel-step", whose text is "checksum time_ms place"
//
// Any other annotation is a note (ctl/changes/records.h), with its text in Base64. The checksum is
// the CRC64 of the step's bytes before its end, followed by "time_ms place". `seconds` is rounded
// up, so `redis-check-aof --truncate-to-timestamp` keeps no later write. All calls block.
#pragma once

#include <cstdint>
#include <fstream>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"
#include "ctl/changes/records.h"

namespace cartwheel::ctl {

struct StepEnd {
  int64_t time_ms = 0;
  std::string place = {};
};

class StepWriter {
 public:
  // Goes on behind the first `size` bytes, and drops the rest. It creates a missing file.
  static Result<std::unique_ptr<StepWriter>> Open(const std::string& path, uint64_t size);
  // A whole step without changes.
  static std::string EmptyStep(const StepEnd& end);
  StepWriter(const StepWriter&) = delete;
  StepWriter& operator=(const StepWriter&) = delete;
  ~StepWriter();

  // Appends the step, and syncs the file. After an error, the file is as it was before. Of a step
  // that `is_lost`, it writes only notes of the flushes.
  Result<void> Append(RdbSource rdb, const StepEnd& end, bool is_lost = false);
  uint64_t size() const { return size_; }

 private:
  StepWriter(std::string path, int fd, uint64_t size);
  Result<void> Write(std::string_view bytes, uint64_t* offset) const;

  const std::string path_;
  const int fd_;
  uint64_t size_;
};

class StepFileReader {
 public:
  enum class Outcome : uint8_t { kStep, kEnd, kCut };

  static Result<StepFileReader> Open(const std::string& path);

  // Reads one step. Its records count only if that ends with kStep. kCut: the file ends within the
  // step. The error is kCorrupt for damage, or that of `visit`.
  Result<Outcome> Next(const OnRecord& visit, StepEnd* end);
  // Behind the last whole step.
  uint64_t offset() const { return step_offset_; }

 private:
  StepFileReader() = default;
  bool ReadLine(std::string* line);
  bool ReadWords(std::string_view head, std::vector<std::string>* words);
  bool ReadAnnotation(std::string line, std::vector<std::string>* words);

  std::string path_;
  std::ifstream in_;
  uint64_t size_ = 0;
  uint64_t offset_ = 0;
  uint64_t step_offset_ = 0;
  uint64_t sum_ = 0;  // of the step so far
  bool is_cut_ = false;
};

}  // namespace cartwheel::ctl
