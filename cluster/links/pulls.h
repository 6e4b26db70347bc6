// Pulls: the receiving side of large collections. A message may have an offer in the place of an
// object (storage/collection/parts.h). Its handler first asks Ready. Pulls then keeps the message,
// as if its link had delayed it, and fetches what this node lacks. After that the handler runs
// again, and Decode gives it the whole object. If a pull breaks off, the message is lost, and
// no copy has changed. The key's next pull goes on from the elements that had come.
//
// A patch waits in the same way if this node lacks its parent (storage/collection/patch.h). Its
// pull first asks the sender for an offer of its newest version.
//
// A node runs the pulls of one key one after the other. So a pull reuses the parts of the last one.
// But none from its own site waits for one from another site, whose link may be slow or cut.
// The questions to one peer take turns within the link's window (docs/internals/transfers.md).
//
// Invariant: a pull never has an unsent question while it awaits an answer.
#pragma once

#include <absl/container/inlined_vector.h>
#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/replica/versions.h"
#include "cluster/shared/node_step.h"
#include "storage/collection/parts.h"
#include "storage/collection/patch.h"
#include "storage/key.h"

namespace cartwheel {

struct NodeContext;
class SlicedMerge;

class Pulls {
 public:
  explicit Pulls(NodeContext* context) : context_(context) {}

  // kMerge: the handler only merges the object into this copy of the key. If the copy has all that
  // is offered, Decode gives the copy instead.
  enum class Purpose : uint8_t { kRead, kMerge };
  // Returns false if the message must wait. The handler must have changed nothing so far.
  [[nodiscard]] bool Ready(const NodeStep& step, NodeId from, const KeyRef& key,
                           std::string_view bytes, Purpose purpose) {
    return !IsOffer(bytes) || ReadyOffer(step, from, key, bytes, purpose);
  }
  // The same for a patch, whose handler only merges it. Without `may_wait`, Decode fails instead.
  [[nodiscard]] bool ReadyPatch(const NodeStep& step, NodeId from, const KeyRef& key,
                                std::string_view bytes, bool may_wait);
  // The same for an object that the message has whole. It waits if its merge is long, such as that
  // of a DEL which has not seen all writes of a large collection.
  [[nodiscard]] bool ReadyToMerge(const NodeStep& step, NodeId from, const KeyRef& key,
                                  std::string_view bytes);
  // Like DecodeObject.
  bool Decode(const NodeStep& step, std::string_view bytes, Object* object) const {
    return StandsIn(bytes) ? FindPulled(bytes, object) : DecodeObject(bytes, object, step.source);
  }
  // The version hash and the size of the sender's object. `object` is what Decode has given.
  static uint64_t HashOf(const Position& position, std::string_view bytes, const Object& object);
  static size_t SizeOf(std::string_view bytes);
  // Call it after each message.
  void EndMessage() {
    pulled_.clear();
    merged_.clear();
  }

  bool HasAnyFrom(NodeId peer) const;
  bool HasAnyFrom(NodeId peer, uint32_t db) const;
  // These call run(step, from) for each message that may go on.
  using Run = absl::FunctionRef<void(const NodeStep&, NodeId)>;
  void OnResponse(const NodeStep& step, NodeId from, const PartsResponse& response, Run run);
  void Tick(const NodeStep& step, Run run);
  void OnPeerLost(NodeId peer);
  // Forgets old broken pulls. Call it regularly.
  void Expire(int64_t mono_us);
  int64_t NextDeadline() const { return pulls_.empty() ? INT64_MAX : next_us_; }
  bool has_slices() const;

