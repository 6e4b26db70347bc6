#include "tests/simulation/clients/carts.h"

#include <algorithm>
#include <utility>

#include "storage/collection/collection.h"
#include "storage/record.h"
#include "tests/simulation/programs.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

constexpr int64_t kMeanGapUs = 60 * kMs;
constexpr uint64_t kFirstId = uint64_t{1} << 40;  // other clients' operations are below
constexpr int64_t kLongestLifeUs = 5 * kSecond;   // of a program whose client has given up
constexpr int64_t kMostDriftUs = kSecond;         // between clocks that never jump
constexpr char kSum[] = "sum";

}  // namespace

Carts::Carts(World* world, uint64_t seed) : world_(world), random_(seed), last_id_(kFirstId) {
  const Use uses[] = {Use::kExact, Use::kExact, Use::kDeleted, Use::kExpiring};
  const ElementKind kinds[] = {ElementKind::kHash, ElementKind::kSet, ElementKind::kSortedSet};
  for (const Use use : uses) {
    const std::string name = "cart:" + std::to_string(carts_.size());
    carts_.push_back({.key = {static_cast<uint32_t>(random_.Below(2)), name},
                      .kind = kinds[random_.Below(std::size(kinds))],
                      .use = use,
                      .items = {},
                      .sums = {}});
  }
}

bool Carts::Owns(std::string_view image) { return ParseRecord(image)->key.starts_with("cart:"); }

void Carts::Fail(const Cart& cart, const std::string& what) {
  if (!failure_) failure_ = cart.key.bytes + ": " + what;
}

void Carts::Begin() {
  going_ = true;
  Next();
}

void Carts::Next() {
  const auto gap_us = static_cast<int64_t>(random_.Below(2 * kMeanGapUs));
  world_->Call(world_->now_us() + gap_us, [this] {
    if (!going_) return;
    const int node = static_cast<int>(random_.Below(static_cast<uint64_t>(world_->size())));
    if (world_->IsUp(node)) AskSome(node);
    Next();
  });
}

// With runs, several commands come in one turn, so that they share a batch and a journal.
void Carts::AskSome(int node) {
  const size_t count = world_->has_runs() && random_.Chance(1, 6) ? 2 + random_.Below(5) : 1;
  size_t cart = random_.Below(carts_.size());
  for (size_t i = 0; i < count; ++i) {
    if (i > 0 && random_.Chance(1, 3)) cart = random_.Below(carts_.size());
    AskSomethingOf(cart, node);
  }
  CHECK(world_->SubmitAll(node, std::exchange(unsent_, {})));
}

void Carts::Ask(Asked asked, decltype(ClientOp::operation) operation) {
  const uint64_t id = ++last_id_;
  world_->Trace("client " + std::to_string(id) + " asks " + std::to_string(asked.node + 1) +
                " for " + carts_[asked.cart].key.bytes);
  asked.began_us = world_->now_us();
  asked_.emplace(id, std::move(asked));
  unsent_.push_back({id, std::move(operation)});
}

void Carts::AskSomethingOf(size_t number, int node) {
  Cart& cart = carts_[number];
  const Key& key = cart.key;
  Asked asked;
  asked.cart = number;
  asked.node = node;
  const uint64_t dice = random_.Below(100);
  if (dice < 25) return Ask(asked, ReadOperation{key});
  if (dice < 40 && cart.kind != ElementKind::kSet) {
    asked.what = What::kSum;
    ++cart.sums_asked;
    if (cart.kind == ElementKind::kHash) {
      return Ask(asked, MakeProgram(key, {"hincrby", key.bytes, kSum, "1"}));
    }
    return Ask(asked, MakeProgram(key, {"zincrby", key.bytes, "1", kSum}));
  }
  if (dice < 60 && !cart.items.empty()) {
    asked.what = What::kRemove;
    asked.item = AnyItem(cart);
    Item& item = cart.items[asked.item];
    item.may_have_ended = true;
    ++item.unanswered_removals;
    const char* const words[] = {"hdel", "srem", "zrem"};
    const char* const word = words[static_cast<size_t>(cart.kind) - 1];
    return Ask(asked, MakeProgram(key, {word, key.bytes, asked.item}));
  }
  dice < 66 && cart.use != Use::kExact ? AskToEnd(asked) : AskToAdd(asked);
}

std::string Carts::AnyItem(const Cart& cart) {
  return std::next(cart.items.begin(), static_cast<ptrdiff_t>(random_.Below(cart.items.size())))
      ->first;
}

