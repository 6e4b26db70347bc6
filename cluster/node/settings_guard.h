// SettingsGuard: checks DYN.SETTINGS before the ring decides it. If R + W > N, a read meets every
// acknowledged write. But the writes so far have only the copies of the W of their time. So a lower
// R must wait until W is high enough, and each member has compared with its peers since W rose.
//
// Settings with R + W <= N promise no such reads, and always pass.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/api/survey.h"
#include "cluster/membership/membership.h"
#include "cluster/repair/anti_entropy.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class SettingsGuard {
 public:
  // All three outlive this.
  SettingsGuard(NodeContext* context, Membership* membership, const AntiEntropy* anti_entropy)
      : context_(*context), membership_(*membership), anti_entropy_(*anti_entropy) {}

  // Refuses the settings, or passes them to Membership::Set, perhaps after a ping to all members.
  void Start(const NodeStep& step, uint64_t client, const QuorumSettings& wanted);
  void OnState(const Now& now);
  // The ring's W, if it was lower once, and this node has since got all that its peers had. Else 0.
  uint8_t RepairedW() const;
  void OnPong(const NodeStep& step, NodeId from, const Pong& pong);
  // Refuses the settings for which a member has stayed silent.
  void Expire(const NodeStep& step);

 private:
  struct Question {
    uint64_t client;
    QuorumSettings wanted;
    uint8_t least_w;
    int64_t began_us;
    Survey survey;
  };

  // Returns whether the question is settled.
  bool TakeAnswer(const NodeStep& step, NodeId from, uint8_t repaired_w, Question* question);

  NodeContext& context_;
  Membership& membership_;
  const AntiEntropy& anti_entropy_;
  uint8_t w_ = 0;
  int64_t w_since_us_ = 0;  // or since this node's start
  std::vector<Question> questions_;
};

}  // namespace cartwheel
