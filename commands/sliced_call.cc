#include "commands/sliced_call.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/sha1.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

constexpr size_t kMostShownWords = 32;
constexpr size_t kMostShownBytes = 128;

bool CallsFunction(const ProgramCall::Command& command) {
  return command.row->name.starts_with("fcall");
}
bool CallsSha(const ProgramCall::Command& command) {
  return command.row->name.starts_with("evalsha");
}

RunningScript FirstScriptOf(const ProgramCall& call) {
  const auto* const command =
      std::find_if(call.commands.begin(), call.commands.end(),
                   [](const auto& other) { return (other.row->flags & kRunsScript) != 0; });
  if (command == call.commands.end()) return {};
  RunningScript script{.kind = ScriptKind::kScript};
  script.words.emplace_back(command->row->name);
  for (size_t i = 1; i < std::min(command->words.size(), kMostShownWords); ++i) {
    script.words.emplace_back(command->words[i].substr(0, kMostShownBytes));
  }
  if (CallsFunction(*command)) {
    script.kind = ScriptKind::kFunction;
    script.name = script.words[1] = CalledFunction(command->words[1]).name;
  } else {
    script.name = CallsSha(*command) ? script.words[1] : Sha1Hex(command->words[1]);
  }
  return script;
}

}  // namespace

SlicedCall::SlicedCall(const ProgramCall& call, const ProgramSettings& settings, int64_t now_ms,
                       Workspace&& workspace)
    : settings_(settings),
      pages_(settings.pages != nullptr ? settings.pages->shared_from_this() : nullptr),
      now_ms_(now_ms),
      workspace_(std::move(workspace)),
      script_(FirstScriptOf(call)) {
  if (call.source.empty()) {
    EncodeCall(call, &bytes_);
  } else {
    call_ = call;
  }
  workspace_.Detach();
}

SlicedCall::~SlicedCall() {
  Kill("the call is gone");
  while (has_begun() && !done()) Resume();
}

void SlicedCall::RunSlice(std::unique_ptr<ScriptEngine>* spare) {
  if (!has_begun()) {
    if (script_.kind != ScriptKind::kNone && settings_.scripts != nullptr) {
      engine_ = *spare ? std::move(*spare) : settings_.scripts->MakeAnother();
    }
    fiber_.emplace([this] { Run(); });
    reader_.emplace(pages_.get(), &*fiber_);
  }
  Resume();
  if (!done() || !engine_) return;
  // An idle state must not keep memory from other scripts.
  if (!engine_->holds_much()) *spare = std::move(engine_);
  engine_.reset();
}

void SlicedCall::Resume() {
  const PageReader::Scope scope(&*reader_);
  fiber_->Resume();
  if (done()) reader_->End();
  has_worked_long_ = has_worked_long_ || (!done() && !reader_->awaits_page());
}

void SlicedCall::Kill(std::string_view reason) {
  if (reader_) reader_->Cancel();
  kill_reason_ = reason;
  workspace_.meter()->Stop();
  // The node may be gone before this call.
  workspace_.set_minter(nullptr);
  workspace_.set_loader(nullptr);
}

void SlicedCall::Run() {
  if (!kill_reason_.empty()) return;
  CHECK(!call_.source.empty() || DecodeCall(bytes_, &call_));
  if (engine_) CopyScripts(*settings_.scripts);
  settings_.scripts = engine_.get();
  *workspace_.meter() = WorkMeter(settings_.slice_work, &*fiber_);
  workspace_.meter()->set_takes_turns();
  RunCall(call_, settings_, now_ms_, *reader_, &workspace_, &outcome_);
  *workspace_.meter() = {};
  workspace_.set_loader(nullptr);
  workspace_.Detach();
}

// The call may name scripts and libraries by their SHA1. If one fails to load, the call says so.
void SlicedCall::CopyScripts(const ScriptEngine& from) {
  for (const ProgramCall::Command& command : call_.commands) {
    if (CallsFunction(command)) {
      const std::string_view text = from.TextOfLibrary(CalledFunction(command.words[1]).sha);
      if (!text.empty()) (void)engine_->LoadLibrary(text);
    } else if (CallsSha(command)) {
      const Script* const script = from.Find(command.words[1]);
      if (script != nullptr) (void)engine_->Load(script->text);
    }
  }
}

}  // namespace cartwheel
