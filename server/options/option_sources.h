// OptionSources remembers which line has set each option. A recipe is an included file whose first
// line is `#!recipe`. It gives defaults: the user's own lines and flags win, wherever they stand.
// Any other included file counts in its place, as in Redis.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/options/options.h"

namespace cartwheel {

// Both results name a line, such as "redis.conf:7", or say "a flag".
class OptionSources {
 public:
  // Around the lines of an included file with this text.
  void Enter(std::string_view text);
  void Leave() { are_recipes_.pop_back(); }

  // The user's line that keeps the present one from counting, if that belongs to a recipe.
  std::optional<std::string> Overruling(const OptionRow& row) const;
  // The present line has set the option. `place` is "redis.conf:7: ", or empty for a flag. Returns
  // the replaced line if it stands in a less deeply included file, where its writer may trust it.
  std::optional<std::string> Set(const OptionRow& row, std::string_view place);

 private:
  struct Source {
    std::string line;
    size_t depth = 0;
  };

  bool is_in_recipe() const { return !are_recipes_.empty() && are_recipes_.back(); }

  std::vector<bool> are_recipes_;           // for each open included file
  std::map<std::string_view, Source> own_;  // by option; no lines of recipes
};

}  // namespace cartwheel
