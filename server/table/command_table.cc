#include "server/table/command_table.h"

#include <algorithm>
#include <array>
#include <deque>
#include <string>

#include "base/check.h"
#include "base/sort.h"
#include "base/text.h"

namespace cartwheel {
namespace {

constexpr size_t kMostNameBytes = 64;

// The sixth bit folds the case of ASCII letters. Other characters may collide, which costs a
// comparison.
size_t HashName(std::string_view name) {
  uint32_t hash = static_cast<uint32_t>(name.size());
  for (const char c : name) hash = hash * 31 + (static_cast<uint8_t>(c) | 0x20u);
  return hash ^ hash >> 10;
}

// All families' rows, in order, and a small open-addressed table over their names.
class Table {
 public:
  explicit Table(const CommandSet& set) {
    for (const CommandFamily& family : set.families) AddRows(set, family);
    const auto by_name = [](const Command& a, const Command& b) { return a.name < b.name; };
    Sort(&commands_, by_name);
    CHECK(commands_.size() < kBuckets / 2);
    for (Command& command : commands_) {
      AddSubcommands(set, &command);
      Add(&command);
    }
  }
  Table(const Table&) = delete;

  std::span<const Command> commands() const { return commands_; }
  size_t count() const { return count_; }
  const Command* Find(std::string_view name) const {
    for (size_t bucket = HashName(name) % kBuckets; buckets_[bucket] != nullptr;
         bucket = (bucket + 1) % kBuckets) {
      if (EqualsIgnoreCase(buckets_[bucket]->name, name)) return buckets_[bucket];
    }
    return nullptr;
  }

 private:
  static constexpr size_t kBuckets = 1024;

  void Add(Command* command) {
    command->id = count_++;
    size_t bucket = HashName(command->name) % kBuckets;
    while (buckets_[bucket] != nullptr) bucket = (bucket + 1) % kBuckets;
    buckets_[bucket] = command;
  }

  void AddRows(const CommandSet& set, const CommandFamily& family) {
    for (const CommandRow& row : family.rows) {
      commands_.push_back(
          Command{row, 0, family.group, nullptr, set.handler_of(row), ArgumentsOf(row), {}});
    }
  }

  void AddSubcommands(const CommandSet& set, Command* container) {
    const std::span<const CommandRow> rows = container->CommandRow::subcommands;
    if (rows.empty()) return;
    const std::string& help_name = help_names_.emplace_back(std::string(container->name) + "|help");
    std::vector<Command>& into = container->subcommands;
    for (const CommandRow& row : rows) {
      into.push_back(
          {row, 0, container->group, container, set.handler_of(row), ArgumentsOf(row), {}});
    }
    into.push_back({{help_name, 2, kAnytime, {}, set.help, "5.0.0", "Prints this help."},
                    0,
                    container->group,
                    container,
                    set.help,
                    {},
                    {}});
    Sort(&into, [](const Command& a, const Command& b) { return a.name < b.name; });
    for (Command& command : into) command.id = count_++;
  }

  std::vector<Command> commands_;
  std::deque<std::string> help_names_;
  std::array<const Command*, kBuckets> buckets_{};
  uint32_t count_ = 0;
};

const Table* the_table = nullptr;

const Table& TheTable() {
  CHECK(the_table != nullptr);
  return *the_table;
}

}  // namespace

void FillCommandTable(CommandSet (*make_set)()) {
  static const Table kTable(make_set());
  the_table = &kTable;
}

std::span<const Command> CommandTable() { return TheTable().commands(); }

size_t CommandCount() { return TheTable().count(); }

const Command* FindCommand(std::string_view name) {
  // No command has a longer name. A client must not make us hash input of any length.
  return name.size() <= kMostNameBytes ? TheTable().Find(name) : nullptr;
}

const Command* FindSubcommand(const Command& container, std::string_view name) {
  for (const Command& subcommand : container.subcommands) {
    if (EqualsIgnoreCase(subcommand.short_name(), name)) return &subcommand;
  }
  return nullptr;
}

const Command* FindByFullName(std::string_view name) {
  const size_t bar = name.find('|');
  const Command* const command = FindCommand(name.substr(0, bar));
  if (command == nullptr || bar == std::string_view::npos) return command;
  return FindSubcommand(*command, name.substr(bar + 1));
}

const Command* FindCommand(std::span<const std::string_view> words) {
  const Command* const command = FindCommand(words[0]);
  if (command == nullptr || command->subcommands.empty() || words.size() == 1) return command;
  return FindSubcommand(*command, words[1]);
}

}  // namespace cartwheel
