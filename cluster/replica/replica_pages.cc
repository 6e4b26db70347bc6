// Replica, at the pages of its large collections (storage/collection/page_cache.h).
#include <utility>

#include "cluster/replica/replica.h"
#include "storage/collection/chunks.h"
#include "storage/collection/merge.h"
#include "storage/collection/paged_record.h"

namespace cartwheel {

void Replica::AddColdPages(const KeyRef& key, const Object& delta, std::vector<Stretch>* cold) {
  if (!delta.elements || !MayBeCold()) return;
  const OpenRecord* const open = engine_->FindOpen(key.place());
  if (open == nullptr || FileOf(*open) == nullptr) return;
  if (!delta.context.empty() && NeedsNoMerge(open->object, delta)) return;
  for (const Stretch& page : open->object.elements->ColdPagesFor(*delta.elements)) {
    cold->push_back(page);
  }
}

// Another replica would take the lost elements for removed ones: the context still has their dots.
// So a copy with holes may stay only if no other exists. A string with holes is no value at all.
bool Replica::Salvage(const KeyRef& key, Object* object) {
  if (!is_alone_ || IsHint(key.place()) || IsChunked(*object)) {
    SetAside(key.place());
    return false;
  }
  const size_t before = object->elements->size();
  object->elements = object->elements->Salvaged();
  salvages_.push_back({std::string(key.bytes), before - object->elements->size(), before});
  counters_->elements_lost += salvages_.back().lost;
  if (object->elements->empty()) object->elements = {};
  return true;
}

void Replica::MendLostPages() {
  if (page_cache_ == nullptr) return;
  for (const std::weak_ptr<PageFile>& lost : page_cache_->TakeLost()) {
    const std::shared_ptr<PageFile> file = lost.lock();
    const OpenRecord* const open = file ? engine_->FindOpen(file->position()) : nullptr;
    if (open == nullptr || FileOf(*open) != file.get()) continue;
    OpenRecord record = *open;
    const KeyRef key{file->position(), record.db, record.key};
    if (!Salvage(key, &record.object)) continue;
    Store(key, record.object, VersionHash(key.position, record.object), record.mark,
          {record.version_hash, record.sequence, 0});
  }
}

uint64_t Replica::PutUnpaged(const KeyRef& key, Object object, uint64_t hash, uint64_t mark,
                             const VersionHead& before) {
  if (!RunInterruptible([&] { object.elements->Unpage(hints_.records() != 0); })) {
    if (!Salvage(key, &object)) return engine_->sequences().applied;
    hash = VersionHash(key.position, object);
  }
  const uint64_t sequence = PutImage(key, object, hash, mark, before, {});
  // Otherwise the next command would decode the image again.
  if (object.elements && !IsHint(key.place()) && engine_->KeepsOpen(ByteSize(object))) {
    engine_->KeepOpen(key.position,
                      {hash, mark, key.db, std::string(key.bytes), std::move(object), sequence});
  }
  return sequence;
}

std::unexpected<Status> Replica::LostPage() {
  return Error(ErrorCode::kIo, "a page of this node's copy of the key is damaged");
}

}  // namespace cartwheel
