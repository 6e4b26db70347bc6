#include "cluster/strict/copy/writes.h"

#include "cluster/messages/written.h"
#include "cluster/programs/shared/round.h"
#include "storage/collection/edit.h"
#include "storage/collection/patch.h"

namespace cartwheel::strict {

namespace {

constexpr std::string_view kDeltaMagic = "\xff\xff\xff\xff\x7c";

// Returns the hash that the record should have, unless it has it now.
std::optional<uint64_t> TryWrite(const KeyWrite& write, const Bytes& source,
                                 StrictRecords* records) {
  const KeyRef& key = write.key;
  const std::string_view form = write.form;
  const auto unless = [](bool fits, uint64_t hash) {
    return fits ? std::nullopt : std::optional(hash);
  };
  if (form.empty()) {
    records->Erase(key);
    return std::nullopt;
  }
  if (IsEdit(form)) {
    Edit edit;
    return edit.Decode(form) ? unless(records->Apply(key, edit), edit.head().after) : 0;
  }
  if (IsPatch(form)) {
    const std::optional<Patch> patch = Patch::Decode(form);
    const auto change = [&patch](Object* object) { return patch->Apply(object); };
    return patch ? unless(records->Apply(key, patch->hash(), change), patch->hash()) : 0;
  }
  if (form.starts_with(kDeltaMagic)) {
    Reader in(form.substr(kDeltaMagic.size()));
    const uint64_t hash = in.Fixed64();
    const auto change = [&](Object* object) {
      Object delta;
      return DecodeObject(in.rest(), &delta, source) && TryMergeInto(object, std::move(delta));
    };
    return unless(records->Apply(key, hash, change), hash);
  }
  if (Cell cell; cell.ReadChecked(form)) {
    records->Install(key, cell);
    return std::nullopt;
  }
  Object object;
  if (!DecodeObject(form, &object, source)) return 0;
  records->Install(key, object);
  return std::nullopt;
}

}  // namespace

std::string EncodeEvents(const KeyRef& key, const Events& events, const Object& object) {
  std::string form;
  if (NeedsWholeString(events) || Round::SendsAll(false, events.delta, object)) {
    if (RunInterruptible([&] { EncodeObject(object, &form); })) return form;
  }
  const uint64_t hash = VersionHash(key.position, object);
  if (IsChunked(events.delta) && !events.delta.elements) return EncodePatch(hash, events);
  form = kDeltaMagic;
  PutFixed64(&form, hash);
  EncodeObject(events.delta, &form);
  return form;
}

void AppendDropAt(const Position& position, std::string* writes) {
  char name[kPositionBytes];
  EncodePosition(position, name);
  AppendWritten({kMaxDatabases, {name, kPositionBytes}}, {}, writes);
}

bool ReadWrites(std::string_view bytes, const StrictRecords& records,
                std::vector<KeyWrite>* writes) {
  writes->clear();
  for (Reader in(bytes); !in.done();) {
    const uint64_t db = in.Varint();
    KeyRef key = records.Locate(in.Bytes());
    const bool lacks_name = db == kMaxDatabases && key.bytes.size() == kPositionBytes;
    if (lacks_name) key.position = DecodePosition(key.bytes.data());
    writes->push_back({key, in.Raw(in.Fixed32()), lacks_name});
    const bool is_ours = lacks_name ? key.position.slot == records.first().slot
                                    : db == key.db && MayName(db, key.bytes);
    if (!in.ok() || !is_ours) return false;
  }
  return true;
}

TurnWork WorkOf(const std::vector<KeyWrite>& writes, size_t batch_bytes) {
  constexpr size_t kSmallElementBytes = 16;
  TurnWork work{writes.size(), 0, batch_bytes};
  if (batch_bytes < kSlowBytes) return work;
  for (const KeyWrite& write : writes) {
    if (Cell cell; !cell.ReadChecked(write.form))
      work.elements += write.form.size() / kSmallElementBytes;
  }
  return work;
}

void ApplyWrite(const KeyWrite& write, const Bytes& source, const Group& group, Copy* copy) {
  const Position& position = write.key.position;
  const bool was_hole = !copy->holes().empty() && copy->holes().erase(position) > 0;
  if (write.lacks_name) {
    const auto drop = group.context()->replica.RecordAt(position);
    if (drop && drop->key.db == group.db())
      copy->records()->EraseQuietly({position, drop->key.db, drop->key.bytes});
    return;
  }
  const std::optional<uint64_t> missing = TryWrite(write, source, copy->records());
  if (!missing) {
    // The write may have met damage. That hole's hash is of the version before.
    if (!copy->holes().empty() && copy->holes().contains(position)) copy->holes()[position] = {};
    return;
  }
  if (!was_hole && !group.context()->replica.HasNews())
    ++group.context()->counters.strict_mismatches;
  copy->records()->Erase(write.key);
  copy->holes()[position] = {*missing};
}

bool DropSome(const Group& group, Copy* copy, Position* from,
              absl::FunctionRef<void(const Position&)> on_drop) {
  constexpr size_t kMostRecords = 2048;
  if (group.context()->replica.disk().HoldsBulkWork()) return true;
  StrictRecords* const records = copy->records();
  std::vector<std::string> keys;
  WalkBudget budget{kMostRecords * WalkBudget::kPassedBytes,
                    SliceTimer(group.context()->options.stopwatch)};
  const auto stop =
      records->Walk(*from, records->last(), &budget, [&keys](const Position&, ScannedRecord& met) {
        keys.emplace_back(met.Head()->key);
        return true;
      });
  for (const std::string& name : keys) {
    const KeyRef key = records->Locate(name);
    records->EraseQuietly(key);
    on_drop(key.position);
  }
  if (stop && *stop) *from = **stop;
  return !stop || stop->has_value();
}

}  // namespace cartwheel::strict