void Carts::AskToEnd(Asked asked) {
  Cart& cart = carts_[asked.cart];
  const Key& key = cart.key;
  if (cart.use == Use::kExpiring && random_.Chance(3, 4)) {
    const auto in_ms = static_cast<int64_t>(random_.Below(5000));
    asked.what = What::kExpire;
    asked.expiry = cart.expiries.size();
    cart.expiries.push_back({world_->now_us() + in_ms * kMs});
    const int64_t at_ms = world_->NowOf(asked.node).wall_ms + in_ms;
    return Ask(asked, MakeProgram(key, {"pexpireat", key.bytes, std::to_string(at_ms)}));
  }
  asked.what = What::kEnd;
  for (auto& [name, item] : cart.items) item.may_have_ended = true;
  switch (random_.Below(6)) {
    case 0: return Ask(asked, MakeProgram(key, {"set", key.bytes, "a string"}));
    case 1: {
      const char* const add = cart.kind == ElementKind::kSet ? "rpush" : "sadd";
      return Ask(asked, MakeTransaction(key, {{"del", key.bytes}, {add, key.bytes, "other"}}));
    }
    default: return Ask(asked, MakeProgram(key, {"del", key.bytes}));
  }
}

// An element that is added again must stay, also if its home has not heard of its removal.
void Carts::AskToAdd(Asked asked) {
  Cart& cart = carts_[asked.cart];
  const Key& key = cart.key;
  asked.what = What::kAdd;
  if (!cart.items.empty() && random_.Chance(1, 3)) asked.item = AnyItem(cart);
  if (asked.item.empty()) asked.item = "item" + std::to_string(++last_item_);
  Item& item = cart.items[asked.item];
  if (item.adds++ == 0 && cart.kind != ElementKind::kSet)
    item.value = std::to_string(random_.Below(100));
  ++item.unsure_adds;
  item.asked_us = world_->now_us();
  item.acknowledged_us = item.added_us = item.removed_us = kNever;
  item.expires = false;
  item.may_have_ended = item.unanswered_removals > 0 || MayEnd(asked.cart);
  switch (cart.kind) {
    case ElementKind::kHash:
      return Ask(asked, MakeProgram(key, {"hset", key.bytes, asked.item, item.value}));
    case ElementKind::kSet: return Ask(asked, MakeProgram(key, {"sadd", key.bytes, asked.item}));
    default: return Ask(asked, MakeProgram(key, {"zadd", key.bytes, item.value, asked.item}));
  }
}

// Whether a deletion of the whole cart is under way.
bool Carts::MayEnd(size_t cart) const {
  return carts_[cart].unknown_until_us > world_->now_us() ||
         std::any_of(asked_.begin(), asked_.end(), [cart](const auto& entry) {
           return entry.second.cart == cart && entry.second.what == What::kEnd;
         });
}

// The operation's outcome is unknown, and it may still run.
void Carts::NoteUnknown(const Asked& asked) {
  Cart& cart = carts_[asked.cart];
  const int64_t until_us = world_->now_us() + kLongestLifeUs;
  if (asked.what == What::kEnd) cart.unknown_until_us = until_us;
  if (asked.what == What::kExpire) cart.expiries[asked.expiry].ran_by_us = until_us;
  if (asked.what != What::kRead) cart.is_calm = false;
}

bool Carts::OnAnswer(int node, const Answer& answer) {
  const auto it = asked_.find(answer.id);
  if (it == asked_.end()) return false;
  const Asked asked = std::move(it->second);
  asked_.erase(it);
  if (const auto* read = std::get_if<ReadAnswer>(&answer.result)) {
    const View view{world_->NowOf(node).wall_ms, 0};
    Check(carts_[asked.cart], read->object, view, answer.sloppy ? 0 : asked.began_us);
  } else if (const auto* program = std::get_if<ProgramAnswer>(&answer.result)) {
    // A write minted before a loss may be gone, whenever it was acknowledged.
    if (asked.began_us > lost_us_) {
      TakeReply(asked, !answer.sloppy, program->outcome.reply);
    } else {
      NoteUnknown(asked);
    }
  } else {
    NoteUnknown(asked);
  }
  return true;
}

void Carts::TakeReply(const Asked& asked, bool sure, std::string_view reply) {
  Cart& cart = carts_[asked.cart];
  const int64_t now_us = world_->now_us();
  cart.is_calm = cart.is_calm && sure;
  if (asked.what == What::kRemove) --cart.items[asked.item].unanswered_removals;
  if (asked.what == What::kExpire) cart.expiries[asked.expiry].ran_by_us = now_us;
  if (reply.starts_with('-')) return;
  if (asked.what == What::kAdd) {
    Item& item = cart.items[asked.item];
    item.unsure_adds -= sure ? 1 : 0;
    if (asked.began_us != item.asked_us) {
      ++item.unsure_adds;  // it may have run after a later one
      return;
    }
    item.acknowledged_us = now_us;
    if (sure) item.added_us = now_us;
    return;
  }
  if (sure && asked.what == What::kSum) cart.sums.push_back(now_us);
  // A reply of 0 means that there was nothing to end.
  if (!sure || asked.what == What::kSum || TextOf(reply) == "0") return;
  if (asked.what == What::kRemove) {
    Item& item = cart.items[asked.item];
    if (item.adds == 1 || item.IsKnownAt(asked.began_us)) item.removed_us = now_us;
    return;
  }
  for (auto& [name, item] : cart.items) {
    if (!item.IsKnownAt(asked.began_us)) continue;
    if (asked.what == What::kEnd) item.removed_us = std::min(item.removed_us, now_us);
    if (asked.what == What::kExpire) item.expires = true;
  }
}

