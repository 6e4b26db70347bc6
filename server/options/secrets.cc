#include "server/options/secrets.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/text.h"

namespace cartwheel {
namespace {

// No other option has one of these in its name.
constexpr std::string_view kSecretParts[] = {"pas", "pwd", "sec", "cret", "require", "master"};

void Hide(std::span<std::string> words, size_t first) {
  for (size_t i = first; i < words.size(); ++i) words[i] = kRedacted;
}

// The search begins behind the key, in case a number is missing.
void HideMigrateSecrets(std::span<std::string> words) {
  for (size_t i = 4; i < words.size(); ++i) {
    Hide(words.first(std::min(words.size(), i + 1 + SecretsAfter(words[i]))), i + 1);
  }
}

// Only the version and SETNAME stay. Other words may be a login that lacks its AUTH.
void HideHelloSecrets(std::span<std::string> words) {
  const auto is = [words](size_t i, std::string_view option) {
    return i < words.size() && EqualsIgnoreCase(words[i], option);
  };
  size_t i = words.size() > 1 && ParseInteger(words[1]) ? 2 : 1;
  while (is(i, "SETNAME") && !is(i + 1, "AUTH")) i += 2;
  if (is(i, "SETNAME")) ++i;
  Hide(words, is(i, "AUTH") ? i + 1 : i);
}

// The pairs may be out of step, as when two secrets lack their quotes. So all later words go.
void HideConfigSecrets(std::span<std::string> words) {
  for (size_t i = 2; i < words.size(); ++i) {
    if (!IsSecretOption(words[i])) continue;
    const size_t end = words[i].find_first_of("=: ");
    if (end != std::string::npos) words[i].erase(end + 1).append(kRedacted);
    return Hide(words, i + 1);
  }
}

void HideSecretsOf(std::string_view name, std::span<std::string> words) {
  if (name == "auth") return Hide(words, 1);
  if (name == "acl|setuser") return Hide(words, 2);
  if (name == "acl|dryrun") return Hide(words, 4);  // of any command, also AUTH
  if (name == "hello") return HideHelloSecrets(words);
  if (name == "migrate") return HideMigrateSecrets(words);
  if (name == "config|set") HideConfigSecrets(words);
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

// As in Redis, a flag and its value may be one argument. A command's new name is a secret, too.
std::vector<std::string> WithoutSecretFlags(std::span<const std::string> arguments) {
  std::vector<std::string> shown;
  bool hides = false;
  for (const std::string& word : arguments) {
    if (!word.starts_with("--")) {
      shown.push_back(hides && !word.empty() ? "*" : word);
      continue;
    }
    const std::string flag = word.substr(0, word.find_first_of(" \t="));
    const std::string_view name = std::string_view(flag).substr(2);
    hides = IsSecretOption(name) || EqualsIgnoreCase(name, "rename-command");
    shown.push_back(hides && flag != word ? flag + " *" : word);
  }
  return shown;
}

std::string ShownValue(std::string_view name, std::span<const std::string> words) {
  // A misspelt `user` line still has its passwords.
  const bool has_password =
      std::ranges::any_of(words, [](const auto& word) { return word.find('>') != word.npos; });
  if (has_password || (!words.empty() && IsSecretOption(name))) return std::string(kRedacted);
  return fmt::format("{}", fmt::join(words, " "));
}

void HideSecrets(const CommandRow& command, std::span<std::string> words) {
  if (!command.name.starts_with("command|getkeys")) return HideSecretsOf(command.name, words);
  // These carry another command.
  if (words.size() < 4) return;
  const std::string name = LowerCase(words[2]);
  HideSecretsOf(name, words.subspan(2));
  HideSecretsOf(name + "|" + LowerCase(words[3]), words.subspan(2));
}

}  // namespace cartwheel
