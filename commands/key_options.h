// Key options: parses the words after the key and value of SET, GETEX, EXPIRE, RESTORE and DYN.PUT.
// The allowed combinations and the error lines are Redis's. Pure: the time is an argument. A
// failure's message is the whole error line.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/status.h"

namespace cartwheel {

struct ExpiryWord {
  bool given = false;
  bool seconds = false;   // EX, EXAT; else milliseconds
  bool absolute = false;  // EXAT, PXAT; else from now on
  std::string_view number;
};

// EX, PX, EXAT or PXAT, still without its number.
std::optional<ExpiryWord> ExpiryNamed(std::string_view word);

// Conditions and other options, or-ed together.
enum ValueOption : uint32_t {
  kIfAbsent = 1,     // NX of SET
  kIfPresent = 2,    // XX of SET
  kReturnOld = 4,    // GET of SET
  kKeepTtl = 8,      // KEEPTTL of SET
  kPersistTtl = 16,  // PERSIST of GETEX
  kExpireNx = 32,    // NX, XX, GT, LT of EXPIRE
  kExpireXx = 64,
  kExpireGt = 128,
  kExpireLt = 256,
  kIfEqual = 512,  // IFEQ, IFNE, IFDEQ, IFDNE of SET and DELEX
  kIfUnequal = 1024,
  kIfDigestEqual = 2048,
  kIfDigestUnequal = 4096,
  kIfKeyAbsent = 8192,  // NX, XX of HSETEX
  kIfKeyPresent = 16384,
};
inline constexpr uint32_t kComparisons = kIfEqual | kIfUnequal | kIfDigestEqual | kIfDigestUnequal;

// The one of kComparisons that the word names, or 0.
uint32_t ComparisonNamed(std::string_view word);

struct StringOptions {
  uint32_t flags = 0;  // ValueOption
  ExpiryWord expiry;
  std::string_view expected = {};  // with one of kComparisons
};

// If words[*index] names an allowed expiry, takes it with its number and returns true. A second
// expiry of the same name replaces the first. One of another name is not allowed.
bool TakeExpiry(std::span<const std::string_view> words, size_t* index, ExpiryWord* expiry);

// [NX | XX | IFEQ value | IFNE value | IFDEQ digest | IFDNE digest] [GET]
// [KEEPTTL | EX s | PX ms | EXAT s | PXAT ms]
Result<StringOptions> ParseSetOptions(std::span<const std::string_view> words);
// [PERSIST | EX s | PX ms | EXAT s | PXAT ms]
Result<StringOptions> ParseGetExOptions(std::span<const std::string_view> words);

// The absolute time in ms of an expiry that must lie after 1970: SET, SETEX, GETEX. `command` is
// the name in the error line.
Result<int64_t> ExpiryTime(const ExpiryWord& expiry, std::string_view command, int64_t wall_ms);
// For all words of a SET, SETEX or PSETEX, whose name in lower case is `command`. Returns its
// expiry, or 0 without one. Nothing if it must read its key, or has an error.
std::optional<int64_t> ExpiryOfPlainSet(std::string_view command,
                                        std::span<const std::string_view> words, int64_t wall_ms);
// ExpiryTime for the EXPIRE commands, which also accept the past. Any time up to 1970 becomes 1.
Result<int64_t> ExpireCommandTime(const ExpiryWord& expiry, std::string_view command,
                                  int64_t wall_ms);

// [NX | XX | GT | LT] of EXPIRE: ValueOption bits.
Result<uint32_t> ParseExpireConditions(std::span<const std::string_view> words);
// Whether those conditions allow the change. `current_ms` is 0 if there is no expiry.
bool MayExpire(uint32_t flags, int64_t current_ms, int64_t wanted_ms);

struct RestoreOptions {
  bool replace = false;
  bool absolute_ttl = false;
};

// [REPLACE] [ABSTTL] [IDLETIME seconds | FREQ frequency] of RESTORE.
Result<RestoreOptions> ParseRestoreOptions(std::span<const std::string_view> words);
// RESTORE's ttl as an absolute time in ms: 0 for none, and 1 (long past) if the sum overflows.
Result<int64_t> RestoreTime(std::string_view ttl, bool absolute, int64_t wall_ms);

// The word after the last CLAIM of an XREADGROUP.
std::optional<std::string_view> ClaimNamedIn(std::span<const std::string_view> words);

// A database's number, as SELECT and COPY name it.
Result<uint32_t> ParseDatabase(std::string_view text, int64_t databases);

}  // namespace cartwheel
