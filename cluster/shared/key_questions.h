// KeyQuestions: the scans and counts for which paused scripts of this node wait, and the reads for
// which its scans and searches wait. The node runs them like those of a client, and takes their
// answers out of the effects. The loop's thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/api/client_op.h"

namespace cartwheel {

class KeyQuestions {
 public:
  using Asked = std::variant<ScanOperation, CountOperation, ReadOperation>;
  using Pending = std::shared_ptr<std::optional<Answer>>;

  Pending Ask(const Asked& operation);
  // For an operation that the caller starts itself, as a client would. Sets its id.
  Pending Expect(ClientOp* op);
  bool empty() const { return open_.empty(); }
  bool has_unsent() const { return !unsent_.empty(); }
  // The new operations, each with its id.
  std::vector<std::pair<uint64_t, Asked>> TakeUnsent() { return std::exchange(unsent_, {}); }
  void TakeAnswers(std::vector<Answer>* answers);

 private:
  uint64_t last_id_ = uint64_t{3} << 62;  // the ids of clients' and guests' operations are below
  uint64_t expected_ = 0;
  std::vector<std::pair<uint64_t, Asked>> unsent_;
  std::map<uint64_t, Pending> open_;
};

}  // namespace cartwheel
