// Secrets: what no log, no error and no list of options may show.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "server/execution/command_table.h"

namespace cartwheel {

// Writes "(redacted)" over the passwords among a command's words.
void HideSecrets(const CommandRow& command, std::span<std::string> words);

// True when the option's value is a password, or when the name may be a mistyped one of those.
bool IsSecretOption(std::string_view name);
// True when not even CONFIG GET shows it. It does show requirepass, as in Redis.
bool IsHiddenOption(std::string_view name);

// An option's value for an error.
std::string ShownValue(std::string_view name, std::span<const std::string> words);

}  // namespace cartwheel
