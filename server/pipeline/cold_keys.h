// ColdKeys: holds a client's command up until this node has its records in memory. The command then
// begins as if it had just arrived, so no order changes. The loop's thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string_view>

#include "server/execution/server.h"
#include "server/table/command_table.h"

namespace cartwheel {

class ColdKeys {
 public:
  // Calls `wake` when a held command may begin.
  ColdKeys(Server* server, const std::function<void()>* wake) : server_(server), wake_(wake) {}

  // Whether the command must wait. Ask about the same command until the answer is no. The keys of
  // the commands in `input` are read at the same time.
  bool Holds(const Command& command, uint32_t db, std::span<const std::string_view> words,
             std::string_view input) {
    return (is_read_ != nullptr || server_->node->keys().MayBeCold()) &&
           Await(command, db, words, input);
  }
  // The command that was asked about has begun, or was refused.
  void Forget() { is_read_.reset(); }

 private:
  bool Await(const Command& command, uint32_t db, std::span<const std::string_view> words,
             std::string_view input);

  Server* server_;
  const std::function<void()>* wake_;
  std::shared_ptr<bool> is_read_;  // set once a read has begun for the command
};

}  // namespace cartwheel
