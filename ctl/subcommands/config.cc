// cartwheelctl config: sends CONFIG GET or CONFIG SET to the members of all sites.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include "base/text.h"
#include "ctl/frame/stop.h"
#include "ctl/members/option_report.h"
#include "ctl/members/ring_report.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr int64_t kConfigTimeoutMs = 10'000;
constexpr size_t kMostConfigVisits = 32;  // at once
constexpr size_t kMostInputValueBytes = 64 << 10;
constexpr std::string_view kPasswordOption = "requirepass";

constexpr Argument kConfigArguments[] = {
    {"ACTION", "", "get or set"},
    {"WORDS", "", "patterns of names for get; pairs of a name and its value for set",
     Argument::Words::kVerbatim},
    {"--rewrite", "", "with set: also write each node's file, as CONFIG REWRITE does"},
    {"--stdin", "", "with set: read the last value from standard input"},
};

// The passwords to try, in this order. Nothing stands for a login without one.
using Passwords = std::vector<std::optional<std::string>>;

// A change of `requirepass` may have reached only some nodes. These want the new password then, and
// the others the given one, or none if it is their first.
Passwords PasswordsFor(const Endpoint& ring, std::span<const std::string> pairs) {
  Passwords passwords = {ring.password};
  if (!ring.user.empty() && ring.user != "default") return passwords;
  for (size_t index = 0; index < pairs.size(); index += 2) {
    if (!EqualsIgnoreCase(pairs[index], kPasswordOption)) continue;
    const std::string& value = pairs[index + 1];
    if (!value.empty() && value != ring.password) passwords.emplace_back(value);
    if (ring.password) passwords.emplace_back();
    break;
  }
  return passwords;
}

// The error is that of the first password.
template <typename Open>
auto WithAnyPassword(Endpoint endpoint, const Passwords& passwords, const Open& open) {
  endpoint.password = passwords.front();
  auto first = open(endpoint);
  if (first || first.error().code != ErrorCode::kInvalid) return first;
  for (const auto& password : std::span(passwords).subspan(1)) {
    endpoint.password = password;
    if (auto other = open(endpoint)) return other;
  }
  return first;
}

Result<std::unique_ptr<Connection>> OpenForConfig(const MemberReport& member,
                                                  const Passwords& passwords) {
  auto node = WithAnyPassword(member.endpoint, passwords, [](const Endpoint& endpoint) {
    return Connection::Open(endpoint, kConfigTimeoutMs);
  });
  if (!node) return node;
  // A stranger may have the address of a member that is down, and must not get its options.
  const auto health = (*node)->Call({"DYN.HEALTH"});
  if (!health) return std::unexpected(health.error());
  if (ValueOf(*health, "id").text == member.id) return node;
  return Error(ErrorCode::kInvalid, member.Name() + ": another node answers at this address");
}

// Calls `visit` for each member, from several threads, so that silent ones cost one timeout
// together. It also tries those that count as down, which may only be cut off from the asked node.
// Returns each member's outcome.
std::vector<Result<void>> VisitMembers(
    const AskedNode& asked, const Passwords& passwords,
    const std::function<Result<void>(size_t index, Connection* node)>& visit) {
  const std::vector<MemberReport>& members = asked.ring.members;
  const auto reach = [&](size_t index) -> Result<void> {
    const MemberReport& member = members[index];
    if (StopRequested()) return Error(ErrorCode::kIo, member.Name() + ": a signal came first");
    if (member.id == asked.ring.own_id()) return visit(index, asked.connection.get());
    return OpenForConfig(member, passwords).and_then([&](const auto& node) {
      return visit(index, node.get());
    });
  };
  std::vector<Result<void>> outcomes(members.size());
  std::atomic<size_t> next = 0;
  std::vector<std::jthread> threads(std::min(members.size(), kMostConfigVisits));
  for (std::jthread& thread : threads) {
    thread = std::jthread([&] {
      for (size_t index = next++; index < members.size(); index = next++) {
        outcomes[index] = reach(index);
      }
    });
  }
  threads.clear();
  return outcomes;
}

// Warns of each failed member, and returns their names.
std::vector<std::string> ReportFailedMembers(const RingReport& ring,
                                             std::span<const Result<void>> outcomes,
                                             Console* console) {
  std::vector<std::string> names;
  std::vector<JsonObject> failures;
  for (size_t index = 0; index < outcomes.size(); ++index) {
    if (outcomes[index]) continue;
    const std::string& why = outcomes[index].error().message;
    const std::string& name = names.emplace_back(ring.members[index].Name());
    console->Warn(why.contains(name) ? why : fmt::format("{}: {}", name, why));
    failures.emplace_back().Add("address", name).Add("error", why);
  }
  console->result().AddList("failed", failures);
  return names;
}

