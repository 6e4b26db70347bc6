// ImportJob: what the user wants of an import or a restore. The main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "ctl/copying/ring.h"
#include "ctl/copying/sentinels.h"
#include "ctl/copying/source.h"
#include "ctl/copying/unknown_keys.h"
#include "ctl/frame/console.h"
#include "ctl/frame/subcommand.h"

namespace cartwheel::ctl {

// FollowerName begins so. It names a follower's connections, and is the key of a held import's
// record (ctl/following/held_import.h).
inline constexpr std::string_view kRecordPrefix = "cartwheelctl:following:";

struct ImportJob {
  Endpoint source;     // as the user has named it; `sentinels` finds the servers behind it
  std::string master;  // of --master
  DatabaseChoice choice;
  std::string spool_directory;
  bool replaces = false;
  bool mirrors = false;
  bool scans = false;
  bool skips_unknown = false;
  bool verifies = false;
  bool has_yes = false;
  Sentinels* sentinels = nullptr;
  Ring* ring = nullptr;
  UnknownKeys* unknown = nullptr;
  Console* console = nullptr;
};

std::string SpoolDirectoryOf(const Invocation& invocation);
// The server of that URL, with the flags --ROLE-user and the like. A flag holds over the URL, and
// both hold over the environment.
Result<Endpoint> ServerOf(const Invocation& given, std::string_view text, std::string_view role,
                          const char* password_variable);

// Reads the arguments that these commands share, connects to the ring, and runs `work`. A file
// has no `source`, and an export has its target there. `silence_ms` is for the Ring.
Result<void> RunJob(const Invocation& invocation, const Endpoint& source, Console* console,
                    const std::function<Result<void>(const ImportJob&)>& work,
                    int64_t silence_ms = 0);

// Fails with `risk` unless the user accepts it, by --yes or by an answer.
Result<void> NeedYes(const ImportJob& job, const std::string& risk);
// The error of a risk that the user has not accepted.
std::unexpected<Status> LacksYes(const std::string& risk);

// Tells the followers of different sources and databases apart.
std::string FollowerName(const ImportJob& job);

}  // namespace cartwheel::ctl
