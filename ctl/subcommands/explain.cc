// cartwheelctl explain: shows where a key lives, and what each replica holds (DYN.EXPLAIN).
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <string>
#include <vector>

#include "ctl/members/ring_report.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr Argument kExplainArguments[] = {
    {"KEY", "", "the key; put -- before one that begins with a dash"},
    {"--db", "N", "its database (default 0)"},
};

std::string TimeOfWrite(int64_t wall_ms) {
  const auto seconds = static_cast<std::time_t>(wall_ms / 1000);
  std::tm parts{};
  if (wall_ms == 0 || gmtime_r(&seconds, &parts) == nullptr) return "-";
  std::array<char, 64> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%F %T UTC", &parts)};
}

// `copy` is the replica's map of DYN.EXPLAIN, or empty if it has not answered.
JsonObject DescribeCopy(const std::string& name, const Reply& copy, TextTable* table) {
  JsonObject object;
  object.Add("address", name).Add("answered", !copy.elements.empty());
  if (copy.elements.empty()) {
    table->Add({name, "no answer"});
    return object;
  }
  const bool is_same = ValueOf(copy, "same").integer != 0;
  const int64_t different = ValueOf(copy, "different-elements").integer;
  const int64_t written_ms = ValueOf(copy, "last-write").integer;
  std::vector<std::string> values;
  for (const Reply& value : ValueOf(copy, "values").elements)
    values.push_back(DistinctText(value.elements.at(1).text));
  table->Add({name,
              is_same         ? "current"
              : different > 0 ? "differs in " + Counted(static_cast<uint64_t>(different), "element")
                              : "differs",
              ValueOf(copy, "role").text, std::to_string(ValueOf(copy, "siblings").integer),
              TimeOfWrite(written_ms)});
  object.Add("role", ValueOf(copy, "role").text).Add("same", is_same);
  object.Add("siblings", ValueOf(copy, "siblings").integer).Add("different_elements", different);
  return object.Add("last_write_ms", written_ms).AddList("values", values);
}

Result<void> ExplainKey(const Invocation& invocation, Console* console) {
  const auto db = invocation.Number("--db");
  if (!db) return std::unexpected(db.error());
  const auto node = AskedNode::OpenMember(invocation.ring);
  if (!node) return std::unexpected(node.error());
  const std::string key = invocation.Text("KEY");
  const auto call = [&node](Words command) {
    return node->ring.Call(node->connection.get(), command);
  };
  if (db->value_or(0) != 0) {
    if (auto chosen = call({"SELECT", invocation.Text("--db")}); !chosen)
      return std::unexpected(chosen.error());
  }
  // It comes first, because any other read repairs what it would show.
  const auto explained = call({"DYN.EXPLAIN", key});
  if (!explained) return std::unexpected(explained.error());
  const std::string type = call({"TYPE", key}).value_or(Reply()).text;
  const std::vector<Reply>& copies = ValueOf(*explained, "replicas").elements;
  const auto id_of = [](const Reply& copy) { return ValueOf(copy, "node").text; };
  std::vector<std::string> ids;
  for (const Reply& id : ValueOf(*explained, "preference-list").elements) ids.push_back(id.text);
  for (const Reply& copy : copies) {
    if (std::ranges::count(ids, id_of(copy)) == 0) ids.push_back(id_of(copy));
  }
  TextTable table({"REPLICA", "COPY", "ROLE", "VERSIONS", "LAST WRITE"});
  std::vector<JsonObject> replicas;
  for (const std::string& id : ids) {
    const auto copy = std::ranges::find(copies, id, id_of);
    replicas.push_back(
        DescribeCopy(node->ring.WithAddresses(id), copy != copies.end() ? *copy : Reply(), &table));
  }
  const int64_t slot = ValueOf(*explained, "slot").integer;
  const int64_t partition = ValueOf(*explained, "partition").integer;
  console->result()
      .Add("key", DistinctText(key))
      .Add("type", type)
      .Add("slot", slot)
      .Add("partition", partition);
  console->result().AddList("replicas", replicas);
  console->Say(fmt::format("{} belongs to slot {}, in partition {}. {}", Quoted(key), slot,
                           partition,
                           type == "none" ? "It does not exist."
                           : type.empty() ? ""
                                          : "Its type is " + type + "."));
  console->Say(table);
  for (const Reply& copy : copies) {
    for (const Reply& value : ValueOf(copy, "values").elements) {
      const auto length = static_cast<uint64_t>(value.elements.at(0).integer);
      const std::string& beginning = value.elements.at(1).text;
      console->Say(fmt::format("{} holds {}{}", node->ring.WithAddresses(id_of(copy)),
                               Counted(length, "byte"),
                               beginning.empty() ? "" : ": " + Quoted(beginning)));
    }
  }
  return {};
}

}  // namespace

const Subcommand kExplain = {"explain", "Show where a key lives, and what each replica holds",
                             kExplainArguments, ExplainKey};

}  // namespace cartwheel::ctl
