#include "server/options/acl_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <vector>

#include "base/text.h"
#include "server/options/config_file.h"
#include "server/options/config_text.h"

namespace cartwheel {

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

Result<UserRules> ParseAclFile(std::string_view text, std::string_view path, bool all_channels) {
  constexpr size_t kMostErrorBytes = 2000;
  if (const Result<void> is_text = CheckIsText(text); !is_text) {
    return Error(ErrorCode::kInvalid, fmt::format("{}: {}", path, is_text.error().message));
  }
  UserRules users;
  std::string errors;
  size_t number = 0;
  for (const std::string_view line : LinesOf(text)) {
    ++number;
    const std::vector<std::string_view> words = SplitAt(line, " \t\r");
    if (errors.size() >= kMostErrorBytes) break;
    if (words.empty() || words[0].starts_with('#')) continue;
    std::string error = words[0] == "user" && words.size() > 1
                            ? AddUser(std::span(words).subspan(1), all_channels, &users)
                            : "it should start with user keyword followed by the username";
    if (!error.empty() && line.find(kNoBreakSpace) != std::string_view::npos) {
      error += "; the line has a no-break space (U+00A0)";
    }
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
