#include "server/connections/clients.h"

#include <algorithm>
#include <utility>

#include "io/log/log.h"
#include "io/network/listener.h"
#include "server/memory/process_memory.h"

namespace cartwheel {
namespace {

constexpr int64_t kSecondUs = 1000000;
// Idle connections give their buffers back after this.
constexpr int64_t kReleaseAfterUs = 2 * kSecondUs;
// At the bound on input, a client that reads slowly only has to send slowly. This ends the others.
constexpr int64_t kMostStuckUs = 5 * kSecondUs;
constexpr int64_t kHandshakeUs = 10 * kSecondUs;
constexpr int64_t kTlsLogPauseUs = 10 * kSecondUs;

// The clients share this many commands in a turn, but each gets at least kLeastShare. A client with
// more continues in the next turn.
constexpr size_t kTurnCommands = 1024;
constexpr size_t kLeastShare = 16;
constexpr size_t kLargestShare = 256;
// Every sweep begins a turn. A longer gap means that this process was paused.
constexpr int64_t kStoodStillUs = kSecondUs / 2;

constexpr std::string_view kTooManyClients = "-ERR max number of clients reached";
constexpr std::string_view kNoMemoryForClient =
    "-ERR max number of clients reached: `maxmemory` or the container has no room for more";
constexpr std::string_view kProtected =
    "-DENIED Cartwheel is in protected mode: it has no password, so only clients on this machine "
    "are served. Set `requirepass`, or `protected-mode no` if everybody who can reach this port "
    "may read and write everything.";

bool OnlyListens(const Session& session) { return session.Subscriptions() > 0 || session.monitor; }

// With `sentinel-auth no`, Sentinel's clients never send a password.
bool StaysWithoutPassword(const Options& options, const Session& session) {
  const bool has_asked = session.sentinel && !session.last_command.empty();
  return !options.sentinel_auth && (has_asked || session.Subscriptions() > 0);
}

}  // namespace

Clients::Clients(uv_loop_t* loop, Server* server) : loop_(loop), server_(server) {
  events_.woken = [this](Client* client) { Wake(client); };
  events_.closed = [this](Client* client) { Closed(client); };
  events_.tls_failed = std::bind_front(&Clients::LogTlsFailure, this);
  // As in Redis, the loop counts as one.
  const auto others = static_cast<size_t>(server->options.io_threads - 1);
  if (others > 0) threads_ = std::make_unique<IoThreads>(loop, others, CountThisThreadWithLoop);
}

Clients::~Clients() = default;

void Clients::Accept(uv_stream_t* listener, ClientPort port) {
  auto client =
      std::make_unique<Client>(loop_, server_, &events_, &input_budget_, port, threads_.get());
  Client* const raw = client.get();
  clients_.push_back(std::move(client));
  const int error = raw->Accept(listener);
  if (error != 0) {
    LogEvent(LogLevel::kVerbose, "a client was not accepted: {}", uv_strerror(error));
    return raw->Close();
  }
  Serve(raw, port);
}

bool Clients::Serve(Client* client, ClientPort port) {
  ++server_->counters.connections_received;
  if (!Admit(client, port)) {
    ++server_->counters.connections_rejected;
    return false;
  }
  client->Start(next_id_++);
  ++served_;
  server_->sessions.Add(&client->session());
  return true;
}

void Clients::ServeConsole(int socket, std::string address, std::string local_address,
                           bool is_loopback) {
  Client& client = *clients_.emplace_back(
      std::make_unique<Client>(loop_, server_, &events_, &input_budget_, socket));
  Session& session = client.session();
  session.connected_at_us = session.last_command_at_us = server_->now.mono_us;
  if (!Serve(&client, ClientPort::kUnixSocket)) return;
  session.address = std::move(address);
  session.local_address = std::move(local_address);
  session.local = is_loopback;
  session.is_console = true;
  session.lists_ring = true;  // The user may lack the right to DYN.SCOPE.
}

void Clients::ServeLoader(int socket) {
  Client& client = *clients_.emplace_back(
      std::make_unique<Client>(loop_, server_, &events_, &input_budget_, socket));
  server_->users.LogInLoader(&client.session());
  client.Start(next_id_++);
}

bool Clients::Admit(Client* client, ClientPort port) {
  if (finishing_) {
    client->Close();
    return false;
  }
  const Options& options = server_->options;
  const uint64_t most = std::min<uint64_t>(options.maxclients, options.budgets().Connections());
  if (served_ >= most && !ReleaseLeavers() && !CloseOldestStranger()) {
    client->Refuse(served_ >= options.maxclients ? kTooManyClients : kNoMemoryForClient);
    return false;
  }
  if (options.protected_mode && !server_->users.AskForPassword() &&
      port != ClientPort::kUnixSocket && !PeerIsLoopback(client->fd())) {
    client->Refuse(kProtected);
    return false;
  }
  return true;
}

// Returns whether that has freed a place.
bool Clients::ReleaseLeavers() {
  if (server_->now.mono_us < leavers_us_) return false;
  const size_t before = served_;
  for (const auto& client : clients_) {
    const uint64_t id = client->session().id;
    if (id == 0 || client->session().is_loader || !leavers_.TryAdd(client.get())) continue;
    large_inputs_.Forget(client.get());
    if (server_->sessions.Remove(id)) --served_;
  }
  // A search costs up to a system call for each client.
  if (served_ == before) leavers_us_ = server_->now.mono_us + 2 * static_cast<int64_t>(served_);
  return served_ < before;
}

// Makes room for a client with the password, however many strangers are connected.
bool Clients::CloseOldestStranger() {
  uint64_t oldest = UINT64_MAX;
  for (const auto& client : clients_) {
    const Session& session = client->session();
    if (session.id == 0 || client->closing()) continue;
    if (client->securing() || server_->NeedsAuth(session)) oldest = std::min(oldest, session.id);
  }
  return CloseNow(oldest);
}

// A client with wrong settings tries again and again. The reasons are ours, so they are few.
void Clients::LogTlsFailure(Client* client, std::string_view reason) {
  int64_t& next_us = tls_logged_us_[std::string(reason)];
  const bool is_news = server_->now.mono_us >= next_us;
  if (is_news) next_us = server_->now.mono_us + kTlsLogPauseUs;
  const std::string& known = client->session().address;
  LogEvent(is_news ? LogLevel::kWarning : LogLevel::kVerbose, "client {} closed: {}",
           known.empty() ? PeerAddress(client->fd()) : known, reason);
}

void Clients::Wake(Client* client) {
  if (client->woken || (client->closing() && !client->running_out())) return;
  client->woken = true;
  woken_.push_back(client);
}

void Clients::Closed(Client* client) {
  evicted_.erase(client->session().id);
  if (server_->sessions.Remove(client->session().id)) --served_;
  if (!client->RunsOn()) return Forget(client);
  client->RunOut();
  Wake(client);
}

void Clients::Forget(Client* client) {
  large_inputs_.Forget(client);
  leavers_.Forget(client);
  call_budget_.Recount(client->counted_bytes, 0);
  std::erase(woken_, client);
  std::erase(starved_, client);
  std::erase(spent_, client);
  std::erase(flush_due_, client);
  const auto found = std::find_if(clients_.begin(), clients_.end(),
                                  [&](const auto& owned) { return owned.get() == client; });
  std::swap(*found, clients_.back());
  clients_.pop_back();
}

void Clients::BeginTurn() {
  ++turn_;
  const int64_t gap_us = server_->now.mono_us - std::exchange(turn_us_, server_->now.mono_us);
  if (gap_us > kStoodStillUs) {
    for (const auto& client : clients_) client->Forgive(gap_us);
  }
  server_->reads.BeginTurn();
  for (Client* const client : std::exchange(spent_, {})) {
    client->spent = false;
    Wake(client);
  }
  share_ =
      std::clamp(kTurnCommands / std::max<size_t>(woken_.size(), 1), kLeastShare, kLargestShare);
}

// Wakes as many starved clients as the core has room for, ahead of all others. Also wakes those
// that have waited too long, so that they get -BUSY.
void Clients::WakeStarved() {
  const size_t room = server_->calls.Room();
  size_t count = std::min(starved_.size(), (room + share_ - 1) / share_);
  while (count < starved_.size() && starved_[count]->WaitedTooLong()) ++count;
  if (count == 0) return;
  working_.swap(woken_);
  for (size_t i = 0; i < count; ++i) {
    starved_[i]->starved = false;
    Wake(starved_[i]);
  }
  starved_.erase(starved_.begin(), starved_.begin() + static_cast<ptrdiff_t>(count));
  woken_.insert(woken_.end(), working_.begin(), working_.end());
  working_.clear();
}

void Clients::AdmitLarge() {
  if (large_inputs_.has_waiting()) large_inputs_.Admit([this](Client* client) { Wake(client); });
}

void Clients::NoteRoom(bool has_room) {
  large_inputs_.set_has_room(has_room);
  AdmitLarge();
}

inline void Clients::GrantShare(Client* client) {
  const bool is_used_up = call_budget_.IsUsedUp(server_->calls.operations());
  // The answer to its call wakes the client, and it may then still get this turn's share. A starved
  // client must try its command, or WakeStarved would wake it without end.
  if (is_used_up && client->HasCalls() && !client->Starved()) return client->Grant(0);
  client->turn = turn_;
  client->Grant(is_used_up ? CallBudget::kFewCommands : share_);
}

bool Clients::ProcessWoken() {
  if (!starved_.empty()) WakeStarved();
  AdmitLarge();
  if (woken_.empty()) return false;
  working_.swap(woken_);
  for (Client* const client : working_) {
    client->woken = false;
    if (!client->flush_due) {
      client->flush_due = true;
      flush_due_.push_back(client);
    }
    if (client->closing() && !client->running_out()) continue;
    if (client->turn != turn_) GrantShare(client);
    client->Process();
    const size_t call_bytes = client->LikelyCallBytes();
    call_budget_.Recount(std::exchange(client->counted_bytes, call_bytes), call_bytes);
    if (client->running_out() && !client->RunsOn()) {
      run_out_.push_back(client);
      continue;
    }
    if (!client->closing() && client->leaver_bytes == 0) large_inputs_.Note(client);
    if (client->Starved() && !std::exchange(client->starved, true)) starved_.push_back(client);
    const bool is_spent = client->Spent() && client->turn == turn_;
    if (is_spent && !std::exchange(client->spent, true)) spent_.push_back(client);
  }
  working_.clear();
  for (Client* const client : std::exchange(run_out_, {})) Forget(client);
  return true;
}

void Clients::Flush(uint64_t stored) {
  working_.swap(flush_due_);
  for (Client* const client : working_) {
    if (!client->closing() && OverLimit(client)) client->Close();
    client->flush_due = !client->Flush(stored);
    if (client->flush_due) flush_due_.push_back(client);  // the rest waits for the engine
    client->CountUnread();
  }
  working_.clear();
  server_->reads.WakeNext();
  if (threads_) threads_->Post(server_->now.mono_us);
}

// client-output-buffer-limit: true when the client has too much unread output.
bool Clients::OverLimit(Client* client) {
  const OutputLimits& limits = server_->options.output_limits;
  const OutputLimit& limit = client->session().Subscriptions() > 0 ? limits.pubsub : limits.normal;
  const size_t bytes = client->output_bytes();
  const bool over_soft = limit.soft_bytes > 0 && bytes > limit.soft_bytes;
  if (!over_soft) {
    client->soft_since_us = 0;
  } else if (client->soft_since_us == 0) {
    client->soft_since_us = server_->now.mono_us;
  }
  const bool too_long =
      over_soft && server_->now.mono_us - client->soft_since_us > limit.soft_seconds * kSecondUs;
  if (!too_long && (limit.hard_bytes == 0 || bytes <= limit.hard_bytes)) return false;
  ++server_->counters.output_limit_closes;
  LogEvent(LogLevel::kWarning, "client {} closed: {} bytes of output, past its limit",
           client->session().address, bytes);
  return true;
}

void Clients::EvictLargest() {
  if (server_->now.mono_us < evict_us_) return;
  // A lower bound would close the client that wants to raise it.
  constexpr uint64_t kLeastBytes = 128 << 10;
  const MemoryBudgets budgets = server_->options.budgets();
  const uint64_t of_all = server_->options.MostClientBytes();
  const uint64_t most = of_all != 0 ? std::max(of_all, kLeastBytes) : budgets.OtherClients();
  if (most == 0) return;
  // A microsecond for each client: adding up then takes a small share of the time. Every cache has
  // the looser bound, which needs fewer looks.
  evict_us_ = server_->now.mono_us + static_cast<int64_t>(served_) * (of_all != 0 ? 1 : 32);
  const auto evictable = [](const auto& entry) {
    return entry.second->no_evict ? 0 : entry.second->BufferBytes();
  };
  uint64_t bytes = server_->ClientBytes();
  if (bytes <= most || past_bound_us_ == 0)
    past_bound_us_ = bytes > most ? server_->now.mono_us : 0;
  // One large message fills the buffers of all its subscribers, although they read at once.
  const bool spares_listeners =
      of_all == 0 && server_->now.mono_us < past_bound_us_ + 2 * kSecondUs;
  while (bytes > most) {
    const auto largest = *std::ranges::max_element(server_->sessions, {}, evictable);
    const uint64_t own = evictable(largest);
    const bool is_spared = of_all == 0 && bytes - own <= most;
    if (own == 0 || is_spared || (spares_listeners && OnlyListens(*largest.second))) break;
    if (!CloseNow(largest.first)) break;
    bytes -= own;
    evicted_.insert(largest.first);
    ++server_->counters.evicted_clients;
    LogEvent(LogLevel::kWarning, "client {} closed: {} bytes of buffers, past {}",
             largest.second->address, own,
             of_all == 0                   ? "the clients' share of maxmemory"
             : of_all == budgets.Clients() ? "the clients' share of the container"
                                           : "maxmemory-clients");
  }
}

void Clients::Sweep() {
  const int64_t now = server_->now.mono_us;
  const int64_t timeout = server_->options.timeout_s * kSecondUs;
  const int64_t auth_timeout = server_->options.auth_timeout_s * kSecondUs;
  const std::string wrong_passwords = server_->passwords.TakeReport();
  if (!wrong_passwords.empty()) LogText(LogLevel::kWarning, wrong_passwords);
  for (const auto& client : clients_) {
    client->ReleaseStalledReads();
    if (client->closing() || client->session().is_loader) continue;
    client->NoteStranger();
    if (input_budget_.IsShort()) client->ReturnUnusedAllowance();
    const int64_t idle = now - client->session().last_command_at_us;
    const bool timed_out = timeout > 0 && idle > timeout && client->Quiet() &&
                           !OnlyListens(client->session()) && client->Drain();
    const bool stranger = client->StrangerForUs() >= auth_timeout &&
                          !StaysWithoutPassword(server_->options, client->session());
    if (client->securing() && now - client->session().connected_at_us >= kHandshakeUs) {
      LogTlsFailure(client.get(), "its TLS handshake does not end");
      client->Close();
    } else if (timed_out || stranger || client->HasLeftUnseen() || OverLimit(client.get())) {
      client->Close();
    } else if (client->StuckForUs() >= kMostStuckUs) {
      LogEvent(LogLevel::kWarning,
               "client {} closed: {} bytes of its commands wait, and it reads no reply, although "
               "it has {} bytes of them: send shorter pipelines, or read while sending",
               client->session().address, client->session().input_bytes, client->output_bytes());
      client->Close();
    } else if (client->HasUnconfirmedPops() || client->MaySpoolAgain()) {
      Wake(client.get());
    } else if (idle > kReleaseAfterUs && client->Quiet()) {
      client->ReleaseMemory();
    }
  }
}

bool Clients::CloseNow(uint64_t id) {
  for (const auto& client : clients_) {
    if (client->session().id != id || client->closing()) continue;
    client->Close();
    // The client counts as gone now, although the loop closes its socket later.
    if (server_->sessions.Remove(id)) --served_;
    return true;
  }
  return false;
}

void Clients::Finish() {
  finishing_ = true;
  for (const auto& client : clients_) client->Finish();
}

void Clients::CloseAll() {
  for (const auto& client : clients_) client->Close();
}

void Clients::StopThreads() {
  if (!threads_) return;
  CloseAll();
  threads_->Stop();
}

}  // namespace cartwheel
