// ClientFilter: the filters of CLIENT LIST and CLIENT KILL, which are those of Valkey 9. A client
// must pass all of them. A filter that is given twice keeps its last value. The loop's thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "server/execution/command.h"

namespace cartwheel {

class ClientFilter {
 public:
  enum class Use : uint8_t { kList, kKill };
  using Test = std::function<bool(const Session&)>;

  // It is valid until the call's handler returns.
  ClientFilter(const Call& call, Use use) : call_(call), use_(use), skips_me_(use == Use::kKill) {}

  // Reads the call's arguments. Returns an error line, or an empty string.
  std::string Read();
  bool Fits(const Session& session) const;
  // Those of the filter ID, in the client's order. Empty without that filter.
  const std::vector<uint64_t>& ids() const { return ids_; }

 private:
  std::string ReadIds(bool is_negated, size_t* index);

  const Call& call_;
  Use use_;
  bool skips_me_;
  std::vector<uint64_t> ids_;
  std::map<std::string, Test> tests_;  // by the filter's name, such as "NOT-DB"
};

}  // namespace cartwheel
