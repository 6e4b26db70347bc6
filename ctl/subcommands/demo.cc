// cartwheelctl demo: runs a ring on this machine, in the foreground. DIR/ring.conf has the seeds
// and a secret. Each node starts with a copy of its own, which CONFIG REWRITE may change.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>
#include <uv.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <list>
#include <map>
#include <string>
#include <vector>

#include "base/text.h"
#include "ctl/demo/demo_directory.h"
#include "ctl/demo/demo_profile.h"
#include "ctl/demo/local_node.h"
#include "ctl/frame/stop.h"
#include "ctl/members/ring_report.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

namespace fs = std::filesystem;

constexpr uint32_t kMostDemoNodes = 99;
constexpr uint32_t kMostDemoSites = 8;
constexpr uint32_t kDemoReplicas = 3;
constexpr uint32_t kBusOffset = 10000;
constexpr int64_t kLookAtDemoMs = 50;
constexpr int64_t kSlowDemoMs = 10'000;

// In ring.conf, it precedes the flags that have made a ring of several sites.
constexpr std::string_view kMadeWith = "# Made with ";

constexpr Argument kDemoArguments[] = {
    {"--nodes", "N", "how many nodes (default 3); their ports begin at -p (default 7001)"},
    {"--sites", "N", "how many sites, named a, b and so on (default 1); each has --nodes nodes"},
    {"--dir", "DIR", "where data and logs stay (default ./cartwheel-demo)"},
    {"--http-port", "PORT", "the first node's console, if free (default 8001); 0: none"},
    {"--profile", "FILE", "the options of a new ring, such as the recipe profiles/cache.conf"},
    {"--redis-mode", "MODE", "standalone, cluster or both"},
    {"--strict", "LIST", "the strict databases of a new ring, such as 1-15"},
    {"--server", "PROGRAM", "the server (default: the cartwheel beside this program)"},
};

struct DemoPlan {
  uint32_t sites = 0;
  uint32_t nodes = 0;  // of all sites
  uint32_t port = 0;
  uint32_t http_port = 0;
  fs::path dir;
  DemoProfile profile;

  char SiteAt(uint32_t node_port) const {
    return static_cast<char>('a' + (node_port - port) / (nodes / sites));
  }
  // Empty for a ring of one site, which may start again with more nodes.
  std::string SiteFlags() const {
    return sites > 1 ? fmt::format("--sites {} --nodes {}", sites, nodes / sites) : "";
  }
};

Result<void> CheckDemoSites(const DemoPlan& plan) {
  if (plan.sites == 1) return {};
  if (plan.nodes >= plan.sites * kDemoReplicas && plan.nodes <= kMostDemoNodes) return {};
  return Error(ErrorCode::kInvalid,
               fmt::format("with --sites {}, --nodes must be from {} to {}", plan.sites,
                           kDemoReplicas, kMostDemoNodes / plan.sites));
}

Result<void> CheckDemoMode(const std::string& mode) {
  for (const char* const known : {"standalone", "cluster", "both"}) {
    if (EqualsIgnoreCase(mode, known)) return {};
  }
  return Error(ErrorCode::kInvalid,
               fmt::format("there is no mode {}: --redis-mode takes standalone, cluster or both, "
                           "and MODE of `make run` also takes strict, cache, queue or store",
                           Quoted(mode)));
}

Result<DemoPlan> ReadDemoPlan(const Invocation& invocation) {
  const auto nodes = invocation.Number("--nodes", 1, kMostDemoNodes);
  const auto sites = invocation.Number("--sites", 1, kMostDemoSites);
  const auto port = invocation.Number("-p", 1, UINT16_MAX - kBusOffset - kMostDemoNodes);
  const auto http_port = invocation.Number("--http-port", 0, UINT16_MAX - kMostDemoNodes);
  for (const auto* const number : {&nodes, &sites, &port, &http_port}) {
    if (!*number) return std::unexpected(number->error());
  }
  DemoPlan plan{sites->value_or(1),
                sites->value_or(1) * nodes->value_or(kDemoReplicas),
                port->value_or(7001),
                http_port->value_or(8001),
                invocation.Text("--dir", "cartwheel-demo"),
                {}};
  if (plan.dir.empty()) return Error(ErrorCode::kInvalid, "--dir must not be empty");
  if (auto fits = CheckDemoSites(plan); !fits) return std::unexpected(fits.error());
  if (auto known = CheckDemoMode(invocation.Text("--redis-mode", "both")); !known) {
    return std::unexpected(known.error());
  }
  if (!invocation.Has("--profile")) return plan;
  auto profile = ReadDemoProfile(invocation.Text("--profile"), plan.nodes);
  if (!profile) return std::unexpected(profile.error());
  plan.profile = *std::move(profile);
  return plan;
}

