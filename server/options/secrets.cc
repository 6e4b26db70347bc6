#include "server/options/secrets.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"

namespace cartwheel {
namespace {

// No other option has one of these in its name.
constexpr std::string_view kSecretParts[] = {"pas", "pwd", "sec", "cret", "require", "master"};

void Hide(std::span<std::string> words, size_t first) {
  for (size_t i = first; i < words.size(); ++i) words[i] = kRedacted;
}

void HideMigrateSecrets(std::span<std::string> words) {
  for (size_t i = 6; i < words.size(); ++i) {
    Hide(words.first(std::min(words.size(), i + 1 + SecretsAfter(words[i]))), i + 1);
  }
}

}  // namespace

bool IsSecretOption(std::string_view name) {
  const std::string lower = LowerCase(name);
  // A `user` line has passwords among its rules.
  return lower == "user" ||
         std::any_of(std::begin(kSecretParts), std::end(kSecretParts),
                     [&](std::string_view part) { return lower.find(part) != std::string::npos; });
}

bool IsHiddenOption(std::string_view name) {
  return IsSecretOption(name) && !EqualsIgnoreCase(name, "requirepass");
}

std::string ShownValue(std::string_view name, std::span<const std::string> words) {
  // A misspelt `user` line still has its passwords.
  const bool has_password =
      std::ranges::any_of(words, [](const auto& word) { return word.find('>') != word.npos; });
  if (has_password || (!words.empty() && IsSecretOption(name))) return std::string(kRedacted);
  return fmt::format("{}", fmt::join(words, " "));
}

void HideSecrets(const CommandRow& command, std::span<std::string> words) {
  if (command.name == "auth") return Hide(words, 1);
  if (command.name == "acl|setuser") return Hide(words, 2);
  if (command.name == "acl|dryrun") return Hide(words, 4);  // of any command, also AUTH
  if (command.name == "hello") {
    const auto auth = std::find_if(words.begin(), words.end(), [](std::string_view word) {
      return EqualsIgnoreCase(word, "AUTH");
    });
    return Hide(words, static_cast<size_t>(auth - words.begin()) + 1);
  }
  if (command.name == "migrate") return HideMigrateSecrets(words);
  if (command.name != "config|set") return;
  // Check every word, in case the pairs are out of step.
  for (size_t i = words.size() - 1; i > 2; --i) {
    if (IsSecretOption(words[i - 1])) words[i] = kRedacted;
  }
}

}  // namespace cartwheel
