#include "ctl/following/rights.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"

namespace cartwheel::ctl {
namespace {

// A list has commands with arguments that fit, between commas. A subcommand stands as in an ACL
// rule. A command with a ? need not exist.
constexpr std::string_view kToImport =
    "restore k 0 v,del k,exists k,pexpireat k 1,persist k,dyn.import,scan 0,dyn.restore-part k 0 "
    "v,";
constexpr std::string_view kToCompare = "scan 0,exists k,dump k,?pexpiretime k,";
constexpr std::string_view kToFetch = "command,command|getkeys get k,dump k,?pexpiretime k,";
constexpr std::string_view kToFence =
    "client|setname n,client|list,client|kill ID 0,dyn.quorum,dyn.settings,";
constexpr std::string_view kToWriteLibraries =
    "function|load c,function|delete l,function|flush,function|restore d,";

// The commands that a server refuses.
struct Refusals {
  std::vector<std::string> renamed;
  std::vector<std::string> forbidden;

  void Judge(std::string_view name, const Reply& reply) {
    const bool may_lack = name.starts_with('?');
    if (may_lack) name.remove_prefix(1);
    if (reply.text.find("permissions to run") != std::string::npos) {
      forbidden.push_back("+" + std::string(name));
    } else if (!may_lack && reply.text.starts_with("ERR unknown command")) {
      renamed.push_back(UpperCase(name));
    }
  }

  // Empty if there are none.
  std::string Describe(const Endpoint& server) const {
    std::vector<std::string> parts;
    if (!forbidden.empty()) {
      parts.push_back(fmt::format("the user at {} needs {} (ACL SETUSER)", server.Name(),
                                  fmt::join(forbidden, " ")));
    }
    if (!renamed.empty()) {
      parts.push_back(fmt::format("{} must offer {} (rename-command)", server.Name(),
                                  fmt::join(renamed, ", ")));
    }
    return fmt::format("{}", fmt::join(parts, ", and "));
  }
};

// A MULTI must be open. Returns what to change at the server, or an empty string.
Result<std::string> QueueAll(std::string_view list, Connection* server) {
  Refusals refusals;
  for (const std::string_view line : SplitAt(list, ",")) {
    server->Send(SplitAt(line, "?| "));
    const auto reply = server->Receive();
    if (!reply) return std::unexpected(reply.error());
    refusals.Judge(line.substr(0, line.find(' ')), *reply);
  }
  return refusals.Describe(server->endpoint());
}

Result<void> FailIfLacking(const std::string& lack) {
  if (lack.empty()) return {};
  return Error(ErrorCode::kInvalid, "the import could not go on to its end: " + lack);
}

Result<void> CheckShard(const Endpoint& shard, std::string_view list) {
  const auto server = Connection::Open(shard);
  if (!server) return std::unexpected(server.error());
  const auto replies = Pipeline({{"MULTI"}, {"EXEC"}, {"MULTI"}}, server->get());
  if (!replies) return std::unexpected(replies.error());
  Refusals refusals;
  refusals.Judge("multi", (*replies)[0]);
  refusals.Judge("exec", (*replies)[1]);
  if (auto may = FailIfLacking(refusals.Describe(shard)); !may) return may;
  return QueueAll(list, server->get()).and_then(FailIfLacking);
}

std::string NeedsInRing(const ImportJob& job) {
  std::string list(kToImport);
  if (job.verifies) list += kToCompare;
  if (job.ring->evicts()) list += "touch k,";
  return list;
}

}  // namespace

Result<void> CheckRightsInRing(const ImportJob& job) {
  const auto node = Connection::Open(job.ring->Candidates().front());
  if (!node) return std::unexpected(node.error());
  // Without an open MULTI, the commands would run.
  if (const auto opened = (*node)->Call({"MULTI"}); !opened) {
    job.console->Warn("cannot check the rights in the ring: " + opened.error().message);
    return {};
  }
  const auto warn = [&](std::string_view list, std::string_view loss) {
    return QueueAll(list, node->get()).transform([&](const std::string& lack) {
      if (!lack.empty()) job.console->Warn(fmt::format("{}: {}", loss, lack));
    });
  };
  return QueueAll(NeedsInRing(job), node->get())
      .and_then(FailIfLacking)
      .and_then([&] { return warn("flushdb,", "a new copy will fail the import"); })
      .and_then([&] { return warn(kToFence, "after a failure, a write may count twice"); })
      .and_then([&] { return warn(kToWriteLibraries, "any library will fail the import"); });
}

Result<void> CheckRightsAtSource(const ImportJob& job, const Source& source) {
  std::string list(kToFetch);
  if (job.verifies) list += "scan 0,exists k,";
  if (job.choice.only) list += "?function|list,";
  if (!source.is_cluster() && job.choice.only != 0U) list += "?select 0,";
  for (const Source::Shard& shard : source.shards) {
    if (auto may = CheckShard(shard.endpoint, list); !may) return may;
  }
  return {};
}

}  // namespace cartwheel::ctl
