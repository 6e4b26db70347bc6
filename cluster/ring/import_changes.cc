#include "cluster/ring/import_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

namespace cartwheel {
namespace {

std::unexpected<Status> RefuseNote(std::string line) {
  return Error(ErrorCode::kInvalid, std::move(line));
}

// The import of `state` that `known` is in the state before.
Import& ImportIn(ClusterState* state, const Import& known) {
  return *std::ranges::find(state->imports, known.name, &Import::name);
}

Result<ClusterState> WithImportBegun(const ClusterState& state, const ToolNote& note,
                                     const Author& author) {
  const Import* const known = FindImport(state.imports, note.name);
  if (known == nullptr && state.imports.size() >= kMaxImports) {
    return RefuseNote(fmt::format("ERR the ring has {} imports: end one first", kMaxImports));
  }
  ClusterState next = NextState(state, author, known != nullptr ? "IMPORT goes on" : "IMPORT");
  Import& import = known != nullptr ? ImportIn(&next, *known) : next.imports.emplace_back();
  if (known == nullptr) import.id = next.epoch;
  import.name = note.name;
  import.source = note.source;
  import.owner = note.owner;
  import.changed_ms = author.wall_ms;
  return next;
}

ClusterState WithDbUsed(const ClusterState& state, const Import& known, uint32_t db,
                        const Author& author) {
  ClusterState next = NextState(state, author, fmt::format("IMPORT into database {}", db));
  Import& import = ImportIn(&next, known);
  const int64_t clock_ms = StandingClock(state.imports, db).value_or(author.wall_ms);
  import.databases.emplace(db, ImportedDb{.clock_ms = clock_ms}).first->second.is_flushed = false;
  import.changed_ms = author.wall_ms;
  return next;
}

Result<ClusterState> WithDbEmptied(const ClusterState& state, const Import& known,
                                   const ToolNote& note, uint64_t flush_time,
                                   const Author& author) {
  if (known.databases.at(note.db).is_written && !note.forces) {
    return RefuseNote(fmt::format(
        "WRITTEN other clients may have written to database {} since the import began", note.db));
  }
  ClusterState next = WithFlush(state, note.db, flush_time, author);
  ImportIn(&next, known).databases.at(note.db).is_flushed = false;
  return next;
}

ClusterState WithWriteNoted(const ClusterState& state, const ToolNote& note, const Author& author) {
  const std::string where = note.db == kAllDbs ? "" : fmt::format(" to database {}", note.db);
  ClusterState next = NextState(state, author, "IMPORT: another client writes" + where);
  for (Import& import : next.imports) {
    if (import.name == note.name) continue;
    for (auto& [db, imported] : import.databases) {
      imported.is_written = imported.is_written || note.db == kAllDbs || note.db == db;
    }
  }
  return next;
}

Result<ClusterState> WithOwnersNote(const ClusterState& state, const Import& known,
                                    const ToolNote& note, uint64_t flush_time,
                                    const Author& author) {
  if (note.kind == ToolNote::Kind::kUse) return WithDbUsed(state, known, note.db, author);
  if (note.kind == ToolNote::Kind::kEnd) {
    ClusterState next = NextState(state, author, "IMPORT ends");
    std::erase(next.imports, known);
    return next;
  }
  if (!known.databases.contains(note.db)) {
    return RefuseNote(fmt::format("ERR the import does not use database {}", note.db));
  }
  if (note.kind == ToolNote::Kind::kEmpty) {
    return WithDbEmptied(state, known, note, flush_time, author);
  }
  ClusterState next = NextState(
      state, author, fmt::format("IMPORT: absent members may write to database {}", note.db));
  ImportIn(&next, known).databases.at(note.db).is_written = true;
  return next;
}

}  // namespace

Result<const Import*> OwnedImport(const ClusterState& state, std::string_view name,
                                  std::string_view owner) {
  const Import* const import = FindImport(state.imports, name);
  if (import == nullptr) return RefuseNote("NOIMPORT the ring has no such import");
  if (!owner.empty() && import->owner != owner) {
    return RefuseNote("TAKEN another follower has taken this import over");
  }
  return import;
}

Result<ClusterState> WithToolNote(const ClusterState& state, const ToolNote& note,
                                  uint64_t flush_time, const Author& author) {
  if (note.kind == ToolNote::Kind::kBegin) return WithImportBegun(state, note, author);
  if (note.kind == ToolNote::Kind::kWritten) return WithWriteNoted(state, note, author);
  if (note.kind == ToolNote::Kind::kBackup) {
    ClusterState next = NextState(state, author, "BACKUP");
    next.backup_ms = author.wall_ms;
    return next;
  }
  return OwnedImport(state, note.name, note.owner).and_then([&](const Import* known) {
    return WithOwnersNote(state, *known, note, flush_time, author);
  });
}

bool HasToolNote(const ClusterState& state, const ToolNote& note) {
  if (note.kind == ToolNote::Kind::kWritten) {
    return !LacksNoteOfWrite(state.imports, note.name, note.db);
  }
  if (note.kind != ToolNote::Kind::kUse) return false;
  const auto import = OwnedImport(state, note.name, note.owner);
  if (!import) return false;
  const auto found = (*import)->databases.find(note.db);
  return found != (*import)->databases.end() && !found->second.is_flushed;
}

}  // namespace cartwheel
