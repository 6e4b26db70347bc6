// The part of Call that bounds a reading command, and runs it again after a refusal
// (docs/internals/large-reads.md).
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "commands/program_call.h"
#include "server/execution/command.h"
#include "server/execution/programs.h"

namespace cartwheel {

void Call::KeepForRepeat(std::span<const std::string_view> words) {
  if (!bounded_.is_on) return;
  bounded_.r = session_->r;
  for (const std::string_view word : words) PutBytes(&bounded_.words, word);
}

void Call::ApplyBound(AnyOperation* operation) {
  if (auto* const read = std::get_if<ReadOperation>(operation)) {
    read->bound = bounded_.bound;
    // RunProgram has left the program there, and will run it on the object.
    if (command_->handler == RunProgram && !scratch.empty())
      scratch = WithBound(scratch, bounded_.bound);
  } else if (auto* const program = std::get_if<ProgramOperation>(operation)) {
    program->call = WithBound(program->call, bounded_.bound);
  }
}

// The other operations of a refused call go on, so that one repeat knows all sizes.
bool Call::Drops(const Answer& answer) {
  uint64_t bytes = RefusedBytes(answer);
  bool drops = bytes != 0 || bounded_.must_repeat;
  if (const auto* const read = std::get_if<ReadAnswer>(&answer.result)) {
    const bool shows = command_->name == "get" || command_->name == "mget";
    for (const Sibling& sibling : read->object.siblings)
      bytes += shows ? sibling.size() : sibling.bytes.size();
    // The core does not refuse a string in chunks, or one from a fallback.
    drops = drops || (shows && bytes > bounded_.bound.bytes());
  }
  bounded_.bytes += bytes;
  if (bytes > ReadBudget::kSmall.bytes() && command_->name == "dyn.explain")
    bounded_.bytes *= server_->node->cluster().ring().n();  // each replica sends its copy
  if (command_->name == "mget" && bounded_.bytes > server_->reads.MostJoinedBytes()) {
    outstanding_ -= to_submit_.size();
    to_submit_.clear();
    drops = true;
  }
  bounded_.largest = std::max(bounded_.largest, bytes);
  if (!drops && (server_->reads.deferred == 0 || !owner_->FollowsDeferred(this, 0))) return false;
  bounded_.must_repeat = true;
  answers_.clear();
  return true;
}

// A program that has run on this node reports its refusal as an error.
bool Call::TakesRefusal(std::string_view line) {
  if (!line.starts_with(kRefusalMark.substr(1))) return false;
  const uint64_t bytes = RefusedBytes(std::string("-").append(line));
  if (place_.run != nullptr) {
    reply_.text()->append(RefusalOf(bytes));
    return true;
  }
  bounded_.must_repeat = true;
  bounded_.largest = std::max(bounded_.largest, bytes);
  bounded_.bytes = std::max(bounded_.bytes, bytes);
  return true;
}

// No operation is outstanding.
void Call::End() {
  if (!bounded_.must_repeat) return owner_->Finish(this);
  const uint64_t bytes =
      heads_only_ ? std::min(bounded_.bytes, server_->reads.MostReservedBytes()) : bounded_.bytes;
  joined_ = nullptr;
  heads_only_ = false;
  state.reset();
  scratch.clear();
  counter = 0;
  owner_->Defer({.call = this,
                 .is_joined = command_->name == "mget",
                 .bytes = std::max(bytes, bounded_.largest),
                 .largest = bounded_.largest});
}

void Call::Repeat(ReplyBound bound) {
  CHECK(is_deferred());
  bounded_.must_repeat = false;
  bounded_.bound = bound;
  bounded_.bytes = bounded_.largest = 0;
  std::vector<std::string_view> words;
  for (Reader in(bounded_.words); !in.done();) words.push_back(in.Bytes());
  args_ = words;
  in_handler_ = true;
  command_->handler(*this);
  in_handler_ = false;
  args_ = {};
  if (outstanding_ == 0) End();
}

void Call::Refuse(std::string_view line) {
  CHECK(is_deferred());
  bounded_.must_repeat = false;
  Error(line);
  End();
}

}  // namespace cartwheel
