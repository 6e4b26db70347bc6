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

// /tmp is often in memory.
std::string SpoolDirectoryOf(const Invocation& invocation) {
  const char* const temporary = std::getenv("TMPDIR");
  return invocation.Text("--spool-dir", temporary != nullptr ? temporary : "/var/tmp");
}

Result<Endpoint> ServerOf(const Invocation& given, std::string_view text, std::string_view role,
                          const char* password_variable) {
  const auto flag = [role](std::string_view name) { return fmt::format("--{}-{}", role, name); };
  const auto url = ParseUrl(text);
  if (!url) return std::unexpected(url.error());
  if (url->db) {
    return Error(ErrorCode::kInvalid, role == "source"
                                          ? "the URL names a database: use --db for that"
                                          : "the URL names a database, but all are copied");
  }
  Endpoint server = url->endpoint;
  server.password_variable = password_variable;
  server.user = given.Text(flag("user"), server.user);
  const char* const from_environment = std::getenv(password_variable);
  if (server.password.value_or("").empty() && from_environment != nullptr &&
      *from_environment != '\0') {
    server.password = from_environment;
  }
  if (!server.user.empty() && !server.password && !given.Has("--detach")) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("{} needs a password: set {}", flag("user"), password_variable));
  }
  const bool has_identity = given.Has(flag("cert")) || given.Has(flag("key"));
  if (!url->wants_tls && (has_identity || given.Has(flag("cacert")))) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("the {}'s certificates need a URL with rediss://", role));
  }
  TlsFiles files = given.tls_files;
  if (has_identity) files = {{}, given.Text(flag("cert")), given.Text(flag("key"))};
  files.cacert = given.Text(flag("cacert"), given.tls_files.cacert);
  return url->wants_tls ? WithTls(server, files) : server;
}

Result<void> RunJob(const Invocation& invocation, const Endpoint& source, Console* console,
                    const std::function<Result<void>(const ImportJob&)>& work, int64_t silence_ms) {
  const auto only = invocation.Number("--db");
  const auto into = invocation.Number("--into-db");
  const auto patience = invocation.Number("--patience");
  for (const auto* number : {&only, &into, &patience}) {
    if (!*number) return std::unexpected(number->error());
  }
  if (*into && !*only) return Error(ErrorCode::kInvalid, "--into-db needs --db");
  ImportJob job{.source = source,
                .master = invocation.Text("--master"),
                .choice = {*only, *into},
                .spool_directory = SpoolDirectoryOf(invocation),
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
  const std::string name = invocation.Has("SOURCE") && (follows || invocation.Has("--detach"))
                               ? FollowerName(job)
                               : fmt::format("cartwheelctl:{}@{}", getpid(), WallMs());
  Ring ring(invocation.ring, name, int64_t{1000} * seconds, console, silence_ms);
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
