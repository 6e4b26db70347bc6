// The DYN. commands about a key's versions: GET, PUT, DEL, SIBLINGS, EXPLAIN, and QUORUM. Those
// about the ring are in server/commands/ring.cc.
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "cluster/api/hybrid_clock.h"
#include "commands/siblings/dyn_programs.h"
#include "commands/siblings/sibling_host.h"
#include "protocol/double_text.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/programs.h"
#include "server/execution/replies.h"
#include "storage/collection/liveness.h"
#include "storage/given_context.h"
#include "storage/shown.h"

namespace cartwheel {
namespace {

const SiblingHost& SiblingsOf(const Call& call) { return *call.server().node->services().siblings; }

// For the key in the call's scratch.
std::string TokenOf(const Call& call, const CausalContext& context) {
  return SiblingsOf(call).TokenOf({call.db(), call.scratch}, context);
}

// Returns nothing after an error.
std::optional<DynOptions> OptionsOf(Call& call) {
  if (!RingKnown(call)) return std::nullopt;
  const auto options = ParseDynOptions(call.command().name, call.args(), SiblingsOf(call).limits(),
                                       call.now().wall_ms);
  if (!options) call.Error(options.error().message);
  return options ? std::optional(*options) : std::nullopt;
}

// Keeps the key for the continuation, which needs it to encode context tokens.
void StartRead(Call& call, uint8_t r, bool explain, Continuation then) {
  call.scratch = call.CopyOf(1);
  call.Start(ReadOperation{call.KeyAt(1), r, explain}, then);
}

// Returns the answer with plain bytes, or replies with an error.
const ReadAnswer* ExpectString(Call& call, Answer& answer) {
  auto* const read = call.Expect<ReadAnswer>(answer);
  if (read == nullptr) return nullptr;
  if (HoldsCollection(call, *read)) {
    call.Error(kNotOneValue);
  } else if (!RunInterruptible([read] { Unchunk(&read->object); })) {
    call.Error(kLostPageError);
  } else {
    return read;
  }
  return nullptr;
}

void ReplySiblingValues(Call& call, Answer& answer) {
  const ReadAnswer* read = ExpectString(call, answer);
  if (read == nullptr) return;
  NewestOf(call, *read);  // counts the hit
  const View view = call.server().node->keys().ViewOf(call.db(), call.now());
  const auto& siblings = read->object.siblings;
  const auto live = [&view](const Sibling& sibling) { return sibling.LiveAt(view); };
  ReplyWriter reply = call.Reply();
  reply.Array(2);
  reply.Bulk(TokenOf(call, read->object.context));
  reply.Array(static_cast<size_t>(std::count_if(siblings.begin(), siblings.end(), live)));
  for (const Sibling* const sibling : InShownOrder(read->object)) {
    if (live(*sibling)) reply.Bulk(sibling->bytes);
  }
}

void ReplyNewContext(Call& call, Answer& answer) {
  const PutAnswer* put = call.Expect<PutAnswer>(answer);
  if (put == nullptr) return;
  call.Reply().Bulk(TokenOf(call, put->context));
}

int64_t TtlOf(const Sibling& sibling, int64_t wall_ms) {
  if (sibling.expires_at_ms == 0) return -1;
  return sibling.expires_at_ms <= wall_ms ? 0 : sibling.expires_at_ms - wall_ms;
}

void WriteSibling(ReplyWriter* reply, const Sibling& sibling, const View& view) {
  const bool live = sibling.LiveAt(view);
  reply->Map(6);
  reply->Bulk("value");
  if (live) {
    reply->Bulk(sibling.bytes);
  } else {
    reply->Null();
  }
  reply->Bulk("dot");
  reply->Bulk(ToString(sibling.dot));
  reply->Bulk("node");
  reply->Bulk(FormatNodeId(sibling.dot.actor.node));
  reply->Bulk("time");
  reply->Integer(HybridClock::ToWall(sibling.time));
  reply->Bulk("ttl");
  reply->Integer(TtlOf(sibling, view.true_ms()));
  reply->Bulk("deleted");
  reply->Integer(live ? 0 : 1);
}

// The versions of one element, whatever the collection is. They expire with the key.
std::vector<Sibling> VersionsOf(const Object& object, std::string_view name) {
  std::vector<Sibling> versions;
  if (!object.elements) return versions;
  for (const ElementKind kind : {ElementKind::kHash, ElementKind::kSet, ElementKind::kSortedSet}) {
    for (const Entry& entry : object.elements->Get(kind, KeyOf(kind, name)).entries) {
      if (entry.is_tombstone()) continue;
      Sibling& version = versions.emplace_back();
      version.dot = entry.dot;
      version.time = entry.time;
      version.expires_at_ms = KeyExpiryOf(*object.elements);
      version.bytes =
          kind == ElementKind::kSortedSet ? FormatDouble(ScoreOf(entry.value)) : entry.value;
    }
  }
  return versions;
}

struct ElementState : CallState {
  std::string key;
  std::string name;
};

// The command of Redis that shows the elements of the type.
std::string_view ReaderOfElements(KeyType type) {
  switch (type) {
    case KeyType::kHash: return "hget";
    case KeyType::kSet: return "sismember";
    case KeyType::kSortedSet: return "zscore";
    case KeyType::kList: return "lindex";
    case KeyType::kStream: return "xrange";
    case KeyType::kJson: return "json.get";
    case KeyType::kBloom: return "bf.exists";
    case KeyType::kNone:
    case KeyType::kString: break;
  }
  return "get";
}

// DYN.SIBLINGS key ELEMENT name
void ReplyElement(Call& call, Answer& answer) {
  const ReadAnswer* read = call.Expect<ReadAnswer>(answer);
  if (read == nullptr) return;
  const View view = call.server().node->keys().ViewOf(call.db(), call.now());
  const ElementState& state = call.StateAs<ElementState>();
  std::vector<Sibling> versions;
  KeyType type = KeyType::kNone;
  const auto find = [&] {
    versions = VersionsOf(read->object, state.name);
    type = TypeOf(read->object, view);
  };
  if (!RunInterruptible(find)) return call.Error(kLostPageError);
  const std::string_view words[] = {ReaderOfElements(type), state.key};
  if (type != KeyType::kNone) {
    const std::string denial =
        call.server().denials.DenyCommand(call.session(), *FindCommand(words), words);
    if (!denial.empty()) return call.Error(denial);
  }
  ReplyWriter reply = call.Reply();
  reply.Array(versions.size());
  for (const Sibling& version : versions) WriteSibling(&reply, version, view);
}

void ReplySiblings(Call& call, Answer& answer) {
  const ReadAnswer* read = ExpectString(call, answer);
  if (read == nullptr) return;
  NewestOf(call, *read);
  const View view = call.server().node->keys().ViewOf(call.db(), call.now());
  ReplyWriter reply = call.Reply();
  reply.Array(read->object.siblings.size());
  for (const Sibling* const one : InShownOrder(read->object)) WriteSibling(&reply, *one, view);
}

void WriteReplica(ReplyWriter* reply, const ReplicaAnswer& replica, const std::string& token) {
  const auto& siblings = replica.object.siblings;
  const bool is_collection = bool(replica.object.elements);
  reply->Map(is_collection ? 9 : 8);
  reply->Bulk("node");
  reply->Bulk(FormatNodeId(replica.node));
  reply->Bulk("role");
  reply->Bulk(replica.primary ? "primary" : "fallback");
  reply->Bulk("answered-in");
  reply->Integer(replica.answered_in_us);
  reply->Bulk("siblings");
  reply->Integer(static_cast<int64_t>(siblings.size()));
  reply->Bulk("context");
  reply->Bulk(token);
  reply->Bulk("last-write");
  reply->Integer(HybridClock::ToWall(replica.object.LatestTime()));
  if (is_collection) {
    reply->Bulk("different-elements");
    reply->Integer(static_cast<int64_t>(replica.different_elements));
  }
  reply->Bulk("same");
  reply->Integer(replica.same ? 1 : 0);
  reply->Bulk("values");
  reply->Array(replica.values.size());
  for (const auto& [length, beginning] : replica.values) {
    reply->Array(2);
    reply->Integer(static_cast<int64_t>(length));
    reply->Bulk(beginning);
  }
}

void ReplyExplanation(Call& call, Answer& answer) {
  const ReadAnswer* read = call.Expect<ReadAnswer>(answer);
  if (read == nullptr) return;
  const Ring& ring = call.server().node->cluster().ring();
  const Position position = call.server().node->keys().Place({call.db(), call.scratch});
  const auto replicas = ring.Replicas(position.slot);
  ReplyWriter reply = call.Reply();
  reply.Map(4);
  reply.Bulk("slot");
  reply.Integer(position.slot);
  reply.Bulk("partition");
  reply.Integer(ring.PartitionOf(position.slot));
  reply.Bulk("preference-list");
  reply.Array(replicas.size());
  for (const NodeId id : replicas) reply.Bulk(FormatNodeId(id));
  reply.Bulk("replicas");
  reply.Array(read->replicas.size());
  for (const ReplicaAnswer& replica : read->replicas) {
    WriteReplica(&reply, replica, TokenOf(call, replica.object.context));
  }
}

// A put that waits for the expiries of the versions that it covers.
struct KeptTtlState : CallState {
  PutOperation put;
  bool OutlivesClient() const override { return true; }
};

void PutWithKeptTtl(Call& call, Answer& answer) {
  const std::unique_ptr<CallState> state = std::move(call.state);
  PutOperation& put = static_cast<KeptTtlState&>(*state).put;
  const auto* const read = std::get_if<ReadAnswer>(&answer.result);
  if (read == nullptr) return call.is_abandoned() ? void() : call.ReplyFailure(answer);
  put.expires_at_ms = ExpiryToKeep(read->object, *put.context, put.bytes, ViewOf(call));
  call.Start(std::move(put), ReplyNewContext);
}

// Starts a put of `kind` under the context in argument 2.
void StartPut(Call& call, Kind kind) {
  if (!RingKnown(call)) return;
  const SiblingHost& host = SiblingsOf(call);
  if (host.IsStrict(call.db()))
    return call.Error(NoSiblingsInStrict(call.db(), kind == Kind::kValue));
  const std::optional<DynOptions> options = OptionsOf(call);
  if (!options) return;
  auto context = host.ContextOf({call.db(), call.arg(1)}, call.arg(2));
  if (!context) return call.Error(context.error().message);
  const uint8_t w = options->w != 0 ? options->w : call.w();
  if (options->sites != 0) call.set_sites(options->sites);
  if (options->if_current || host.is_cache()) return RunAtHome(call, call.r(), w);
  call.scratch = call.CopyOf(1);
  PutOperation put{call.KeyAt(1),
                   *std::move(context),
                   kind,
                   kind == Kind::kValue ? call.ValueAt(3) : Bytes(),
                   options->expires_at_ms,
                   w};
  if (!options->keeps_ttl || put.context->empty())
    return call.Start(std::move(put), ReplyNewContext);
  auto state = std::make_unique<KeptTtlState>();
  state->put = std::move(put);
  call.state = std::move(state);
  call.Start(ReadOperation{call.KeyAt(1), ReadQuorumWithin(call, w)}, PutWithKeptTtl);
}

void ReplyQuorum(Call& call) {
  const Session& session = call.session();
  const Ring& ring = call.server().node->cluster().ring();
  ReplyWriter reply = call.Reply();
  // A client that knows nothing of sites gets the two fields that it expects.
  reply.Map(session.sites != 0 ? 3 : 2);
  reply.Bulk("r");
  reply.Integer(session.r != 0 ? std::min(session.r, ring.n()) : ring.r());
  reply.Bulk("w");
  reply.Integer(session.w != 0 ? std::min(session.w, ring.n()) : ring.w());
  if (session.sites == 0) return;
  reply.Bulk("sites");
  reply.Integer(session.sites);
}

// DYN.GET key [R n]
void DynGetCommand(Call& call) {
  if (const std::optional<DynOptions> options = OptionsOf(call))
    StartRead(call, options->r != 0 ? options->r : call.r(), false, ReplySiblingValues);
}

void DynPutCommand(Call& call) { StartPut(call, Kind::kValue); }
void DynDelCommand(Call& call) { StartPut(call, Kind::kTombstone); }

// key [ELEMENT name]
void DynSiblingsCommand(Call& call) {
  if (call.arg_count() == 2) return StartRead(call, call.r(), false, ReplySiblings);
  if (call.arg_count() != 4 || !EqualsIgnoreCase(call.arg(2), "ELEMENT")) {
    return call.Error("ERR syntax error");
  }
  auto state = std::make_unique<ElementState>();
  state->key = call.arg(1);
  state->name = call.arg(3);
  call.state = std::move(state);
  StartRead(call, call.r(), false, ReplyElement);
}
void DynExplainCommand(Call& call) { StartRead(call, call.r(), true, ReplyExplanation); }

// DYN.QUORUM [R n] [W n] [SITES n]: for this connection until RESET.
void DynQuorumCommand(Call& call) {
  if (!RingKnown(call)) return;
  if (call.arg_count() == 1) return ReplyQuorum(call);
  Session& session = call.session();
  DynOptions quorums{session.r, session.w, session.sites};
  for (size_t index = 1; index < call.arg_count(); index += 2) {
    if (index + 1 == call.arg_count()) return call.Error("ERR syntax error");
    const auto read =
        ParseQuorum(call.arg(index), call.arg(index + 1), SiblingsOf(call).limits(), &quorums);
    if (!read) return call.Error(read.error().message);
  }
  session.r = quorums.r;
  session.w = quorums.w;
  session.sites = quorums.sites;
  call.Reply().Ok();
}

// DYN.SCOPE RING | MODE
void DynScopeCommand(Call& call) {
  const bool is_ring = EqualsIgnoreCase(call.arg(1), "RING");
  if (!is_ring && !EqualsIgnoreCase(call.arg(1), "MODE")) return call.Error("ERR syntax error");
  call.session().lists_ring = is_ring;
  call.Reply().Ok();
}

constexpr CommandRow kVersionCommands[] = {
    {"dyn.del", -3, kFastWrite, OneKey(kKeyReadWrite | kKeyDelete), DynDelCommand, "7.0.0",
     "Deletes the versions that a context covers.", "key context [IFCURRENT] [W w] [SITES n]"},
    {"dyn.explain", 2, kReadonly, OneKey(kReadsKey), DynExplainCommand, "7.0.0",
     "Shows a key's preference list and each replica's copy.", "key"},
    {"dyn.get", -2, kFastRead, OneKey(kReadsKey), DynGetCommand, "7.0.0",
     "Reads every version of a key, and their context.", "key [R r]"},
    {"dyn.put", -4, kValueWrite | kFast, OneKey(kKeyReadWrite | kKeyUpdate), DynPutCommand, "7.0.0",
     "Writes a version that replaces those a context covers.",
     "key context value [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
     "unix-time-milliseconds | KEEPTTL] [IFCURRENT] [W w] [SITES n]"},
    {"dyn.quorum", -1, kFast | kAnytime, kNoKeys, DynQuorumCommand, "7.0.0",
     "Sets R, W and the sites that this connection's writes wait for.", "[R r] [W w] [SITES n]"},
    {"dyn.scope", 2, kFast | kAnytime | kNoScript, kNoKeys, DynScopeCommand, "7.0.0",
     "Lets this connection list and count the keys of the whole ring, in every mode.",
     "scope:(RING | MODE)"},
    {"dyn.siblings", -2, kFastRead, OneKey(kReadsKey), DynSiblingsCommand, "7.0.0",
     "Describes every version of a key, or of an element of its collection.", "key [ELEMENT name]"},
};

}  // namespace

CommandFamily VersionCommands() { return {"dynamo", kVersionCommands}; }

}  // namespace cartwheel
