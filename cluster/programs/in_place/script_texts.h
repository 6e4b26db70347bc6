// The commands of a batch or a lane name their scripts by SHA1. The home cannot ask for a text,
// because the commands behind would overtake the script. So the texts go in front of the commands,
// unless the home has got them within the last second. The home pins them for longer than that.
//
//   texts := { 127:byte script:bytes | 126:byte sha:bytes library:bytes }
#pragma once

#include <absl/container/flat_hash_set.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/run.h"
#include "cluster/api/types.h"

namespace cartwheel {

// The SHA1s that some commands name, each once.
using ScriptNames = std::vector<std::string>;
void AddScriptName(std::string_view word, ScriptNames* names);

// A coordinator's notes of the texts that its homes have.
class SentScripts {
 public:
  // Returns the texts that the home may lack, and leaves only their names.
  std::string TextsFor(NodeId home, const ScriptEngine* scripts, int64_t now_us,
                       ScriptNames* names);
  void NoteArrived(NodeId home, const ScriptNames& names);
  // A home may have restarted, or missed a message.
  void Forget() { known_.clear(); }

 private:
  absl::flat_hash_set<uint64_t> known_;  // hashes of a home and a name
  int64_t since_us_ = 0;
};

// Returns the commands behind the texts. It loads and pins those in `scripts`, unless that is null.
std::string_view TakeScriptTexts(std::string_view bytes, ScriptEngine* scripts);

}  // namespace cartwheel
