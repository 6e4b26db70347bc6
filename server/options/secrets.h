// Secrets: values that must not appear in logs, errors or lists of options.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/table/command_table.h"

namespace cartwheel {

inline constexpr std::string_view kRedacted = "(redacted)";

inline constexpr std::string_view kPublishedSecret =
    "this is a sample from a README, which anybody can read: give all nodes the same random one, "
    "such as the output of `head -c 32 /dev/urandom | base64`";

// Writes kRedacted over the passwords among a command's words.
void HideSecrets(const CommandRow& command, std::span<std::string> words);

// True if the option holds a password, or if the name may be a misspelling of such an option.
bool IsSecretOption(std::string_view name);
// True when not even CONFIG GET shows its value. It does show requirepass, as in Redis.
bool IsHiddenOption(std::string_view name);

// The server's arguments for the list of processes. A `*` stands for each secret.
std::vector<std::string> WithoutSecretFlags(std::span<const std::string> arguments);

// An option's value for an error message, with secrets redacted.
std::string ShownValue(std::string_view name, std::span<const std::string> words);

}  // namespace cartwheel
