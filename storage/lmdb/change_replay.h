// ChangeReplay: applies the log's changes of large collections at a start
// (docs/internals/large-collections.md).
//
// A change applies only to the version that it was made from. A checkpoint that was cut short may
// have left a later version, which a later change then leads to. Damage may have left an older one.
#pragma once

#include <set>
#include <string_view>
#include <utility>

#include "storage/lmdb/layers.h"
#include "storage/lmdb/log/logged_changes.h"

namespace cartwheel {

class ChangeReplay {
 public:
  explicit ChangeReplay(Layers* layers) : layers_(layers) {}

  // `image` is that of a log record at kChangePosition.
  Result<void> Apply(std::string_view image) {
    const auto logged = DecodeLoggedChange(image);
    has_skipped_ = has_skipped_ || !logged;
    if (!logged) return {};
    const Position& position = logged->position;
    if (auto done = Open(position); !done) return done;
    behind_.insert(position);
    const OpenRecord* const open = layers_->FindOpen(position);
    if (open == nullptr) return {};
    OpenRecord next = *open;
    bool applies = false;
    if (!RunInterruptible([&] { applies = ApplyChange(logged->change, &next); })) return {};
    if (next.version_hash == VersionAfter(logged->change)) behind_.erase(position);
    if (applies) layers_->SetOpen(position, std::move(next));
    return {};
  }
  // The log has replaced or dropped the whole record.
  void NoteReplaced(const Position& position) { behind_.erase(position); }
  // Whether some record lacks the last change that the log has of it.
  bool LeftAnyBehind() const { return has_skipped_ || !behind_.empty(); }

 private:
  Result<void> Open(const Position& position) {
    layers_->EndTurn();  // bounds the open records and their pages
    if (layers_->FindOpen(position) != nullptr) return {};
    auto found = layers_->Find(position, true);
    if (found && found->has_value() && (*found)->unread) found = layers_->Find(position, false);
    if (!found) return tl::unexpected(found.error());
    if (!found->has_value() || (*found)->damaged || (*found)->is_open) return {};
    if (auto record = DecodeOpenRecord((*found)->image))
      layers_->KeepOpen(position, *std::move(record));
    return {};
  }

  Layers* const layers_;
  std::set<Position> behind_;
  bool has_skipped_ = false;
};

}  // namespace cartwheel
