// LargeInputs: under `maxmemory`, lets only a few clients send large commands at a time. The others
// wait in their sockets, in order. Otherwise their buffers would evict all keys, and pass the
// bound. A slow client does not hold up the others for long. Only the loop's thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "server/connections/client.h"

namespace cartwheel {

class LargeInputs {
 public:
  explicit LargeInputs(const Server* server) : server_(server) {}

  // Call this after the client has processed its input. It may have to wait from now on.
  void Note(Client* client);
  // Calls `wake` for the waiting clients that may read again.
  void Admit(const std::function<void(Client*)>& wake);
  // While eviction is behind, all large commands wait.
  void set_has_room(bool has_room) { has_room_ = has_room; }
  bool has_waiting() const { return !waiting_.empty(); }
  void Forget(Client* client);

 private:
  struct Admission {
    Client* client;
    uint64_t command;  // Client::commands_read
    int64_t until_us;  // after that, the rest of the command takes no room from others
  };

  // The memory of the admitted commands, until they are answered.
  uint64_t AdmittedBytes();

  const Server* server_;
  bool has_room_ = true;
  std::vector<Admission> admitted_;  // one for each client at most
  std::deque<Client*> waiting_;
};

}  // namespace cartwheel
