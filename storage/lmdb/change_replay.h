// ChangeReplay: applies the log's changes of collections (docs/internals/large-collections.md) and
// its renewals of strings at a start.
//
// A change applies only to the version that it was made from. A checkpoint that was cut short may
// have left a later version, which a later change then leads to. Damage may have left an older one.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "storage/lmdb/layers.h"
#include "storage/lmdb/log/logged_changes.h"

namespace cartwheel {

class ChangeReplay {
 public:
  ChangeReplay(Layers* layers, const StorageEngine* engine) : layers_(layers), engine_(engine) {}

  // `image` is that of a log record at kChangePosition.
  Result<void> Apply(std::string_view image) {
    const auto logged = DecodeLoggedChange(image);
    has_skipped_ = has_skipped_ || !logged;
    if (!logged) return {};
    const Position& position = logged->position;
    auto loaded = Load(position);
    if (!loaded) return std::unexpected(loaded.error());
    behind_.insert(position);
    if (!*loaded) return {};
    OpenRecord& next = **loaded;
    bool applies = false;
    if (!RunInterruptible([&] { applies = ApplyChange(logged->change, &next); })) return {};
    if (next.version_hash == VersionAfter(logged->change)) behind_.erase(position);
    if (!applies) return {};
    if (layers_->FindOpen(position) == nullptr)
      return layers_->Set(position, next.Encode(), DueOf(next.object), 0, {}).transform([](bool) {
      });
    layers_->SetOpen(position, std::move(next));
    return {};
  }
  // The same for one at kRenewalPosition.
  Result<void> Renew(std::string_view image) {
    const auto logged = DecodeLoggedChange(image);
    const auto renewal = logged ? Renewal::Decode(logged->change) : std::nullopt;
    has_skipped_ = has_skipped_ || !renewal;
    if (!renewal) return {};
    const Position& position = logged->position;
    layers_->EndTurn();  // bounds the expanded records
    const auto found = layers_->Find(position, true);
    if (!found) return std::unexpected(found.error());
    behind_.insert(position);
    if (!*found || (*found)->damaged || (*found)->unread) return {};
    const auto parent = ParseRecord((*found)->image);
    if (!parent) return {};
    std::string next;
    if (renewal->Restore(parent->version_hash, parent->object, &next) && RecordIntact(next)) {
      behind_.erase(position);
      return layers_->Set(position, next, DueOf(next), 0, {}).transform([](bool) {});
    }
    if (parent->version_hash == HeadOf(renewal->front).version_hash) behind_.erase(position);
    return {};
  }
  // The log has replaced or dropped the whole record.
  void NoteReplaced(const Position& position) { behind_.erase(position); }
  // Whether some record lacks the last change that the log has of it.
  bool LeftAnyBehind() const { return has_skipped_ || !behind_.empty(); }

 private:
  // Returns a copy of the position's collection, if it has an intact one. Opens a large one.
  Result<std::optional<OpenRecord>> Load(const Position& position) {
    layers_->EndTurn();  // bounds the open records and their pages
    if (const OpenRecord* const open = layers_->FindOpen(position)) return *open;
    auto found = layers_->Find(position, true);
    if (found && found->has_value() && (*found)->unread) found = layers_->Find(position, false);
    if (!found) return std::unexpected(found.error());
    if (!found->has_value() || (*found)->damaged) return std::nullopt;
    if ((*found)->is_open) return *layers_->FindOpen(position);
    std::optional<OpenRecord> record = DecodeOpenRecord((*found)->image);
    if (record && engine_->KeepsOpen((*found)->image.size()))
      layers_->KeepOpen(position, OpenRecord(*record));
    return record;
  }

  Layers* const layers_;
  const StorageEngine* const engine_;
  std::set<Position> behind_;
  bool has_skipped_ = false;
};

}  // namespace cartwheel
