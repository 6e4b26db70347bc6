// FuzzedEngine: the script engine under the fuzz targets of the sandbox, cmsgpack and struct. It
// must always answer with one reply. It must then run the next script like a new engine.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/decimal.h"
#include "commands/program_call.h"
#include "commands/programs.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {

class FuzzedEngine {
 public:
  FuzzedEngine() { engine_.set_most_steps(kMostSteps); }

  void Run(std::string_view script, std::string_view argument) {
    CheckReply(Eval(script, argument));
    CheckUnchanged();
  }
  void LoadLibrary(std::string_view code) {
    (void)engine_.LoadLibrary(code);
    CheckUnchanged();
  }

 private:
  static constexpr uint64_t kMostSteps = 3'000'000;

  std::string Eval(std::string_view script, std::string_view argument) {
    Workspace workspace;
    workspace.Add({0, "k"}, {1'000'000, 0}, Object());
    ProgramCall call;
    call.commands.push_back({0, FindProgram("eval"), {"eval", script, "1", "k", argument}});
    ProgramSettings settings;
    settings.scripts = &engine_;
    ProgramOutcome outcome;
    const bool whole = RunCall(call, settings, 1'000'000, &workspace, &outcome);
    CHECK(whole || outcome.reply.empty());
    return whole ? outcome.reply : "+\r\n";
  }

  void CheckUnchanged() {
    CHECK(Eval("return {#KEYS, ARGV[1], type(redis.call), tostring(rawget(_G, 'x'))}", "v") ==
          "*4\r\n:1\r\n$1\r\nv\r\n$8\r\nfunction\r\n$3\r\nnil\r\n");
  }

  // It must be one whole reply. It may be deeper than our own parser reads.
  static void CheckReply(std::string_view reply) {
    for (uint64_t left = 1; left > 0; --left) {
      const size_t end = reply.find("\r\n");
      CHECK(end != std::string_view::npos && end > 0);
      const char type = reply[0];
      const int64_t count = ParseInteger(reply.substr(1, end - 1)).value_or(-1);
      reply.remove_prefix(end + 2);
      if (type == '*' && count > 0) left += static_cast<uint64_t>(count);
      if (type != '$' || count < 0) continue;
      const auto bytes = static_cast<size_t>(count);
      CHECK(reply.size() >= bytes + 2 && reply.substr(bytes, 2) == "\r\n");
      reply.remove_prefix(bytes + 2);
    }
    CHECK(reply.empty());
  }

  ScriptEngine engine_;
};

}  // namespace cartwheel
