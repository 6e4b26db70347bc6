#include "server/pipeline/unconfirmed_pops.h"

#include <utility>

#include "base/check.h"
#include "commands/collections/put_back.h"
#include "commands/program_call.h"

namespace cartwheel {

bool UnconfirmedPops::DoubtsClient() {
  doubts_client_ = doubts_client_ || (has_hung_up_ && has_hung_up_());
  return doubts_client_;
}

void UnconfirmedPops::Note(std::string_view call, std::string_view reply) {
  if (!DoubtsClient()) return;
  std::string put_back = CallThatPutsBack(call, reply);
  if (!put_back.empty()) put_backs_.push_back(std::move(put_back));
}

// The last pop goes back first, so that a list keeps its order.
void UnconfirmedPops::PutBack(Server* server) {
  if (server->node == nullptr) return;
  for (; !put_backs_.empty() && server->node->cluster().serves(); put_backs_.pop_back()) {
    ProgramCall push;
    CHECK(DecodeCall(put_backs_.back(), &push));
    const KeyName key(push.commands[0].db, push.commands[0].words[1]);
    server->submit(ClientOp{kNobody, ProgramOperation{key.Copy(), put_backs_.back()}});
  }
}

}  // namespace cartwheel
