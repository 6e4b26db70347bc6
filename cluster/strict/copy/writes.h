// The writes of a batch. They have the frame of WritesRequest::writes, and one of these forms:
//
//   nothing      the record goes
//   object       it replaces the record
//   edit, patch  storage/collection/edit.h, storage/collection/patch.h
//   delta := 0xff 0xff 0xff 0xff 0x7c hash:fixed64 object
//
// The last three change the record, and name the hash of the result. If a follower gets another
// hash, its record becomes a hole.
#pragma once

#include <string>
#include <vector>

#include "cluster/links/long_turns.h"
#include "cluster/strict/copy/copy.h"

namespace cartwheel::strict {

struct KeyWrite {
  KeyRef key;
  std::string_view form;
  bool lacks_name = false;
};

// For a flush. A hole does not tell its key. Its frame has the database kMaxDatabases, and the
// position as the key.
void AppendDropAt(const Position& position, std::string* writes);

// What followers get for events that have no journal. `object` is their result.
std::string EncodeEvents(const KeyRef& key, const Events& events, const Object& object);

// Returns false if the bytes are malformed. The writes are views of them.
bool ReadWrites(std::string_view bytes, const StrictRecords& records,
                std::vector<KeyWrite>* writes);

// About the work of applying the writes of a batch with so many bytes.
TurnWork WorkOf(const std::vector<KeyWrite>& writes, size_t batch_bytes);

// Large values share `source`, if it contains them.
void ApplyWrite(const KeyWrite& write, const Bytes& source, const Group& group, Copy* copy);

// Drops some records from `*from` on, and tells `on_drop` of each. Returns false at the end.
bool DropSome(const Group& group, Copy* copy, Position* from,
              absl::FunctionRef<void(const Position&)> on_drop);

}  // namespace cartwheel::strict
