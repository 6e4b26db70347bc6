// RdbFraming: the first and the last bytes of an RDB file that is written as a stream. Only at the
// end does a writer know whether a hash field had a deadline, and so which version the file needs.
// So the file begins as version 10, and a writer that can seek then replaces its signature.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "values/rdb/rdb_format.h"

namespace cartwheel {

// The signature with which every file begins.
inline constexpr std::string_view kFirstSignature = "REDIS0010";
// The signature of a file in which a hash field has a deadline. It has the same length.
constexpr std::string_view SignatureForDeadlines(RdbFamily family) {
  return family == RdbFamily::kValkey ? "VALKEY080" : "REDIS0012";
}

class RdbFraming {
 public:
  // Returns the first bytes of the file. They name the writer's version, and the time.
  std::string Begin(std::string_view version, int64_t wall_ms);
  // Counts these bytes, which follow all earlier ones.
  void Add(std::string_view bytes);
  // Returns the last bytes. Their checksum holds for a file that begins with `signature`.
  std::string End(std::string_view signature);

 private:
  uint64_t sum_ = 0;
  uint64_t size_ = 0;
};

}  // namespace cartwheel
