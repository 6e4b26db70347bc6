// List: helpers shared by commands on one list and commands that move elements between lists.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "commands/collections/keys_to_pop.h"
#include "commands/execution.h"

namespace cartwheel {

enum class ListEnd : uint8_t { kLeft, kRight };
// LEFT or RIGHT.
std::optional<ListEnd> ParseListEnd(std::string_view word);

void PushTo(Collection* list, ListEnd end, std::string_view element);
// The element at an end of a non-empty list.
Collection::Cursor AtListEnd(Collection* list, ListEnd end);
// Takes an element from one list and puts it into another, which may be the same. The reply is the
// element, or null if there is none.
void MoveElement(Execution& x, ListEnd from, ListEnd to);

// Parses the words of LMPOP or BLMPOP from `index` on. On an error, replies and returns nothing.
std::optional<KeysToPop> ReadListsToPop(Execution& x, size_t index);
// False, without a reply, if no list has elements.
bool PopFromFirst(Execution& x, const KeysToPop& lists);

// Takes elements from an end, writes each as a reply, and notes the event.
void PopFrom(Execution& x, const KeyName& key, Collection* list, ListEnd end, uint64_t count);

}  // namespace cartwheel
