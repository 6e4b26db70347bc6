// Users: the ring's users, as this node's clients meet them. It follows the core's table
// (cluster/users/ring_users.h), and closes the clients that a change puts out. While the table
// has no user `default`, that user has all rights and the password of `requirepass`. The loop's
// thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "cluster/node/node.h"
#include "cluster/users/ring_users.h"
#include "server/options/options.h"
#include "server/session/sessions.h"
#include "server/users/rules/acl_user.h"

namespace cartwheel {

// Logs a warning, if there is cause.
void WarnOfUnusedPassword(const Options& options, const User& own_default);
// Whether the users keep anything from a client that has no password.
bool RestrictsDefault(const UserRules& users);

class Users {
 public:
  Users(const Options* options, const Now* now, Sessions* sessions);
  void set_node(Node* node) { node_ = node; }
  // Follow calls it after each change of the table, with the users that have new rules.
  using OnChange = std::function<void(const std::set<const User*>& changed)>;
  void set_on_change(OnChange on_change) { on_change_ = std::move(on_change); }

  // Takes the users of the options. They hold until the node knows those of its ring.
  void Start(UserRules of_options);
  // Takes over the core's table, if it has changed. An error must stop the node. `current` is the
  // client whose command is running: it still gets its reply.
  Result<void> Follow(Session* current = nullptr);

  // nullptr if there is no such user.
  std::shared_ptr<const User> Find(std::string_view name);
  // By name.
  std::vector<const User*> All();
  // Makes the session that of a new connection.
  void LogOut(Session* session) const;
  // Logs the session in as the first enabled user among the names of TlsSession::PeerNames. Returns
  // false if there is none.
  bool LogInByCertificate(Session* session, std::string_view names) const;
  void LogInLoader(Session* session) const;
  bool AskForPassword() const;
  // Whether the ring has a user `default`, so that `requirepass` does not count.
  bool HaveDefault() const { return has_default_; }
  // Whether there is only `default`, and it takes every password.
  bool AreOpen() const { return known_.size() == 1 && !AskForPassword(); }

  // Whether a peer needs no secret, and so would get more than a client without a login gets.
  bool DistrustBus(const Options& options) const;

  // False while the node compares its users with its peers, or has yet to hear them.
  bool are_settled() const { return are_settled_; }
  // While they are not: whether the command must wait, or gets -LOADING.
  bool HoldUp(const Command& command) const;
  bool Refuse(const Command& command) const;
  // The line of that -LOADING.
  std::string WhyUnknown() const;

  // Returns an error line if the ring's users cannot change now, else an empty string.
  std::string WhyFixed() const;
  // These change the core's table. Call Follow next. Past a bound (user_bounds.h), or if the ring
  // needs a secret first, they change nothing and return the reason.
  [[nodiscard]] std::string Change(const UserChanges& changes);
  [[nodiscard]] std::string ReplaceAll(const UserRules& users);

  // What the home of the session's script must know of its user.
  std::string_view ScriptRightsOf(const Session& session) const;
  // For that home: the user that those rights describe.
  const User& WithRights(std::string_view rights);

 private:
  struct Known {
    std::shared_ptr<User> user;
    std::string rules;  // empty for the `default` of requirepass
    uint64_t life = 0;
  };

  UserRules RulesOfRing() const;
  std::string WhyRefused(const UserChanges& changes) const;
  Result<void> CheckUsersOfOptions() const;
  void ResetRing();
  std::set<const User*> Adopt(const UserRules& users);
  void RefreshDefault();
  bool MayStay(Session* session, bool was_unsettled) const;
  void LogDifferences(const UserRules& of_ring) const;

  const Options* options_;
  const Now* now_;
  Sessions* sessions_;
  Node* node_ = nullptr;
  OnChange on_change_;
  std::map<std::string, Known, std::less<>> known_;  // always has `default`
  std::shared_ptr<User> default_;
  bool has_default_ = false;
  UserRules of_options_;
  std::optional<uint64_t> version_;  // of the table that is adopted
  bool are_settled_ = true;
  bool must_reset_ = false;
  std::map<std::string, User, std::less<>> by_rights_;
};

}  // namespace cartwheel
