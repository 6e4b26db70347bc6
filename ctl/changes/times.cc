#include "ctl/changes/times.h"

#include <absl/time/time.h>

#include <charconv>
#include <cmath>

#include "ctl/frame/console.h"

namespace cartwheel::ctl {

Result<int64_t> ParseDuration(std::string_view text) {
  constexpr std::string_view kUnits = "smhdw";
  constexpr int64_t kUnitSeconds[] = {1, 60, 3600, 86'400, 604'800};
  constexpr int64_t kMostSeconds = int64_t{100} * 365 * 86'400;
  int64_t seconds = 0;
  for (std::string_view rest = text; seconds <= kMostSeconds;) {
    uint32_t count = 0;
    const auto [end, error] = std::from_chars(rest.begin(), rest.end(), count);
    if (error != std::errc() || end == rest.end() || !kUnits.contains(*end)) break;
    seconds += count * kUnitSeconds[kUnits.find(*end)];
    rest = {end + 1, rest.end()};
    if (rest.empty() && seconds <= kMostSeconds) return seconds * 1000;
  }
  return Error(ErrorCode::kInvalid, Quoted(text) + " is no duration such as 90s, 10m, 1h30m or 7d");
}

Result<int64_t> ParseTime(std::string_view text, int64_t now_ms) {
  constexpr double kLatestSeconds = 1e11;  // a greater number is in milliseconds, by mistake
  if (const Result<int64_t> duration_ms = ParseDuration(text)) return now_ms - *duration_ms;
  double seconds = 0;
  const auto [end, error] =
      std::from_chars(text.begin(), text.end(), seconds, std::chars_format::fixed);
  if (error == std::errc() && end == text.end() && seconds >= 0 && seconds < kLatestSeconds)
    return static_cast<int64_t>(std::floor(seconds * 1000 + 0.001));
  // RFC 3339 allows a blank in place of the T.
  for (const char* const form : {absl::RFC3339_full, "%Y-%m-%d %H:%M:%E*S%Ez"}) {
    absl::Time time;
    if (absl::ParseTime(form, std::string(text), &time, nullptr) &&
        time != absl::InfiniteFuture() && time != absl::InfinitePast())
      return absl::ToUnixMillis(time);
  }
  return Error(ErrorCode::kInvalid,
               Quoted(text) +
                   " is no time: write it with its zone, as 2030-01-31T14:05:00Z, or as seconds "
                   "since 1970, or as a duration before now, such as 10m");
}

std::string FormatTime(int64_t wall_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(wall_ms),
                          absl::UTCTimeZone());
}

}  // namespace cartwheel::ctl
