// Appends one key's write to WritesRequest::writes (cluster/messages/program_messages.h).
#pragma once

#include <string>
#include <string_view>

#include "base/coding.h"
#include "base/rope.h"
#include "storage/key.h"
#include "storage/object.h"
#include "storage/record.h"

namespace cartwheel {

// append(std::string*) appends the object, or what stands in for it.
template <typename Append>
void AppendWrittenBy(const KeyName& key, std::string* writes, const Append& append) {
  PutVarint(writes, key.db);
  PutBytes(writes, key.bytes);
  PutAppended(writes, append);
}

inline void AppendWritten(const KeyName& key, std::string_view encoded, std::string* writes) {
  Writer out(writes);
  out.Varint(key.db);
  out.Bytes(key.bytes);
  out.Fixed32(static_cast<uint32_t>(encoded.size()));
  out.Raw(encoded);
}

inline void AppendWritten(const KeyName& key, const Rope& encoded, Rope* writes) {
  PutVarint(writes->tail(), key.db);
  PutBytes(writes->tail(), key.bytes);
  PutFixed32(writes->tail(), static_cast<uint32_t>(encoded.size()));
  writes->Append(encoded);
}

// If `encoded` is not empty, it takes the place of the delta.
inline void AppendWritten(const KeyName& key, const Object& delta, std::string_view encoded,
                          Rope* writes) {
  if (!encoded.empty()) return AppendWritten(key, encoded, writes->tail());
  if (!NeedsPieces(delta)) {
    return AppendWrittenBy(key, writes->tail(),
                           [&](std::string* out) { EncodeObject(delta, out); });
  }
  Rope large;
  EncodeObject(delta, &large);
  AppendWritten(key, large, writes);
}

// One of the writes, where it lies.
struct Written {
  KeyName key;
  std::string_view encoded;
  std::string_view whole;  // with its key
};

// Calls visit(Written) for each write. The bytes must be sound.
template <typename Visit>
void ForEachWritten(std::string_view writes, const Visit& visit) {
  const char* begin = writes.data();
  for (Reader in(writes); in.ok() && !in.done();) {
    const auto db = static_cast<uint32_t>(in.Varint());
    const std::string_view key = in.Bytes();
    const std::string_view encoded = in.Raw(in.Fixed32());
    const char* const end = encoded.data() + encoded.size();
    if (in.ok()) visit(Written{{db, key}, encoded, {std::exchange(begin, end), end}});
  }
}

}  // namespace cartwheel
