#include "cluster/replica/sibling_watch.h"

#include "storage/conflict.h"
#include "storage/shown.h"

namespace cartwheel {

bool SiblingWatch::WasInConflict(const Position& position) const {
  const auto found = engine_->Peek(position);
  return found && found->has_value() && !(*found)->is_open && !(*found)->damaged &&
         DueOf((*found)->image)[DueKind::kConflict] != kNotDue;
}

[[gnu::noinline]] void SiblingWatch::OnStoring(const KeyRef& key, const Object& object) {
  if (object.siblings.size() > siblings_warn_ && CountVersions(object) > siblings_warn_) {
    ++counters_->siblings_past_warn;
    news_.many = {std::string(key.bytes), CountVersions(object)};
    has_news_ = true;
  }
  if (key.hint_for != 0 || key.db >= kSelectableDatabases) return;
  if (!IsInConflict(object) || WasInConflict(key.position)) return;
  ++counters_->conflicts_found;
  news_.conflicts.push_back({key.db, std::string(key.bytes)});
  has_news_ = true;
}

}  // namespace cartwheel
