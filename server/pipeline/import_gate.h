// ImportGate holds a client's first write to a database that an import fills, until the ring has
// noted that write. From then on no follower empties the database without its user's word
// (docs/internals/imports.md). One for each connection; the loop's thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "server/execution/server.h"
#include "server/table/command_table.h"

namespace cartwheel {

class ImportGate {
 public:
  static constexpr std::string_view kRefusal =
      "NOQUORUM an import fills this database, and only a majority of the members can note the "
      "first write of another client (nothing was written)";

  // The database whose note the command needs first, if any. It may be kAllDbs.
  static std::optional<uint32_t> UnnotedDb(const Server& server, const Session& session,
                                           const Command& command,
                                           std::span<const std::string_view> words);
  // Asks the ring for that note. `wake` tells when to judge the command again. Returns false
  // instead if the last try for this command has failed.
  bool Ask(Server* server, const Session& session, const Command& command,
           std::span<const std::string_view> words, const std::function<void()>& wake);
  bool waits() const { return wait_ != nullptr && !wait_->is_answered; }
  // The command has begun, or was refused.
  void Forget() {
    if (wait_ != nullptr) wait_.reset();
  }

 private:
  struct Wait {
    std::function<void()> wake;
    bool is_answered = false;
    bool has_failed = false;
  };

  std::shared_ptr<Wait> wait_;
};

}  // namespace cartwheel
