#include "server/options/list_lines.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "base/text.h"
#include "server/options/secrets.h"

namespace cartwheel {

// The lines of `seeds`, `save`, `user` and `client-output-buffer-limit` add up.
bool ListLines::TakesList(std::string_view name) {
  constexpr std::string_view kNames[] = {"bind",
                                         "cluster-secret",
                                         "cluster-slot-stats-enabled",
                                         "http-hosts",
                                         "latency-tracking-info-percentiles",
                                         "notify-keyspace-events",
                                         "strict",
                                         "tls-ciphers",
                                         "tls-ciphersuites",
                                         "tls-protocols",
                                         "together"};
  return std::ranges::count(kNames, name) > 0;
}

std::string ListLines::Replace(std::string_view name, std::string value, std::string_view place) {
  Line& last = last_[std::string(name)];
  const Line dropped = std::exchange(
      last, {std::move(value),
             std::string(place.empty() ? "an earlier flag" : place.substr(0, place.size() - 2))});
  if (dropped.value.empty() || dropped.value == "none" || dropped.value == last.value) return {};
  return WithoutControls(fmt::format(
      "option '{0}': this {1} drops `{0} {2}` of {3}: to keep both, write them as one list", name,
      place.empty() ? "flag" : "line", ShownValue(name, std::span(&dropped.value, 1)),
      dropped.place));
}

}  // namespace cartwheel
