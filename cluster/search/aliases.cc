#include "cluster/search/aliases.h"

#include "base/decimal.h"
#include "storage/collection/collection.h"
#include "storage/collection/interruption.h"
#include "values/rdb/index_alias.h"

namespace cartwheel::searching {

// A definition's field begins with a digit, so the catalog passes over these.
std::string FieldOfAlias(const Key& alias) {
  return std::string(kAliasFieldPrefix) + FieldOfIndex(alias.db, alias.bytes);
}

std::optional<Aliases> AliasesIn(const Turn& turn, Object* object, const Key* only) {
  Aliases found;
  const bool is_read = RunInterruptible([&] {
    Collection hash(ElementKind::kHash, turn.context->ViewOf(kLibrariesDb, turn.step.now), object);
    if (only != nullptr) {
      if (const auto index = hash.Get(FieldOfAlias(*only))) found.emplace(*only, *index);
      return;
    }
    for (auto at = hash.First(); !at.AtEnd(); at.Next()) {
      if (!at.name().starts_with(kAliasFieldPrefix)) continue;
      const std::string_view rest = at.name().substr(kAliasFieldPrefix.size());
      const size_t colon = rest.find(':');
      const auto db = static_cast<uint32_t>(ParseUnsigned(rest.substr(0, colon)).value_or(0));
      found.emplace(Key{db, std::string(rest.substr(colon + 1))}, at.value());
    }
  });
  if (!is_read) return std::nullopt;
  return found;
}

}  // namespace cartwheel::searching
