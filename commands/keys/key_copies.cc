// Commands that move or copy a key: RENAME, RENAMENX, COPY, MOVE. They copy all live versions of a
// string (storage/sibling_copy.h). For an element, they copy only the version that commands show.
#include <string>
#include <utility>

#include "base/decimal.h"
#include "base/text.h"
#include "commands/bloom/whole.h"
#include "commands/collections/listed_order.h"
#include "commands/execution.h"
#include "commands/json/whole.h"
#include "commands/key_options.h"
#include "commands/programs.h"
#include "commands/siblings/dyn_programs.h"
#include "commands/siblings/sibling_host.h"
#include "commands/streams/stream_copy.h"
#include "storage/sibling_copy.h"

namespace cartwheel {
namespace {

constexpr std::string_view kSameObject = "ERR source and destination objects are the same";

// Such a database keeps one value of a string.
bool EntersStrict(Execution& x, const KeyName& to) {
  const SiblingHost* const host = x.settings().siblings;
  return to.db != x.db() && host != nullptr && x.Affords(0) && host->IsStrict(to.db);
}

// A hash must keep its order, and a stream's groups must not name events of the source. A document
// becomes one text, and a filter joins the bits of all sides.
void CopyContents(Execution& x, const KeyName& from, const KeyName& to) {
  const KeyType type = x.Peek(from);
  const auto kind = static_cast<ElementKind>(type);
  if (type == KeyType::kString && EntersStrict(x, to)) {
    const auto value = x.Get(from);
    if (value && x.AffordsCopy(value->bytes.size()))
      x.Put(to, Bytes(value->bytes), value->expires_at_ms);
    return;
  }
  if (type != KeyType::kHash && type != KeyType::kStream && !IsRooted(kind))
    return x.CopyKey(from, to);
  Collection& source = x.Read(from, kind);
  if (!x.Affords(source.Count() * kWriteElementWork)) return;
  std::string text;
  if (type == KeyType::kJson) AppendWholeJson(&source, x.meter(), &text);
  Collection& copy = x.Renew(to, source.kind());
  if (type == KeyType::kStream) {
    CopyStream(&source, &copy);
  } else if (type == KeyType::kBloom) {
    CopyBloom(&source, &copy);
  } else if (type == KeyType::kJson) {
    PutWholeJson(text, &copy);
  } else {
    VisitListed(x, source, [&](Collection::Cursor& at) {
      copy.Put(at.name(), at.value(), x.KeptExpiry(to, at.deadline_ms()));
    });
  }
  if (source.expires_at_ms() != 0) copy.SetExpiry(x.KeptExpiry(to, source.expires_at_ms()));
}

// Takes the source's versions to the destination and deletes the source.
void Carry(Execution& x, const KeyName& from, const KeyName& to, std::string_view left,
           std::string_view arrived) {
  CopyContents(x, from, to);
  x.Remove(from);
  x.Note(kNotifyGeneric, left, from);
  x.Note(kNotifyGeneric, arrived, to);
}

void Rename(Execution& x) {
  if (!x.Exists(x.Key(1))) return x.Error("ERR no such key");
  if (x.word(1) != x.word(2)) Carry(x, x.Key(1), x.Key(2), "rename_from", "rename_to");
  x.reply().Ok();
}

void RenameNx(Execution& x) {
  if (!x.Exists(x.Key(1))) return x.Error("ERR no such key");
  if (x.word(1) == x.word(2) || x.Exists(x.Key(2))) return x.reply().Integer(0);
  Carry(x, x.Key(1), x.Key(2), "rename_from", "rename_to");
  x.reply().Integer(1);
}

void Move(Execution& x) {
  const auto db = ParseDatabase(x.word(2), x.settings().databases);
  if (!db) return x.Error(db.error().message);
  if (*db == x.db()) return x.Error(kSameObject);
  const KeyName to(*db, x.word(1));
  if (!x.Exists(x.Key(1)) || x.Exists(to)) return x.reply().Integer(0);
  if (EntersStrict(x, to) && x.HidesValue(x.Key(1))) return x.Error(SiblingsStayBehind(x.word(1)));
  Carry(x, x.Key(1), to, "move_from", "move_to");
  x.reply().Integer(1);
}

// COPY source destination [DB db] [REPLACE]
void Copy(Execution& x) {
  KeyName to = x.Key(2);
  bool replace = false;
  for (size_t index = 3; index < x.word_count(); ++index) {
    if (EqualsIgnoreCase(x.word(index), "REPLACE")) {
      replace = true;
    } else if (EqualsIgnoreCase(x.word(index), "DB") && index + 1 < x.word_count()) {
      const auto given = ParseDatabase(x.word(++index), x.settings().databases);
      if (!given) return x.Error(given.error().message);
      to.db = *given;
    } else {
      return x.Error("ERR syntax error");
    }
  }
  if (to == x.Key(1)) return x.Error(kSameObject);
  if (!x.Exists(x.Key(1)) || (!replace && x.Exists(to))) return x.reply().Integer(0);
  CopyContents(x, x.Key(1), to);
  x.Note(kNotifyGeneric, "copy_to", to);
  x.reply().Integer(1);
}

// Refused: a key's place on the ring depends on its database, so a swap would move every key.
void SwapDb(Execution& x) {
  uint32_t databases[2] = {};
  const char* const names[] = {"first", "second"};
  for (size_t i = 0; i < 2; ++i) {
    const auto number = ParseInteger(x.word(i + 1));
    if (!number || *number < INT32_MIN || *number > INT32_MAX) {
      return x.Error(std::string("ERR invalid ") + names[i] + " DB index");
    }
  }
  for (size_t i = 0; i < 2; ++i) {
    const auto db = ParseDatabase(x.word(i + 1), x.settings().databases);
    if (!db) return x.Error(db.error().message);
    databases[i] = *db;
  }
  if (databases[0] == databases[1]) return x.reply().Ok();
  x.Error("ERR SWAPDB is not supported: a key's place on the ring follows from its database");
}

constexpr KeyRange SecondKey(uint32_t flags) { return {2, 2, 1, flags}; }

constexpr CommandRow kKeyCopyPrograms[] = {
    // The other database's key is not among the arguments.
    {"copy", -3, kValueWrite | kAllKeys,
     KeyRanges(OneKey(kReadsKey), SecondKey(kKeyOverwrite | kKeyUpdate)), Copy, "6.2.0",
     "Copies every version of a key.", "source destination [DB destination-db] [REPLACE]"},
    {"move", 3, kFastWrite | kAllKeys, OneKey(kChangesKey), Move, "1.0.0",
     "Moves every version of a key to another database.", "key db"},
    {"rename", 3, kWrite,
     KeyRanges(OneKey(kKeyReadWrite | kKeyAccess | kKeyDelete),
               SecondKey(kKeyOverwrite | kKeyUpdate)),
     Rename, "1.0.0", "Gives every version of a key another name.", "key newkey"},
    {"renamenx", 3, kFastWrite,
     KeyRanges(OneKey(kKeyReadWrite | kKeyAccess | kKeyDelete),
               SecondKey(kKeyOverwrite | kKeyInsert)),
     RenameNx, "1.0.0", "Gives every version of a key another name, if that name is free.",
     "key newkey"},
    {"swapdb", 3, kFastWrite | kDangerous, kNoKeys, SwapDb, "4.0.0",
     "Refuses to exchange two databases.", "index1 index2",
     "an error for two different databases, because a key's slot depends on its database"},
};

}  // namespace

CommandFamily KeyCopyPrograms() { return {"generic", kKeyCopyPrograms}; }

}  // namespace cartwheel
