#include "ctl/members/option_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/text.h"

namespace cartwheel::ctl {
namespace {

// A node of 0.5.0 tells none.
const std::vector<Reply>& DifferencesOf(const RingReport& ring) {
  return ValueOf(ring.health, "options-differ").elements;
}

bool HasMember(const Reply& group, std::string_view id) {
  return std::ranges::contains(ValueOf(group, "members").elements, id, &Reply::text);
}

std::vector<std::string> NodesOfGroup(const RingReport& ring, const Reply& group) {
  std::vector<std::string> names;
  for (const MemberReport& member : ring.members) {
    if (HasMember(group, member.id)) names.push_back(member.Name());
  }
  return names;
}

}  // namespace

std::string ShownOptionValue(std::string_view value) {
  const auto is_plain = [](char c) { return c > ' ' && c < 0x7f && c != '"' && c != '\\'; };
  if (!value.empty() && std::ranges::all_of(value, is_plain)) return std::string(value);
  std::string quoted;
  AppendQuoted(value, &quoted);
  return quoted;
}

bool HasDifferingOptions(const RingReport& ring) { return !DifferencesOf(ring).empty(); }

// console/options.js has the same words.
std::vector<std::string> OptionProblemsOf(const RingReport& ring) {
  std::vector<std::string> problems;
  for (const Reply& option : DifferencesOf(ring)) {
    std::vector<std::string> parts;
    for (const Reply& group : ValueOf(option, "values").elements) {
      const std::string& value = ValueOf(group, "value").text;
      const std::string_view secret = parts.empty() ? "one value" : "another";
      parts.push_back(fmt::format("{} on {}",
                                  value == kRedactedValue ? secret : ShownOptionValue(value),
                                  fmt::join(NodesOfGroup(ring, group), ", ")));
    }
    problems.push_back(fmt::format(
        "The option `{}` differs: {}. Make it equal with `cartwheelctl config set`, or in the "
        "nodes' files with a restart.",
        ValueOf(option, "name").text, fmt::join(parts, "; ")));
  }
  return problems;
}

std::vector<JsonObject> OptionJsonOf(const RingReport& ring) {
  std::vector<JsonObject> rows;
  for (const Reply& option : DifferencesOf(ring)) {
    for (const Reply& group : ValueOf(option, "values").elements) {
      rows.emplace_back()
          .Add("name", ValueOf(option, "name").text)
          .Add("value", DistinctText(ValueOf(group, "value").text))
          .AddList("nodes", NodesOfGroup(ring, group));
    }
  }
  return rows;
}

size_t VariantOf(const RingReport& ring, std::string_view option, std::string_view member_id) {
  for (const Reply& difference : DifferencesOf(ring)) {
    if (ValueOf(difference, "name").text != option) continue;
    const std::vector<Reply>& groups = ValueOf(difference, "values").elements;
    for (size_t index = 0; index < groups.size(); ++index) {
      if (HasMember(groups[index], member_id)) return index;
    }
  }
  return 0;
}

}  // namespace cartwheel::ctl
