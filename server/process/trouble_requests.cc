#include "server/process/trouble_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "server/commands/hotkeys.h"
#include "server/commands/slowlog.h"
#include "server/http/console_guard.h"
#include "server/session/client_info.h"
#include "server/statistics/info.h"
#include "server/table/command_table.h"

namespace cartwheel {
namespace {

constexpr size_t kSlowCommandsInConsole = 128;

// If the session could not run the command under this name, writes the error.
bool AllowsOrRefuses(Server* server, const Session& session,
                     const std::array<std::string_view, 2>& words, ReplyWriter* reply) {
  const std::string error = server->options.command_names.RealName(words[0]) == words[0]
                                ? server->denials.DenyCommand(session, *FindCommand(words), words)
                                : fmt::format("ERR unknown command '{}'", words[0]);
  if (!error.empty()) reply->Error(error);
  return error.empty();
}

void WriteLoadReplies(Server* server, const Session& session, ReplyWriter* reply) {
  if (AllowsOrRefuses(server, session, {"info", "stats"}, reply)) {
    constexpr std::array<std::string_view, 2> kSections = {"stats", "commandstats"};
    reply->Verbatim("txt", InfoText(*server, kSections));
  }
  if (AllowsOrRefuses(server, session, {"hotkeys", "get"}, reply)) {
    WriteHotKeysReport(*server, *session.user, *reply);
  }
  if (AllowsOrRefuses(server, session, {"hotkeys", "start"}, reply)) {
    StartHotKeys(server, {.by_time = true,
                          .by_bytes = true,
                          .count = kConsoleHotKeys,
                          .duration_s = kConsoleTrackingS,
                          .slots = {}});
    reply->Ok();
  }
}

std::string TroubleReplies(const TroubleRequest& request, Server* server) {
  std::string replies;
  ReplyWriter reply(&replies, Resp::k3);
  if (!server->users.are_settled()) {
    reply.Error("LOADING it does not know the ring's users yet");
    return replies;
  }
  Session session;
  session.user = server->users.Find(request.user);
  session.address = request.browser;
  session.is_console = true;
  session.connected_at_us = session.last_command_at_us = server->now.mono_us;
  if (session.user == nullptr || !session.user->is_on()) {
    reply.Error("ERR this user is unknown or disabled there");
    return replies;
  }
  reply.Ok();
  if (AllowsOrRefuses(server, session, {"slowlog", "get"}, &reply)) {
    WriteSlowLog(server->stats.slow_log, kSlowCommandsInConsole, session, reply);
  }
  if (AllowsOrRefuses(server, session, {"client", "list"}, &reply)) {
    std::string lines;
    for (const auto& [id, client] : server->sessions) {
      lines += DescribeClient(*client, server->now.mono_us) + '\n';
    }
    reply.Verbatim("txt", lines);
  }
  if (request.wants_load) WriteLoadReplies(server, session, &reply);
  return replies;
}

}  // namespace

HttpAnswer TroubleRequests::Ask(NodeId member, std::string_view user, std::string_view browser,
                                bool wants_load) {
  // A response to this node's previous run must match no request of this one.
  last_request_ = std::max(last_request_ + 1, static_cast<uint64_t>(server_->now.mono_us));
  const TroubleRequest request{last_request_, user, browser, wants_load};
  if (member == server_->node->id()) {
    return HttpResponse{200, TroubleReplies(request, server_), kRespType};
  }
  std::erase_if(pending_, [](const auto& entry) { return entry.second.responder.expired(); });
  const auto responder = std::make_shared<HttpResponder>();
  pending_[request.request] = {member, responder};
  std::string frame;
  Encode(request, &frame);
  bus_->Send(member, false, frame);
  return HttpRelay{.type = kRespType, .responder = responder};
}

bool TroubleRequests::OnRequest(const FrameReceived& frame) {
  TroubleRequest request;
  const bool is_member = server_->node->cluster().whole_state().Find(frame.from) != nullptr;
  if (!is_member || !Decode(frame.fields, &request)) return false;
  const std::string replies = TroubleReplies(request, server_);
  std::string response;
  Encode(TroubleResponse{request.request, replies}, &response);
  if (response.size() < Bus::kLargeFrame) {
    bus_->Send(frame.from, true, response);
  } else {
    bus_->SendLarge(frame.from, Rope(Bytes(std::move(response))));
  }
  return true;
}

bool TroubleRequests::OnResponse(const FrameReceived& frame) {
  TroubleResponse response;
  if (!Decode(frame.fields, &response)) return false;
  const auto found = pending_.find(response.request);
  if (found == pending_.end() || found->second.member != frame.from) return true;
  const std::shared_ptr<HttpResponder> responder = found->second.responder.lock();
  pending_.erase(found);
  if (responder != nullptr) (*responder)({200, std::string(response.replies), kRespType});
  return true;
}

}  // namespace cartwheel
