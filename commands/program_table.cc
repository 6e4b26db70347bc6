#include <absl/container/flat_hash_map.h>

#include <vector>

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

Rows AllPrograms() {
  Rows rows;
  for (const CommandFamily& family : ProgramFamilies()) AddPrograms(family.rows, &rows);
  rows.push_back(&kMemoryUsage);
  for (const CommandRow* row : {&kOverwrite, &kChangeElements, &kExpireKey}) rows.push_back(row);
  return rows;
}

}  // namespace

std::span<const CommandFamily> ProgramFamilies() {
  static const CommandFamily kFamilies[] = {
      StringPrograms(),
      CounterPrograms(),
      RangePrograms(),
      BitPrograms(),
      BitfieldPrograms(),
      HyperLogLogPrograms(),
      KeyPrograms(),
      KeyCopyPrograms(),
      DumpPrograms(),
      SortPrograms(),
      ObjectPrograms(),
      HashPrograms(),
      SetPrograms(),
      SetAlgebraPrograms(),
      SortedSetPrograms(),
      SortedSetRangePrograms(),
      SortedSetUnionPrograms(),
      SortedSetPopPrograms(),
      GeoPrograms(),
      ListPrograms(),
      ListMovePrograms(),
      ListWaitPrograms(),
      GeoSearchPrograms(),
      ScriptPrograms(),
      StreamPrograms(),
      StreamReadPrograms(),
      StreamGroupPrograms(),
      StreamClaimPrograms(),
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

}  // namespace cartwheel