Result<void> CheckDemoPorts(const DemoPlan& plan) {
  for (uint32_t own = plan.port; own < plan.port + plan.nodes; ++own) {
    for (const uint32_t needed : {own, own + kBusOffset}) {
      if (IsPortFree(static_cast<uint16_t>(needed))) continue;
      return Error(
          ErrorCode::kBusy,
          fmt::format("127.0.0.1:{} is taken, and a node needs it for {}: stop the program that "
                      "has it (see `ss -ltnp`), or use `cartwheelctl demo -p PORT`",
                      needed, needed == own ? "its clients" : "its bus"));
    }
  }
  return {};
}

// The secret goes into a file, because everybody on this machine may read command lines.
Result<void> WriteRingConfig(const DemoPlan& plan, const fs::path& path) {
  std::string secret(32, '\0');
  const bool is_random = uv_random(nullptr, nullptr, secret.data(), secret.size(), 0, nullptr) == 0;
  std::string seeds;
  for (uint32_t index = 0; index < std::min(plan.nodes, 3U); ++index) {
    seeds += fmt::format("{}127.0.0.1:{}", index == 0 ? "" : ",", plan.port + index + kBusOffset);
  }
  const std::string draft = path.string() + ".new";
  const mode_t mask = umask(077);
  std::ofstream file(draft);
  umask(mask);
  if (plan.sites > 1) file << kMadeWith << plan.SiteFlags() << '\n';
  file << plan.profile.text;
  file << fmt::format(
      "seeds {}\n# Only nodes that know this may join the ring.\ncluster-secret {}\n", seeds,
      Hex(secret));
  file.close();
  if (is_random && file && std::rename(draft.c_str(), path.c_str()) == 0) return {};
  return Error(ErrorCode::kIo,
               fmt::format("cannot write {}: {}", path.string(), std::strerror(errno)));
}

// A node keeps its site for life.
Result<void> CheckSameSites(const DemoPlan& plan, const fs::path& shared) {
  std::ifstream file(shared);
  std::string flags;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with(kMadeWith)) flags = line.substr(kMadeWith.size());
  }
  if (flags == plan.SiteFlags()) return {};
  return Error(ErrorCode::kInvalid,
               fmt::format("{} holds a ring {}: choose another --dir", plan.dir.string(),
                           flags.empty() ? "of one site" : "that needs " + flags));
}

// A copy that a full disk has cut short must not pass for the node's file at the next start.
Result<void> CopyRingConfig(const DemoPlan& plan, const fs::path& shared, uint32_t port) {
  const fs::path own = plan.dir / fmt::format("{}.conf", port);
  std::error_code error;
  if (fs::last_write_time(own, error) >= fs::last_write_time(shared, error)) return {};
  const std::string draft = own.string() + ".new";
  fs::copy_file(shared, draft, fs::copy_options::overwrite_existing, error);
  if (!error && plan.sites > 1) {
    std::ofstream file(draft, std::ios::app);
    file << "\nsite " << plan.SiteAt(port) << '\n' << std::flush;
    if (!file) error.assign(errno, std::generic_category());
  }
  if (!error) fs::rename(draft, own, error);
  if (!error) return {};
  return Error(ErrorCode::kIo, fmt::format("cannot write {}: {}", own.string(), error.message()));
}

Result<void> PrepareDemoDir(const DemoPlan& plan) {
  std::error_code error;
  const fs::path shared = plan.dir / "ring.conf";
  if (!fs::exists(shared, error)) {
    if (auto written = WriteRingConfig(plan, shared); !written) return written;
  } else if (!fs::exists(plan.dir / fmt::format("{}.conf", plan.port), error)) {
    const auto is_node = [](const fs::directory_entry& entry) {
      return ParseUnsigned(entry.path().filename().string()).has_value();
    };
    if (std::ranges::any_of(fs::directory_iterator(plan.dir, error), is_node)) {
      return Error(ErrorCode::kInvalid,
                   plan.dir.string() + " holds a ring with other ports: choose another --dir");
    }
  }
  if (auto same = CheckSameSites(plan, shared); !same) return same;
  if (auto same = CheckSameProfile(plan.profile, shared); !same) return same;
  for (uint32_t port = plan.port; port < plan.port + plan.nodes; ++port) {
    if (auto copied = CopyRingConfig(plan, shared, port); !copied) return copied;
  }
  return {};
}

std::string ServerProgram(const Invocation& invocation) {
  std::error_code error;
  const fs::path beside = fs::read_symlink("/proc/self/exe", error).replace_filename("cartwheel");
  return invocation.Text("--server", fs::exists(beside, error) ? beside.string() : "cartwheel");
}

