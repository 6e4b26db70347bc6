// Writes the formats of the first release, for cases that its samples in tests/formats/legacy/
// lack.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "base/hash.h"
#include "storage/object.h"

namespace cartwheel::legacy {

inline std::string SealedDump(std::string copies) {
  copies.push_back(1);
  PutFixed64(&copies, Hash64(copies, 0xd0));
  return copies;
}

inline std::string FirstDumpOf(const std::vector<std::string>& values) {
  std::string copies;
  PutVarint(&copies, values.size());
  for (const std::string& value : values) {
    PutVarint(&copies, 0);
    PutBytes(&copies, value);
  }
  return SealedDump(copies);
}

// `body` is all that follows the checksum.
inline std::string SealedRecord(std::string_view body) {
  constexpr uint64_t kVersionHash = 77;
  std::string image(1, 1);
  PutFixed64(&image, kVersionHash);
  PutFixed32(&image, static_cast<uint32_t>(Hash64(body, kVersionHash)));
  return image.append(body);
}

struct FirstObject {
  std::vector<CausalContext::Entry> actors;  // sorted; counter 0: only in the cloud
  std::vector<Dot> cloud;
  std::vector<Sibling> siblings;
};

inline std::string FirstRecordOf(uint32_t db, std::string_view key, const FirstObject& object,
                                 uint64_t mark = 0) {
  std::string body(1, mark != 0 ? 1 : 0);
  if (mark != 0) PutFixed64(&body, mark);
  PutVarint(&body, db);
  PutBytes(&body, key);
  const auto put_dot = [&](const Dot& dot) {
    const auto actor = std::ranges::find(object.actors, dot.actor, &CausalContext::Entry::actor);
    PutVarint(&body, static_cast<uint64_t>(actor - object.actors.begin()));
    PutVarint(&body, dot.counter);
  };
  PutVarint(&body, object.actors.size());
  for (const auto& [actor, counter] : object.actors) {
    PutFixed64(&body, actor.node);
    PutFixed64(&body, actor.birth);
    PutVarint(&body, counter);
  }
  PutVarint(&body, object.cloud.size());
  for (const Dot& dot : object.cloud) put_dot(dot);
  PutVarint(&body, object.siblings.size());
  for (const Sibling& sibling : object.siblings) {
    put_dot(sibling.dot);
    PutFixed64(&body, sibling.time);
    PutFixed64(&body, sibling.operation);
    PutVarint(&body, static_cast<uint64_t>(sibling.expires_at_ms));
    body.push_back(static_cast<char>(static_cast<int>(sibling.kind) | (sibling.attempt ? 2 : 0) |
                                     (sibling.replaces.empty() ? 0 : 4)));
    PutBytes(&body, sibling.bytes);
    if (sibling.attempt != 0) body.push_back(static_cast<char>(sibling.attempt));
    if (!sibling.replaces.empty()) PutVarint(&body, sibling.replaces.size());
    for (const Replaced& replaced : sibling.replaces) {
      PutFixed64(&body, replaced.operation);
      body.push_back(static_cast<char>(replaced.attempt));
    }
  }
  return SealedRecord(body);
}

inline constexpr Actor kWriter{5, 6};
inline constexpr uint64_t kWrittenAt = 1000;

inline FirstObject FirstValue(std::string_view value) {
  const Sibling sibling{.dot = {kWriter, 1}, .time = kWrittenAt, .operation = 9, .bytes = value};
  return {{{kWriter, 1}}, {}, {sibling}};
}

}  // namespace cartwheel::legacy
