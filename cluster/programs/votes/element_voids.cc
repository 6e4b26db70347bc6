#include "cluster/programs/votes/element_voids.h"

#include <string>
#include <vector>

#include "storage/collection/collection.h"
#include "storage/collection/interruption.h"

namespace cartwheel {
namespace {

struct ChangedNames {
  std::vector<std::string> replaced;
  std::vector<std::string> added;
};

void ListChanges(Collection* present, Collection* doubted, ChangedNames* names) {
  for (auto at = present->First(); !at.AtEnd(); at.Next()) {
    const std::string_view name = at.name();
    const auto is_same = [](const Entry& one, const Entry& other) { return one.dot == other.dot; };
    if (!std::ranges::equal(present->VersionsOf(name), doubted->VersionsOf(name), is_same))
      names->replaced.emplace_back(name);
  }
  for (auto at = doubted->First(); !at.AtEnd(); at.Next()) {
    if (!present->Has(at.name())) names->added.emplace_back(at.name());
  }
}

}  // namespace

bool RestoreElements(Workspace* workspace, Workspace::Entry* present, Workspace::Entry* doubted) {
  constexpr size_t kMostComparedElements = 100'000;
  const KeyType type = present->type();
  if (type == KeyType::kNone || (doubted->type() != type && doubted->type() != KeyType::kNone))
    return false;
  const auto kind = static_cast<ElementKind>(type);
  ChangedNames names;
  bool is_restored = false;
  const bool is_read = RunInterruptible([&] {
    Collection& old = workspace->Read(present, kind);
    if (old.Count() > kMostComparedElements) return;
    ListChanges(&old, &workspace->Read(doubted, kind), &names);
    if (HasLinkedElements(type) && !names.replaced.empty()) return;
    Collection& restored = workspace->Change(doubted, kind);
    for (const std::string& name : names.replaced) {
      const int64_t deadline_ms = old.GetDeadline(name).value_or(0);
      restored.Put(name, old.Get(name).value_or(""), deadline_ms);
    }
    for (const std::string& name : names.added) restored.Remove(name);
    // A void needs an event of its own.
    if (restored.expires_at_ms() != old.expires_at_ms() ||
        (names.replaced.empty() && names.added.empty()))
      restored.SetExpiry(old.expires_at_ms());
    is_restored = true;
  });
  return is_read && is_restored;
}

}  // namespace cartwheel
