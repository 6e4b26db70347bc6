#include "server/pipeline/refusals.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "base/text.h"
#include "commands/level_gate.h"
#include "commands/programs.h"
#include "server/execution/programs.h"
#include "server/execution/replies.h"
#include "server/execution/ring_scripts.h"
#include "server/pipeline/import_gate.h"
#include "server/sentinel/sentinel_master.h"
#include "server/users/rules/acl_user.h"

namespace cartwheel {
namespace {

bool HasLongKey(const Command& command, std::span<const std::string_view> args) {
  const auto is_long = [](std::string_view arg) { return arg.size() > kMaxKeyBytes; };
  if (std::none_of(args.begin(), args.end(), is_long)) return false;
  bool found = false;
  for (const KeyRange& range : command.keys)
    ForEachKey(range, args, [&](size_t index) { found = found || is_long(args[index]); });
  return found;
}

std::optional<uint16_t> SlotOfFirstKey(const Server& server, const Session& session,
                                       const Command& command,
                                       std::span<const std::string_view> words) {
  std::optional<uint16_t> slot;
  ForEachKey(command, words, [&](size_t index) {
    if (!slot) slot = server.node->state().settings.keys.SlotOf(session.db, words[index]);
  });
  return slot;
}

// The first live node of the slot's preference list. If none seems to live, the first of all.
NodeId MasterOf(const Node& node, uint16_t slot) {
  const auto list = node.ring().PreferenceList(slot);
  const auto live = std::ranges::find_if(list, [&node](NodeId id) { return node.IsAlive(id); });
  if (live != list.end()) return *live;
  return list.empty() ? node.id() : list.front();
}

std::string MovedTo(const Server& server, const Session& session, uint16_t slot, NodeId master) {
  const Member* const member = server.node->state().Find(master);
  if (member == nullptr) return {};
  return fmt::format("MOVED {} {}:{}", slot, member->host, server.PortFor(session, *member));
}

// For the option `moved`: returns a MOVED error if another node is the master of the command's
// first key. After READONLY, a replica serves reads itself.
std::string MovedText(const Server& server, const Session& session, const Command& command,
                      std::span<const std::string_view> words) {
  const Node& node = *server.node;
  if ((command.keys[0].flags & kKeyNotKey) != 0 || !node.ready()) return {};
  const std::optional<uint16_t> slot = SlotOfFirstKey(server, session, command, words);
  if (!slot) return {};
  const NodeId master = MasterOf(node, *slot);
  if (master == node.id() || !node.IsAlive(master)) return {};
  const auto replicas = node.ring().Replicas(*slot);
  const bool holds = std::find(replicas.begin(), replicas.end(), node.id()) != replicas.end();
  if (holds && session.readonly && (command.flags & kReadonly) != 0) return {};
  return MovedTo(server, session, *slot, master);
}

// Whether a command without keys needs a member. SCAN and its kin usually do not: a node that has
// left has no slots, so they rightly find nothing.
bool NeedsMember(const Session& session, const Command& command) {
  return (command.flags & (kWrite | kMayReplicate | kRunsScript)) != 0 ||
         command.name == "dyn.scope" || (session.lists_ring && (command.flags & kAllKeys) != 0);
}

// For a node that has left its ring: returns a MOVED error, unless the node can answer alone.
std::string MovedAwayText(const Server& server, const Session& session, const Command& command,
                          std::span<const std::string_view> words) {
  std::optional<uint16_t> slot = SlotOfFirstKey(server, session, command, words);
  const bool names_channel =
      (command.flags & kPubSub) != 0 && command.container == nullptr && words.size() > 1;
  if (!slot && names_channel) slot = server.node->state().settings.keys.SlotOf(0, words[1]);
  if (!slot && !NeedsMember(session, command)) return {};
  return MovedTo(server, session, slot.value_or(0), MasterOf(*server.node, slot.value_or(0)));
}

// For CLIENT PAUSE. A script may say that it only reads.
template <typename Words>
bool WritesWith(const Server& server, const Command& command, const Words& words) {
  if ((command.flags & (kWrite | kMayReplicate)) == 0) return false;
  return (command.flags & kRunsScript) == 0 || !OnlyReads(server, command, words[1]);
}

bool WritesOrExecutesWrites(const Server& server, const Session& session, const Command& command,
                            std::span<const std::string_view> words) {
  if (WritesWith(server, command, words)) return true;
  return command.name == "exec" &&
         std::ranges::any_of(session.transaction.queue, [&](const QueuedCommand& queued) {
           return WritesWith(server, *queued.command, queued.words);
         });
}

}  // namespace

std::string WhyRefused(const Server& server, const Session& session, const Command& command,
                       std::span<const std::string_view> words) {
  if (server.NeedsAuth(session) && (command.flags & kNoAuth) == 0 &&
      (server.options.sentinel_auth || !IsForSentinel(command, words))) {
    return "NOAUTH Authentication required.";
  }
  if (server.loads && (command.flags & kLoading) == 0 && !session.is_loader) [[unlikely]] {
    if (!server.node->ready()) return WaitsForRing(*server.node);
    return "LOADING Cartwheel is loading Redis's data";
  }
  if (HasLongKey(command, words)) [[unlikely]] {
    if ((command.flags & kRunsScript) == 0) return std::string(kKeyTooLong);
    if (!server.node->serves()) return WaitsForRing(*server.node);
    if (const uint32_t level = server.node->state().level; !Has(level, Feature::kDataInKeys))
      return NeedsFeature("a word of more than 65536 bytes in KEYS", Feature::kDataInKeys, level);
  }
  const bool subscribed = session.resp == Resp::k2 && session.Subscriptions() > 0;
  if (subscribed && (command.flags & kWhileSubscribed) == 0) {
    return fmt::format(
        "ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are "
        "allowed in this context",
        command.name);
  }
  if (session.transaction.open && (command.flags & kNoMulti) != 0) {
    return "ERR Command not allowed inside a transaction";
  }
  if (server.node->serves() && !server.node->state().Has(Feature::kRedis8Commands)) [[unlikely]] {
    std::string line = WhyAboveLevel(command, words, server.node->state().level);
    if (!line.empty()) return line;
  }
  if (server.lingers) [[unlikely]] {
    return MovedAwayText(server, session, command, words);
  }
  if (server.options.moved && session.asked_for_map) {
    return MovedText(server, session, command, words);
  }
  return {};
}

// CLIENT UNPAUSE is exempt.
bool PauseApplies(const Server& server, const Session& session, const Command& command,
                  std::span<const std::string_view> words) {
  if (command.name == "client|unpause") return false;
  return !server.pause.writes_only || WritesOrExecutesWrites(server, session, command, words);
}

bool MayStore(const Server& server, const Session& session, const Command& command,
              std::span<const std::string_view> words) {
  return (command.flags & (kPubSub | kReadonly)) == 0 &&
         WritesOrExecutesWrites(server, session, command, words);
}

Admission::Admission(const Server& server, const Session& session)
    : server_(server), session_(session), checks_user_(!session.user->has_all_rights()) {
  const ClusterState& state = server.node->state();
  const bool may_move = server.options.moved && session.asked_for_map && state.members.size() > 1;
  checks_node_ = !server.users.are_settled() || may_move || server.loads || server.lingers ||
                 server.pause.until_us != 0 || server.writers.are_held || !state.imports.empty();
  if (!state.Has(Feature::kRedis8Commands)) [[unlikely]] {
    checks_only_level_ = !checks_node_;
    checks_node_ = true;
  }
}

bool Admission::Passes(const Command& command, std::span<const std::string_view> words) const {
  if (checks_user_ && session_.user->Check(command, words)) return false;
  if (!checks_node_) return true;
  if (checks_only_level_) return WhyAboveLevel(command, words, server_.node->state().level).empty();
  return (server_.users.are_settled() || session_.is_loader) &&
         WhyRefused(server_, session_, command, words).empty() &&
         ImportGate::Passes(server_, session_, command, words) &&
         !(server_.writers.are_held && MayStore(server_, session_, command, words)) &&
         (server_.pause.until_us == 0 || !PauseApplies(server_, session_, command, words));
}

std::string UnknownCommandText(std::span<const std::string_view> words) {
  std::string shown;
  for (size_t i = 1; i < words.size() && shown.size() < kShownBytes; ++i) {
    shown += fmt::format("'{}' ", Shown(words[i], kShownBytes - shown.size()));
  }
  if (EqualsIgnoreCase(words[0].substr(0, 3), "ft.") && FindCommand(words[0]) == nullptr)
    shown += "(search has only FT.CREATE, FT.SEARCH, FT.INFO, FT.DROPINDEX and FT._LIST)";
  return fmt::format("ERR unknown command '{}', with args beginning with: {}", Shown(words[0]),
                     shown);
}

bool IsHttp(std::string_view name) {
  return EqualsIgnoreCase(name, "post") || EqualsIgnoreCase(name, "host:");
}

}  // namespace cartwheel
