// What the parts of cluster/sites/ need to know of a client's operation.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>

#include "cluster/api/client_op.h"
#include "commands/program_call.h"

namespace cartwheel::sites {

// The database of an operation on keys. Listings and DYN.EXPLAIN show the node's own site.
inline std::optional<uint32_t> DatabaseOf(const ClientOp& op) {
  const auto* const read = std::get_if<ReadOperation>(&op.operation);
  if (read != nullptr && read->explain) return std::nullopt;
  return std::visit(
      [](const auto& operation) -> std::optional<uint32_t> {
        if constexpr (requires { operation.key.db; }) return operation.key.db;
        return std::nullopt;
      },
      op.operation);
}

inline bool MayWrite(const ClientOp& op) {
  const auto* const program = std::get_if<ProgramOperation>(&op.operation);
  if (program != nullptr) return CountUpdates(program->call) > 0;
  return std::holds_alternative<PutOperation>(op.operation) ||
         std::holds_alternative<DeleteOperation>(op.operation);
}

inline bool MayBlock(const ClientOp& op) {
  const auto* const program = std::get_if<ProgramOperation>(&op.operation);
  return program != nullptr && MayWait(program->call);
}

}  // namespace cartwheel::sites