std::string NodesInWords(const RingReport& ring, std::span<const std::string> names) {
  if (names.size() > 1 && names.size() == ring.members.size()) {
    return "all " + Counted(names.size(), "node");
  }
  return fmt::format("{}", fmt::join(names, ", "));
}

std::vector<std::string_view> ConfigCommand(std::string_view action,
                                            std::span<const std::string> words) {
  std::vector<std::string_view> command = {"CONFIG", action};
  command.append_range(words);
  return command;
}

void ShowOptions(const RingReport& ring, std::span<const Reply> replies, Console* console) {
  // By name, value, and the variant of a secret that CONFIG GET hides.
  std::map<std::tuple<std::string, std::string, size_t>, std::vector<size_t>> holders;
  for (size_t member = 0; member < replies.size(); ++member) {
    const std::vector<Reply>& pairs = replies[member].elements;
    for (size_t index = 0; index + 1 < pairs.size(); index += 2) {
      const std::string name = LowerCase(pairs[index].text);
      const std::string& value = pairs[index + 1].text;
      const size_t variant =
          value == kRedactedValue ? VariantOf(ring, name, ring.members[member].id) : 0;
      holders[{name, value, variant}].push_back(member);
    }
  }
  // The lines of an option follow the order of the members, which tells nothing about a secret.
  std::map<std::pair<std::string_view, std::vector<size_t>>, std::string_view> lines;
  for (const auto& [key, members] : holders) {
    const auto& [name, value, variant] = key;
    const bool is_hidden = name == kPasswordOption && !value.empty();
    lines[{name, members}] = is_hidden ? kRedactedValue : value;
  }
  TextTable table({"OPTION", "VALUE", "NODES"});
  std::vector<JsonObject> rows;
  for (const auto& [key, value] : lines) {
    const auto& [name, members] = key;
    std::vector<std::string> nodes;
    for (const size_t member : members) nodes.push_back(ring.members[member].Name());
    table.Add({std::string(name), ShownOptionValue(value), NodesInWords(ring, nodes)});
    rows.emplace_back().Add("name", name).Add("value", DistinctText(value)).AddList("nodes", nodes);
  }
  console->result().AddList("options", rows);
  if (rows.empty()) return;
  // A narrow terminal must not lose the nodes.
  for (const std::string& line : table.Lines(SIZE_MAX)) console->Say(line);
}

Result<void> GetOptions(const Invocation& invocation, Console* console) {
  const auto asked = AskedNode::OpenMember(invocation.ring);
  if (!asked) return std::unexpected(asked.error());
  const auto command = ConfigCommand("GET", invocation.words);
  std::vector<Reply> replies(asked->ring.members.size());
  const auto outcomes =
      VisitMembers(*asked, {invocation.ring.password}, [&](size_t index, Connection* node) {
        return node->Call(command).transform([&](Reply got) { replies[index] = std::move(got); });
      });
  ShowOptions(asked->ring, replies, console);
  if (const auto failed = ReportFailedMembers(asked->ring, outcomes, console); !failed.empty()) {
    return Error(ErrorCode::kIo,
                 "the options of these are unknown: " + NodesInWords(asked->ring, failed));
  }
  if (std::ranges::all_of(replies, [](const Reply& reply) { return reply.elements.empty(); })) {
    return Error(ErrorCode::kInvalid, "no option matches: `config get '*'` lists them all");
  }
  return {};
}

// All of it, without the end of its last line.
Result<std::string> ReadValueFromInput() {
  std::string value;
  std::array<char, 4096> piece{};
  for (ssize_t count = 1; count != 0;) {
    pollfd input{STDIN_FILENO, POLLIN, 0};
    if (StopRequested()) return Interrupted();
    if (poll(&input, 1, 100) <= 0) continue;
    count = read(STDIN_FILENO, piece.data(), piece.size());
    if (count < 0) return Error(ErrorCode::kIo, "cannot read standard input");
    value.append(piece.data(), static_cast<size_t>(count));
    if (value.size() > kMostInputValueBytes) {
      return Error(ErrorCode::kInvalid, "standard input is too long for a value");
    }
  }
  if (value.ends_with('\n')) value.pop_back();
  if (value.ends_with('\r')) value.pop_back();
  // A command that has failed before a pipe must not remove the ring's password.
  if (value.empty()) return Error(ErrorCode::kInvalid, "standard input has no value");
  return value;
}

