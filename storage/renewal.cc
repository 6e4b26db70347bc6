#include "storage/renewal.h"

#include "base/coding.h"
#include "storage/cell.h"

namespace cartwheel {

std::string_view RenewableValue(std::string_view object) {
  Cell cell;
  if (!cell.Skim(object) || cell.value().size() < kLeastRenewedBytes) return {};
  // A counter may follow its value.
  return cell.value().end() == object.end() ? cell.value() : std::string_view();
}

std::optional<Renewal> Renewal::Of(std::string_view whole, uint64_t hash, std::string_view parent) {
  const std::string_view value = RenewableValue(parent);
  if (value.empty() || !whole.ends_with(value)) return std::nullopt;
  return Renewal{hash, value.size(), whole.substr(0, whole.size() - value.size())};
}

std::optional<Renewal> Renewal::Decode(std::string_view bytes) {
  if (!IsRenewal(bytes)) return std::nullopt;
  Reader in(bytes.substr(kRenewalMagic.size()));
  const Renewal renewal{in.Fixed64(), in.Varint(), in.rest()};
  return in.ok() ? std::optional(renewal) : std::nullopt;
}

void Renewal::Encode(std::string* out) const {
  Writer writer(out);
  writer.Raw(kRenewalMagic);
  writer.Fixed64(parent);
  writer.Varint(value_bytes);
  writer.Raw(front);
}

// A version keeps its hash when its expired value is emptied.
bool Renewal::Restore(uint64_t hash, std::string_view object, std::string* out) const {
  const std::string_view value = hash == parent ? RenewableValue(object) : std::string_view();
  if (value.empty() || value.size() != value_bytes) return false;
  out->append(front).append(value);
  return true;
}

}  // namespace cartwheel
