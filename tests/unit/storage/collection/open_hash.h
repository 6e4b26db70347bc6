// OpenHash changes a hash in an engine, as a replica does. It uses the open record if there is one.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "storage/collection/collection.h"
#include "storage/engine.h"
#include "tests/unit/storage/records.h"

namespace cartwheel {

class OpenHash {
 public:
  // Begins with the hash that the engine holds, if any.
  OpenHash(StorageEngine* engine, std::string_view key)
      : engine_(engine), position_(TestPosition(key)) {
    record_.key = key;
    if (const OpenRecord* const open = engine->FindOpen(position_)) {
      record_ = *open;
    } else if (const auto found = engine->Get(position_); found && found->has_value()) {
      if (auto stored = DecodeOpenRecord((*found)->image)) {
        record_ = *stored;
        engine->KeepOpen(position_, *std::move(stored));
      }
    }
  }

  const OpenRecord& record() const { return record_; }
  size_t Count() { return Collection(ElementKind::kHash, {}, &record_.object).Count(); }

  // `version` must be above all earlier ones. An empty value removes the field, unless it is the
  // last one.
  void Change(uint64_t version, std::string_view field, std::string_view value) {
    const CausalContext& context = record_.object.context;
    const Actor actor{1 + version % 3, context.empty() ? version : context.vector()[0].actor.birth};
    Events events{.next = {actor, context.HighestCounter(actor) + 1}, .time = version << 16};
    Collection hash(ElementKind::kHash, {}, &record_.object, &events);
    if (!value.empty() || hash.Count() < 2 || !hash.Remove(field)) hash.Put(field, value);
    record_.version_hash = VersionHash(position_, record_.object);
    record_.mark = version;
  }
  // Returns whether the engine took it as a change.
  bool Store() {
    if (engine_->PutOpen(position_, OpenRecord(record_))) return true;
    engine_->Put(position_, record_.Encode());
    return false;
  }

 private:
  StorageEngine* const engine_;
  const Position position_;
  OpenRecord record_;
};

}  // namespace cartwheel
