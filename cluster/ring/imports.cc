#include "cluster/ring/imports.h"

#include <algorithm>
#include <utility>

#include "cluster/api/types.h"
#include "storage/due.h"

namespace cartwheel {
namespace {

constexpr uint8_t kDbIsWritten = 1;
constexpr uint8_t kDbIsFlushed = 2;

bool DecodeImportTime(Reader* in, int64_t* wall_ms) {
  const uint64_t number = in->Varint();
  *wall_ms = static_cast<int64_t>(number);
  return in->ok() && number <= static_cast<uint64_t>(kLatestDueMs);
}

bool DecodeImportedDbs(Reader* in, std::map<uint32_t, ImportedDb>* databases) {
  for (uint64_t count = in->Varint(); count > 0; --count) {
    const uint64_t db = in->Varint();
    ImportedDb imported;
    const bool in_order = databases->empty() || databases->rbegin()->first < db;
    if (!DecodeImportTime(in, &imported.clock_ms) || !in_order || db >= kSelectableDatabases) {
      return false;
    }
    const uint8_t flags = in->Byte();
    imported.is_written = (flags & kDbIsWritten) != 0;
    imported.is_flushed = (flags & kDbIsFlushed) != 0;
    databases->emplace(static_cast<uint32_t>(db), imported);
  }
  return in->ok();
}

}  // namespace

const Import* FindImport(std::span<const Import> imports, std::string_view name) {
  const auto found = std::ranges::find(imports, name, &Import::name);
  return found == imports.end() ? nullptr : &*found;
}

std::optional<int64_t> StandingClock(std::span<const Import> imports, uint32_t db) {
  for (const Import& import : imports) {
    const auto found = import.databases.find(db);
    if (found != import.databases.end()) return found->second.clock_ms;
  }
  return std::nullopt;
}

std::map<uint32_t, int64_t> StandingClocks(std::span<const Import> imports) {
  std::map<uint32_t, int64_t> clocks;
  for (const Import& import : imports) {
    for (const auto& [db, imported] : import.databases) clocks.emplace(db, imported.clock_ms);
  }
  return clocks;
}

bool LacksNoteOfWrite(std::span<const Import> imports, std::string_view writer, uint32_t db) {
  const auto is_clean = [](const auto& entry) { return !entry.second.is_written; };
  return std::ranges::any_of(imports, [&](const Import& import) {
    if (import.name == writer) return false;
    if (db == kAllDbs) return std::ranges::any_of(import.databases, is_clean);
    const auto found = import.databases.find(db);
    return found != import.databases.end() && is_clean(*found);
  });
}

void EncodeImports(std::span<const Import> imports, std::string* out) {
  PutVarint(out, imports.size());
  for (const Import& import : imports) {
    PutVarint(out, import.id);
    PutBytes(out, import.name);
    PutBytes(out, import.source);
    PutBytes(out, import.owner);
    PutVarint(out, static_cast<uint64_t>(import.changed_ms));
    PutVarint(out, import.databases.size());
    for (const auto& [db, imported] : import.databases) {
      PutVarint(out, db);
      PutVarint(out, static_cast<uint64_t>(imported.clock_ms));
      out->push_back(static_cast<char>((imported.is_written ? kDbIsWritten : 0) |
                                       (imported.is_flushed ? kDbIsFlushed : 0)));
    }
  }
}

bool DecodeImports(Reader* in, std::vector<Import>* imports) {
  uint64_t count = in->Varint();
  if (count > kMaxImports) return false;
  for (; count > 0; --count) {
    Import import;
    import.id = in->Varint();
    for (std::string* const text : {&import.name, &import.source, &import.owner}) {
      *text = in->Bytes();
      if (text->empty() || text->size() > kMaxImportText) return false;
    }
    if (FindImport(*imports, import.name) != nullptr) return false;
    if (!DecodeImportTime(in, &import.changed_ms)) return false;
    if (!DecodeImportedDbs(in, &import.databases)) return false;
    imports->push_back(std::move(import));
  }
  return in->ok();
}

}  // namespace cartwheel
