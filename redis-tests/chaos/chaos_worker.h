// ChaosWorker: one thread of clients. It writes and reads keys through all nodes at a given rate.
// It sends puts with contexts that it received, blind puts, plain writes and deletes. Every value
// is unique. The worker records its commands and their replies as histories. The checker reads them
// after the worker has stopped.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/random.h"
#include "redis-tests/chaos/history.h"
#include "redis-tests/chaos/redis_client.h"

namespace cartwheel::chaos {

// Returns microseconds of a monotonic clock.
int64_t NowUs();

// How a key is used:
//   kContexts  gets only DYN. commands, whose contexts are fully known.
//   kMixed     gets plain commands as well.
//   kOwn       gets plain writes from one worker, one after the other.
enum class Use : uint8_t { kContexts, kMixed, kOwn };

struct ChaosKey {
  std::string name;
  Use use;
  size_t owner;  // of kOwn: the number of the worker
};

struct Counters {
  std::atomic<uint64_t> acknowledged{0};
  std::atomic<uint64_t> unknown{0};      // no answer
  std::atomic<uint64_t> refused{0};      // -NOQUORUM: answered, but the outcome is unknown
  std::atomic<uint64_t> unreachable{0};  // not even sent, or -LOADING
  std::atomic<uint64_t> reads{0};
  std::atomic<uint64_t> failed_reads{0};   // no answer, or an error
  std::atomic<uint64_t> refused_reads{0};  // of those, -NOQUORUM
  mutable std::mutex mutex;
  std::string last_refusal;  // under `mutex`
};

class ChaosWorker {
 public:
  ChaosWorker(size_t number, const std::vector<int>& ports, const std::vector<ChaosKey>* keys,
              uint64_t seed, int64_t gap_us, Counters* counters);

  void Start();
  void Stop();

  // Call it after Stop. Returns one history for each key, in the order of `keys`.
  const std::vector<KeyHistory>& histories() const { return histories_; }
  // Replies that no fault excuses.
  const std::vector<std::string>& unexpected() const { return unexpected_; }

 private:
  struct Node {
    RedisClient client;
    int64_t avoided_until_us = 0;  // the node has failed recently
  };

  void Run();
  void Act(size_t key);
  void ActWithContexts(size_t key, uint64_t dice);
  bool PickNode();
  std::string UniqueValue(size_t key);
  // Reads the key's token and context. Returns false if the read failed.
  bool Get(size_t key, std::string* token, CausalContext* context);
  void Siblings(size_t key);
  void PlainGet(size_t key);
  void Put(size_t key, const std::string& token, const CausalContext& given);
  void Delete(size_t key, const std::string& token, const CausalContext& given);
  void Plain(size_t key, Verb verb);
  // Sends the command and records its outcome in `write`. Returns the reply unless it is an error.
  Reply Send(size_t key, const Words& words, Write* write);
  void TakeAnswer(size_t key, Write* write, const redisReply& reply);
  Reply Ask(size_t key, const Words& words, Read* read);
  void NoteRefusal(const Words& words, int64_t took_us, const std::string& reply);
  void Unexpected(size_t key, const Words& words, const std::string& reply);

  // The answer to this worker's last put of a key.
  struct Answered {
    std::string token;
    CausalContext context;
  };

  const size_t number_;
  const std::vector<ChaosKey>* keys_;
  std::vector<size_t> own_;     // the keys that only this worker uses
  std::vector<size_t> shared_;  // the keys that all workers use
  Random random_;
  const int64_t gap_us_;
  Counters* counters_;
  std::vector<Node> nodes_;
  size_t node_ = 0;  // the current command goes through this node
  std::vector<Answered> answered_;
  std::vector<KeyHistory> histories_;
  std::vector<std::string> unexpected_;
  uint64_t last_value_ = 0;
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace cartwheel::chaos
