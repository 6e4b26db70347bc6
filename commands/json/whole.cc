#include "commands/json/whole.h"

#include <utility>

#include "commands/json/document/changes.h"

namespace cartwheel {

void AppendWholeJson(Collection* elements, WorkMeter* meter, std::string* out) {
  JsonBudget budget(meter);
  budget.AllowAll();
  JsonDocument document(elements, &budget);
  if (const auto root = document.Root()) document.Print(*root, out);
}

std::expected<std::string, std::string> CompactJson(std::string_view text, WorkMeter* meter) {
  auto compact = ParseJson(text, meter);
  if (!compact) return std::unexpected(std::move(compact.error()));
  return std::move(compact->json);
}

void PutWholeJson(std::string_view compact, Collection* empty) {
  PutJsonText(kRootName, compact, empty, nullptr);
}

}  // namespace cartwheel
