#include "migration/replay_effect.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "base/text.h"

namespace cartwheel {
namespace {

using Sign = EffectCheck::Sign;

struct CheckedCommands {
  EffectCheck check;
  std::string_view names;  // each between two blanks
};

constexpr CheckedCommands kCheckedCommands[] = {
    {{Sign::kNil},
     " set lpop rpop lmove rpoplpush lmpop zpopmin zpopmax zmpop getdel xadd json.set json.merge"
     " json.arrappend json.arrinsert json.strappend "},
    {{Sign::kZero},
     " setnx msetex hsetnx hsetex lpushx rpushx linsert lrem zremrangebylex zremrangebyrank"
     " zremrangebyscore xtrim xnack renamenx move copy expire pexpire expireat pexpireat persist"
     " hexpire hpexpire hexpireat hpexpireat hpersist "},
    {{Sign::kNilsAsText}, " json.numincrby "},
    {{Sign::kNil, ReplayEffect::kIdle}, " json.arrpop json.arrtrim json.toggle "},
    {{Sign::kZero, ReplayEffect::kIdle}, " json.del json.forget json.clear "},
    {{Sign::kNilsAsText, ReplayEffect::kIdle}, " json.nummultby "},
};

bool IsNilReply(const Reply& reply) { return reply.type == Reply::Type::kNull; }

bool ShowsNoEffect(Sign sign, const Reply& reply) {
  switch (reply.type) {
    case Reply::Type::kNull: return true;
    case Reply::Type::kInteger: return sign == Sign::kZero && reply.integer <= 0;
    case Reply::Type::kBulk:
      return sign == Sign::kNilsAsText &&
             reply.text.find_first_of("0123456789") == std::string::npos;
    case Reply::Type::kArray:
      return std::ranges::all_of(reply.elements,
                                 [sign](const Reply& one) { return ShowsNoEffect(sign, one); });
    default: return false;
  }
}

// With CH, a ZADD also counts the scores that it has changed.
EffectCheck PrepareZAdd(OwnedCommand* command) {
  OwnedCommand& words = *command;
  const auto is_option = [](const std::string& word) {
    return std::ranges::any_of(std::array{"NX", "XX", "GT", "LT", "CH", "INCR"},
                               [&](const char* name) { return EqualsIgnoreCase(word, name); });
  };
  if (words.size() < 3 || !is_option(words[2])) return {};
  words.insert(words.begin() + 2, "CH");
  return {Sign::kZero};
}

}  // namespace

ReplayEffect EffectCheck::Judge(const Reply& reply) const {
  if (sign == Sign::kNone || !ShowsNoEffect(sign, reply)) return ReplayEffect::kApplied;
  // A JSON path has matched values of another type, which no server changes.
  const bool has_other_types = std::ranges::any_of(reply.elements, IsNilReply) ||
                               reply.text.find("null") != std::string::npos;
  return has_other_types ? ReplayEffect::kIdle : means;
}

EffectCheck PrepareEffectCheck(OwnedCommand* command) {
  OwnedCommand& words = *command;
  if (words[0] == "zadd") return PrepareZAdd(command);
  if (words[0] == "set" && words.size() > 3) {
    // With GET, nil would only say that the key is new.
    const auto is_get = [](const std::string& word) { return EqualsIgnoreCase(word, "GET"); };
    words.erase(std::remove_if(words.begin() + 3, words.end(), is_get), words.end());
  }
  const std::string name = " " + words[0] + " ";
  for (const CheckedCommands& commands : kCheckedCommands) {
    if (commands.names.find(name) != std::string_view::npos) return commands.check;
  }
  return {};
}

}  // namespace cartwheel