enum class Setting : uint8_t { kUnchanged, kUnknown, kChanged, kRewritten };

Result<void> SetOnNode(Connection* node, std::span<const std::string_view> command, bool rewrites,
                       Setting* setting) {
  if (const auto set = node->Call(command); !set) {
    if (set.error().code == ErrorCode::kIo) *setting = Setting::kUnknown;
    return std::unexpected(set.error());
  }
  *setting = Setting::kChanged;
  if (!rewrites) return {};
  return node->Call({"CONFIG", "REWRITE"}).transform([setting](const Reply&) {
    *setting = Setting::kRewritten;
  });
}

Result<void> SetOptions(const Invocation& invocation, Console* console) {
  std::vector<std::string> pairs = invocation.words;
  if ((pairs.size() % 2 != 0) != invocation.Has("--stdin")) {
    return Error(ErrorCode::kInvalid,
                 "each name needs one value: put a value with blanks in quotes, write `--` before "
                 "one that begins with a dash, and leave out the last one with --stdin");
  }
  if (invocation.Has("--stdin")) {
    auto value = ReadValueFromInput();
    if (!value) return std::unexpected(value.error());
    pairs.push_back(*std::move(value));
  }
  const Passwords passwords = PasswordsFor(invocation.ring, pairs);
  const auto asked = WithAnyPassword(invocation.ring, passwords, AskedNode::OpenMember);
  if (!asked) return std::unexpected(asked.error());
  const RingReport& ring = asked->ring;
  const auto command = ConfigCommand("SET", pairs);
  const bool rewrites = invocation.Has("--rewrite");
  std::vector<Setting> settings(ring.members.size(), Setting::kUnchanged);
  const auto outcomes = VisitMembers(*asked, passwords, [&](size_t index, Connection* node) {
    return SetOnNode(node, command, rewrites, &settings[index]);
  });
  const auto nodes_with = [&](std::initializer_list<Setting> wanted) {
    std::vector<std::string> names;
    for (size_t index = 0; index < settings.size(); ++index) {
      if (std::ranges::contains(wanted, settings[index])) {
        names.push_back(ring.members[index].Name());
      }
    }
    return names;
  };
  const auto changed = nodes_with({Setting::kChanged, Setting::kRewritten});
  const auto rewritten = nodes_with({Setting::kRewritten});
  const auto unknown = nodes_with({Setting::kUnknown});
  console->result().AddList("changed", changed).AddList("rewritten", rewritten);
  console->result().AddList("perhaps_changed", unknown);
  const auto failed = ReportFailedMembers(ring, outcomes, console);
  const auto say = [&](std::string_view what, std::span<const std::string> names) {
    if (!names.empty()) console->Say(fmt::format("{}: {}.", what, NodesInWords(ring, names)));
  };
  say("Changed", changed);
  say("Perhaps changed", unknown);
  say("Not changed", nodes_with({Setting::kUnchanged}));
  say("File written", rewritten);
  if (rewritten.size() < changed.size()) {
    console->Say("A restart undoes this, unless you change the files too, as --rewrite does.");
  }
  if (failed.empty()) return {};
  if (changed.empty() && unknown.empty()) return Error(ErrorCode::kInvalid, "no node has changed");
  const bool lacks_password = std::ranges::any_of(outcomes, [](const Result<void>& outcome) {
    return !outcome && outcome.error().message.contains("WRONGPASS");
  });
  return Error(ErrorCode::kInvalid,
               fmt::format("it has failed on {}: {}", NodesInWords(ring, failed),
                           lacks_password && passwords.size() > 1
                               ? "run the command again, and log in with the old password"
                               : "mend that, and run the command again"));
}

Result<void> RunConfig(const Invocation& invocation, Console* console) {
  const std::string action = LowerCase(invocation.Text("ACTION"));
  if (action == "set") return SetOptions(invocation, console);
  if (action == "get" && !invocation.Has("--rewrite") && !invocation.Has("--stdin")) {
    return GetOptions(invocation, console);
  }
  return Error(ErrorCode::kInvalid,
               "write `config get PATTERN`, or `config set NAME VALUE [--rewrite]`");
}

}  // namespace

const Subcommand kConfig = {"config", "Show or change options on all nodes", kConfigArguments,
                            RunConfig};

}  // namespace cartwheel::ctl