 private:
  using Pulled = std::vector<std::pair<uint64_t, Object>>;   // by the offer's hash
  using Merged = std::vector<std::shared_ptr<SlicedMerge>>;  // for Replica::Merge to finish
  struct Pull {
    NodeId from = 0;
    Key key;
    Position position;
    NodeId hint_for = 0;
    Purpose purpose = Purpose::kRead;
    uint64_t hash = 0;
    Offer offer;  // until the pull begins
    Bytes patch;  // until an offer takes its place
    absl::InlinedVector<Bytes, 4> fields;
    Bytes source;
    Pulled pulled;                       // for the message's earlier offers
    Merged merged;                       // likewise
    std::shared_ptr<SlicedMerge> merge;  // once the object is here
    Stamp renewed = {};
    std::unique_ptr<PartTaker> taker;
    uint64_t request = 0;  // 0: it awaits no answer
    std::string question;  // until the window lets it leave
    int64_t asked_us = 0;  // when the question was ready, and then when it left
    int64_t answered_us = 0;
    int64_t deadline_us = 0;
    int64_t warm_until_us = 0;

    bool waits() const { return request != 0 || !question.empty(); }
    KeyRef Ref() const { return {position, key.db, key.bytes, hint_for}; }
  };
  // What a pull had when it broke off.
  struct Broken {
    Position place;
    Elements built;
    int64_t answered_us = 0;
  };
  using At = std::list<Pull>::iterator;

  // More messages are dropped, as a link may do.
  static constexpr size_t kMostPulls = 1024;
  static constexpr ptrdiff_t kMostOfOneKey = 256;
  static constexpr size_t kMostAtOnce = 32;

  static bool StandsIn(std::string_view bytes) { return IsOffer(bytes) || IsPatch(bytes); }
  // Keeps the message. Returns nullptr if it is dropped.
  Pull* Park(const NodeStep& step, NodeId from, const KeyRef& key, std::string_view bytes);
  // Returns what a handler merges for the patch, unless that needs a pull.
  std::optional<Object> Patched(const KeyRef& key, std::string_view bytes) const;
  // The sender has answered with its version of a patched string.
  void TakeVersion(const NodeStep& step, At pull, std::string_view bytes, Run run);
  void Ask(const NodeStep& step, At pull, std::string_view question);
  // About the size of the next answer, and the sum of that over the peer's open questions.
  size_t AnswerBytes(const Pull& pull) const;
  size_t AwaitedBytes(NodeId peer) const;
  void SendQuestions(const NodeStep& step);
  void SendQuestion(const NodeStep& step, Pull* pull);
  void GoOnFromBroken(const Object& own, At pull);
  bool ReadyOffer(const NodeStep& step, NodeId from, const KeyRef& key, std::string_view bytes,
                  Purpose purpose);
  bool FindPulled(std::string_view bytes, Object* object) const;
  // Loads this node's copy. Returns whether that makes a pull needless.
  bool HasOffered(const KeyRef& key, const Offer& offer, Purpose purpose, Object* own) const;
  // Does one slice of the pull. It may end the pull.
  void Advance(const NodeStep& step, At pull, Run run);
  // Delivers the object, after the slices of its merge if a message wants one (pulls_merges.cc).
  void OnPulled(const NodeStep& step, At pull, const Object& object, Run run);
  void AdvanceMerge(const NodeStep& step, At pull, Run run);
  // Ends the pull, and all others that want the same version.
  void DeliverToAll(const NodeStep& step, At pull, const Object& object, Run run);
  void Deliver(const NodeStep& step, At pull, Object&& object, Run run);
  // Ends the pulls of the patches that are next in the key's line, as far as they apply.
  void DeliverPatches(const NodeStep& step, const Position& place, Run run);
  void BreakOff(At pull);
  // The pulls that may run now, and await no answer.
  std::vector<At> Runnable();

  NodeContext* context_;
  std::list<Pull> pulls_;     // in the order of arrival
  Pulled pulled_;             // for the message that is being handled
  Merged merged_;             // likewise
  std::list<Broken> broken_;  // the oldest first
  size_t turn_ = 0;
  int64_t next_us_ = 0;
};

}  // namespace cartwheel
