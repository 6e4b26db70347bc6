// Allocated: computes how much memory the allocator uses for a block, from its size alone.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace cartwheel {

// Includes the allocator's header.
size_t AllocatedFor(size_t bytes);

// For std::make_shared, whose block also has two counts and the pointer of a virtual table.
inline size_t AllocatedForShared(size_t bytes) { return AllocatedFor(bytes + 2 * sizeof(void*)); }

// The block that a container owns, if any.
inline size_t AllocatedBy(const std::string& text) {
  return text.capacity() > std::string().capacity() ? AllocatedFor(text.capacity() + 1) : 0;
}
template <typename T>
size_t AllocatedBy(const std::vector<T>& items) {
  return items.capacity() > 0 ? AllocatedFor(items.capacity() * sizeof(T)) : 0;
}

}  // namespace cartwheel
