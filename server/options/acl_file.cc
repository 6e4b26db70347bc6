#include "server/options/acl_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <vector>

#include "base/text.h"
#include "server/options/config_file.h"

namespace cartwheel {
namespace {

// `words` are a name and its rules. Returns the reason if they are wrong, else an empty string.
std::string AddUser(std::span<const std::string_view> words, bool all_channels, UserRules* users) {
  const std::string_view name = words[0];
  if (HasBlank(name)) return std::string(kBadUserName);
  if (name.starts_with('>')) return std::string(kPasswordAsName);
  if (users->contains(name)) return fmt::format("Duplicate user '{}' found", Shown(name));
  const RuleSettings settings{all_channels};
  User user(std::string(name), settings);
  if (const auto bad = user.Apply(words.subspan(1), settings, true)) {
    return fmt::format("user '{}', rule '{}': {}", Shown(name), bad->rule,
                       bad->reason.empty() ? "Unmatched parenthesis" : bad->reason);
  }
  users->emplace(name, user.Stored());
  return {};
}

}  // namespace

Result<UserRules> ParseAclFile(std::string_view text, std::string_view path, bool all_channels) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  constexpr size_t kMostErrorBytes = 2000;
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  UserRules users;
  std::string errors;
  for (size_t number = 1; !text.empty() && errors.size() < kMostErrorBytes; ++number) {
    const size_t length = std::min(text.find('\n'), text.size());
    const std::vector<std::string_view> words = SplitAt(text.substr(0, length), " \t\r");
    text.remove_prefix(std::min(length + 1, text.size()));
    if (words.empty() || words[0].starts_with('#')) continue;
    const std::string error = words[0] == "user" && words.size() > 1
                                  ? AddUser(std::span(words).subspan(1), all_channels, &users)
                                  : "it should start with user keyword followed by the username";
    if (error.empty()) continue;
    errors += fmt::format("{}{}:{}: {}", errors.empty() ? "" : ". ", path, number, error);
  }
  if (!errors.empty()) return Error(ErrorCode::kInvalid, WithoutControls(errors));
  return users;
}

Result<UserRules> ReadUsers(const Options& options) {
  if (!options.aclfile.empty()) {
    const std::string path = ResolvePath(options, options.aclfile);
    const Result<std::string> text = ReadTextFile(path);
    if (text) return ParseAclFile(*text, path, options.all_channels_by_default);
    return Error(ErrorCode::kIo, fmt::format("{}: cannot be read: {}", path, text.error().message));
  }
  UserRules users;
  for (const std::vector<std::string>& line : options.users) {
    const std::vector<std::string_view> words(line.begin(), line.end());
    const std::string error = AddUser(words, options.all_channels_by_default, &users);
    if (!error.empty()) return Error(ErrorCode::kInvalid, WithoutControls(error));
  }
  return users;
}

}  // namespace cartwheel
