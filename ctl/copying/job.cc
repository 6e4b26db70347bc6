#include "ctl/copying/job.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>

#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

constexpr uint32_t kPatienceSeconds = 60;
// A follower runs for days, and nobody may be watching it.
constexpr uint32_t kFollowerPatienceSeconds = 3600;

// Nobody sees a question in a log, and /dev/null gives no answer. A pipe or a file may give one.
bool MayAnswer(const Console& console) {
  if (isatty(STDIN_FILENO) == 1) return console.is_terminal();
  struct stat input {};
  return fstat(STDIN_FILENO, &input) == 0 && !S_ISCHR(input.st_mode);
}

}  // namespace

Result<void> RunJob(const Invocation& invocation, const Endpoint& source, Console* console,
                    const std::function<Result<void>(const ImportJob&)>& work) {
  const auto only = invocation.Number("--db");
  const auto into = invocation.Number("--into-db");
  const auto patience = invocation.Number("--patience");
  for (const auto* number : {&only, &into, &patience}) {
    if (!*number) return std::unexpected(number->error());
  }
  if (*into && !*only) return Error(ErrorCode::kInvalid, "--into-db needs --db");
  // /tmp is often in memory.
  const char* const temporary = std::getenv("TMPDIR");
  ImportJob job{.source = source,
                .master = invocation.Text("--master"),
                .choice = {*only, *into},
                .spool_directory =
                    invocation.Text("--spool-dir", temporary != nullptr ? temporary : "/var/tmp"),
                .replaces = invocation.Has("--replace"),
                .mirrors = invocation.Has("--mirror"),
                .scans = invocation.Has("--scan"),
                .skips_unknown = invocation.Has("--skip-unknown"),
                .verifies = invocation.Has("--verify"),
                .has_yes = invocation.Has("--yes"),
                .console = console};
  const bool follows = invocation.Has("--follow");
  const uint32_t seconds =
      patience->value_or(follows ? kFollowerPatienceSeconds : kPatienceSeconds);
  // Ring::Fence ends the other connections with this name.
  const std::string name = follows || invocation.Has("--detach")
                               ? FollowerName(job)
                               : fmt::format("cartwheelctl:{}@{}", getpid(), WallMs());
  Ring ring(invocation.ring, name, int64_t{1000} * seconds, console);
  UnknownKeys unknown(job.skips_unknown, console);
  Sentinels sentinels(source, job.master);
  job.sentinels = &sentinels;
  job.ring = &ring;
  job.unknown = &unknown;
  return ring.Open().and_then([&] { return work(job); }).transform([&] {
    console->result().AddList("left_indexes", unknown.indexes());
  });
}

Result<void> NeedYes(const ImportJob& job, const std::string& risk) {
  if (job.has_yes) {
    job.console->Warn(risk);
    return {};
  }
  if (MayAnswer(*job.console) && job.console->Confirm(risk + ". Go on?")) return {};
  return LacksYes(risk);
}

std::unexpected<Status> LacksYes(const std::string& risk) {
  return Error(ErrorCode::kInvalid, risk + ". --yes accepts that");
}

std::string FollowerName(const ImportJob& job) {
  std::string name = std::string(kRecordPrefix);
  if (!job.master.empty()) name += job.master + "@";
  name += job.source.Name();
  if (job.choice.only) name += fmt::format("/{}", *job.choice.only);
  if (job.choice.into) name += fmt::format(">{}", *job.choice.into);
  return name;
}

}  // namespace cartwheel::ctl
