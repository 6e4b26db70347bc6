// cartwheelctl: reads the command line, and runs one subcommand. Only this file sees CLI11, which
// compiles slowly and reports by exceptions.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cstdlib>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"
#include "cluster/api/release.h"
#include "ctl/frame/stop.h"
#include "ctl/subcommands/table.h"
#include "io/process/arguments.h"
#include "io/process/standard_files.h"

namespace cartwheel::ctl {
namespace {

constexpr int kUsageStatus = 2;

// The options that every subcommand takes.
constexpr Argument kCommonArguments[] = {
    {"-h", "HOST", "a node of the ring (default 127.0.0.1)"},
    {"-p", "PORT", "its port (default 6379)"},
    {"-u", "URL", "the same as redis://[[user:]password@]host[:port], or rediss:// for TLS"},
    {"-a", "PASSWORD", "the password; REDISCLI_AUTH keeps it off the command line"},
    {"--user", "NAME", "the user; it needs a password"},
    {"--tls", "", "use TLS"},
    {"--cacert", "FILE", "the authorities to trust (default: the system's)"},
    {"--cert", "FILE", "the certificate to show"},
    {"--key", "FILE", "its private key"},
    {"--json", "", "print the result as one JSON object"},
    {"--yes", "", "ask no questions"},
};

void Declare(std::span<const Argument> arguments, CLI::App* app) {
  for (const Argument& argument : arguments) {
    const std::string name(argument.name);
    const std::string help(argument.help);
    if (name.starts_with('-') && argument.value_name.empty()) {
      app->add_flag(name, help)->disable_flag_override();
      continue;
    }
    CLI::Option* const option =
        app->add_option(name, CLI::callback_t(), help)
            ->type_name(std::string(argument.value_name))
            ->multi_option_policy(CLI::MultiOptionPolicy::TakeLast)
            ->required(!name.starts_with('-') && argument.words != Argument::Words::kOptional);
    if (argument.words == Argument::Words::kSeveral ||
        argument.words == Argument::Words::kVerbatim) {
      option->expected(1, -1)->allow_extra_args()->multi_option_policy(
          CLI::MultiOptionPolicy::TakeAll);
    }
  }
}

// CLI11 takes `[a,b]` for two words, and `++` for the end of a command. So such a word gets a byte
// that no argument can have, until it is collected. CLI11 wants the last word first.
std::vector<std::string> GuardedArguments(std::span<char*> words) {
  std::vector<std::string> guarded;
  for (std::string word : words | std::views::drop(1) | std::views::reverse) {
    if ((word.starts_with('[') && word.ends_with(']')) || word == "++") word += '\0';
    guarded.push_back(std::move(word));
  }
  return guarded;
}

std::vector<std::string> WordsOf(const CLI::Option& option) {
  std::vector<std::string> words = option.results();
  for (std::string& word : words) std::erase(word, '\0');
  return words;
}

void Collect(std::span<const Argument> arguments, const CLI::App& app, Invocation* invocation) {
  for (const Argument& argument : arguments) {
    const std::string name(argument.name);
    const CLI::Option* const option = app.get_option(name);
    const bool is_flag = name.starts_with('-') && argument.value_name.empty();
    if (option->empty()) continue;
    const std::vector<std::string> words = WordsOf(*option);
    if (argument.words == Argument::Words::kVerbatim) invocation->words = words;
    invocation->arguments[name] = argument.words == Argument::Words::kSeveral
                                      ? fmt::format("{}", fmt::join(words, " "))
                                  : is_flag ? ""
                                            : words.back();
  }
}

// A flag holds over the URL, and both hold over the environment.
Result<Endpoint> RingOf(const Invocation& given) {
  const Result<Url> url = given.Has("-u") ? ParseUrl(given.Text("-u")) : Url();
  if (!url) return std::unexpected(url.error());
  if (url->db.value_or(0) != 0) return Error(ErrorCode::kInvalid, "-u cannot name a database");
  const auto port = given.Number("-p", 0, UINT16_MAX);
  if (!port) return std::unexpected(port.error());
  Endpoint ring = url->endpoint;
  ring.is_of_ring = true;
  ring.checks_level = true;
  ring.host = given.Text("-h", ring.host);
  ring.port = static_cast<uint16_t>(port->value_or(ring.port));
  ring.user = given.Text("--user", ring.user);
  if (given.Has("-a")) ring.password = given.Text("-a");
  const char* const from_environment = std::getenv(kRingPassword);
  if (!ring.password && from_environment != nullptr && *from_environment != '\0') {
    ring.password = from_environment;
  }
  if (!ring.user.empty() && !ring.password) {
    return Error(ErrorCode::kInvalid, "--user needs a password: give -a, or set REDISCLI_AUTH");
  }
  return url->wants_tls || given.Has("--tls") ? WithTls(ring, given.tls_files) : ring;
}

// For the list of processes: a `*` stands for the password of -a, for the login in a URL, and for
// each of `secrets`.
std::vector<std::string> WithoutPasswordWords(std::span<char*> words,
                                              std::span<const std::string> secrets) {
  std::vector<std::string> shown;
  bool is_password = false;
  for (std::string word : words) {
    const bool takes_password = !is_password && word == "-a";
    const size_t scheme = word.find("://");
    const size_t at = word.rfind('@');
    if (std::exchange(is_password, takes_password) || std::ranges::contains(secrets, word)) {
      word = word.empty() ? "" : "*";
    } else if (word.starts_with("-a") && !takes_password) {
      word = "-a*";
    } else if (at != std::string::npos && scheme < at && scheme + 3 < at) {
      word.replace(scheme + 3, at - scheme - 3, "*");
    }
    shown.push_back(std::move(word));
  }
  return shown;
}

int RunSubcommand(const Subcommand& row, const CLI::App& app, std::span<char*> words) {
  Invocation invocation;
  Collect(kCommonArguments, app, &invocation);
  Collect(row.arguments, *app.get_subcommand(std::string(row.name)), &invocation);
  ShowArgumentsAs(words, WithoutPasswordWords(words, invocation.words));
  invocation.tls_files = {invocation.Text("--cacert"), invocation.Text("--cert"),
                          invocation.Text("--key")};
  Console console(invocation.Has("--json"), invocation.Has("--yes"));
  CatchStopSignals();
  return console.Finish(RingOf(invocation).and_then([&](const Endpoint& ring) {
    invocation.ring = ring;
    return row.run(invocation, &console);
  }));
}

int RefuseUsage(const std::string& why, std::span<char*> words) {
  const auto is_json = [](std::string_view word) { return word == "--json"; };
  Console console(std::any_of(words.begin(), words.end(), is_json), false);
  console.Finish(Error(ErrorCode::kInvalid, why + " (see cartwheelctl --help)"));
  return kUsageStatus;
}

int Main(std::span<char*> words) {
  CLI::App app("Works on a running ring of Cartwheel nodes.", "cartwheelctl");
  app.set_help_flag("--help", "print this text; after a command, print that command's");
  app.set_version_flag("--version", "cartwheelctl " + VersionText(kThisRelease),
                       "print the version");
  app.fallthrough()->require_subcommand(0, 1);
  Declare(kCommonArguments, &app);
  std::string names;
  for (const Subcommand* row : kSubcommands) {
    Declare(row->arguments, app.add_subcommand(std::string(row->name), std::string(row->help)));
    names += (names.empty() ? "" : ", ") + std::string(row->name);
  }
  try {
    app.parse(GuardedArguments(words));
  } catch (const CLI::ParseError& error) {
    return error.get_exit_code() == 0 ? app.exit(error) : RefuseUsage(error.what(), words);
  }
  for (const Subcommand* row : kSubcommands) {
    if (!app.got_subcommand(std::string(row->name))) continue;
    const CLI::App& given = *app.get_subcommand(std::string(row->name));
    for (const Argument& word : row->arguments) {
      const std::string name(word.name);
      const std::vector<std::string_view> options = SplitAt(word.or_option, " ");
      const auto is_given = [&](std::string_view one) {
        return given.count(std::string(one)) != 0;
      };
      if (!options.empty() && !is_given(name) && std::ranges::none_of(options, is_given))
        return RefuseUsage(fmt::format("{} is required, or {}", name, fmt::join(options, ", or ")),
                           words);
    }
    return RunSubcommand(*row, app, words);
  }
  return RefuseUsage("name a command: " + names, words);
}

}  // namespace
}  // namespace cartwheel::ctl

int main(int argc, char** argv) {
  cartwheel::ReserveStandardFiles();
  return cartwheel::ctl::Main({argv, static_cast<size_t>(argc)});
}
