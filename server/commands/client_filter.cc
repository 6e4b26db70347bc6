#include "server/commands/client_filter.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/status.h"
#include "base/text.h"
#include "server/session/client_info.h"

namespace cartwheel {
namespace {

constexpr std::string_view kFilterSyntaxError = "ERR syntax error";
constexpr std::string_view kNegation = "NOT-";

struct GivenFilter {
  const Call& call;
  std::string_view name;  // in upper case, with its "NOT-"
  std::string_view value;
};
using MadeTest = Result<ClientFilter::Test>;

auto BadFilter(std::string line) { return Error(ErrorCode::kInvalid, std::move(line)); }

// No client is a master or a replica.
MadeTest ByType(const GivenFilter& given) {
  const std::string type = LowerCase(given.value);
  if (type == "normal" || type == "pubsub") {
    return [subscribes = type == "pubsub"](const Session& session) {
      return (session.Subscriptions() > 0) == subscribes;
    };
  }
  if (type == "master" || type == "primary" || type == "replica" || type == "slave")
    return [](const Session&) { return false; };
  return BadFilter(fmt::format("ERR Unknown client type '{}'", Shown(given.value)));
}

// A client without a name does not have the empty name.
template <std::string Session::*kField>
MadeTest ByText(const GivenFilter& given) {
  return [text = given.value](const Session& session) {
    return !text.empty() && session.*kField == text;
  };
}

MadeTest ByIp(const GivenFilter& given) {
  return [ip = given.value](const Session& session) {
    std::string_view host = session.address;
    host = host.substr(0, host.rfind(':'));
    if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
    return host == ip;
  };
}

MadeTest ByUser(const GivenFilter& given) {
  auto user = given.call.server().users.Find(given.value);
  if (user == nullptr) return BadFilter(fmt::format("ERR No such user '{}'", Shown(given.value)));
  return [user](const Session& session) { return session.user == user; };
}

template <int64_t Session::*kSinceUs>
MadeTest BySeconds(const GivenFilter& given) {
  const auto seconds = ParseInteger(given.value);
  const std::string name = LowerCase(given.name);
  if (!seconds) return BadFilter(fmt::format("ERR {} is not an integer or out of range", name));
  if (*seconds < 1) return BadFilter(fmt::format("ERR {} should be greater than 0", name));
  return [least = *seconds, now_us = given.call.now().mono_us](const Session& session) {
    return (now_us - session.*kSinceUs) / 1'000'000 >= least;
  };
}

MadeTest ByDatabase(const GivenFilter& given) {
  const auto db = ParseInteger(given.value);
  if (!db) return BadFilter(fmt::format("ERR {} is not an integer or out of range", given.name));
  const int64_t last = int64_t{given.call.server().options.databases} - 1;
  if (*db < 0 || *db > last)
    return BadFilter(fmt::format("ERR {} number should be between 0 and {}", given.name, last));
  return [db = *db](const Session& session) { return session.db == db; };
}

// The client must have all the given letters.
MadeTest ByLetters(const GivenFilter& given, std::string_view kind, std::string_view known,
                   std::string (*letters_of)(const Session&)) {
  if (given.value.find_first_not_of(known) != std::string_view::npos) {
    return BadFilter(fmt::format("ERR Unknown {} found in the {} filter: {}", kind,
                                 given.name.starts_with(kNegation) ? given.name : "provided",
                                 Shown(given.value)));
  }
  std::string wanted;
  for (const char letter : known) {
    if (given.value.find(letter) != std::string_view::npos) wanted += letter;
  }
  return [wanted, letters_of](const Session& session) {
    return wanted.find_first_not_of(letters_of(session)) == std::string::npos;
  };
}

MadeTest ByFlags(const GivenFilter& given) {
  return ByLetters(given, "flags", "AbBcdeEiIMNOPrRStTuUx", FlagsOf);
}

MadeTest ByCapabilities(const GivenFilter& given) {
  return ByLetters(given, "capa", "r", CapabilitiesOf);
}

struct FilterRow {
  std::string_view name;
  MadeTest (*make)(const GivenFilter&);
  bool has_negation = true;
};

constexpr FilterRow kFilterRows[] = {
    {"TYPE", ByType},
    {"ADDR", ByText<&Session::address>},
    {"LADDR", ByText<&Session::local_address>},
    {"NAME", ByText<&Session::name>},
    {"LIB-NAME", ByText<&Session::library_name>},
    {"LIB-VER", ByText<&Session::library_version>},
    {"IP", ByIp},
    {"USER", ByUser},
    {"DB", ByDatabase},
    {"FLAGS", ByFlags},
    {"CAPA", ByCapabilities},
    {"MAXAGE", BySeconds<&Session::connected_at_us>, false},
    {"IDLE", BySeconds<&Session::last_command_at_us>, false},
};

const FilterRow* FindFilterRow(std::string_view name) {
  const bool is_negated = name.starts_with(kNegation);
  if (is_negated) name.remove_prefix(kNegation.size());
  const FilterRow* const row = std::ranges::find(kFilterRows, name, &FilterRow::name);
  return row != std::end(kFilterRows) && (row->has_negation || !is_negated) ? row : nullptr;
}

bool IsFilterName(std::string_view name) {
  return name == "ID" || name == "NOT-ID" || name == "SKIPME" || FindFilterRow(name) != nullptr;
}

}  // namespace

std::string ClientFilter::Read() {
  for (size_t index = 2; index < call_.arg_count();) {
    const std::string name = UpperCase(call_.arg(index++));
    if (index == call_.arg_count() || !IsFilterName(name)) return std::string(kFilterSyntaxError);
    const bool is_negated = name.starts_with(kNegation);
    if (const FilterRow* const row = FindFilterRow(name)) {
      MadeTest test = row->make({call_, name, call_.arg(index++)});
      if (!test) return test.error().message;
      tests_[name] = is_negated ? Test(std::not_fn(*std::move(test))) : *std::move(test);
    } else if (name == "SKIPME") {
      const std::string_view value = call_.arg(index++);
      skips_me_ = EqualsIgnoreCase(value, "yes");
      if (!skips_me_ && !EqualsIgnoreCase(value, "no")) return std::string(kFilterSyntaxError);
    } else if (std::string error = ReadIds(is_negated, &index); !error.empty()) {
      return error;
    }
  }
  return {};
}

// Where Redis has the filter too, the errors are Redis's. Its LIST takes any number as an id.
std::string ClientFilter::ReadIds(bool is_negated, size_t* index) {
  constexpr std::string_view kNotPositive = "ERR client-id should be greater than 0";
  const bool is_of_list = use_ == Use::kList && !is_negated;
  std::vector<uint64_t> ids;
  for (; *index < call_.arg_count(); ++*index) {
    const auto id = ParseInteger(call_.arg(*index));
    if (!id) break;
    if (*id < 1 && !is_of_list) return std::string(kNotPositive);
    ids.push_back(static_cast<uint64_t>(*id));
  }
  const bool ends_well = *index == call_.arg_count() || IsFilterName(UpperCase(call_.arg(*index)));
  if (is_of_list && (ids.empty() || !ends_well)) return "ERR Invalid client ID";
  if (ids.empty()) return std::string(is_negated ? kFilterSyntaxError : kNotPositive);
  tests_[is_negated ? "NOT-ID" : "ID"] = [set = std::set(ids.begin(), ids.end()),
                                          is_negated](const Session& session) {
    return set.contains(session.id) != is_negated;
  };
  if (!is_negated) ids_ = std::move(ids);
  return {};
}

bool ClientFilter::Fits(const Session& session) const {
  return !(skips_me_ && &session == &call_.session()) &&
         std::ranges::all_of(tests_, [&session](const auto& test) { return test.second(session); });
}

}  // namespace cartwheel