Result<void> StartDemoNodes(const DemoPlan& plan, const Invocation& invocation,
                            std::list<LocalNode>* nodes) {
  for (uint32_t index = 0; index < plan.nodes; ++index) {
    const uint32_t port = plan.port + index;
    const std::string own = (plan.dir / std::to_string(port)).string();
    const uint32_t wanted = plan.http_port + index;
    const uint32_t http_port =
        plan.http_port != 0 && IsPortFree(static_cast<uint16_t>(wanted)) ? wanted : 0;
    std::vector<std::string> words = {ServerProgram(invocation),
                                      own + ".conf",
                                      "--port",
                                      std::to_string(port),
                                      "--dir",
                                      own,
                                      "--http-port",
                                      std::to_string(http_port)};
    for (const char* const option : {"--redis-mode", "--strict"}) {
      if (invocation.Has(option)) words.insert(words.end(), {option, invocation.Text(option)});
    }
    auto started = nodes->emplace_back(port, http_port, own + ".log").Start(std::move(words));
    if (!started) return started;
  }
  return {};
}

// If a node ends, the others go on, as they are built to. It may have left the ring. Returns a line
// for each such node.
std::vector<std::string> DropEnded(const DemoDirectory& dir, std::list<LocalNode>* nodes) {
  std::vector<std::string> lines;
  for (LocalNode& node : *nodes) {
    const auto cause = node.TakeEnd();
    if (!cause) continue;
    lines.push_back(fmt::format("{} (node {} has ended; see {})", dir.Explain(*cause), node.port(),
                                node.log_path()));
  }
  nodes->remove_if([](const LocalNode& node) { return !node.runs(); });
  return lines;
}

std::string WhyDemoWaits(const Endpoint& endpoint, size_t members) {
  const auto node = AskedNode::Open(endpoint);
  if (!node) return node.error().message;
  const std::string& why = ValueOf(node->ring.health, "not-ready").text;
  return why.empty() && node->ring.members.size() < members ? "the others have yet to join" : why;
}

// A node that has left its ring ends at every start, so its line explains no failure.
std::unexpected<Status> FailureOfStart(const std::vector<std::string>& ends) {
  const auto cause = std::ranges::find_if(ends, [](const std::string& line) {
    return line.find("left its ring") == std::string::npos;
  });
  return Error(ErrorCode::kIo, cause != ends.end() ? *cause : ends.front());
}

// One cause usually ends all nodes, and gets one line. So the lines wait until the ring is ready or
// late.
Result<void> AwaitDemo(const Endpoint& login, const DemoDirectory& dir, std::list<LocalNode>* nodes,
                       Console* console) {
  std::vector<std::string> ends;
  const auto has_no_ring = [&login](const LocalNode& node) {
    return WhyDemoWaits(login.At("127.0.0.1", node.port()), 0).find("this node has no ring yet") !=
           std::string::npos;
  };
  const auto say_ends = [&] {
    for (const std::string& line : std::exchange(ends, {})) console->Say(line);
  };
  for (int64_t warn_ms = SteadyMs() + kSlowDemoMs; !StopRequested(); SleepMs(kLookAtDemoMs)) {
    for (std::string& line : DropEnded(dir, nodes)) ends.push_back(std::move(line));
    // A new ring needs all its seeds, so the others would wait for ever.
    if (!ends.empty() && std::ranges::all_of(*nodes, has_no_ring)) return FailureOfStart(ends);
    if (warn_ms == INT64_MAX) say_ends();
    std::string why;
    const auto waits = std::ranges::find_if(*nodes, [&](const LocalNode& node) {
      why = WhyDemoWaits(login.At("127.0.0.1", node.port()), nodes->size());
      return !why.empty();
    });
    if (waits == nodes->end()) break;
    if (SteadyMs() < warn_ms) continue;
    warn_ms = INT64_MAX;
    say_ends();
    console->Warn(fmt::format("still waiting for node {} (see {}): {}", waits->port(),
                              waits->log_path(), why));
  }
  say_ends();
  return {};
}

// Only a running node knows all its options. It has turned the other sites away by now.
Result<void> CheckDemoIsNoCache(const DemoPlan& plan, const Endpoint& endpoint) {
  if (plan.sites == 1) return {};
  const auto info = Connection::Open(endpoint).and_then([](const auto& node) {
    return node->Call({"INFO", "memory"});
  });
  if (!info || InfoField(info->text, "maxmemory_policy") == "noeviction") return {};
  return Error(ErrorCode::kInvalid,
               "a ring of several sites cannot evict keys: take maxmemory-policy out of " +
                   (plan.dir / "ring.conf").string());
}

