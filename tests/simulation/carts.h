// Carts: clients of a simulation that use hashes, sets and sorted sets, and what must be true of
// these:
//   - an element whose addition was acknowledged is there until somebody tries to end it;
//   - an element that somebody has removed does not come back, unless it is added again;
//   - an element that nobody added is never there, and each has the value that it was added with;
//   - a sum that only HINCRBYs and ZINCRBYs write contains each acknowledged one, and none twice;
//   - the order by score holds the same elements;
//   - an expiry ends the elements that were there, and no element before its time or after it.
// Some carts are deleted as a whole, or overwritten by another type, and some expire.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "storage/collection/element.h"
#include "tests/simulation/world.h"

namespace cartwheel::sim {

class Carts {
 public:
  Carts(World* world, uint64_t seed);

  void Begin();
  void Stop() { going_ = false; }
  // False if the answer is for somebody else.
  bool OnAnswer(int node, const Answer& answer);
  void OnNodeDown(int node);
  // Disks lose what they have not synced: what was acknowledged since then may be gone.
  void Lost(int64_t since_us);

  // Whether the record is that of a cart.
  static bool Owns(std::string_view image);
  size_t key_count() const { return carts_.size(); }
  const Key& key(size_t cart) const { return carts_[cart].key; }
  // What a cart is at the end, after all replicas were found equal.
  void Final(size_t cart, const Object& object);
  bool pending() const { return !asked_.empty(); }
  const std::optional<std::string>& failure() const { return failure_; }

 private:
  static constexpr int64_t kNever = INT64_MAX;

  enum class Use : uint8_t { kExact, kDeleted, kExpiring };
  // A write is sure if nodes that every read meets have acknowledged it.
  struct Item {
    std::string value;
    int adds = 0;
    int unsure_adds = 0;
    int unanswered_removals = 0;
    int64_t asked_us = 0;              // the last addition
    int64_t acknowledged_us = kNever;  // the same, sure or not
    int64_t added_us = kNever;         // the same, if it is sure
    bool may_have_ended = false;
    int64_t removed_us = kNever;  // by a sure write
    bool expires = false;         // a sure PEXPIREAT has found it

    // Whether a sure program that began then has seen all its additions.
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
    int64_t unknown_until_us = 0;  // something that may end all of it is still under way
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
  // `began_us`: sure writes before then must be seen. kNever: all acknowledged additions, too.
  void Check(const Cart& cart, const Object& object, const View& view, int64_t began_us);
  void Fail(const Cart& cart, const std::string& what);

  World* const world_;
  Random random_;
  bool going_ = false;
  std::vector<Cart> carts_;
  std::map<uint64_t, Asked> asked_;
  uint64_t last_id_;
  uint64_t last_item_ = 0;
  int64_t lost_us_ = -1;
  std::optional<std::string> failure_;
};

}  // namespace cartwheel::sim
