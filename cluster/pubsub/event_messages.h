// The Pub/Sub messages of a keyspace event.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string_view>

#include "commands/notification.h"
#include "storage/key.h"

namespace cartwheel {

// Calls visit(channel, text) for each message of a keyspace event that the flags ask for.
template <typename Visit>
void ForEachEventMessage(uint32_t flags, const KeyName& key, std::string_view event, Visit visit) {
  if ((flags & kNotifyKeyspace) != 0)
    visit(fmt::format("__keyspace@{}__:{}", key.db, key.bytes), event);
  if ((flags & kNotifyKeyevent) != 0)
    visit(fmt::format("__keyevent@{}__:{}", key.db, event), key.bytes);
}

}  // namespace cartwheel
