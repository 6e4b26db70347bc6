#include "migration/search_indexes.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/coding.h"
#include "base/decimal.h"
#include "base/text.h"
#include "values/rdb/index_alias.h"

namespace cartwheel {
namespace {

// As in search/definition.h.
constexpr uint8_t kTemporaryIndexForm = 3;
constexpr uint8_t kLastIndexForm = 4;

// In the earlier forms the option has no effect. Its new effect would delete the documents.
void EraseTemporary(std::vector<std::string>* words) {
  for (size_t at = 2; at + 1 < words->size();) {
    const std::string option = LowerCase((*words)[at]);
    if (option == "schema") return;
    if (option == "temporary") {
      const auto first = words->begin() + static_cast<ptrdiff_t>(at);
      words->erase(first, first + 2);
      continue;
    }
    const bool is_list = option == "prefix" || option == "stopwords";
    at += 2 + (is_list
                   ? std::min<uint64_t>(ParseUnsigned((*words)[at + 1]).value_or(0), words->size())
                   : 0);
  }
}

}  // namespace

Result<LoadCommand> IndexCommand(const RdbEntry& entry) {
  constexpr uint64_t kMostWords = 1 << 20;
  Reader in(entry.text);
  const uint64_t db = in.Varint();
  const uint8_t form = in.Byte();
  const uint64_t count = in.Varint();
  const bool is_sound = db <= INT32_MAX &&
                        ((form >= 1 && form <= kLastIndexForm) || form == kRdbAliasForm) &&
                        count > 0 && count <= kMostWords;
  LoadCommand command{LoadCommand::Role::kIndex, static_cast<uint32_t>(db), {"FT.CREATE"}};
  if (form == kRdbAliasForm) command.words[0] = "FT.ALIASADD";
  while (is_sound && in.ok() && command.words.size() <= count)
    command.words.emplace_back(in.Bytes());
  if (form < kTemporaryIndexForm) EraseTemporary(&command.words);
  if (is_sound && in.ok() && in.rest().empty()) return command;
  return Error(ErrorCode::kCorrupt,
               fmt::format("the search index at offset {} is damaged", entry.place.offset));
}

// RediSearch sends its replicas forms such as _FT.CREATE, FT._CREATEIFNX and FT._DROPIFX.
IndexChange IndexChangeOf(const OwnedCommand& words) {
  if (words.size() < 2 || !(words[0].starts_with("ft.") || words[0].starts_with("_ft.")))
    return IndexChange::kNone;
  std::string verb = words[0].substr(words[0].find('.') + 1);
  std::erase(verb, '_');
  // These name the keys that they write.
  if (verb.starts_with("sug") || verb == "add" || verb == "safeadd" || verb == "del")
    return IndexChange::kNone;
  if (verb.starts_with("create")) return IndexChange::kCreates;
  const std::string option = words.size() > 2 ? LowerCase(words[2]) : "";
  const bool deletes = verb.starts_with("dropindex")
                           ? option == "dd"
                           : verb.starts_with("drop") && !option.ends_with("keepdocs");
  return deletes ? IndexChange::kDeletesKeys : IndexChange::kSparesKeys;
}

std::string LeftIndexText(std::string_view name) {
  if (name.empty()) {
    return "left behind search indexes whose names the snapshot does not show: FT._LIST at its "
           "server has them";
  }
  std::string text = "left behind the search index ";
  AppendQuoted(Shown(name), &text);
  return text + ": send its FT.CREATE to the ring";
}

}  // namespace cartwheel
