#include "server/options/option_sources.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "server/options/config_text.h"

namespace cartwheel {
namespace {

// An option may have several names, and those share their printer.
std::string_view FirstNameOf(const OptionRow& row) {
  const auto first = std::ranges::find(OptionTable(), row.print, &OptionRow::print);
  return first != OptionTable().end() ? first->name : row.name;
}

bool LinesAddUp(std::string_view name) {
  return name == "seeds" || name == "user" || name == "client-output-buffer-limit";
}

}  // namespace

void OptionSources::Enter(std::string_view text) {
  const std::vector<std::string_view> lines = LinesOf(text);
  const bool is_marked = !lines.empty() && SplitAt(lines.front(), " \t\r") ==
                                               std::vector<std::string_view>{"#!recipe"};
  are_recipes_.push_back(is_marked || is_in_recipe());
}

std::optional<std::string> OptionSources::Overruling(const OptionRow& row) const {
  if (!is_in_recipe()) return std::nullopt;
  const auto own = own_.find(FirstNameOf(row));
  return own != own_.end() ? std::optional(own->second.line) : std::nullopt;
}

std::optional<std::string> OptionSources::Set(const OptionRow& row, std::string_view place) {
  if (is_in_recipe() || LinesAddUp(row.name)) return std::nullopt;
  const size_t depth = are_recipes_.size();
  const std::string line(place.empty() ? "a flag" : place.substr(0, place.size() - 2));
  const Source replaced = std::exchange(own_[FirstNameOf(row)], {line, depth});
  if (replaced.line.empty() || replaced.depth >= depth) return std::nullopt;
  return replaced.line;
}

}  // namespace cartwheel