// A directory keeps its ring, so its user might wrongly rely on --strict.
void SayDemoStrict(const Invocation& invocation, uint16_t port, Console* console) {
  const auto node = AskedNode::Open(invocation.ring.At("127.0.0.1", port));
  if (!node) return;
  std::vector<int64_t> databases;
  for (const Reply& row : ValueOf(node->ring.health, "strict").elements) {
    databases.push_back(ValueOf(row, "db").integer);
  }
  if (!databases.empty()) {
    console->Say(fmt::format("strict databases: {}", fmt::join(databases, ", ")));
  } else if (invocation.Text("--strict", "none") != "none") {
    console->Warn(
        fmt::format("no database is strict, because this ring is not new: remove its directory, or "
                    "run `cartwheelctl -p {} strict DB on`",
                    port));
  }
}

// The ring knows best, because its user may have renamed or removed a site.
void SayDemoSites(const Endpoint& endpoint, Console* console) {
  const auto node = AskedNode::Open(endpoint);
  if (!node || !node->ring.has_several_sites()) return;
  std::map<std::string_view, std::vector<uint16_t>> sites;
  for (const MemberReport& member : node->ring.members) {
    sites[member.site()].push_back(member.endpoint.port);
  }
  for (const auto& [name, ports] : sites) {
    console->Say(fmt::format("site {}: {}", name, fmt::join(ports, ", ")));
  }
}

// The ring needs no console, so a taken port does not stop it.
void WarnOfMissingConsoles(const DemoPlan& plan, const std::list<LocalNode>& nodes,
                           Console* console) {
  std::vector<uint32_t> taken;
  for (const LocalNode& node : nodes) {
    if (node.http_port() == 0) taken.push_back(plan.http_port + node.port() - plan.port);
  }
  if (plan.http_port == 0 || taken.empty()) return;
  console->Warn(
      fmt::format("another program has 127.0.0.1:{}, so no console is there: stop that "
                  "program, or use `cartwheelctl demo --http-port PORT`",
                  fmt::join(taken, ", ")));
}

void SayDemoIsReady(const std::list<LocalNode>& nodes, const fs::path& dir, Console* console) {
  std::vector<uint16_t> ports;
  for (const LocalNode& node : nodes) ports.push_back(node.port());
  console->Say(fmt::format("ready: {} on 127.0.0.1:{}. Try, in another terminal:",
                           Counted(ports.size(), "node"), fmt::join(ports, ", ")));
  console->Say(fmt::format("  redis-cli -p {} SET greeting hello", ports.front()));
  console->Say(fmt::format("  redis-cli -p {} GET greeting", ports.back()));
  const auto shows =
      std::ranges::find_if(nodes, [](const LocalNode& node) { return node.http_port() != 0; });
  if (shows != nodes.end()) {
    console->Say(fmt::format("The console is at http://127.0.0.1:{}/", shows->http_port()));
  }
  console->Say(fmt::format("Ctrl-C stops them; logs are in {}.", (dir / "*.log").string()));
}

Result<void> RunDemo(const Invocation& invocation, Console* console) {
  const auto plan = ReadDemoPlan(invocation);
  if (!plan) return std::unexpected(plan.error());
  DemoDirectory dir(plan->dir);
  std::list<LocalNode> nodes;
  // Another demo in this directory also explains taken ports. Those must leave no new directory.
  auto ready = dir.Lock()
                   .and_then([&] { return CheckDemoPorts(*plan); })
                   .and_then([&] { return dir.Create(); })
                   .and_then([&] { return PrepareDemoDir(*plan); })
                   .and_then([&] { return StartDemoNodes(*plan, invocation, &nodes); })
                   .and_then([&] { return AwaitDemo(invocation.ring, dir, &nodes, console); });
  if (!ready && ready.error().code == ErrorCode::kIo) {
    if (auto room = dir.CheckRoom(ready.error().message); !room) return room;
  }
  if (!ready) return ready;
  if (!StopRequested()) {
    const Endpoint first = invocation.ring.At("127.0.0.1", nodes.front().port());
    if (auto fits = CheckDemoIsNoCache(*plan, first); !fits) return fits;
    SayDemoStrict(invocation, nodes.front().port(), console);
    SayDemoSites(first, console);
    WarnOfMissingConsoles(*plan, nodes, console);
    SayDemoIsReady(nodes, plan->dir, console);
  }
  for (; !StopRequested(); SleepMs(kLookAtDemoMs)) {
    for (const std::string& line : DropEnded(dir, &nodes)) console->Say(line);
    if (nodes.empty()) return Error(ErrorCode::kIo, "all nodes have ended");
  }
  console->Say("stopping");
  for (const LocalNode& node : nodes) node.AskToStop();
  nodes.clear();
  console->result().Add("dir", plan->dir.string());
  console->Say("stopped; the data stays in " + plan->dir.string());
  return {};
}

}  // namespace

const Subcommand kDemo = {"demo", "Run a ring on this machine, until Ctrl-C", kDemoArguments,
                          RunDemo};

}  // namespace cartwheel::ctl
