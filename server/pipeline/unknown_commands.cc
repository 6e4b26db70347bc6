#include "server/pipeline/unknown_commands.h"

#include <fmt/format.h>

#include "base/text.h"
#include "commands/execution.h"

namespace cartwheel {

std::string UnknownCommandText(std::span<const std::string_view> words) {
  std::string shown;
  for (size_t i = 1; i < words.size() && shown.size() < kShownBytes; ++i) {
    shown += fmt::format("'{}' ", Shown(words[i], kShownBytes - shown.size()));
  }
  if (EqualsIgnoreCase(words[0].substr(0, 3), "ft.") && FindCommand(words[0]) == nullptr)
    shown += "(search has only the commands of ACL CAT search)";
  return fmt::format("ERR unknown command '{}', with args beginning with: {}", Shown(words[0]),
                     shown);
}

std::string UnknownSubcommandText(const Command& container, std::string_view word) {
  return fmt::format("ERR unknown subcommand '{}'. Try {} HELP.", Shown(word),
                     UpperCase(container.name));
}

bool IsHttp(std::string_view name) {
  return EqualsIgnoreCase(name, "post") || EqualsIgnoreCase(name, "host:");
}

}  // namespace cartwheel
