// A peer's PUBLISH may have counted a subscriber, while the message is still under way. So a
// command that ends subscriptions withdraws them first, and then waits for the peers. The loop's
// thread only.
#pragma once

#include "server/execution/command.h"

namespace cartwheel {

// Runs Then once the client has all messages for the subscriptions that it has withdrawn.
template <Joined Then>
void AfterCountedMessages(Call& call) {
  call.Start(AudienceOperation{}, [](Call& drained, Answer&) {
    drained.owner().ReleasePushesBefore(&drained);
    Then(drained);
  });
}

// The same for a command that ends all subscriptions.
template <Joined Then>
void AfterLastMessages(Call& call) {
  PubSub& pubsub = call.server().pubsub;
  if (call.session().Subscriptions() == 0 || !pubsub.is_counted_by_peers()) return Then(call);
  for (const Subscription kind : kSubscriptionKinds) pubsub.WithdrawAll(&call.session(), kind);
  AfterCountedMessages<Then>(call);
}

}  // namespace cartwheel
