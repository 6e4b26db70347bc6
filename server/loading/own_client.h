// OwnClient: a thread's connection to its own node, with blocking calls. Send only queues a
// command. Replies come in order. A closed socket fails with ErrorCode::kIo. One thread.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "migration/command_stream.h"
#include "protocol/reply_parser.h"

namespace cartwheel {

class OwnClient {
 public:
  // The socket stays the caller's.
  explicit OwnClient(int socket) : socket_(socket) {}

  void Send(std::span<const std::string_view> command);
  void Send(const OwnedCommand& command);
  // Writes what is queued, and returns the next reply. That may be an error reply.
  Result<Reply> Receive();
  // No earlier reply may be outstanding.
  Result<std::vector<Reply>> Run(const std::vector<OwnedCommand>& commands);
  // The same for one command. An error reply is an error.
  Result<void> Call(const OwnedCommand& command);

 private:
  int socket_;
  std::string output_;
  ReplyParser parser_;
};

}  // namespace cartwheel
