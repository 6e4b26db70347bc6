// JsonBudget bounds the work and the memory of reading a document. A short path can ask for far
// more than the document holds, as $..*..*..* does.
//
// The budget ends work at any depth by an interruption (storage/collection/interruption.h). So
// spend it only before the first write.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/memory_budgets.h"
#include "base/work_meter.h"
#include "commands/json/text/compact.h"
#include "storage/collection/interruption.h"

namespace cartwheel {

class JsonBudget {
 public:
  // The meter may be nullptr. `share_bytes` is the memory that `maxmemory` leaves to one command.
  explicit JsonBudget(WorkMeter* meter, uint64_t share_bytes = UINT64_MAX)
      : meter_(meter), share_bytes_(share_bytes) {}

  // Returns false if the work has failed. Other interruptions go on to the caller.
  [[nodiscard]] bool Run(absl::FunctionRef<void()> work) {
    if (RunInterruptible(work)) return true;
    if (error_.empty()) Interrupt();
    return false;
  }
  [[noreturn, gnu::noinline]] void Fail(std::string_view line) {
    error_ = line;
    Interrupt();
  }
  const std::string& error() const { return error_; }

  // The bounds grow with the bytes of the document and of the arguments.
  void AllowFor(uint64_t bytes) { input_bytes_ += bytes; }
  // For work that visits each value once.
  void AllowAll() { AllowFor(uint64_t{1} << 48); }

  void Spend(uint64_t work) {
    spent_ += work;
    if (spent_ > kBaseWork + kWorkPerByte * input_bytes_)
      Fail("ERR the path needs too much work: use fewer paths, wildcards, descents or filters");
    if (meter_ == nullptr) return;
    meter_->Spend(work);
    if (!meter_->Affords(0)) Interrupt();
  }
  // For a reply, or for the values that a command writes.
  void CheckBytes(uint64_t bytes) {
    if (bytes > std::min<uint64_t>(kMostJsonBytes, share_bytes_) + 4 * input_bytes_)
      Fail("ERR the result is too large: select fewer values, or use shorter arguments");
  }
  // For a list of values in memory.
  void CheckMatches(size_t count) {
    if (count > kMostMatches) Fail("ERR the path has more than 500000 matches: select fewer");
    if (count * kMatchBytes > share_bytes_)
      Fail("OOM the path has too many matches for this 'maxmemory': select fewer");
  }
  void Append(std::string_view bytes, std::string* out) {
    CheckBytes(out->size() + bytes.size());
    Spend(bytes.size());
    out->append(bytes);
  }

 private:
  static constexpr uint64_t kBaseWork = 200'000'000;
  static constexpr uint64_t kWorkPerByte = 512;
  static constexpr size_t kMostMatches = 500'000;
  static constexpr uint64_t kMatchBytes = 256;  // its node, and its planned write

  WorkMeter* const meter_;
  const uint64_t share_bytes_;
  uint64_t input_bytes_ = 0;
  uint64_t spent_ = 0;
  std::string error_;
};

}  // namespace cartwheel
