// Admission: whether a client's command may begin now. One table has all checks, so a command in a
// run meets the same ones as a lone command. The pipeline acts on the verdict, and a run ends
// before any command that gets another than kRuns. It reads the server and the session, and changes
// nothing. It is valid until a command runs.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "server/execution/server.h"
#include "server/session/session.h"
#include "server/table/command_table.h"

namespace cartwheel {

class Admission {
 public:
  enum class Verdict : uint8_t {
    kRuns,
    kRefused,  // with error()
    kDenied,   // by its user's rules
    kQueued,   // in the open transaction
    kWaitsForUsers,
    kNeedsImportNote,
    kPaused,
    kWaitsForCheckpoint,
  };

  // It chooses the checks that apply. Most of the time, a run has none.
  Admission(const Server& server, const Session& session);

  // No word of a later command is longer than a key may be.
  void ExpectShortWords();
  Verdict Judge(const Command& command, std::span<const std::string_view> words) {
    return checks_ == 0 ? Verdict::kRuns : JudgeByChecks(command, words);
  }
  // A line without the leading '-'.
  const std::string& error() const { return error_; }

 private:
  Verdict JudgeByChecks(const Command& command, std::span<const std::string_view> words);

  const Server& server_;
  const Session& session_;
  uint32_t checks_ = 0;  // a bit for each
  std::string error_;
};

}  // namespace cartwheel
