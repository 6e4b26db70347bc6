// Offers: the sending side of large collections. Offers encodes each object for its message. It
// turns a large collection into an offer (storage/collection/parts.h). It keeps that version for a
// while, which costs little, and answers the receivers' questions about it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <string_view>

#include "cluster/replica/replica.h"
#include "cluster/shared/node_step.h"
#include "storage/collection/parts.h"

namespace cartwheel {

struct NodeContext;

class Offers {
 public:
  // Learns of the bytes of each part that leaves.
  using Charge = std::function<void(uint64_t bytes, int64_t mono_us)>;

  explicit Offers(NodeContext* context) : context_(context) {}

  // Whether the object travels in parts.
  bool Takes(const Object& object) const;
  // Returns the offer of such an object. The views of this class last until its next call.
  std::string_view Add(const KeyRef& key, const Object& object, const Now& now, Charge charge = {});

  // These give an offer or the whole object, in the place of EncodeObject, Replica::Encoded and
  // ScannedRecord::Whole.
  void Encode(const KeyRef& key, const Object& object, const Now& now, Rope* out);
  Result<VersionHead> Encoded(const KeyRef& key, const Now& now, std::string_view* object,
                              Charge charge = {});
  Result<RecordView> Whole(const Position& position, ScannedRecord* record, const Now& now,
                           const Charge& charge);

  // The offer still waits in a queue, so it must not end.
  void Keep(std::string_view offer, int64_t mono_us);
  // Whether this node's copy still has the offered version. The offer is then as good as a new one.
  bool StillHolds(std::string_view offer) const;

  // Offers this node's copy to a replica that lacks part of it, unless such a repair may be under
  // way. Returns false if the copy is not that large.
  bool RepairIfLarge(const NodeStep& step, const KeyRef& key, NodeId peer);

  void OnRequest(const NodeStep& step, NodeId from, const PartsRequest& request);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;
  bool has_slices() const { return !answers_.empty(); }

 private:
  struct Offered {
    Position place;
    Object object;
    std::string bytes;
    Charge charge;
    int64_t added_us = 0;
    int64_t used_us = 0;
    bool was_asked = false;
  };
  struct Answer {
    Answer(NodeId asker, const PartsRequest& asked, const Elements& elements,
           const Slicing& slicing)
        : to(asker),
          request(asked.request),
          offer(asked.offer),
          giver(elements, std::string(asked.question), slicing) {}
    NodeId to;
    uint64_t request;
    uint64_t offer;
    PartGiver giver;
  };

  // Each keeps the blocks that later writes replace.
  static constexpr size_t kMostOffers = 256;
  static constexpr size_t kMostAnswers = 64;

  bool MayTake(size_t bytes) const;
  // After an offer's last use, besides the time for its size.
  int64_t LifeUs() const;
  // Whether this node's copy is still that life of the collection.
  bool StillHolds(uint64_t hash, const Offered& offered) const;
  void AnswerWithVersion(const NodeStep& step, NodeId from, const PartsRequest& request);
  // Returns whether it is done, and sent.
  bool Work(const NodeStep& step, Answer* answer);

  NodeContext* context_;
  std::map<uint64_t, Offered> offers_;  // by version hash
  std::list<Answer> answers_;
  std::map<std::pair<Position, NodeId>, int64_t> repairs_;  // until when
  int64_t next_slice_us_ = 0;
  int64_t next_look_us_ = 0;  // for ended offers
};

}  // namespace cartwheel
