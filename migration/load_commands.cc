#include "migration/load_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/glob.h"
#include "migration/held_deadline.h"
#include "values/rdb/dumped_value.h"
#include "values/rdb/expiring_hash.h"

namespace cartwheel {
namespace {

using Role = LoadCommand::Role;

bool IsLiveAt(int64_t expires_at_ms, int64_t now_ms) {
  return expires_at_ms == 0 || expires_at_ms > now_ms;
}

bool HasLiveSibling(const RdbEntry& entry, const LoadOptions& options, int64_t now_ms) {
  return options.siblings && !options.holds_deadlines &&
         std::any_of(entry.siblings.begin(), entry.siblings.end(), [now_ms](const RdbSibling& one) {
           return IsLiveAt(one.expires_at_ms, now_ms);
         });
}

// The reader has checked the value.
DumpedValue ValueOf(const ValuePart& part) {
  auto value = DumpedValue::Read(part.dump, UINT64_MAX);
  CHECK(value.has_value());
  return *std::move(value);
}

void HoldDeadlines(RdbEntry* entry) {
  entry->expires_at_ms = HeldDeadline(entry->expires_at_ms);
  if (!entry->part.has_deadlines) return;
  const DumpedValue hash = ValueOf(entry->part);
  const ExpiringHashForm form(RdbFamily::kValkey, hash.earliest_ms());  // it takes any deadline
  DumpWriter out(form.type());
  form.Head(hash.elements(), &out);
  hash.ForEach([&](DumpedElement field) {
    field.expires_at_ms = HeldDeadline(field.expires_at_ms);
    form.Field(field, &out);
  });
  entry->part.dump = out.Finish(form.version());
}

// Moves its words, which a list in braces would copy.
template <typename... Words>
LoadCommand CommandOf(Role role, const RdbEntry& entry, std::string_view name, Words... words) {
  LoadCommand command{role, entry.db, {}};
  command.words.reserve(3 + sizeof...(words));
  command.words.emplace_back(name);
  command.words.push_back(entry.name);
  (command.words.emplace_back(std::move(words)), ...);
  return command;
}

LoadCommand RestoreCommand(Role role, RdbEntry* entry, int64_t expires_at_ms, bool replace) {
  LoadCommand command = CommandOf(role, *entry, "RESTORE", std::to_string(expires_at_ms),
                                  std::move(entry->part.dump), "ABSTTL");
  if (replace) command.words.emplace_back("REPLACE");
  return command;
}

LoadCommand SiblingsCommand(RdbEntry* entry, bool replace) {
  LoadCommand command =
      CommandOf(Role::kWholeKey, *entry, "DYN.RESTORE-SIBLINGS", replace ? "REPLACE" : "NX");
  if (!entry->is_resolved) {
    command.words.push_back(std::to_string(entry->expires_at_ms));
    command.words.push_back(std::move(ValueOf(entry->part).text()));
  }
  for (auto sibling = entry->siblings.rbegin(); sibling != entry->siblings.rend(); ++sibling) {
    command.words.push_back(std::to_string(sibling->expires_at_ms));
    command.words.push_back(std::move(sibling->bytes));
  }
  return command;
}

std::string_view SizeCommandOf(DumpedType type) {
  switch (type) {
    case DumpedType::kList: return "LLEN";
    case DumpedType::kSet: return "SCARD";
    case DumpedType::kHash: return "HLEN";
    case DumpedType::kSortedSet: return "ZCARD";
    default: return "XLEN";
  }
}

}  // namespace

bool IsChosen(const RdbEntry& entry, const LoadOptions& options) {
  if (options.only_db && *options.only_db != entry.db) return false;
  if (!options.match) return true;
  int64_t steps = INT64_MAX;
  return GlobMatch(*options.match, entry.name).Go(&steps) == GlobMatch::Outcome::kMatches;
}

bool HasExpired(const RdbEntry& entry, const LoadOptions& options, int64_t now_ms) {
  if (options.holds_deadlines || options.keeps_expired || HasLiveSibling(entry, options, now_ms))
    return false;
  return !IsLiveAt(entry.expires_at_ms, now_ms) ||
         (entry.part.is_last && !IsLiveAt(entry.part.over_at_ms, now_ms));
}

std::optional<std::string> WhyUnknown(const RdbEntry& entry) {
  if (entry.kind == RdbEntry::Kind::kForeignKey) return entry.text;
  if (entry.name.size() <= kMostLoadedKeyBytes) return std::nullopt;
  return fmt::format("a name of {} bytes, above the limit of {}", entry.name.size(),
                     kMostLoadedKeyBytes);
}

RdbLimits LimitsOf(const LoadOptions& options) {
  RdbLimits limits = options.limits;
  limits.passes_foreign = options.skips_unknown;
  return limits;
}

LoadCommand LibraryCommand(RdbEntry* entry, const LoadOptions& options) {
  LoadCommand command{Role::kLibrary, 0, {"FUNCTION", "LOAD"}};
  if (options.replace) command.words.emplace_back("REPLACE");
  command.words.push_back(std::move(entry->text));
  return command;
}

std::vector<LoadCommand> KeyCommands(RdbEntry* entry, const LoadOptions& options, int64_t mark_ms,
                                     int64_t now_ms) {
  if (options.holds_deadlines) HoldDeadlines(entry);
  ValuePart& part = entry->part;
  std::vector<LoadCommand> commands;
  if (part.is_first && part.is_last) {
    commands.push_back(
        HasLiveSibling(*entry, options, now_ms)
            ? SiblingsCommand(entry, options.replace)
            : RestoreCommand(Role::kWholeKey, entry, entry->expires_at_ms, options.replace));
    return commands;
  }
  // The true expiry comes last. If the key expired half-way, the later parts would find no key.
  if (part.is_first) {
    if (!options.replace) commands.push_back(CommandOfRole(Role::kProbe, *entry));
    commands.push_back(RestoreCommand(Role::kFirstPart, entry, mark_ms, options.replace));
  } else if (!part.dump.empty()) {
    commands.push_back(CommandOf(Role::kPart, *entry, "DYN.RESTORE-PART",
                                 std::to_string(part.position), std::move(part.dump)));
  }
  if (part.is_last) commands.push_back(CommandOfRole(Role::kClosing, *entry));
  return commands;
}

LoadCommand CommandOfRole(Role role, const RdbEntry& entry) {
  if (role == Role::kProbe) return CommandOf(role, entry, "EXISTS");
  if (role == Role::kMarkProbe) return CommandOf(role, entry, "PEXPIRETIME");
  if (role == Role::kSizeProbe) return CommandOf(role, entry, SizeCommandOf(entry.part.type));
  CHECK(role == Role::kClosing);
  if (entry.expires_at_ms == 0) return CommandOf(role, entry, "PERSIST");
  return CommandOf(role, entry, "PEXPIREAT", std::to_string(entry.expires_at_ms));
}

}  // namespace cartwheel
