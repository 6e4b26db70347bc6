#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <vector>

#include "base/text.h"
#include "commands/node_programs.h"
#include "commands/programs.h"

namespace cartwheel {
namespace {

using Rows = std::vector<const CommandRow*>;

void AddPrograms(std::span<const CommandRow> rows, Rows* all) {
  for (const CommandRow& row : rows) {
    if (row.action.program != nullptr) all->push_back(&row);
    AddPrograms(row.subcommands, all);
  }
}

}  // namespace

std::vector<const CommandRow*> AllPrograms() {
  Rows rows;
  for (const CommandFamily& family : ProgramFamilies()) AddPrograms(family.rows, &rows);
  AddPrograms(DynPrograms(), &rows);
  rows.push_back(&kMemoryUsage);
  for (const CommandRow* row : {&kOverwrite, &kChangeElements, &kExpireKey, &kExpireFields,
                                &kKeepScript, &kPublishAtHome, &kShardPublishAtHome})
    rows.push_back(row);
  return rows;
}

std::span<const CommandFamily> ProgramFamilies() {
  static const CommandFamily kFamilies[] = {
      StringPrograms(),         CounterPrograms(),
      RangePrograms(),          BitPrograms(),
      BitfieldPrograms(),       HyperLogLogPrograms(),
      BloomPrograms(),          KeyPrograms(),
      KeyCopyPrograms(),        DumpPrograms(),
      MigrationPrograms(),      SortPrograms(),
      ObjectPrograms(),         HashPrograms(),
      FieldExpiryPrograms(),    SetPrograms(),
      SetAlgebraPrograms(),     SortedSetPrograms(),
      SortedSetRangePrograms(), SortedSetUnionPrograms(),
      SortedSetPopPrograms(),   GeoPrograms(),
      ListPrograms(),           ListMovePrograms(),
      ListWaitPrograms(),       GeoSearchPrograms(),
      JsonReadPrograms(),       JsonWritePrograms(),
      JsonScalarPrograms(),     JsonArrayPrograms(),
      ScriptPrograms(),         StreamPrograms(),
      StreamReadPrograms(),     StreamGroupPrograms(),
      StreamClaimPrograms(),    StreamDeletionPrograms(),
      StreamInfoPrograms(),
  };
  return kFamilies;
}

const CommandRow* FindProgram(std::string_view name) {
  static const auto kRows = [] {
    absl::flat_hash_map<std::string_view, const CommandRow*> by_name;
    for (const CommandRow* const row : AllPrograms()) by_name.emplace(row->name, row);
    return by_name;
  }();
  const auto found = kRows.find(name);
  return found != kRows.end() ? found->second : nullptr;
}

bool NeedsOneSlot(const CommandRow& row, std::span<const std::string_view> words) {
  if (!row.name.starts_with("sort")) return (row.flags & kOneSlot) != 0;
  const auto names_keys = [](std::string_view option, std::string_view pattern) {
    return (EqualsIgnoreCase(option, "by") || EqualsIgnoreCase(option, "get")) &&
           pattern.find('*') != std::string_view::npos;
  };
  return std::adjacent_find(words.begin(), words.end(), names_keys) != words.end();
}

}  // namespace cartwheel
