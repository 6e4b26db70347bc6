#include "commands/keys/entry_writer.h"

#include <algorithm>

#include "base/coding.h"
#include "base/decimal.h"
#include "commands/keys/module_dumps.h"
#include "storage/collection/chunks.h"
#include "storage/shown.h"
#include "values/rdb/index_alias.h"

namespace cartwheel {
namespace {

constexpr size_t kEntryPieceBytes = 64 << 10;

}  // namespace

void EntryWriter::WriteKey(const KeyName& key, Object* object, const View& view, SpendWork spend,
                           const std::optional<std::string>& resolved) {
  UniteSiblings(object, view);
  const KeyType type = TypeOf(*object, view);
  if (type == KeyType::kNone) return;
  if (db_ != key.db) {
    db_ = key.db;
    out_.Type(kRdbSelect);
    out_.Count(key.db);
  }
  if (type == KeyType::kString) return WriteString(key.bytes, object, view, spend, resolved);
  Collection elements(static_cast<ElementKind>(type), view, object);
  if (IsRooted(elements.kind())) {
    WorkMeter unbounded;
    WriteHead(kDumpedModule, key.bytes, elements.expires_at_ms());
    return WriteModuleOf(&elements, &unbounded, spend, &out_);
  }
  const DumpedElements dumped(*settings_, &elements, family_, spend);
  has_deadlines_ = has_deadlines_ || dumped.has_deadlines();
  WriteHead(dumped.type(), key.bytes, elements.expires_at_ms());
  dumped.Write(&out_);
}

void EntryWriter::WriteLibraries(Object* object, const View& view, SpendWork spend) {
  if (TypeOf(*object, view) != KeyType::kHash) return;
  Collection libraries(ElementKind::kHash, view, object);
  for (auto at = libraries.First(); !at.AtEnd(); at.Next()) {
    const std::string_view text = at.value();
    out_.Type(kRdbLibrary);
    out_.String(text);
    spend(WorkToDump(text.size()));
  }
}

void EntryWriter::WriteIndexes(Object* object, const View& view, SpendWork spend) {
  if (TypeOf(*object, view) != KeyType::kHash) return;
  Collection indexes(ElementKind::kHash, view, object);
  // An alias must follow its index.
  for (const bool are_aliases : {false, true}) {
    for (auto at = indexes.First(); !at.AtEnd(); at.Next()) {
      if (at.name().starts_with(kAliasFieldPrefix) != are_aliases) continue;
      const std::string_view name = at.name().substr(are_aliases ? kAliasFieldPrefix.size() : 0);
      std::string text;
      PutVarint(&text, ParseUnsigned(name.substr(0, name.find(':'))).value_or(0));
      if (are_aliases) {
        text += {kRdbAliasForm, 2};
        PutBytes(&text, name.substr(name.find(':') + 1));
        PutVarint(&text, at.value().size());
      }
      text += at.value();
      WriteNote(kRdbIndexAux, text);
      spend(WorkToDump(text.size()));
    }
  }
}

void EntryWriter::WriteNote(std::string_view name, std::string_view text) {
  out_.Type(kRdbAux);
  out_.String(name);
  out_.String(text);
}

void EntryWriter::WriteCommand(uint32_t db, const std::vector<std::string_view>& words) {
  std::string text;
  PutVarint(&text, db);
  for (const std::string_view word : words) PutBytes(&text, word);
  WriteNote(kRdbCommandAux, text);
}

void EntryWriter::WriteHead(uint8_t type, std::string_view key, int64_t expires_at_ms) {
  ++keys_;
  if (expires_at_ms != 0) {
    out_.Type(kRdbExpiryMs);
    out_.Fixed64(static_cast<uint64_t>(expires_at_ms));
  }
  out_.Type(type);
  out_.String(key);
}

void EntryWriter::WriteString(std::string_view key, Object* object, const View& view,
                              SpendWork spend, const std::optional<std::string>& resolved) {
  const Sibling& newest = *object->Newest(view);
  const auto order = InShownOrder(*object);
  for (size_t i = order.size(); i-- > 0;) {
    const Sibling& sibling = *order[i];
    if ((&sibling == &newest && !resolved) || !IsShown(*object, sibling, view)) continue;
    out_.Type(kRdbAux);
    out_.String(kRdbSiblingAux);
    out_.Count(sizeof(sibling.expires_at_ms) + sibling.bytes.size());
    out_.Fixed64(static_cast<uint64_t>(sibling.expires_at_ms));
    WriteInPieces(sibling.bytes, spend);
  }
  if (resolved) WriteNote(kRdbResolvedAux, "");
  WriteHead(kDumpedString, key, newest.expires_at_ms);
  if (resolved) {
    out_.Count(resolved->size());
    return WriteInPieces(*resolved, spend);
  }
  if (newest.chunked_bytes == 0 && newest.size() <= kEntryPieceBytes) {
    out_.String(newest.bytes);
    return spend(WorkToDump(newest.size()));
  }
  out_.Count(newest.size());
  WriteInPieces(newest.bytes, spend);
  std::string piece;
  for (size_t done = 0; done < newest.chunked_bytes; done += piece.size()) {
    piece.clear();
    const size_t count = std::min(kEntryPieceBytes, newest.chunked_bytes - done);
    ReadChunks(*object, done, count, nullptr, &piece);
    WriteInPieces(piece, spend);
  }
}

void EntryWriter::WriteInPieces(std::string_view bytes, SpendWork spend) {
  for (size_t done = 0; done < bytes.size(); done += kEntryPieceBytes) {
    const std::string_view piece = bytes.substr(done, kEntryPieceBytes);
    out_.Raw(piece);
    spend(2 * piece.size());
  }
}

}  // namespace cartwheel
