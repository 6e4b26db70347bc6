// ConfigReader: turns the lines of configuration files, and flags, into Options. It goes on after
// an error, so that one start reports all of them. Past a bound it gives up. It reads included
// files, and looks at the directory and at the machine's addresses. Its calls block.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "server/options/list_lines.h"
#include "server/options/option_sources.h"
#include "server/options/options.h"

namespace cartwheel {

class ConfigReader {
 public:
  explicit ConfigReader(Options* options) : options_(*options) {}

  // Returns false if the file cannot be read as text.
  bool ReadFile(const std::string& path);
  void ReadText(std::string_view text, std::string_view path);
  void ReadFlags(std::span<const char* const> arguments);
  // After the last directive: chooses the engine and the addresses, and checks the whole.
  void Finish();

  // The error has a line for each mistake, with its file and line.
  Result<void> Verdict() const;
  // Lines for the log: what was ignored or chosen, and why.
  const std::vector<std::string>& notes() const { return notes_; }
  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  using Words = std::span<const std::string>;
  using FileId = std::pair<uint64_t, uint64_t>;  // device and inode

  // These return the mistake, or an empty string.
  std::string ReadLine(std::string_view whole);
  std::string Apply(std::string_view spelling, Words words);
  std::string ApplyOption(const OptionRow& row, std::string_view spelling, Words words);
  std::string Include(Words words);
  std::string Rename(Words words);
  std::string AppendOnly(Words words);
  std::string Save(Words words);

  Result<void> Open(const std::string& path, bool is_included);
  void Fail(std::string_view mistake);
  void GiveUp(std::string_view mistake);
  void AddSeeds(std::vector<Address> earlier);
  void Warn(std::string_view warning);
  void WarnOfHashWord(std::string_view name, std::string_view line, std::string_view whole);
  void Ignore(std::string_view what, std::string_view why);
  void IgnoreTuning(std::string_view name);
  void ChooseEngine();
  void NoteStorage();
  void DropAbsentAddresses();
  void CheckUsers();
  void CheckFiles();

  Options& options_;
  std::string place_;                     // "redis.conf:7: ", or empty for a flag
  std::vector<FileId> open_files_;        // those that include the present one, and itself
  std::vector<std::string> user_places_;  // for each of options_.users
  std::set<FileId> seen_files_;
  ListLines list_lines_;
  OptionSources sources_;
  size_t includes_ = 0;
  size_t file_bytes_ = 0;
  bool has_met_cycle_ = false;
  bool has_given_up_ = false;
  bool has_seeds_flag_ = false;
  bool appendonly_is_last_ = false;  // no `engine` follows `appendonly yes`
  std::string save_mistake_;         // with its place; lmdb ignores it
  std::vector<std::string> errors_;
  std::vector<std::string> notes_;
  std::set<std::string> ignored_;  // the notes of Ignore, and the names in tuning_
  std::vector<std::string> warnings_;
  std::vector<std::string> tuning_;
};

}  // namespace cartwheel
