#include "server/pipeline/admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <optional>
#include <utility>

#include "commands/level_gate.h"
#include "commands/programs.h"
#include "server/execution/programs.h"
#include "server/execution/replies.h"
#include "server/execution/ring_scripts.h"
#include "server/pipeline/import_gate.h"
#include "server/sentinel/sentinel_master.h"
#include "server/sentinel/sentinel_port.h"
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
    if (!slot) slot = server.node->cluster().state().settings.keys.SlotOf(session.db, words[index]);
  });
  return slot;
}

// The first live node of the slot's preference list. If none seems to live, the first of all.
NodeId MasterOf(const Node& node, uint16_t slot) {
  const auto list = node.cluster().ring().PreferenceList(slot);
  const auto live =
      std::ranges::find_if(list, [&node](NodeId id) { return node.cluster().IsAlive(id); });
  if (live != list.end()) return *live;
  return list.empty() ? node.id() : list.front();
}

std::string MovedTo(const Server& server, const Session& session, uint16_t slot, NodeId master) {
  const Member* const member = server.node->cluster().state().Find(master);
  if (member == nullptr) return {};
  return fmt::format("MOVED {} {}:{}", slot, member->host, server.PortFor(session, *member));
}

// For the option `moved`: returns a MOVED error if another node is the master of the command's
// first key. After READONLY, a replica serves reads itself.
std::string MovedText(const Server& server, const Session& session, const Command& command,
                      std::span<const std::string_view> words) {
  const Node& node = *server.node;
  if ((command.keys[0].flags & kKeyNotKey) != 0 || !node.cluster().ready()) return {};
  const std::optional<uint16_t> slot = SlotOfFirstKey(server, session, command, words);
  if (!slot) return {};
  const bool has_one_master = server.options.ActsAsOneRedis();
  const NodeId master = has_one_master ? MasterOfRing(node) : MasterOf(node, *slot);
  if (master == node.id() || !node.cluster().IsAlive(master)) return {};
  const bool holds = has_one_master || Contains(node.cluster().ring().Replicas(*slot), node.id());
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
  if (!slot && names_channel)
    slot = server.node->cluster().state().settings.keys.SlotOf(0, words[1]);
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

using Verdict = Admission::Verdict;

// All that decides whether a check applies. None of it changes within a run.
struct Situation {
  const Server& server;
  const Session& session;
  const ClusterState& state;
};

struct Case {
  const Server& server;
  const Session& session;
  const Command& command;
  std::span<const std::string_view> words;
  std::string* error;

  bool Has(uint32_t flags) const { return (command.flags & flags) != 0; }
  Verdict RefuseWith(std::string line) const {
    *error = std::move(line);
    return error->empty() ? Verdict::kRuns : Verdict::kRefused;
  }
};

// Without a password, a later check has the error.
Verdict ByKnownUsers(const Case& c) {
  const Users& users = c.server.users;
  if (users.HoldUp(c.command)) return Verdict::kWaitsForUsers;
  if (c.server.NeedsAuth(c.session) || !users.Refuse(c.command)) return Verdict::kRuns;
  return c.RefuseWith(users.WhyUnknown());
}

Verdict ByRights(const Case& c) {
  return c.session.user->Check(c.command, c.words, c.session.NextDb()) ? Verdict::kDenied
                                                                       : Verdict::kRuns;
}

Verdict BySentinel(const Case& c) {
  return c.RefuseWith(WhySentinelRefuses(c.server, c.session, c.command));
}

Verdict ByPassword(const Case& c) {
  if (c.Has(kNoAuth) || (!c.server.options.sentinel_auth && IsForSentinel(c.command, c.words)))
    return Verdict::kRuns;
  return c.RefuseWith("NOAUTH Authentication required.");
}

Verdict ByLoad(const Case& c) {
  if (c.Has(kLoading)) return Verdict::kRuns;
  if (!c.server.node->cluster().ready()) return c.RefuseWith(WaitsForRing(*c.server.node));
  if (!c.server.loads) return c.RefuseWith("LOADING " + c.server.why_apart);
  return c.RefuseWith("LOADING Cartwheel is loading Redis's data");
}

[[gnu::noinline]] std::string WhyKeyIsTooLong(const Node& node, const Command& command) {
  if ((command.flags & kRunsScript) == 0) return std::string(kKeyTooLong);
  return node.cluster().serves() ? "" : WaitsForRing(node);
}

Verdict ByKeyLength(const Case& c) {
  if (!HasLongKey(c.command, c.words)) return Verdict::kRuns;
  return c.RefuseWith(WhyKeyIsTooLong(*c.server.node, c.command));
}

Verdict BySubscriptions(const Case& c) {
  if (c.Has(kWhileSubscribed)) return Verdict::kRuns;
  return c.RefuseWith(fmt::format(
      "ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are "
      "allowed in this context",
      c.command.name));
}

Verdict ByNoMulti(const Case& c) {
  if (!c.Has(kNoMulti)) return Verdict::kRuns;
  return c.RefuseWith("ERR Command not allowed inside a transaction");
}

Verdict ByLevel(const Case& c) {
  const uint32_t level = c.server.node->cluster().state().level;
  if (!IsAboveLevel(c.command, level)) return Verdict::kRuns;
  return c.RefuseWith(WhyAboveLevel(c.command, level));
}

Verdict ByDeparture(const Case& c) {
  return c.RefuseWith(MovedAwayText(c.server, c.session, c.command, c.words));
}

Verdict ByMaster(const Case& c) {
  return c.RefuseWith(MovedText(c.server, c.session, c.command, c.words));
}

Verdict ByTransaction(const Case& c) {
  return c.Has(kEndsMulti) ? Verdict::kRuns : Verdict::kQueued;
}

Verdict ByImports(const Case& c) {
  return ImportGate::UnnotedDb(c.server, c.session, c.command, c.words) ? Verdict::kNeedsImportNote
                                                                        : Verdict::kRuns;
}

// CLIENT UNPAUSE is exempt.
Verdict ByPause(const Case& c) {
  const bool waits = c.command.name != "client|unpause" &&
                     (!c.server.pause.writes_only ||
                      WritesOrExecutesWrites(c.server, c.session, c.command, c.words));
  return waits ? Verdict::kPaused : Verdict::kRuns;
}

Verdict ByCheckpoint(const Case& c) {
  const bool may_store = !c.Has(kPubSub | kReadonly) &&
                         WritesOrExecutesWrites(c.server, c.session, c.command, c.words);
  return may_store ? Verdict::kWaitsForCheckpoint : Verdict::kRuns;
}

struct Check {
  Verdict (*judge)(const Case&);
  bool (*applies)(const Situation&);
  enum Scope : uint8_t { kDataPorts, kAllPorts, kLongWords } scope = kDataPorts;
};

// The first verdict other than kRuns counts.
constexpr std::array kChecks{
    Check{ByKnownUsers,
          [](const Situation& s) {
            return !s.server.users.are_settled() &&
                   !(s.session.is_loader && s.session.user->has_all_rights());
          },
          Check::kAllPorts},
    Check{ByRights,
          [](const Situation& s) {
            return !s.session.user->has_all_rights() && !s.server.NeedsAuth(s.session);
          },
          Check::kAllPorts},
    Check{BySentinel, [](const Situation& s) { return s.session.sentinel; }, Check::kAllPorts},
    Check{ByPassword, [](const Situation& s) { return s.server.NeedsAuth(s.session); }},
    Check{ByLoad,
          [](const Situation& s) { return s.server.holds_clients && !s.session.is_loader; }},
    Check{ByKeyLength, [](const Situation&) { return true; }, Check::kLongWords},
    Check{BySubscriptions,
          [](const Situation& s) {
            return s.session.resp == Resp::k2 && s.session.Subscriptions() > 0;
          }},
    Check{ByNoMulti, [](const Situation& s) { return s.session.transaction.open; }},
    Check{ByLevel,
          [](const Situation& s) {
            return !s.state.Has(Feature::kNewestPrograms) && s.server.node->cluster().serves();
          }},
    Check{ByDeparture, [](const Situation& s) { return s.server.lingers; }},
    Check{ByMaster,
          [](const Situation& s) {
            return s.session.asked_for_map && s.server.options.moved && !s.server.lingers &&
                   s.state.members.size() > 1;
          }},
    Check{ByTransaction, [](const Situation& s) { return s.session.transaction.open; }},
    Check{ByImports, [](const Situation& s) { return !s.state.imports.empty(); }},
    Check{ByPause, [](const Situation& s) { return s.server.pause.until_us != 0; }},
    Check{ByCheckpoint, [](const Situation& s) { return s.server.writers.are_held; }},
};

// A bit for each check for which `holds` is true. The compiler sees each check by itself.
template <typename Holds>
[[gnu::always_inline]] constexpr uint32_t ChecksWhere(const Holds& holds) {
  return [&]<size_t... kIndex>(std::index_sequence<kIndex...>) {
    return ((holds(std::integral_constant<size_t, kIndex>()) ? 1U << kIndex : 0U) | ...);
  }
  (std::make_index_sequence<kChecks.size()>());
}

}  // namespace

[[gnu::flatten]] Admission::Admission(const Server& server, const Session& session)
    : server_(server), session_(session) {
  constexpr uint32_t kOfSentinels =
      ChecksWhere([](size_t i) { return kChecks[i].scope == Check::kAllPorts; });
  const Situation situation{server, session, server.node->cluster().state()};
  checks_ = ChecksWhere([&situation](auto index) {
    constexpr auto kApplies = kChecks[decltype(index)::value].applies;
    return kApplies(situation);
  });
  if (session.sentinel) checks_ &= kOfSentinels;
}

void Admission::ExpectShortWords() {
  constexpr uint32_t kOfLength =
      ChecksWhere([](size_t i) { return kChecks[i].scope == Check::kLongWords; });
  checks_ &= ~kOfLength;
}

Admission::Verdict Admission::JudgeByChecks(const Command& command,
                                            std::span<const std::string_view> words) {
  const Case judged{server_, session_, command, words, &error_};
  for (uint32_t left = checks_; left != 0; left &= left - 1) {
    const Verdict verdict = kChecks[static_cast<size_t>(std::countr_zero(left))].judge(judged);
    if (verdict != Verdict::kRuns) return verdict;
  }
  return Verdict::kRuns;
}

}  // namespace cartwheel
