// The messages of search (docs/internals/search.md).
#pragma once

#include <cstdint>
#include <string_view>

namespace cartwheel {

// Asks a replica for its matches in some partitions. The sender repeats it until it has them.
struct MatchesRequest {
  static constexpr uint8_t kType = 232;
  uint64_t request = 0;
  uint64_t epoch = 0;
  std::string_view question = {};  // cluster/search/question.h
};
enum class MatchesStatus : uint8_t {
  kDone,
  kWorks,       // the matches follow
  kBuilds,      // they follow once the index is built
  kRefused,     // the node does not serve those partitions now, or lacks the definition
  kPastMemory,  // the index does not fit into its memory
  kTooLarge,    // the matches exceed the bound of a reply
};
struct MatchesResponse {
  static constexpr uint8_t kType = 233;
  uint64_t request = 0;
  MatchesStatus status = MatchesStatus::kRefused;
  std::string_view matches = {};  // cluster/search/question.h
};

// Names the sender's version of the definitions. A receiver that knows another one reads them.
struct IndexesNotice {
  static constexpr uint8_t kType = 234;
  uint64_t epoch = 0;
  uint64_t version = 0;
};

}  // namespace cartwheel
