// Readers and printers of option values, one pair per kind of value. The rows of
// option_table.cc name them, with the member they fill. On success, a reader returns an
// empty string. Otherwise it changes nothing and returns the reason, in Redis's words if possible.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <type_traits>

#include "base/decimal.h"
#include "base/text.h"
#include "server/options/options.h"

namespace cartwheel::option {

using Words = std::span<const std::string>;

// The field that a row names: a member of Options, or of its ValueOptions.
template <auto kMember>
auto& FieldOf(auto& options) {
  if constexpr (std::is_invocable_v<decltype(kMember), ValueOptions>) {
    return options.values.*kMember;
  } else {
    return options.*kMember;
  }
}

template <auto kMember>
using Field = std::remove_reference_t<decltype(FieldOf<kMember>(std::declval<Options&>()))>;

inline constexpr std::string_view kWrongCount = "wrong number of arguments";
inline constexpr std::string_view kNoInteger = "argument couldn't be parsed into an integer";
inline constexpr std::string_view kNoMemoryValue = "argument must be a memory value";
inline constexpr std::string_view kNoYesNo = "argument must be 'yes' or 'no'";
inline constexpr size_t kMostSeeds = 1024;

// "argument must be between 1 and 7 inclusive"
std::string OutOfRange(int64_t least, int64_t most);

template <auto kMember, int64_t kLeast, int64_t kMost>
std::string ReadInteger(Options* options, Words words) {
  if (words.size() != 1) return std::string(kWrongCount);
  const std::optional<int64_t> value = ParseInteger(words[0]);
  if (!value) return std::string(kNoInteger);
  if (*value < kLeast || *value > kMost) return OutOfRange(kLeast, kMost);
  FieldOf<kMember>(*options) = static_cast<Field<kMember>>(*value);
  return {};
}

template <auto kMember>
std::string PrintInteger(const Options& options) {
  return std::to_string(FieldOf<kMember>(options));
}

// `auto` is 0.
template <auto kMember, int64_t kMost>
std::string ReadIntegerOrAuto(Options* options, Words words) {
  if (words.size() != 1 || !EqualsIgnoreCase(words[0], "auto"))
    return ReadInteger<kMember, 1, kMost>(options, words);
  FieldOf<kMember>(*options) = 0;
  return {};
}

template <auto kMember>
std::string PrintIntegerOrAuto(const Options& options) {
  return FieldOf<kMember>(options) == 0 ? "auto" : PrintInteger<kMember>(options);
}

template <auto kMember, uint64_t kLeast>
std::string ReadBytes(Options* options, Words words) {
  if (words.size() != 1) return std::string(kWrongCount);
  const std::optional<uint64_t> value = ParseBytes(words[0]);
  if (!value) return std::string(kNoMemoryValue);
  if (*value < kLeast) return OutOfRange(kLeast, INT64_MAX);
  FieldOf<kMember>(*options) = *value;
  return {};
}

inline std::string ReadSwitch(Words words, bool* on) {
  if (words.size() != 1) return std::string(kWrongCount);
  const bool is_yes = EqualsIgnoreCase(words[0], "yes");
  if (!is_yes && !EqualsIgnoreCase(words[0], "no")) return std::string(kNoYesNo);
  *on = is_yes;
  return {};
}

template <auto kMember>
std::string ReadYesNo(Options* options, Words words) {
  return ReadSwitch(words, &(options->*kMember));
}

template <auto kMember>
std::string PrintYesNo(const Options& options) {
  return options.*kMember ? "yes" : "no";
}

// Any text up to kMostBytes. It may be empty only if the option is off by default.
template <auto kMember, size_t kMostBytes, bool kMayBeEmpty>
std::string ReadText(Options* options, Words words) {
  if (words.size() != 1) return std::string(kWrongCount);
  if (words[0].size() > kMostBytes) return "argument is too long";
  if (words[0].empty() && !kMayBeEmpty) return "argument must not be empty";
  options->*kMember = words[0];
  return {};
}

// The name of a file in `dir`.
std::string WhyNoFileName(std::string_view name);
template <auto kMember>
std::string ReadFileName(Options* options, Words words) {
  std::string obstacle = words.size() == 1 ? WhyNoFileName(words[0]) : "";
  return obstacle.empty() ? ReadText<kMember, 200, false>(options, words) : obstacle;
}

// Text that is printed as one field of a line: printable, without blanks.
template <auto kMember, size_t kMostBytes>
std::string ReadName(Options* options, Words words) {
  const auto breaks = [](char c) { return static_cast<unsigned char>(c) <= ' ' || c == 0x7f; };
  if (words.size() == 1 && std::any_of(words[0].begin(), words[0].end(), breaks)) {
    return "argument must not have blanks in it";
  }
  return ReadText<kMember, kMostBytes, false>(options, words);
}

template <auto kMember>
std::string PrintText(const Options& options) {
  return options.*kMember;
}

// lazyfree-lazy-*
template <auto kMember>
std::string ReadLazy(Options* options, Words words) {
  return ReadSwitch(words, &(options->lazy_free.*kMember));
}
template <auto kMember>
std::string PrintLazy(const Options& options) {
  return options.lazy_free.*kMember ? "yes" : "no";
}

// tls-*
template <auto kMember>
std::string ReadTlsText(Options* options, Words words) {
  if (words.size() != 1) return std::string(kWrongCount);
  options->tls.*kMember = words[0];
  return {};
}
template <auto kMember>
std::string PrintTlsText(const Options& options) {
  return options.tls.*kMember;
}

template <auto kMember>
std::string PrintShare(const Options& options) {
  const MemoryShare& share = options.*kMember;
  return share.percent != 0 ? std::to_string(share.percent) + "%" : std::to_string(share.bytes);
}

std::string ReadClusterSecret(Options* options, Words words);
std::string PrintClusterSecret(const Options& options);
std::string ReadAuthClients(Options* options, Words words);
std::string PrintAuthClients(const Options& options);
std::string ReadAuthClientsUser(Options* options, Words words);
std::string PrintAuthClientsUser(const Options& options);
std::string ReadServerCiphers(Options* options, Words words);
std::string PrintServerCiphers(const Options& options);
std::string ReadUser(Options* options, Words words);
std::string PrintUser(const Options& options);
std::string ReadDefaultChannels(Options* options, Words words);
std::string PrintDefaultChannels(const Options& options);
std::string ReadBind(Options* options, Words words);
std::string PrintBind(const Options& options);
std::string ReadHttpHosts(Options* options, Words words);
std::string PrintHttpHosts(const Options& options);
std::string ReadSocketMode(Options* options, Words words);
std::string PrintSocketMode(const Options& options);
std::string ReadSupervised(Options* options, Words words);
std::string PrintSupervised(const Options& options);
std::string ReadSeeds(Options* options, Words words);
std::string PrintSeeds(const Options& options);
std::string ReadReplace(Options* options, Words words);
std::string PrintReplace(const Options& options);
std::string ReadEngine(Options* options, Words words);
std::string PrintEngine(const Options& options);
std::string ReadFsync(Options* options, Words words);
std::string PrintFsync(const Options& options);
std::string ReadPlacement(Options* options, Words words);
std::string PrintPlacement(const Options& options);
std::string ReadReadLease(Options* options, Words words);
std::string PrintReadLease(const Options& options);
std::string ReadPartitions(Options* options, Words words);
std::string ReadPartitioner(Options* options, Words words);
std::string PrintPartitioner(const Options& options);
std::string ReadRedisMode(Options* options, Words words);
std::string PrintRedisMode(const Options& options);
std::string ReadDatabaseSet(Words words, TogetherSet* set);
template <auto kField>
std::string ReadDatabases(Options* options, Words words) {
  return ReadDatabaseSet(words, &(options->*kField));
}
template <auto kField>
std::string PrintDatabases(const Options& options) {
  return (options.*kField).ToString();
}
inline std::string ReadStrict(Options* options, Words words) {
  options->strict.reset();
  if (words.size() == 1 && EqualsIgnoreCase(words[0], "all")) return {};
  return ReadDatabaseSet(words, &options->strict.emplace());
}
inline std::string PrintStrict(const Options& options) {
  return options.strict ? options.strict->ToString() : "all";
}
std::string ReadSite(Options* options, Words words);
std::string ReadWeight(Options* options, Words words);
std::string PrintWeight(const Options& options);
std::string ReadBloomError(Options* options, Words words);
std::string PrintBloomError(const Options& options);
std::string ReadLogLevel(Options* options, Words words);
std::string PrintLogLevel(const Options& options);
std::string ReadOutputLimits(Options* options, Words words);
std::string PrintOutputLimits(const Options& options);
std::string ReadMaxMemory(Options* options, Words words);
std::string ReadMaxMemoryClients(Options* options, Words words);
std::string ReadMaxMemoryPolicy(Options* options, Words words);
std::string PrintMaxMemoryPolicy(const Options& options);
std::string ReadDebugCommand(Options* options, Words words);
std::string PrintDebugCommand(const Options& options);
std::string ReadPercentiles(Options* options, Words words);
std::string PrintPercentiles(const Options& options);
std::string ReadNotifications(Options* options, Words words);
std::string PrintNotifications(const Options& options);

}  // namespace cartwheel::option
