// Leavers: the clients that have hung up while their commands wait. Such a client looks like one
// that has only closed its side, and still wants its replies. So the node lets go of them only when
// it needs their places under `maxclients`. Their commands still run. The loop's thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "io/network/socket_buffers.h"
#include "server/connections/client.h"

namespace cartwheel {

class Leavers {
 public:
  explicit Leavers(Server* server) : server_(server) {}

  // Returns whether the client has left, and no longer needs its place.
  bool TryAdd(Client* client) {
    constexpr size_t kClientBytes = 8 << 10;
    if (bytes_ >= 2 * MostBytes() || !client->HasLeftCommands()) return false;
    const size_t unread = UnreadSocketBytes(client->fd());
    client->leaver_bytes = kClientBytes + client->session().BufferBytes() +
                           (unread == 0 ? 0 : unread + InputSpool::kPieceBytes);
    Count(bytes_ + client->leaver_bytes);
    client->Leave();
    return true;
  }
  void Forget(Client* client) { Count(bytes_ - std::exchange(client->leaver_bytes, 0)); }

 private:
  uint64_t MostBytes() const { return server_->options.budgets().Leavers(); }
  // A writer that waited would give up in its turn, and then keep its place.
  void Count(uint64_t bytes) {
    bytes_ = bytes;
    server_->writers.are_refused = bytes_ >= MostBytes();
  }

  Server* const server_;
  uint64_t bytes_ = 0;
};

}  // namespace cartwheel
