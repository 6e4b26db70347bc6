// Runs producers and consumers of one queue, with RPUSH and BLPOP through all nodes. Each client
// sends one command at a time. If the queue reaches its bound, the producers wait. The program
// prints the jobs per second, and the time from a job's push to the answer of its pop.
//
//   queue_load SECONDS PRODUCERS CONSUMERS MOST_WAITING HOST:PORT...
#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/decimal.h"
#include "bench/client_socket.h"
#include "bench/load_options.h"
#include "protocol/reply_parser.h"
#include "protocol/reply_writer.h"

namespace cartwheel {
namespace {

constexpr int64_t kSecondNs = 1'000'000'000;
constexpr int64_t kWarmUpNs = kSecondNs;
constexpr int64_t kDrainNs = 10 * kSecondNs;
constexpr std::string_view kQueue = "queue_load";

int64_t NowNs() {
  return std::chrono::duration_cast<std::chrono::nanoseconds>(
             std::chrono::steady_clock::now().time_since_epoch())
      .count();
}

struct Client {
  int fd = -1;
  bool produces = false;
  bool asks = false;  // its command is not answered yet
  ReplyParser replies;
};

class QueueLoad {
 public:
  QueueLoad(int64_t seconds, size_t producers, size_t consumers, uint64_t most_waiting,
            const std::vector<std::string>& hosts);
  void Run();
  // True if every job was popped once.
  bool Report();

 private:
  void Ask(Client* client);
  void Read(Client* client);
  void Pop(std::string_view job);
  void PushMore();
  void Wait();

  const int64_t begin_ns_ = NowNs();
  const int64_t end_ns_;
  const uint64_t most_waiting_;
  int epoll_ = -1;
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<int64_t> pushed_ns_;  // by job
  std::vector<bool> popped_;
  uint64_t popped_count_ = 0;
  uint64_t popped_twice_ = 0;
  std::vector<int64_t> latencies_ns_;  // of the jobs popped during the measured time
};

QueueLoad::QueueLoad(int64_t seconds, size_t producers, size_t consumers, uint64_t most_waiting,
                     const std::vector<std::string>& hosts)
    : end_ns_(begin_ns_ + kWarmUpNs + seconds * kSecondNs),
      most_waiting_(most_waiting),
      epoll_(epoll_create1(EPOLL_CLOEXEC)) {
  for (size_t i = 0; i < producers + consumers; ++i) {
    auto client = std::make_unique<Client>();
    client->fd = ConnectTo(hosts[i % hosts.size()]);
    client->produces = i < producers;
    epoll_event event{};
    event.events = EPOLLIN;
    event.data.ptr = client.get();
    epoll_ctl(epoll_, EPOLL_CTL_ADD, client->fd, &event);
    clients_.push_back(std::move(client));
  }
}

void QueueLoad::Ask(Client* client) {
  std::string out;
  if (client->produces) {
    const std::string job = std::to_string(pushed_ns_.size());
    const std::string_view words[] = {"RPUSH", kQueue, job};
    WriteCommand(words, &out);
    pushed_ns_.push_back(NowNs());
    popped_.push_back(false);
  } else {
    const std::string_view words[] = {"BLPOP", kQueue, "0"};
    WriteCommand(words, &out);
  }
  client->asks = true;
  if (write(client->fd, out.data(), out.size()) != static_cast<ssize_t>(out.size())) {
    Die("a server does not read");
  }
}

void QueueLoad::Pop(std::string_view job) {
  const uint64_t number = ParseUnsigned(job).value_or(UINT64_MAX);
  if (number >= popped_.size()) Die("nobody pushed '" + std::string(job) + "'");
  if (popped_[number]) {
    ++popped_twice_;
    return;
  }
  popped_[number] = true;
  ++popped_count_;
  const int64_t now_ns = NowNs();
  if (now_ns >= begin_ns_ + kWarmUpNs && now_ns < end_ns_) {
    latencies_ns_.push_back(now_ns - pushed_ns_[number]);
  }
}

void QueueLoad::Read(Client* client) {
  const std::span<char> room = client->replies.Prepare();
  const ssize_t count = read(client->fd, room.data(), room.size());
  if (count <= 0) Die("a server closed the connection");
  client->replies.Commit(static_cast<size_t>(count));
  Reply reply;
  while (client->replies.Next(&reply) == ReplyParser::Outcome::kReply) {
    client->asks = false;
    if (reply.is_error()) Die(reply.text);
    if (client->produces) continue;
    Pop(reply.elements.at(1).text);
    Ask(client);
  }
}

void QueueLoad::PushMore() {
  for (const auto& client : clients_) {
    if (pushed_ns_.size() - popped_count_ >= most_waiting_) return;
    if (client->produces && !client->asks) Ask(client.get());
  }
}

void QueueLoad::Wait() {
  epoll_event events[64];
  const int count = epoll_wait(epoll_, events, 64, 100);
  for (int i = 0; i < count; ++i) Read(static_cast<Client*>(events[i].data.ptr));
}

void QueueLoad::Run() {
  for (const auto& client : clients_) {
    if (!client->produces) Ask(client.get());
  }
  while (NowNs() < end_ns_) {
    PushMore();
    Wait();
  }
  while (popped_count_ < pushed_ns_.size() && NowNs() < end_ns_ + kDrainNs) Wait();
}

bool QueueLoad::Report() {
  std::sort(latencies_ns_.begin(), latencies_ns_.end());
  if (latencies_ns_.empty()) Die("nothing went through the queue");
  const auto at_ms = [this](double share) {
    const auto rank = static_cast<size_t>(share * static_cast<double>(latencies_ns_.size() - 1));
    return static_cast<double>(latencies_ns_[rank]) / 1e6;
  };
  const uint64_t lost = pushed_ns_.size() - popped_count_;
  std::printf(
      "{\"jobs_per_second\": %.0f, \"p50_ms\": %.3f, \"p99_ms\": %.3f, \"max_ms\": %.3f, "
      "\"lost\": %llu, \"twice\": %llu}\n",
      static_cast<double>(latencies_ns_.size()) * 1e9 /
          static_cast<double>(end_ns_ - begin_ns_ - kWarmUpNs),
      at_ms(0.5), at_ms(0.99), at_ms(1), static_cast<unsigned long long>(lost),
      static_cast<unsigned long long>(popped_twice_));
  return lost == 0 && popped_twice_ == 0;
}

int Main(int argc, char** argv) {
  uint64_t numbers[4] = {};
  if (argc < 6) Die("usage: queue_load SECONDS PRODUCERS CONSUMERS MOST_WAITING HOST:PORT...");
  for (int i = 0; i < 4; ++i) {
    numbers[i] = ParseUnsigned(argv[i + 1]).value_or(0);
    if (numbers[i] == 0) Die(std::string(argv[i + 1]) + " is no number above 0");
  }
  QueueLoad load(static_cast<int64_t>(numbers[0]), numbers[1], numbers[2], numbers[3],
                 {argv + 5, argv + argc});
  load.Run();
  return load.Report() ? 0 : 1;
}

}  // namespace
}  // namespace cartwheel

int main(int argc, char** argv) { return cartwheel::Main(argc, argv); }
