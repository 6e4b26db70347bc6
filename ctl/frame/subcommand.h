// Subcommand: the row that describes one command of cartwheelctl. Its arguments are data, so only
// ctl/main.cc sees the library that parses them. The main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "ctl/frame/console.h"
#include "ctl/frame/endpoint.h"

namespace cartwheel::ctl {

//   {"FILE", "", ...}            a word that must be there
//   {"--replace", "", ...}       a flag
//   {"--match", "PATTERN", ...}  an option with a value
struct Argument {
  // kVerbatim words go to Invocation::words. They may be secrets, so `ps` does not show them.
  enum class Words : uint8_t { kOne, kOptional, kSeveral, kVerbatim };

  std::string_view name;
  std::string_view value_name;
  std::string_view help;
  Words words = Words::kOne;        // of a word that is no option; blanks separate several
  std::string_view or_option = {};  // an optional word may be missing only if one of these is given
};

// What the user has asked for.
struct Invocation {
  Endpoint ring;  // the node that -h, -p or -u name
  TlsFiles tls_files;
  // The given arguments, by the names in their rows. A flag's value is empty.
  std::map<std::string, std::string, std::less<>> arguments;
  std::vector<std::string> words;

  bool Has(std::string_view name) const { return arguments.contains(name); }
  std::string Text(std::string_view name, std::string_view otherwise = "") const;
  // Nothing if the option is not given. It fails unless the value is a number in that range.
  Result<std::optional<uint32_t>> Number(std::string_view name, uint32_t least = 0,
                                         uint32_t most = INT32_MAX) const;
};

struct Subcommand {
  std::string_view name;
  std::string_view help;
  std::span<const Argument> arguments;
  // The frame prints an error, and the program then exits with status 1.
  Result<void> (*run)(const Invocation& invocation, Console* console);
};

}  // namespace cartwheel::ctl
