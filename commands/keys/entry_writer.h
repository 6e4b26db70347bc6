// EntryWriter: writes keys as entries of an RDB file (values/rdb/rdb_format.h), for a backup. Its
// owner may take the bytes so far whenever `spend` runs. So a large value never stands whole in
// memory twice. A cold or lost page interrupts it (storage/collection/interruption.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "commands/execution.h"
#include "commands/keys/dumped_elements.h"
#include "storage/object.h"
#include "values/rdb/dump_writer.h"
#include "values/rdb/rdb_format.h"

namespace cartwheel {

class EntryWriter {
 public:
  EntryWriter(const ProgramSettings* settings, RdbFamily family)
      : settings_(settings), family_(family) {}

  // Writes nothing if the key has no live value. The object is a copy, which this may change.
  // `resolved` takes the place of a string's newest value, which then stands among the siblings.
  void WriteKey(const KeyName& key, Object* object, const View& view, SpendWork spend,
                const std::optional<std::string>& resolved = {});
  // The object is the hash of the ring's libraries, from name to text.
  void WriteLibraries(Object* object, const View& view, SpendWork spend);
  // The object is the hash of the ring's search indexes, from "db:name" to the stored definition.
  void WriteIndexes(Object* object, const View& view, SpendWork spend);
  void WriteNote(std::string_view name, std::string_view text);
  // As kRdbCommandAux.
  void WriteCommand(uint32_t db, const std::vector<std::string_view>& words);

  std::string TakeBytes() { return out_.Take(); }
  // How many keys have begun.
  uint64_t keys() const { return keys_; }
  bool has_deadlines() const { return has_deadlines_; }

 private:
  void WriteHead(uint8_t type, std::string_view key, int64_t expires_at_ms);
  void WriteString(std::string_view key, Object* object, const View& view, SpendWork spend,
                   const std::optional<std::string>& resolved);
  void WriteInPieces(std::string_view bytes, SpendWork spend);

  const ProgramSettings* const settings_;
  const RdbFamily family_;
  DumpWriter out_;
  std::optional<uint32_t> db_;
  uint64_t keys_ = 0;
  bool has_deadlines_ = false;
};

}  // namespace cartwheel
