// NodeSiblings gives programs what they need of this node for contexts and resolvers. It also tells
// the log and the subscribers what the replica has noticed of siblings.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "cluster/node/replica_log.h"
#include "cluster/shared/node_context.h"
#include "commands/siblings/sibling_host.h"

namespace cartwheel {

class NodeSiblings final : public SiblingHost {
 public:
  explicit NodeSiblings(NodeContext* context);
  ~NodeSiblings();

  void TellNews(const NodeStep& step, ReplicaLog* log);

  std::string TokenOf(const KeyName& key, const CausalContext& context) const override;
  Result<CausalContext> ContextOf(const KeyName& key, std::string_view token) const override;
  DynLimits limits() const override;
  bool IsStrict(uint32_t db) const override;
  bool is_cache() const override;
  const ConflictResolver* ResolverOf(const KeyName& key) const override;
  std::unique_ptr<ScriptEngine> TakeEngine() override;
  void GiveBack(std::unique_ptr<ScriptEngine> used) override;
  void OnResolverFailed(int64_t wall_ms) override;

 private:
  NodeContext* context_;
  std::unique_ptr<ScriptEngine> idle_engine_;
};

}  // namespace cartwheel
