// One replica of the key "k", which runs commands as its home would. Fuzz targets use it too.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "commands/program_call.h"
#include "commands/programs.h"

namespace cartwheel {

struct JsonSide {
  uint64_t node = 1;
  uint64_t clock = 1 << 20;
  Object object = {};
  Object delta = {};  // of the last command
  uint64_t work = 0;  // of the last command
  Resp resp = Resp::k2;
  ProgramSettings settings = {};

  Events NextEvents(const Object& current) const {
    const Actor actor{node, 1};
    const uint64_t counter = current.context.HighestCounter(actor) + 1;
    return {.next = {actor, counter},
            .time = std::max(clock, current.LatestTime() + 1),
            .operation = node << 32 | counter,
            .notes_removals = true};
  }

  std::string Run(const std::vector<std::string>& words) {
    Workspace workspace;
    workspace.Add({0, "k"}, {1, 0}, std::move(object));
    workspace.set_minter([this](const Workspace::Entry& one) { return NextEvents(one.object); });
    ProgramCall call;
    call.resp = resp;
    call.commands.push_back({0, FindProgram(words[0]), {words.begin(), words.end()}});
    ProgramOutcome outcome;
    CHECK(RunCall(call, settings, 1, &workspace, &outcome));
    work = workspace.meter()->spent();
    Workspace::Entry& entry = *workspace.Find({0, "k"});
    if (entry.changed) workspace.Change(&entry, ElementKind::kJson);  // makes a DEL an event
    delta = entry.events ? std::move(entry.events->delta) : Object();
    object = std::move(entry.object);
    return outcome.reply;
  }

  // Empty if the key is missing. An error stays as it is.
  std::string Get(const std::string& path = ".") {
    std::string reply = Run({"json.get", "k", path});
    if (reply.starts_with('-')) return reply;
    reply.erase(0, reply.find('\n') + 1);
    return reply.substr(0, reply.size() - 2);
  }
};

}  // namespace cartwheel
