// FeedPeer: what a home knows of one follower, under one ballot. Feed changes it. All times are
// those of Group::now_us, and all numbers those of serials.
#pragma once

#include <cstdint>
#include <optional>

#include "base/check.h"
#include "cluster/messages/strict_messages.h"

namespace cartwheel::strict {

struct FeedPeer {
  // What the follower has acknowledged while it counted. Only this part chooses batches and
  // releases answers. Neither number ever falls, or passes the home's.
  struct Acknowledged {
    uint64_t stored = 0;  // 0: no batch of this ballot
    uint64_t beat = 0;    // not 0 if `stored` is not
  };
  // Which batches it gets next. A wrong guess here costs only time.
  struct Stream {
    Serial sent;                          // the next batch follows this
    std::optional<Serial> received = {};  // nothing before its first response
    bool goes_back = false;               // to `received`, which is then known
    int64_t lost_us = 0;                  // when the batches on their way count as lost
    int64_t direct_until_us = 0;          // it has missed a bundle, so it is no mate until then
    bool is_delayed = false;              // a slow link to its site excuses it beyond `lost_us`
  };
  // Whether its process answers.
  struct Contact {
    int64_t heard_us = 0;       // its last response, or the start of the leadership
    int64_t busy_until_us = 0;  // a large value excuses it until then
    int64_t beat_us = 0;        // when the last heartbeat left
  };
  // Whether its disk makes progress: the last times at which it stored a batch, or lacked none.
  // The chosen batches are among all, so all_us <= chosen_us.
  struct Pace {
    int64_t all_us = 0;
    int64_t chosen_us = 0;  // counts only the lack of a chosen batch
  };
  // How old its copy is, in a ring of several sites. level_us <= awaited_us.
  struct Lag {
    int64_t level_us = 0;  // it has all batches of that time
    uint64_t awaited = 0;  // the home's number at `awaited_us`
    int64_t awaited_us = 0;
  };

  // The arguments are the home's. No response can break these, whatever it says.
  void CheckInvariants(uint64_t number, uint64_t beat) const {
    CHECK(acknowledged.stored <= number && acknowledged.beat <= beat);
    CHECK(acknowledged.stored == 0 || acknowledged.beat != 0);
    CHECK(stream.received.has_value() || (!stream.goes_back && !counts));
    CHECK(pace.all_us <= pace.chosen_us);
    CHECK(lag.level_us <= lag.awaited_us && lag.awaited <= number);
  }

  NodeId node = 0;
  // By its last response: it has lost nothing, and its copy is of this ballot. A lost link ends it.
  bool counts = false;
  bool lacks_memory = false;  // likewise by its last response
  Acknowledged acknowledged = {};
  Stream stream;
  Contact contact;
  Pace pace;
  Lag lag = {};
};

}  // namespace cartwheel::strict
