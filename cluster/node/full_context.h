// FullContext is a NodeContext with the parts that it only refers to, and with those that only the
// node and the server call. So the other rooms need none of their headers.
#pragma once

#include <utility>

#include "cluster/leases/grants.h"
#include "cluster/leases/held_leases.h"
#include "cluster/leases/key_uses.h"
#include "cluster/links/link_gauge.h"
#include "cluster/links/long_turns.h"
#include "cluster/links/offers.h"
#include "cluster/links/pulls.h"
#include "cluster/links/segment_receiver.h"
#include "cluster/links/segment_sender.h"
#include "cluster/pubsub/expired_events.h"
#include "cluster/pubsub/ring_subscriptions.h"
#include "cluster/shared/node_context.h"
#include "cluster/shared/tool_watch.h"
#include "cluster/users/ring_users.h"

namespace cartwheel {

class FullContext : public NodeContext {
 public:
  FullContext(NodeOptions node_options, StorageEngine* engine, Births births)
      : NodeContext(std::move(node_options), engine, births,
                    {links_, segments_, offers_, pulls_, long_turns_, audience_, expired_events_,
                     grants_, leases_, key_uses_}) {}

  SegmentReceiver segment_receiver{this};
  RingUsers users{this};
  ToolWatch tools{this};

 private:
  LinkGauge links_{this};
  SegmentSender segments_{this};
  Offers offers_{this};
  Pulls pulls_{this};
  LongTurns long_turns_{this};
  RingSubscriptions audience_{this};
  ExpiredEvents expired_events_{this};
  Grants grants_{this};
  HeldLeases leases_{this};
  KeyUses key_uses_{this};
};

}  // namespace cartwheel