bool Carts::MayHaveExpired(const Cart& cart, const Item& item) const {
  return std::ranges::any_of(cart.expiries, [&](const Expiry& expiry) {
    if (ClocksJumped()) return true;
    return expiry.deadline_us < world_->now_us() + kMostDriftUs &&
           std::max(expiry.deadline_us, expiry.ran_by_us) > item.asked_us - kMostDriftUs;
  });
}

bool Carts::AllExpiriesAreOver(const Cart& cart) const {
  return cart.is_calm && !ClocksJumped() &&
         std::ranges::all_of(cart.expiries, [&](const Expiry& expiry) {
           return expiry.deadline_us < world_->now_us() - kMostDriftUs;
         });
}

void Carts::OnNodeDown(int node) {
  std::erase_if(asked_, [&](const auto& entry) {
    if (entry.second.node != node) return false;
    NoteUnknown(entry.second);
    return true;
  });
}

void Carts::Lost(int64_t since_us) {
  lost_us_ = world_->now_us();
  for (Cart& cart : carts_) {
    for (auto& [name, item] : cart.items) {
      if (item.acknowledged_us >= since_us) {
        item.acknowledged_us = item.added_us = kNever;
        ++item.unsure_adds;
      }
      if (item.removed_us >= since_us) item.removed_us = kNever;
    }
    cart.is_calm = false;
    std::erase_if(cart.sums, [since_us](int64_t us) { return us >= since_us; });
  }
}

void Carts::Check(const Cart& cart, const Object& object, const View& view, int64_t began_us) {
  if (TypeOf(object, view) != KeyType::kNone &&
      TypeOf(object, view) != static_cast<KeyType>(cart.kind)) {
    if (cart.use == Use::kExact) Fail(cart, "has another type");
    return;
  }
  Object copy = object;
  Collection elements(cart.kind, view, &copy);
  int64_t sum = 0;
  size_t in_order = 0;
  for (auto at = elements.First(); !at.AtEnd(); at.Next()) {
    const std::string name(at.name());
    const bool scored = cart.kind == ElementKind::kSortedSet;
    const std::string value =
        scored ? std::to_string(static_cast<int64_t>(at.score())) : std::string(at.value());
    if (name == kSum) {
      sum = std::stoll(value);
      continue;
    }
    const auto known = cart.items.find(name);
    if (known == cart.items.end()) return Fail(cart, "nobody added " + name);
    if (value != known->second.value) Fail(cart, name + " has the value " + value);
    if (known->second.removed_us < began_us) Fail(cart, name + " is back");
    if (known->second.expires && began_us != 0 && AllExpiriesAreOver(cart))
      Fail(cart, name + " has outlived its expiry");
  }
  if (cart.kind == ElementKind::kSortedSet) {
    double last = -1;
    for (auto at = elements.First(Collection::Order::kScore); !at.AtEnd(); at.Next(), ++in_order) {
      if (at.score() < last || !elements.Has(at.name())) Fail(cart, "the order by score is wrong");
      last = at.score();
    }
    if (in_order != elements.Count()) Fail(cart, "the order by score lacks elements");
  }
  for (const auto& [name, item] : cart.items) {
    const int64_t since_us = began_us == kNever ? item.acknowledged_us : item.added_us;
    if (since_us < began_us && !item.may_have_ended && !elements.Has(name) &&
        !MayHaveExpired(cart, item)) {
      Fail(cart, name + " is missing");
    }
  }
  const auto least = std::count_if(cart.sums.begin(), cart.sums.end(),
                                   [began_us](int64_t us) { return us < began_us; });
  if (sum > static_cast<int64_t>(cart.sums_asked) || (cart.use == Use::kExact && sum < least)) {
    Fail(cart, "the sum is " + std::to_string(sum) + " after " + std::to_string(cart.sums_asked) +
                   " additions, of which " + std::to_string(least) + " must be there");
  }
}

void Carts::Final(size_t cart, const Object& object) {
  Check(carts_[cart], object, {world_->NowOf(0).wall_ms, 0}, kNever);
}

}  // namespace cartwheel::sim
