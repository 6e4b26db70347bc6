#include "cluster/node/node_siblings.h"

#include <algorithm>
#include <utility>

#include "cluster/pubsub/expired_events.h"
#include "commands/scripting/script_engine.h"
#include "storage/context_token.h"

namespace cartwheel {

NodeSiblings::NodeSiblings(NodeContext* context) : context_(context) {}
NodeSiblings::~NodeSiblings() = default;

// Every replica finds the conflict. They announce it as they do an expiry that their sweeps find.
void NodeSiblings::TellNews(const NodeStep& step, ReplicaLog* log) {
  const SiblingWatch::News news = context_->replica.sibling_watch()->TakeNews();
  if (news.many) log->LogManySiblings(step, *news.many);
  CODE_PROBE_IF(context_, "node/conflict-found", !news.conflicts.empty());
  for (const Key& key : news.conflicts) {
    if (context_->IsFirstLiveReplica(context_->SlotOf(key)))
      context_->expired_events.PublishOwn(step, key, "conflict", kNotifyConflict);
  }
}

std::string NodeSiblings::TokenOf(const KeyName& key, const CausalContext& context) const {
  const Position position = context_->Locate(key.db, key.bytes).position;
  return EncodeToken(context_->state->context_key, position, context);
}

Result<CausalContext> NodeSiblings::ContextOf(const KeyName& key, std::string_view token) const {
  const Position position = context_->Locate(key.db, key.bytes).position;
  Result<CausalContext> context = DecodeToken(context_->state->context_key, position, token);
  if (!context) context.error().message.insert(0, "BADCONTEXT ");
  return context;
}

DynLimits NodeSiblings::limits() const {
  const size_t sites = std::max<size_t>(context_->whole().sites.size(), 1);
  return {context_->state->settings.n, static_cast<uint8_t>(sites)};
}

bool NodeSiblings::IsStrict(uint32_t db) const { return context_->state->strict.contains(db); }

bool NodeSiblings::is_cache() const { return context_->replica.is_cache(); }

const ConflictResolver* NodeSiblings::ResolverOf(const KeyName& key) const {
  return context_->state != nullptr ? FindResolver(context_->state->resolvers, key) : nullptr;
}

std::unique_ptr<ScriptEngine> NodeSiblings::TakeEngine() {
  return idle_engine_ ? std::move(idle_engine_) : context_->options.programs.scripts->MakePure();
}

// An idle state must not keep memory from scripts.
void NodeSiblings::GiveBack(std::unique_ptr<ScriptEngine> used) {
  if (!used->holds_much()) idle_engine_ = std::move(used);
}

void NodeSiblings::OnResolverFailed(int64_t wall_ms) {
  ++context_->counters.resolver_failures;
  context_->counters.resolver_last_failure = static_cast<uint64_t>(wall_ms);
}

}  // namespace cartwheel
