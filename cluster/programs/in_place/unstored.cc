#include "cluster/programs/in_place/unstored.h"

#include <algorithm>

#include "base/check.h"
#include "storage/collection/edit.h"

namespace cartwheel {

void Unstored::Write::Reset() {
  after = 0;
  if (!object.context.empty() || !object.siblings.empty() || object.elements) object = {};
  journal.Reset(false, false);
}

void Unstored::NoteBase(const KeyRef& key, uint64_t hash, const CausalContext& context) {
  room_.clear();
  if (const auto seen = seen_.find(key.position); seen != seen_.end()) {
    seen->second.Join(context);
    EncodeContext(seen->second, &room_);
  } else {
    EncodeContext(context, &room_);
  }
  places_.push_back(key.position);
  Writer out(&bases_);
  BaseOfKey{key.db, key.bytes, hash, room_}.Write(&out);
}

void Unstored::NoteBase(const KeyRef& key, uint64_t hash, const Cell& cell) {
  if (!context_.AssignVector(cell.actors())) context_.Clear();
  NoteBase(key, hash, context_);
}

OwnWrite* Unstored::AddWrite(const KeyRef& key, uint64_t before) {
  Write& write = writes_.Add();
  write.before = before;
  write.position = key.position;
  write.db = key.db;
  write.begin = bytes_.size();
  write.key_bytes = key.bytes.size();
  bytes_.append(key.bytes);
  return &write;
}

KeyRef Unstored::KeyOf(size_t write) const {
  const Write& one = writes_[write];
  return {one.position, one.db, std::string_view(bytes_).substr(one.begin, one.key_bytes)};
}

std::string_view Unstored::EncodedOf(size_t write) const {
  const size_t begin = writes_[write].begin + writes_[write].key_bytes;
  const size_t end = write + 1 < writes_.size() ? writes_[write + 1].begin : bytes_.size();
  return std::string_view(bytes_).substr(begin, end - begin);
}

Object Unstored::DeltaOf(size_t write) const {
  const std::string_view encoded = EncodedOf(write);
  if (encoded.empty()) return writes_[write].object;
  if (Edit edit; IsEdit(encoded) && edit.Decode(encoded)) return edit.Delta();
  Object cell;
  CHECK(DecodeIntactObject(encoded, &cell));
  return cell;
}

Result<uint64_t> Unstored::Store(NodeContext* context, const Now& now) {
  Result<uint64_t> after = 0;
  for (size_t i = 0; i < writes_.size(); ++i) {
    const Result<uint64_t> stored =
        context->local_writes.StoreOwn(KeyOf(i), EncodedOf(i), &writes_[i], now);
    if (after)
      after = stored.transform([&](uint64_t sequence) { return std::max(*after, sequence); });
  }
  writes_.Clear();
  return after;
}

void Unstored::Discard() {
  constexpr size_t kKeptBytes = 16 << 10;
  places_.clear();
  writes_.Clear();
  for (std::string* const buffer : {&bases_, &bytes_}) {
    buffer->clear();
    if (buffer->capacity() > kKeptBytes) buffer->shrink_to_fit();
  }
  if (places_.capacity() * sizeof(Position) > kKeptBytes) places_.shrink_to_fit();
}

void Unstored::Clear() {
  Discard();
  seen_.clear();
}

}  // namespace cartwheel
