#include "server/session/client_info.h"

#include <fmt/format.h>

#include "server/users/rules/acl_user.h"

namespace cartwheel {

std::string FlagsOf(const Session& session) {
  std::string flags;
  if (session.monitor) flags += 'O';
  if (session.Subscriptions() > 0) flags += 'P';
  if (session.transaction.open) flags += 'x';
  if (session.blocked) flags += 'b';
  if (session.tracking.on) flags += 't';
  if (session.tracking.broken_redirect) flags += 'R';
  if (session.tracking.mode.broadcast) flags += 'B';
  if (session.close_after_reply) flags += 'c';
  if (session.unix_socket) flags += 'U';
  if (session.readonly) flags += 'r';
  if (session.no_evict) flags += 'e';
  if (session.no_touch) flags += 'T';
  return flags.empty() ? "N" : flags;
}

std::string CapabilitiesOf(const Session& session) { return session.takes_redirects ? "r" : ""; }

std::string DescribeClient(const Session& session, int64_t now_us) {
  const size_t free_bytes = session.input_allocated_bytes > session.input_bytes
                                ? session.input_allocated_bytes - session.input_bytes
                                : 0;
  const Transaction& transaction = session.transaction;
  const size_t total = session.BufferBytes() + sizeof(Session);
  const int64_t queued = transaction.open ? static_cast<int64_t>(transaction.queue.size()) : -1;
  return fmt::format(
      "id={} addr={} laddr={} fd={} name={} age={} idle={} flags={} db={} sub={} psub={} ssub={} "
      "multi={} watch={} qbuf={} qbuf-free={} argv-mem=0 multi-mem={} rbs=0 rbp=0 obl={} oll={} "
      "omem={} "
      "tot-mem={} events={} cmd={} user={} redir={} resp={} lib-name={} lib-ver={} "
      "capa={} tot-net-in={} tot-net-out={} tot-cmds={}",
      session.id, session.address, session.local_address, session.fd, session.name,
      (now_us - session.connected_at_us) / 1'000'000,
      (now_us - session.last_command_at_us) / 1'000'000, FlagsOf(session), session.db,
      session.subscriptions[0].size(), session.subscriptions[1].size(),
      session.subscriptions[2].size(), queued, transaction.watched.size(), session.input_bytes,
      free_bytes, transaction.bytes, session.output_bytes, session.kept_bytes > 0 ? 1 : 0,
      session.kept_bytes, total, session.kept_bytes > 0 ? "rw" : "r",
      session.last_command.empty() ? "NULL" : session.last_command, session.user->name(),
      RedirectOf(session), session.resp == Resp::k3 ? 3 : 2, session.library_name,
      session.library_version, CapabilitiesOf(session), session.received_bytes, session.sent_bytes,
      session.commands);
}

int64_t RedirectOf(const Session& session) {
  return session.tracking.on ? static_cast<int64_t>(session.tracking.mode.redirect) : -1;
}

}  // namespace cartwheel
