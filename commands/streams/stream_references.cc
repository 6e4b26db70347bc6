#include "commands/streams/stream_references.h"

#include <algorithm>

#include "base/text.h"

namespace cartwheel {

std::optional<References> ReferencesNamed(std::string_view word) {
  if (EqualsIgnoreCase(word, "KEEPREF")) return References::kKeep;
  if (EqualsIgnoreCase(word, "DELREF")) return References::kDelete;
  if (EqualsIgnoreCase(word, "ACKED")) return References::kAwait;
  return std::nullopt;
}

StreamReferences::StreamReferences(Stream stream, References rule) : rule_(rule) {
  if (rule == References::kKeep) return;
  for (const std::string& name : GroupsOf(&stream)) {
    StreamGroup& group = groups_.emplace_back(stream, name);
    if (rule != References::kAwait) continue;
    last_deletable_ = std::min(last_deletable_, group.last());
    for (const auto& [place, dot] : group.FindLate()) unmarked_late_.insert(place);
  }
}

bool StreamReferences::Spares(const StreamPlace& place) {
  if (rule_ != References::kAwait) return false;
  if (place.id > last_deletable_ || unmarked_late_.contains(place)) return true;
  return std::ranges::any_of(groups_, [&place](StreamGroup& group) {
    const Collection& elements = group.stream().elements();
    return elements.Has(group.names().Pending(place)) || elements.Has(group.names().Late(place));
  });
}

bool StreamReferences::SparesId(StreamId id) {
  const auto is_pending = [id](StreamGroup& group) { return !group.PendingAt(id).empty(); };
  return rule_ == References::kAwait &&
         (id > last_deletable_ || std::ranges::any_of(groups_, is_pending));
}

// Another entry of the id stays pending, and so does one that has yet to come to this node.
void StreamReferences::NoteDeleted(StreamId id) {
  if (rule_ != References::kDelete) return;
  for (StreamGroup& group : groups_) {
    for (const StreamPlace& place : group.PendingAt(id)) {
      const auto entry = group.Pending(place);
      if (entry && group.IsGone(place, entry->dot)) group.RemovePending(place);
    }
  }
}

uint64_t StreamReferences::WorkOfEach() const {
  const uint64_t element_work = rule_ == References::kDelete ? kWriteElementWork : kReadElementWork;
  return kWriteElementWork + 2 * groups_.size() * element_work;
}

uint64_t StreamReferences::MostSpared() {
  if (rule_ != References::kAwait) return 0;
  uint64_t count = unmarked_late_.size();
  for (StreamGroup& group : groups_) {
    count += group.stream().CountOf(group.names().Pending()) +
             group.stream().CountOf(group.names().Late());
  }
  return count;
}

}  // namespace cartwheel
