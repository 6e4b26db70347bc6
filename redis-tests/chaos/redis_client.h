// RedisClient: one hiredis connection from a chaos client to a node. It connects at the first use,
// and again after a failure. It returns replies as values. Only one thread may use it at a time.
#pragma once

#include <hiredis/hiredis.h>

#include <memory>
#include <span>
#include <string>
#include <vector>

namespace cartwheel::chaos {

using Words = std::vector<std::string>;

struct FreeReply {
  void operator()(redisReply* reply) const { freeReplyObject(reply); }
};
using Reply = std::unique_ptr<redisReply, FreeReply>;

class RedisClient {
 public:
  RedisClient(int port, int64_t timeout_ms) : port_(port), timeout_ms_(timeout_ms) {}

  // Returns false if the node accepts no connection. Nothing was sent then.
  bool Connect();
  // If no answer came, closes the connection and returns nullptr.
  Reply Call(const Words& words);
  // Returns the replies in order. If one is missing, returns none.
  std::vector<Reply> Pipeline(std::span<const Words> commands);

 private:
  int port_;
  int64_t timeout_ms_;
  std::unique_ptr<redisContext, decltype(&redisFree)> context_{nullptr, redisFree};
};

std::string TextOf(const redisReply& reply);
inline bool IsError(const redisReply& reply) { return reply.type == REDIS_REPLY_ERROR; }

}  // namespace cartwheel::chaos
