// Makes versions of a chunked string, for tests.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "storage/collection/patch.h"

namespace cartwheel {

// One write by that node. Returns its events.
inline Events EditString(uint64_t node, const StringEdit& edit, Object* object) {
  const Actor actor{node, 1};
  Events events{.next = {actor, object->context.HighestCounter(actor) + 1},
                .time = object->LatestTime() + node,
                .operation = 1000 * node + object->LatestTime()};
  StringChange change{.plain = std::string_view(), .edits = {&edit, 1}};
  if (!object->siblings.empty()) {
    const Sibling& newest = object->siblings.front();
    change.plain = IsChunked(*object) ? std::nullopt : std::optional(newest.bytes.view());
    change.length = newest.size();
  }
  change.length = std::max(change.length, edit.offset + edit.bytes.size());
  ChangeString(change, nullptr, object, &events);
  return events;
}

inline Object Unchunked(Object object) {
  Unchunk(&object);
  return object;
}

}  // namespace cartwheel
