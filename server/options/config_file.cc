#include "server/options/config_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <utility>
#include <vector>

#include "base/text.h"
#include "protocol/inline_command.h"

namespace cartwheel {
namespace {

constexpr std::string_view kHeading = "# Written by CONFIG REWRITE";

std::string LineOf(const OptionRow& row, const Options& options) {
  const std::string value = row.print(options);
  return fmt::format("{} {}", row.name,
                     row.has_words && !value.empty() ? value : AsConfigWord(value));
}

// Returns the option that the line sets, and puts its value into `trial`. Returns nullptr for a
// comment or a blank line.
const OptionRow* OptionOf(std::string_view line, Options* trial) {
  const size_t begin = line.find_first_not_of(" \t\r");
  if (begin == std::string_view::npos || line[begin] == '#') return nullptr;
  std::string unescaped(line.substr(begin, line.find_last_not_of(" \t\r") - begin + 1));
  std::vector<std::string_view> views;
  if (!SplitInlineCommand(unescaped.data(), unescaped.size(), &views) || views.empty()) {
    return nullptr;
  }
  const std::vector<std::string> words(views.begin(), views.end());
  const OptionRow* const row = FindOption(words[0]);
  if (row != nullptr) row->parse(trial, std::span(words).subspan(1));
  return row;
}

tl::unexpected<Status> Failed() { return Error(ErrorCode::kIo, std::strerror(errno)); }

// Reads a file's text and attributes. Refuses a symbolic link: through one, the node might copy a
// file that others may not read.
Result<std::string> ReadRegular(const std::string& path, struct stat* attributes) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
  if (fd < 0 && errno == ELOOP) return Error(ErrorCode::kIo, "it is a symbolic link");
  if (fd < 0) return Failed();
  errno = EINVAL;
  const bool regular = fstat(fd, attributes) == 0 && S_ISREG(attributes->st_mode);
  std::string text(regular ? static_cast<size_t>(attributes->st_size) : 0, '\0');
  const bool whole =
      regular && read(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  const int error = errno;
  close(fd);
  errno = error;
  if (!whole) return Failed();
  return text;
}

// Writes a new file with the attributes of the old one, and renames it over the old one.
Result<void> Replace(const std::string& path, const std::string& text, const struct stat& old) {
  std::string made = path + ".XXXXXX";
  const int fd = mkostemp(made.data(), O_CLOEXEC);
  if (fd < 0) return Failed();
  const bool written = write(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size()) &&
                       fchown(fd, old.st_uid, old.st_gid) == 0 &&
                       fchmod(fd, old.st_mode & 07777) == 0 && fsync(fd) == 0;
  const int error = errno;
  close(fd);
  errno = error;
  if (written && rename(made.c_str(), path.c_str()) == 0) return {};
  const auto failed = Failed();
  unlink(made.c_str());
  return failed;
}

}  // namespace

std::string AsConfigWord(std::string_view value) {
  const auto plain = [](char c) {
    return c > ' ' && c < 0x7f && c != '"' && c != '\'' && c != '\\' && c != '#';
  };
  if (!value.empty() && std::all_of(value.begin(), value.end(), plain)) return std::string(value);
  std::string quoted;
  AppendQuoted(value, &quoted);
  return quoted;
}

Result<std::string> ReadTextFile(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return Failed();
  if (std::filesystem::is_directory(path)) return Error(ErrorCode::kIo, std::strerror(EISDIR));
  std::ostringstream text;
  text << file.rdbuf();
  // An empty file sets the fail bit of `text`, so check only `file`.
  if (file.bad()) return Failed();
  return text.str();
}

Result<void> ReplaceTextFile(const std::string& path, const std::string& text) {
  struct stat before {};
  return ReadRegular(path, &before).and_then([&](const auto&) {
    return Replace(path, text, before);
  });
}

std::string RewriteConfig(std::string_view text, const Options& options) {
  Options defaults;
  CompleteOptions(&defaults);
  std::set<std::string_view> named;
  std::string rewritten;
  while (!text.empty()) {
    const size_t length = std::min(text.find('\n'), text.size());
    const std::string_view line = text.substr(0, length);
    text.remove_prefix(std::min(length + 1, text.size()));
    Options trial;
    const OptionRow* const row = OptionOf(line, &trial);
    // If several lines set one option, the last one counts. So all of them get the current value.
    const bool kept = row == nullptr || row->print(trial) == row->print(options);
    rewritten += kept ? std::string(line) : LineOf(*row, options);
    rewritten += '\n';
    if (row != nullptr) named.insert(row->name);
  }
  bool headed = rewritten.find(kHeading) != std::string::npos;
  for (const OptionRow& row : OptionTable()) {
    if (named.contains(row.name) || !options.Given(row.name)) continue;
    if (row.print(options) == row.print(defaults)) continue;
    if (!std::exchange(headed, true)) rewritten.append(kHeading).append("\n");
    rewritten += LineOf(row, options) + "\n";
  }
  return rewritten;
}

Result<void> RewriteConfigFile(const std::string& path, const Options& options) {
  struct stat before {};
  const Result<std::string> text = ReadRegular(path, &before);
  if (!text) return tl::unexpected(text.error());
  return Replace(path, RewriteConfig(*text, options), before);
}

}  // namespace cartwheel
