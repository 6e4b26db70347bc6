// Carts: simulated clients that use hashes, sets and sorted sets. They check these rules:
//   - After an acknowledged addition, the element stays until a client tries to end it.
//   - A removed element does not come back, unless a client adds it again.
//   - A cart holds only elements that clients added, each with the value that it was added with.
//   - If only HINCRBYs and ZINCRBYs write a sum, it has each acknowledged one, and none twice.
//   - The order by score holds the same elements.
//   - An expiry ends the elements that were there. No element ends too early or too late.
// Clients delete some carts as a whole, or overwrite them with another type. Some carts expire.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "storage/collection/element.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class Carts {
 public:
  Carts(World* world, uint64_t seed);

  void Begin();
  void Stop() { going_ = false; }
  // Returns false if the answer is for another client.
  bool OnAnswer(int node, const Answer& answer);
  void OnNodeDown(int node);
  // Disks lose their unsynced data. Writes acknowledged since `since_us` may be gone.
  void Lost(int64_t since_us);

  // Whether the record is that of a cart.
  static bool Owns(std::string_view image);
  size_t key_count() const { return carts_.size(); }
  const Key& key(size_t cart) const { return carts_[cart].key; }
  // Checks a cart's final state. Call it after all replicas were found equal.
  void Final(size_t cart, const Object& object);
  bool pending() const { return !asked_.empty(); }
  const std::optional<std::string>& failure() const { return failure_; }

 private:
  static constexpr int64_t kNever = INT64_MAX;

  enum class Use : uint8_t { kExact, kDeleted, kExpiring };
  // A write is "sure" if the nodes that acknowledged it overlap with every read quorum.
  struct Item {
    std::string value;
    int adds = 0;
    int unsure_adds = 0;
    int unanswered_removals = 0;
    int64_t asked_us = 0;              // when a client last asked to add it
    int64_t acknowledged_us = kNever;  // when that addition was acknowledged, sure or not
    int64_t added_us = kNever;         // the same, if it is sure
    bool may_have_ended = false;
    int64_t removed_us = kNever;  // by a sure write
    bool expires = false;         // a sure PEXPIREAT has found it

    // Whether a sure program that began at `us` has seen all additions of this item.
    bool IsKnownAt(int64_t us) const { return unsure_adds == 0 && added_us < us; }
  };
  // A PEXPIREAT. It deletes the cart if it runs after its deadline.
  struct Expiry {
    int64_t deadline_us;
    int64_t ran_by_us = kNever;
  };
  struct Cart {
    Key key;
    ElementKind kind;
    Use use;
    std::map<std::string, Item> items;
    int64_t unknown_until_us = 0;  // until then a pending command may end the whole cart
    uint64_t sums_asked = 0;
    std::vector<int64_t> sums;  // when each was acknowledged
    std::vector<Expiry> expiries = {};
    bool is_calm = true;  // all its writes were sure
  };
  enum class What : uint8_t { kAdd, kRemove, kSum, kEnd, kExpire, kRead };
  struct Asked {
    What what = What::kRead;
    size_t cart = 0;
    int node = 0;
    std::string item;
    int64_t began_us = 0;
    size_t expiry = 0;
  };

  void Next();
  void AskSome(int node);
  void Ask(Asked asked, decltype(ClientOp::operation) operation);
  bool MayEnd(size_t cart) const;
  void NoteUnknown(const Asked& asked);
  void AskSomethingOf(size_t cart, int node);
  void AskToEnd(Asked asked);
  void AskToAdd(Asked asked);
  std::string AnyItem(const Cart& cart);
  void TakeReply(const Asked& asked, bool sure, std::string_view reply);
  bool ClocksJumped() const { return world_->hits().Of(FaultKind::kClockJump) > 0; }
  bool MayHaveExpired(const Cart& cart, const Item& item) const;
  bool AllExpiriesAreOver(const Cart& cart) const;
  // The object must show the sure writes from before `began_us`. With kNever, it must also show all
  // acknowledged additions.
  void Check(const Cart& cart, const Object& object, const View& view, int64_t began_us);
  void Fail(const Cart& cart, const std::string& what);

  World* const world_;
  Random random_;
  bool going_ = false;
  std::vector<Cart> carts_;
  std::map<uint64_t, Asked> asked_;
  std::vector<ClientOp> unsent_;
  uint64_t last_id_;
  uint64_t last_item_ = 0;
  int64_t lost_us_ = -1;
  std::optional<std::string> failure_;
};

}  // namespace cartwheel::sim
