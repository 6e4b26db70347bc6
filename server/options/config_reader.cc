#include "server/options/config_reader.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <glob.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/memory_budgets.h"
#include "base/text.h"
#include "io/network/hosts.h"
#include "server/options/acl_file.h"
#include "server/options/config_file.h"
#include "server/options/config_text.h"
#include "server/options/node_setup.h"
#include "server/options/option_values.h"
#include "server/options/redis_directives.h"
#include "server/options/save_points.h"
#include "server/options/secrets.h"

namespace cartwheel {
namespace {

constexpr size_t kMostShownErrors = 50;
constexpr size_t kMostConfigErrors = 1000;
// A file counts each time that it is included. So does a pattern that matches none.
constexpr size_t kMostIncludes = 20'000;
constexpr size_t kMostIncludeDepth = 100;

// The name at the beginning of `text`, without a value that follows it after '=' or ':'.
std::string_view NameIn(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return Shown(text.substr(0, text.find_first_of("=: \t\"'")));
}

std::string UnknownOption(std::string_view spelling, std::span<const std::string> words) {
  if (NameIn(spelling).size() < Shown(spelling).size()) {
    return fmt::format("option '{}': a blank stands before its value", NameIn(spelling));
  }
  const std::string_view nearest = NearestName(LowerCase(spelling));
  const bool may_be_secret =
      IsSecretOption(nearest) || nearest.ends_with("auth") || nearest == "rename-command";
  const std::string value = may_be_secret ? std::string(kRedacted) : ShownValue(spelling, words);
  return fmt::format("unknown option '{}' (value '{}'): {}", Shown(spelling), Shown(value),
                     nearest.empty() ? "remove it, or look for its name in `cartwheel --help`"
                                     : fmt::format("did you mean {}?", nearest));
}

// In the order of their names. A pattern may match nothing, but a plain name must exist.
Result<std::vector<std::string>> FilesOfPattern(const Options& options,
                                                const std::string& pattern) {
  if (pattern.find_first_of("*?[") == std::string::npos) {
    return std::vector{ResolvePath(options, pattern)};
  }
  // A folder that cannot be read may hold a guard.
  const auto stops = [](const char*, int error) { return error != ENOENT ? 1 : 0; };
  std::vector<std::string> paths;
  for (const std::string& tried :
       {pattern, (std::filesystem::path(options.dir) / pattern).string()}) {
    glob_t found{};
    const int outcome = glob(tried.c_str(), 0, stops, &found);
    if (outcome == 0) paths.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
    globfree(&found);
    if (outcome == 0) break;
    if (outcome != GLOB_NOMATCH) return Error(ErrorCode::kIo, "its folder cannot be read");
  }
  return paths;
}

}  // namespace

bool ConfigReader::ReadFile(const std::string& path) {
  const Result<void> opened = Open(path, false);
  if (!opened) Fail(fmt::format("config file '{}': {}", path, opened.error().message));
  return opened.has_value();
}

Result<void> ConfigReader::Open(const std::string& path, bool is_included) {
  struct stat attributes {};
  const bool exists = stat(path.c_str(), &attributes) == 0;
  const FileId id(attributes.st_dev, attributes.st_ino);
  if (exists && std::ranges::count(open_files_, id) > 0) {
    has_met_cycle_ = true;
    return Error(ErrorCode::kInvalid, "it includes itself");
  }
  // The config is refused already, and files that include each other have very many orders.
  if (exists && !seen_files_.insert(id).second && has_met_cycle_) return {};
  const Result<std::string> text = ReadTextFile(path);
  if (!text) return Error(ErrorCode::kIo, "cannot be read: " + text.error().message);
  file_bytes_ += text->size();
  if (file_bytes_ > kMostTextFileBytes) {
    GiveUp(fmt::format("option 'include': the config's files have more than {} MB together",
                       kMostTextFileBytes >> 20));
    return {};
  }
  if (Result<void> is_text = CheckIsText(*text); !is_text) return is_text;
  open_files_.push_back(id);
  if (is_included) sources_.Enter(*text);
  ReadText(*text, path);
  if (is_included) sources_.Leave();
  open_files_.pop_back();
  return {};
}

void ConfigReader::ReadText(std::string_view text, std::string_view path) {
  const std::string outer = place_;
  size_t number = 0;
  for (const std::string_view line : LinesOf(text)) {
    if (has_given_up_) break;
    place_ = fmt::format("{}:{}: ", path, ++number);
    Fail(ReadLine(line));
  }
  place_ = outer;
}

std::string ConfigReader::ReadLine(std::string_view whole) {
  const std::string_view line = LineWithoutComment(whole);
  if (HasStrayNoBreakSpace(line)) return std::string(kHasNoBreakSpace);
  const std::optional<std::vector<std::string>> words = WordsOfLine(line);
  if (words && words->empty()) return {};
  std::string mistake = words ? Apply(words->front(), std::span(*words).subspan(1))
                              : fmt::format("option '{}': unbalanced quotes", NameIn(line));
  if (words && mistake.empty()) {
    WarnOfHashWord(LowerCase(words->front()), line, whole);
    return mistake;
  }
  if (line.find(kNoBreakSpace) != std::string_view::npos) {
    return fmt::format("{}; {}", mistake, kHasNoBreakSpace);
  }
  // In a `user` line, '#' also begins the hash of a password.
  const bool has_comment = words && EqualsIgnoreCase(words->front(), "user")
                               ? std::ranges::count(*words, "#") > 0
                               : FindHashWord(line, 1) != std::string_view::npos;
  return has_comment ? mistake + "; a comment needs a line of its own" : mistake;
}

// The warnings never show the word, because it may be a secret.
void ConfigReader::WarnOfHashWord(std::string_view name, std::string_view line,
                                  std::string_view whole) {
  if (line.size() < whole.size()) Warn(WarningOfComment(name));
  const bool is_used = FindOptionOrAlias(name) != nullptr || name == "rename-command";
  // A `user` line has the hash of a password, and such a `save` line is ignored or refused.
  if (!is_used || name == "user" || name == "save" ||
      FindHashWord(line, 1) == std::string_view::npos)
    return;
  Warn(
      fmt::format("option '{}': the word that begins with '#' is a value, not a comment: put it "
                  "in quotes if you mean that",
                  name));
}

void ConfigReader::ReadFlags(std::span<const char* const> arguments) {
  for (size_t i = 0; i < arguments.size();) {
    const std::string_view flag = arguments[i++];
    std::vector<std::string> words;
    while (i < arguments.size() && !std::string_view(arguments[i]).starts_with("--")) {
      if (!words.empty() && std::string_view(arguments[i]) == "-p") break;
      words.emplace_back(arguments[i++]);
    }
    if (flag == "-p") {
      Fail("unexpected argument '-p': the option is --port");
    } else if (!flag.starts_with("--")) {
      Fail(fmt::format("unexpected argument '{}'", flag));
    } else if (flag.find(kNoBreakSpace) != std::string_view::npos) {
      Fail("a flag has a no-break space (U+00A0): write a plain blank");
    } else if (words.empty() && flag.find(' ') != std::string_view::npos) {
      Fail(ReadLine(flag.substr(2)));  // Redis also takes "--port 7001" as one argument
    } else {
      Fail(Apply(flag.substr(2), words));
    }
  }
}

std::string ConfigReader::Apply(std::string_view spelling, Words words) {
  const std::string name = LowerCase(spelling);
  if (name == "include") return Include(words);
  if (name == "rename-command") return Rename(words);
  if (name == "appendonly") return AppendOnly(words);
  if (name == "save") return Save(words);
  const std::optional<Treatment> treatment = TreatmentOf(name, words);
  if (!treatment) {
    const OptionRow* const row = FindOptionOrAlias(name);
    return row != nullptr ? ApplyOption(*row, spelling, words) : UnknownOption(spelling, words);
  }
  switch (treatment->kind) {
    case Treatment::Kind::kTuning: IgnoreTuning(name); break;
    case Treatment::Kind::kIgnored: Ignore(name, treatment->why); break;
    case Treatment::Kind::kRefused: return fmt::format("option '{}': {}", name, treatment->why);
  }
  return {};
}

std::string ConfigReader::ApplyOption(const OptionRow& row, std::string_view spelling,
                                      Words words) {
  if (const auto own = sources_.Overruling(row)) {
    Options recipes = options_;
    if (!SetOption(&recipes, row, spelling, words) || row.print(recipes) != row.print(options_))
      notes_.push_back(fmt::format("{}{} overrules this recipe's `{}`", place_, *own, row.name));
    return {};
  }
  std::vector<Address> seeds = row.name == "seeds" ? options_.seeds : std::vector<Address>();
  const Result<void> set = SetOption(&options_, row, spelling, words);
  if (!set) return set.error().message;
  if (const auto own = sources_.Set(row, place_)) {
    notes_.push_back(
        fmt::format("{}this included line replaces `{}` of {}", place_, row.name, *own));
  }
  if (row.name == "seeds") AddSeeds(std::move(seeds));
  if (ListLines::TakesList(row.name))
    Warn(list_lines_.Replace(row.name, row.print(options_), place_));
  if (row.name == "reset-users" && !place_.empty() && std::exchange(options_.reset_users, false)) {
    return "option 'reset-users': in a file it would act at every start: give it as a flag, once";
  }
  if (row.name == "engine") appendonly_is_last_ = false;
  user_places_.resize(options_.users.size(), place_);
  return {};
}

// The lines of files add up, and an empty one begins anew. A flag replaces them all.
void ConfigReader::AddSeeds(std::vector<Address> earlier) {
  const auto warn_of_dropped = [this](const std::vector<Address>& seeds,
                                      const std::vector<Address>& of_flag) {
    std::vector<std::string> dropped;
    for (const Address& seed : seeds) {
      if (std::ranges::count(of_flag, seed) == 0) dropped.push_back(ToString(seed));
    }
    if (dropped.empty()) return;
    Warn(WithoutControls(
        fmt::format("option 'seeds': a flag drops `seeds {}`: to keep both, write them as one list",
                    fmt::join(dropped, ","))));
  };
  if (place_.empty()) {
    has_seeds_flag_ = true;
    return warn_of_dropped(earlier, options_.seeds);
  }
  if (has_seeds_flag_) warn_of_dropped(options_.seeds, earlier);
  if (!has_seeds_flag_ && options_.seeds.empty()) return;
  for (const Address& seed : options_.seeds) {
    if (!has_seeds_flag_ && std::ranges::count(earlier, seed) == 0) earlier.push_back(seed);
  }
  if (earlier.size() > option::kMostSeeds) {
    return Fail(fmt::format("option 'seeds': the lines name more than {}", option::kMostSeeds));
  }
  options_.seeds = std::move(earlier);
}

std::string ConfigReader::Include(Words words) {
  if (words.size() != 1) return fmt::format("option 'include': {}", option::kWrongCount);
  const auto mistake = [](std::string_view path, const Status& status) {
    return fmt::format("option 'include': bad value '{}': {}", path, status.message);
  };
  const Result<std::vector<std::string>> paths = FilesOfPattern(options_, words[0]);
  if (!paths) return mistake(words[0], paths.error());
  if (paths->empty()) Ignore("include " + words[0], "no file matches");
  includes_ += std::max<size_t>(paths->size(), 1);
  if (includes_ > kMostIncludes || open_files_.size() > kMostIncludeDepth) {
    GiveUp(fmt::format("option 'include': a config may include {} files, {} deep", kMostIncludes,
                       kMostIncludeDepth));
  }
  for (const std::string& path : *paths) {
    if (has_given_up_) break;
    if (const Result<void> opened = Open(path, true); !opened) Fail(mistake(path, opened.error()));
  }
  return {};
}

std::string ConfigReader::Rename(Words words) {
  const std::string obstacle = words.size() == 2
                                   ? options_.command_names.Rename(words[0], words[1])
                                   : "it takes a command and its new name, or \"\" to remove it";
  return obstacle.empty() ? "" : "option 'rename-command': " + obstacle;
}

std::string ConfigReader::AppendOnly(Words words) {
  const std::string obstacle = option::ReadSwitch(words, &appendonly_is_last_);
  if (!obstacle.empty()) {
    return fmt::format("option 'appendonly': bad value '{}': {}", ShownValue("", words), obstacle);
  }
  options_.appendonly = appendonly_is_last_;
  if (appendonly_is_last_) sources_.Set(*FindOption("engine"), place_);
  return {};
}

std::string ConfigReader::Save(Words words) {
  if (!options_.Given("save")) options_.given.push_back("save");
  const std::string obstacle = option::AddSavePoints(&options_, words);
  if (!obstacle.empty()) {
    save_mistake_ =
        fmt::format("{}option 'save': bad value '{}': {}", place_, ShownValue("", words), obstacle);
  }
  return {};
}

void ConfigReader::Fail(std::string_view mistake) {
  if (mistake.empty() || has_given_up_) return;
  errors_.push_back(WithoutControls(place_ + std::string(mistake)));
  has_given_up_ = errors_.size() == kMostConfigErrors;
}

void ConfigReader::GiveUp(std::string_view mistake) {
  Fail(mistake);
  has_given_up_ = true;
}

void ConfigReader::Warn(std::string_view warning) {
  if (!warning.empty()) warnings_.push_back(place_ + std::string(warning));
}

void ConfigReader::Ignore(std::string_view what, std::string_view why) {
  std::string note = fmt::format("`{}` is ignored: {}", what, why);
  if (ignored_.insert(note).second) notes_.push_back(std::move(note));
}

void ConfigReader::IgnoreTuning(std::string_view name) {
  if (ignored_.emplace(name).second) tuning_.emplace_back(name);
}

void ConfigReader::Finish() {
  if (has_given_up_) return;
  ChooseEngine();
  NoteStorage();
  DropAbsentAddresses();
  CheckUsers();
  for (const std::string& contradiction : Contradictions(options_)) Fail(contradiction);
  if (!errors_.empty()) CheckFiles();
  if (tuning_.empty()) return;
  notes_.push_back(fmt::format("ignored, because they tune parts of Redis that Cartwheel lacks: {}",
                               fmt::join(tuning_, ", ")));
}

void ConfigReader::ChooseEngine() {
  if (appendonly_is_last_ &&
      std::exchange(options_.engine, EngineKind::kLmdb) != EngineKind::kLmdb) {
    Ignore("engine memory", "`appendonly yes` follows it, and asks for lmdb");
  }
  const bool evicts = options_.maxmemory_policy.evicts != Evicts::kNothing;
  if (!evicts || options_.engine == EngineKind::kMemory) return;
  const std::string policy = "maxmemory-policy " + option::PrintMaxMemoryPolicy(options_);
  if (options_.maxmemory.bytes == 0) {
    Ignore(policy, "without `maxmemory` it evicts nothing");
    options_.maxmemory_policy = {};
    return;
  }
  std::error_code error;
  std::string_view cause;
  if (std::filesystem::exists(options_.dir + "/store", error)) cause = "`dir` has an lmdb store";
  if (options_.Given("engine")) cause = "`engine` says lmdb";
  if (appendonly_is_last_) cause = "`appendonly yes` asks for lmdb";
  if (!cause.empty()) {
    Fail(
        fmt::format("option 'maxmemory-policy': bad value '{}': only the memory engine evicts, "
                    "and {}: add `engine memory` as the last line for a cache, which keeps nothing "
                    "on the disk, or "
                    "use `noeviction`",
                    option::PrintMaxMemoryPolicy(options_), cause));
    options_.maxmemory_policy = {};
    return;
  }
  options_.engine = EngineKind::kMemory;
  options_.given.push_back("engine");  // so CONFIG REWRITE keeps the choice
  notes_.push_back(fmt::format(
      "`maxmemory` with `{}` chooses `engine memory`: this node is a cache, and {}", policy,
      options_.save_points.empty() ? "starts empty after a restart"
                                   : "as a ring of one it keeps the snapshot of `save`"));
  if (!options_.Given("save") &&
      std::filesystem::exists(options_.dir + "/" + options_.dbfilename, error)) {
    Warn(
        fmt::format("unlike Redis, a cache without a `save` line does not renew {}, and starts "
                    "empty after a restart: add `save 3600 1`, or `save \"\"` if that is meant",
                    options_.dbfilename));
  }
}

void ConfigReader::NoteStorage() {
  const bool is_durable = options_.engine == EngineKind::kLmdb;
  if (!is_durable && !save_mistake_.empty()) Warn(save_mistake_ + "; that line saves nothing");
  if (is_durable && options_.Given("save")) {
    Ignore("save", "every write is stored, and only BGSAVE writes an RDB file");
    options_.save_points.clear();
  }
  if (options_.appendonly == false && is_durable) {
    Ignore("appendonly no", "every write is stored; `engine memory` makes a cache");
  }
  if (options_.appendonly == true && !is_durable) {
    Ignore("appendonly yes", "`engine memory` follows it, and keeps nothing on the disk");
  }
  if (!is_durable) return;
  for (const std::string_view name : options_.given) {
    if (name.starts_with("lazyfree-")) IgnoreTuning(name);
  }
  options_.lazy_free = {};
}

void ConfigReader::DropAbsentAddresses() {
  std::vector<std::string> present;
  for (size_t i = 0; i < options_.bind.size(); ++i) {
    const std::string& written = options_.bind_as_written[i];
    if (written.starts_with('-') && !IsOwnAddress(options_.bind[i])) {
      Ignore("bind " + written, "this machine has no such address");
    } else {
      present.push_back(options_.bind[i]);
    }
  }
  if (present.empty()) {
    return Fail(fmt::format("option 'bind': bad value '{}': this machine has none of them",
                            option::PrintBind(options_)));
  }
  options_.bind = std::move(present);
}

void ConfigReader::CheckUsers() {
  UserRules users;
  for (size_t i = 0; i < options_.users.size(); ++i) {
    const std::vector<std::string_view> words(options_.users[i].begin(), options_.users[i].end());
    const std::string obstacle = AddUser(words, options_.all_channels_by_default, &users);
    if (!obstacle.empty()) Fail(fmt::format("{}option 'user': {}", user_places_[i], obstacle));
  }
}

// The start reads these files, but a start with other mistakes does not get that far.
void ConfigReader::CheckFiles() {
  if (const auto tls = MakeTlsContexts(options_); !tls) Fail(tls.error().message);
  const std::filesystem::path log = ResolveNewPath(options_, options_.logfile);
  std::error_code error;
  if (log.has_parent_path() && !std::filesystem::is_directory(log.parent_path(), error)) {
    Fail(fmt::format("option 'logfile': bad value '{}': its folder is missing", options_.logfile));
  }
  if (options_.aclfile.empty()) return;
  if (const auto users = ReadUsers(options_); !users) {
    Fail("option 'aclfile': " + users.error().message);
  }
}

Result<void> ConfigReader::Verdict() const {
  if (errors_.empty()) return {};
  if (errors_.size() == 1) return Error(ErrorCode::kInvalid, errors_[0]);
  const auto shown = std::span(errors_).first(std::min(errors_.size(), kMostShownErrors));
  return Error(ErrorCode::kInvalid, fmt::format("the options have {}{} mistakes:\n  {}{}",
                                                has_given_up_ ? "at least " : "", errors_.size(),
                                                fmt::join(shown, "\n  "),
                                                shown.size() < errors_.size() ? "\n  ..." : ""));
}

}  // namespace cartwheel
