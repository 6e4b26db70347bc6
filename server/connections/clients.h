// Clients: owns all client connections. It admits new clients, and serves the ready ones in each
// turn. It closes clients that are idle or do not read.
#pragma once

#include <uv.h>

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/connections/call_budget.h"
#include "server/connections/client.h"
#include "server/connections/input_budget.h"
#include "server/connections/large_inputs.h"
#include "server/connections/leavers.h"
#include "server/execution/server.h"

namespace cartwheel {

class Clients {
 public:
  Clients(uv_loop_t* loop, Server* server);
  ~Clients();

  void Accept(uv_stream_t* listener, ClientPort port);
  // For server/process/first_load.h. No list of clients shows this one.
  void ServeLoader(int socket);
  // For a request of the console. The client counts as one from the browser's address.
  void ServeConsole(int socket, std::string address, std::string local_address, bool is_loopback);

  // Gives every client its share of commands. Clients that spent their last share go first.
  void BeginTurn();
  // Processes the woken clients, which may start operations. Returns whether there were any.
  bool ProcessWoken();
  // Writes all output whose sequence the engine has stored.
  void Flush(uint64_t stored);
  // For UnsentSince.
  int64_t UnsentSinceUs() const { return threads_ ? threads_->UnsentSinceUs() : INT64_MAX; }
  size_t PassingBytes() const { return threads_ ? threads_->PassingBytes() : 0; }
  // Whether ProcessWoken or Flush has something to do.
  bool HasWork() const { return !woken_.empty() || (threads_ && threads_->has_outgoing()); }
  // Whether some client waits only for the next turn.
  bool AnySpent() const { return !spent_.empty() || server_->reads.WantsNextTurn(); }

  // For CLIENT KILL. Returns false if there is no such client.
  bool CloseNow(uint64_t id);

  // maxmemory-clients: closes the clients with the largest buffers.
  void EvictLargest();
  // Whether such a client still holds its buffers.
  bool Evicting() const { return !evicted_.empty(); }
  // Whether the node has evicted enough.
  void NoteRoom(bool has_room);

  // Once a second: `timeout`, `auth-timeout`, slow handshakes, the soft output limit, unused
  // allowances, and a line on wrong passwords.
  void Sweep();
  // Begins no more commands. Each client closes after its last reply.
  void Finish();
  void CloseAll();
  // Before the loop's last run.
  void StopThreads();
  bool empty() const { return clients_.empty(); }

 private:
  // Returns false if it has refused the client.
  bool Serve(Client* client, ClientPort port);
  bool Admit(Client* client, ClientPort port);
  void LogTlsFailure(Client* client, std::string_view reason);
  bool ReleaseLeavers();
  bool CloseOldestStranger();
  void Wake(Client* client);
  void WakeStarved();
  void GrantShare(Client* client);
  void AdmitLarge();
  void Closed(Client* client);
  void Forget(Client* client);
  bool OverLimit(Client* client);

  uv_loop_t* loop_;
  Server* server_;
  ClientEvents events_;
  std::unique_ptr<IoThreads> threads_;  // null with `io-threads 1`
  InputBudget input_budget_{&server_->options};
  CallBudget call_budget_{&server_->options};
  LargeInputs large_inputs_{server_};
  Leavers leavers_{server_};
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<Client*> woken_;
  std::vector<Client*> spent_;    // have spent their share, and wait for the next turn
  std::vector<Client*> starved_;  // wait for room in the core, in order of arrival
  std::vector<Client*> flush_due_;
  std::vector<Client*> run_out_;  // gone, and done with their commands
  std::vector<Client*> working_;  // the list that is being processed
  uint64_t turn_ = 0;
  int64_t turn_us_ = 0;                           // when the turn began
  size_t share_ = 0;                              // commands for each client
  int64_t evict_us_ = 0;                          // when the buffers are added up next
  int64_t past_bound_us_ = 0;                     // since when their sum is too large; 0: it is not
  int64_t leavers_us_ = 0;                        // when the next search for leavers may begin
  std::map<std::string, int64_t> tls_logged_us_;  // by reason
  std::set<uint64_t> evicted_;                    // ids, until their sockets have closed
  uint64_t next_id_ = 1;
  size_t served_ = 0;
  bool finishing_ = false;
};

}  // namespace cartwheel
