#include "cluster/shared/tool_watch.h"

#include <algorithm>

#include "base/coding.h"

namespace cartwheel {

void ToolWatch::Hear(const Import& import, int64_t wall_ms) {
  const auto& imports = known_->state->imports;
  std::erase_if(heard_ms_, [&](const auto& entry) {
    return std::ranges::find(imports, entry.first, &Import::id) == imports.end();
  });
  heard_ms_[import.id] = std::max(HeardAt(import), wall_ms);
}

int64_t ToolWatch::HeardAt(const Import& import) const {
  const auto found = heard_ms_.find(import.id);
  return std::max(import.changed_ms, found == heard_ms_.end() ? 0 : found->second);
}

void ToolWatch::NoteBackup(int64_t wall_ms) { backup_ms_ = std::max(backup_ms_, wall_ms); }

int64_t ToolWatch::BackupAt() const {
  return known_->state == nullptr ? 0 : std::max(backup_ms_, known_->state->backup_ms);
}

void ToolWatch::AddTo(Ping* ping) const {
  if (known_->state == nullptr) return;
  ping->backup_ms = static_cast<uint64_t>(backup_ms_);
  for (const Import& import : known_->state->imports) {
    PutVarint(&ping->imports, import.id);
    PutVarint(&ping->imports, static_cast<uint64_t>(HeardAt(import)));
  }
}

void ToolWatch::OnPing(const Ping& ping, int64_t wall_ms) {
  if (known_->state == nullptr) return;
  const auto now_ms = static_cast<uint64_t>(wall_ms);
  if (ping.backup_ms <= now_ms) NoteBackup(static_cast<int64_t>(ping.backup_ms));
  const auto& imports = known_->state->imports;
  for (Reader in(ping.imports); in.ok() && !in.done();) {
    const auto import = std::ranges::find(imports, in.Varint(), &Import::id);
    const uint64_t heard_ms = in.Varint();
    if (import == imports.end() || heard_ms > now_ms) continue;
    int64_t& known_ms = heard_ms_[import->id];
    known_ms = std::max(known_ms, static_cast<int64_t>(heard_ms));
  }
}

}  // namespace cartwheel
