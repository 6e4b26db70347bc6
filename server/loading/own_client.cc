#include "server/loading/own_client.h"

#include <sys/socket.h>

#include <utility>

#include "protocol/reply_writer.h"

namespace cartwheel {

void OwnClient::Send(std::span<const std::string_view> command) { WriteCommand(command, &output_); }

void OwnClient::Send(const OwnedCommand& command) {
  const std::vector<std::string_view> words(command.begin(), command.end());
  Send(words);
}

Result<Reply> OwnClient::Receive() {
  const auto closed = [] { return Error(ErrorCode::kIo, "the node has closed the connection"); };
  for (std::string_view rest = output_; !rest.empty();) {
    const ssize_t count = send(socket_, rest.data(), rest.size(), MSG_NOSIGNAL);
    if (count < 0) return closed();
    rest.remove_prefix(static_cast<size_t>(count));
  }
  output_.clear();
  for (Reply reply;;) {
    const ReplyParser::Outcome outcome = parser_.Next(&reply);
    if (outcome == ReplyParser::Outcome::kReply) return reply;
    if (outcome == ReplyParser::Outcome::kError) return Error(ErrorCode::kIo, parser_.error());
    const std::span<char> room = parser_.Prepare();
    const ssize_t count = recv(socket_, room.data(), room.size(), 0);
    if (count <= 0) return closed();
    parser_.Commit(static_cast<size_t>(count));
  }
}

Result<std::vector<Reply>> OwnClient::Run(const std::vector<OwnedCommand>& commands) {
  for (const OwnedCommand& command : commands) Send(command);
  std::vector<Reply> replies;
  while (replies.size() < commands.size()) {
    auto reply = Receive();
    if (!reply) return std::unexpected(reply.error());
    replies.push_back(*std::move(reply));
  }
  return replies;
}

Result<void> OwnClient::Call(const OwnedCommand& command) {
  Send(command);
  const auto reply = Receive();
  if (!reply) return std::unexpected(reply.error());
  if (reply->is_error()) return Error(ErrorCode::kInvalid, command[0] + " fails: " + reply->text);
  return {};
}

}  // namespace cartwheel
