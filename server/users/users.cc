#include "server/users/users.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "io/log/log.h"
#include "server/users/rules/absent_names.h"
#include "server/users/user_bounds.h"

namespace cartwheel {
namespace {

constexpr std::string_view kAllRights = "on\n~*\n&*\n+@all\n";
constexpr size_t kMostScriptUsers = 256;

bool KeepsItsChannels(const Session& session) {
  for (size_t kind = 0; kind < std::size(session.subscriptions); ++kind) {
    const bool is_pattern = static_cast<Subscription>(kind) == Subscription::kPattern;
    for (const std::string& name : session.subscriptions[kind]) {
      if (!session.user->AllowsChannel(name, is_pattern)) return false;
    }
  }
  return true;
}

bool IsRestricted(const User& user) {
  return !user.is_on() || !user.needs_no_password() || !user.has_all_rights();
}

bool IsRestricted(std::string_view rules) {
  return IsRestricted(User::FromStored(std::string(kDefaultUser), rules));
}

}  // namespace

bool RestrictsDefault(const UserRules& users) {
  const auto found = users.find(kDefaultUser);
  return found != users.end() && IsRestricted(found->second);
}

void WarnOfUnusedPassword(const Options& options, const User& own_default) {
  if (options.requirepass.empty()) return;
  const bool is_open = own_default.is_on() && own_default.needs_no_password();
  if (!is_open && own_default.Accepts(HashOfPassword(options.requirepass))) return;
  LogEvent(LogLevel::kWarning,
           "option 'requirepass' has no effect: the ring has its own user 'default'{}",
           is_open ? ", which needs no password" : "");
}

Users::Users(const Options* options, const Now* now, Sessions* sessions)
    : options_(options),
      now_(now),
      sessions_(sessions),
      default_(std::make_shared<User>(User::FromStored(std::string(kDefaultUser), kAllRights))) {
  known_.emplace(kDefaultUser, Known{default_, {}});
}

void Users::Start(UserRules of_options) {
  of_options_ = std::move(of_options);
  are_settled_ = false;
  must_reset_ = options_->reset_users;
}

Result<void> Users::Follow(Session* current) {
  RingUsers& ring = *node_->services().users;
  if (version_ == ring.version()) return {};
  Result<void> fits;
  if (ring.state() >= RingUsers::State::kLacking && std::exchange(must_reset_, false)) {
    fits = CheckUsersOfOptions().transform([this] { ResetRing(); });
  }
  const bool was_unsettled = !std::exchange(are_settled_, ring.state() == RingUsers::State::kKnown);
  if (fits && are_settled_ && was_unsettled && options_->HasUsers()) {
    if (ring.table().empty()) {
      fits = CheckUsersOfOptions().transform([&] { ring.Seed(of_options_); });
    } else {
      LogDifferences(RulesOfRing());
    }
  }
  version_ = ring.version();
  const std::set<const User*> changed =
      Adopt(ring.table().empty() && (!are_settled_ || !fits) ? of_options_ : RulesOfRing());

  sessions_->Close(current, [&](Session& session) {
    if (was_unsettled) session.outlet->Wake();
    return !MayStay(&session, was_unsettled);
  });
  if (on_change_) on_change_(changed);
  return fits;
}

// A ring of an earlier release may have a password and no secret. It can still change that
// password.
std::string Users::WhyRefused(const UserChanges& changes) const {
  const size_t members = node_->cluster().whole_state().members.size();
  const auto change = changes.find(kDefaultUser);
  if (!options_->ProtectsBus() && members > 1 && change != changes.end() && change->second &&
      IsRestricted(*change->second) && !RestrictsDefault(RulesOfRing())) {
    return fmt::format("this restricts the user `default` in a ring of {}, {}", members,
                       kRingNeedsSecret);
  }
  return WhyPastBounds(node_->services().users->table(), changes);
}

Result<void> Users::CheckUsersOfOptions() const {
  const std::string why = WhyRefused(ChangesTo(node_->services().users->table(), of_options_));
  if (why.empty()) return {};
  return Error(ErrorCode::kInvalid, fmt::format("option '{}': {}", options_->UsersOption(), why));
}

// `requirepass` becomes the ring's, because the other nodes may still have the lost one.
void Users::ResetRing() {
  const std::string& password = options_->requirepass;
  if (!password.empty()) {
    const std::string rules = fmt::format("{}#{}", kAllRights, HashOfPassword(password));
    of_options_.try_emplace(default_->name(), User::FromStored(default_->name(), rules).Stored());
  }
  // A reset opens the ring only if the options say so.
  const UserRules old = RulesOfRing();
  const auto old_default = old.find(kDefaultUser);
  bool was_closed = node_->services().users->state() == RingUsers::State::kLacking;
  if (old_default != old.end()) {
    const User user = User::FromStored(default_->name(), old_default->second);
    was_closed = was_closed || !user.is_on() || !user.needs_no_password();
  }
  const bool turns_off =
      was_closed &&
      of_options_.try_emplace(default_->name(), User(default_->name(), {}).Stored()).second;
  node_->services().users->Reset(of_options_, now_->wall_ms);
  LogEvent(LogLevel::kWarning,
           "this node has replaced the ring's users by those of its options (reset-users){}",
           turns_off ? ": they do not name `default`, so that user is off" : "");
}

UserRules Users::RulesOfRing() const {
  UserRules users;
  for (const auto& [name, entry] : node_->services().users->table()) {
    if (!entry.is_deleted()) users.emplace_hint(users.end(), name, entry.rules);
  }
  return users;
}

// A session keeps its User. So a change goes into that object, and a deletion empties it.
std::set<const User*> Users::Adopt(const UserRules& users) {
  const UserTable& table = node_->services().users->table();
  const auto life_of = [&table](const std::string& name) {
    const auto entry = table.find(name);
    return entry != table.end() ? entry->second.life : 0;
  };
  std::erase_if(known_, [&](const auto& entry) {
    const auto& [name, known] = entry;
    if (name == kDefaultUser || (users.contains(name) && known.life == life_of(name))) return false;
    *known.user = User(name, {});
    return true;
  });
  std::set<const User*> changed;
  for (const auto& [name, rules] : users) {
    Known& known = known_[name];
    if (known.user == nullptr) known.user = std::make_shared<User>(name, RuleSettings{});
    if (known.rules != rules) {
      *known.user = User::FromStored(name, known.rules = rules);
      changed.insert(known.user.get());
    }
    known.life = life_of(name);
  }
  const bool had_default = std::exchange(has_default_, users.contains(kDefaultUser));
  RefreshDefault();
  if (has_default_ && !had_default) WarnOfUnusedPassword(*options_, *default_);
  return changed;
}

void Users::RefreshDefault() {
  if (has_default_) return;
  const std::string& password = options_->requirepass;
  const std::string login = password.empty() ? "nopass" : "#" + HashOfPassword(password);
  *default_ = User::FromStored(default_->name(), std::string(kAllRights) + login);
  known_.find(kDefaultUser)->second.rules.clear();
}

// A client that came in before the node knew the ring's users must also pass by those.
bool Users::MayStay(Session* session, bool was_unsettled) const {
  const auto known = known_.find(session->user->name());
  if (known == known_.end() || known->second.user != session->user) return false;
  if (are_settled_ && !session->unconfirmed_names.empty()) {
    const bool was_let_in = !session->unconfirmed_password;
    if (!LogInByCertificate(session, std::exchange(session->unconfirmed_names, {})) && was_let_in)
      return false;
  }
  if (was_unsettled && session->unconfirmed_password && session->authenticated &&
      !session->user->Accepts(*session->unconfirmed_password)) {
    if (!session->last_command.empty()) return false;
    session->authenticated = false;
  }
  if (are_settled_) session->unconfirmed_password.reset();
  return KeepsItsChannels(*session);
}

void Users::LogDifferences(const UserRules& of_ring) const {
  constexpr size_t kMostNames = 10;
  std::vector<std::string_view> names;
  for (const auto& [name, rules] : of_options_) {
    const auto same = of_ring.find(name);
    if (same == of_ring.end() ||
        !User::FromStored(name, same->second).HasRulesOf(User::FromStored(name, rules)))
      names.push_back(name);
  }
  for (const auto& [name, rules] : of_ring) {
    if (!of_options_.contains(name)) names.push_back(name);
  }
  if (names.empty()) return;
  const size_t count = names.size();
  names.resize(std::min(count, kMostNames));
  const Options& options = *options_;
  LogEvent(LogLevel::kWarning, "option '{}' differs from the ring's users, which hold: {}{}; {}",
           options.UsersOption(), fmt::join(names, ", "), count > kMostNames ? ", ..." : "",
           options.aclfile.empty() ? "ACL SETUSER changes a user" : "ACL LOAD applies the file");
}

std::shared_ptr<const User> Users::Find(std::string_view name) {
  if (name == kDefaultUser) RefreshDefault();
  const auto known = known_.find(name);
  return known != known_.end() ? known->second.user : nullptr;
}

std::vector<const User*> Users::All() {
  RefreshDefault();
  std::vector<const User*> users;
  users.reserve(known_.size());
  for (const auto& [name, known] : known_) users.push_back(known.user.get());
  return users;
}

void Users::LogOut(Session* session) const {
  session->user = default_;
  session->authenticated = !AskForPassword();
  session->unconfirmed_password = are_settled_ ? std::nullopt : std::optional<std::string>("");
  session->unconfirmed_names.clear();
}

bool Users::LogInByCertificate(Session* session, std::string_view names) const {
  if (!are_settled_) session->unconfirmed_names = names;
  for (const std::string_view name : SplitAt(names, "\n")) {
    const auto known = known_.find(name);
    if (known == known_.end() || !known->second.user->is_on()) continue;
    session->user = known->second.user;
    session->authenticated = true;
    session->unconfirmed_password.reset();
    return true;
  }
  return false;
}

void Users::LogInLoader(Session* session) const {
  session->user = std::make_shared<User>(User::FromStored(default_->name(), kAllRights));
  session->authenticated = session->is_loader = true;
  session->unconfirmed_password.reset();
}

bool Users::AskForPassword() const {
  if (!has_default_) return !options_->requirepass.empty();
  return !default_->is_on() || !default_->needs_no_password();
}

bool Users::DistrustBus(const Options& options) const {
  if (options.ProtectsBus()) return false;
  if (options.NeedsCertificates()) return true;
  return version_ ? has_default_ && IsRestricted(*default_) : RestrictsDefault(of_options_);
}

// A probe should not take a node for dead that has just started.
bool Users::HoldUp(const Command& command) const {
  return node_->services().users->state() == RingUsers::State::kComparing &&
         !(command.name == "ping" && AreOpen());
}

bool Users::Refuse(const Command& command) const {
  const bool needs_ring = (command.flags & kLoading) == 0 && command.name != "ping";
  return needs_ring && node_->services().users->state() == RingUsers::State::kLacking;
}

std::string Users::WhyUnknown() const {
  const RingUsers& ring = *node_->services().users;
  const bool lacks = ring.state() == RingUsers::State::kLacking;
  return "LOADING this node does not know its ring's users yet" +
         (lacks ? ": " + ring.WhyLacking() : "");
}

std::string Users::WhyFixed() const {
  // The core may have begun to compare within this turn.
  const bool are_known =
      are_settled_ && node_->services().users->state() == RingUsers::State::kKnown;
  return are_known && node_->cluster().ready() ? "" : WhyUnknown();
}

std::string Users::Change(const UserChanges& changes) {
  const auto deletions =
      std::ranges::count_if(changes, [](const auto& one) { return !one.second; });
  // The table would forget some of them before the peers have heard, and those users would return.
  if (std::cmp_greater(deletions, RingUsers::kMostDeletions) &&
      node_->cluster().whole_state().members.size() > 1) {
    return fmt::format("one command may delete {} users: delete them in several steps",
                       RingUsers::kMostDeletions);
  }
  std::string why = WhyRefused(changes);
  if (why.empty()) node_->services().users->Change(changes, now_->wall_ms);
  return why;
}

std::string Users::ReplaceAll(const UserRules& users) {
  return Change(ChangesTo(node_->services().users->table(), users));
}

std::string_view Users::ScriptRightsOf(const Session& session) const {
  return session.user->ScriptRights(node_->cluster().state().Has(Feature::kScriptsOfRedis74));
}

const User& Users::WithRights(std::string_view rights) {
  if (const auto found = by_rights_.find(rights); found != by_rights_.end()) return found->second;
  if (by_rights_.size() >= kMostScriptUsers) by_rights_.clear();
  return by_rights_.emplace(rights, User::FromScriptRights(rights)).first->second;
}

}  // namespace cartwheel
