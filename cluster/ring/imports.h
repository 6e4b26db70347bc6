// The imports that a ring knows of, as a part of its cluster state (docs/internals/imports.md).
// Plain data, with its coding. cluster/ring/import_changes.h changes it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"

namespace cartwheel {

inline constexpr size_t kMaxImports = 256;
inline constexpr size_t kMaxImportText = 512;

struct ImportedDb {
  int64_t clock_ms = 0;     // where the clock of its expiries stands; the same for all imports
  bool is_written = false;  // by another client or import, or possibly so
  bool is_flushed = false;  // by another client, since this import has last used or emptied it

  bool operator==(const ImportedDb&) const = default;
};

struct Import {
  uint64_t id = 0;  // the epoch that began it
  std::string name;
  std::string source;      // for people
  std::string owner;       // the follower that may write
  int64_t changed_ms = 0;  // by its follower
  std::map<uint32_t, ImportedDb> databases;

  bool operator==(const Import&) const = default;
};

const Import* FindImport(std::span<const Import> imports, std::string_view name);
// Nothing if the database's clock runs.
std::optional<int64_t> StandingClock(std::span<const Import> imports, uint32_t db);
std::map<uint32_t, int64_t> StandingClocks(std::span<const Import> imports);
// Whether an import must hear of a write to `db`, which may be kAllDbs. `writer` names the import
// that writes, and is empty for other clients.
bool LacksNoteOfWrite(std::span<const Import> imports, std::string_view writer, uint32_t db);

void EncodeImports(std::span<const Import> imports, std::string* out);
bool DecodeImports(Reader* in, std::vector<Import>* imports);

}  // namespace cartwheel
