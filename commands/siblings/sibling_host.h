// SiblingHost: what the programs of this folder need of their node and its ring. A program whose
// meter has stopped must not call it, because a call in slices may outlive its node.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"
#include "commands/siblings/dyn_options.h"
#include "commands/siblings/resolver.h"
#include "storage/causal_context.h"
#include "storage/key.h"

namespace cartwheel {

class ScriptEngine;

class SiblingHost {
 public:
  // A client's token (storage/context_token.h).
  virtual std::string TokenOf(const KeyName& key, const CausalContext& context) const = 0;
  // The error is a line for the client.
  virtual Result<CausalContext> ContextOf(const KeyName& key, std::string_view token) const = 0;
  virtual DynLimits limits() const = 0;
  // Whether the database is strict, or switches.
  virtual bool IsStrict(uint32_t db) const = 0;
  virtual bool is_cache() const = 0;

  // nullptr if the key has none. It lasts until the program pauses.
  virtual const ConflictResolver* ResolverOf(const KeyName& key) const = 0;
  // An engine for ScriptEngine::Evaluate. A run that pauses has it to itself.
  virtual std::unique_ptr<ScriptEngine> TakeEngine() = 0;
  virtual void GiveBack(std::unique_ptr<ScriptEngine> used) = 0;
  virtual void OnResolverFailed(int64_t wall_ms) = 0;

 protected:
  ~SiblingHost() = default;
};

}  // namespace cartwheel
