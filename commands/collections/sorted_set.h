// Sorted set: helpers shared by the commands on sorted sets, including the geo commands. They add
// elements, write them as a reply, and store them under a key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "commands/execution.h"
#include "values/index_range.h"

namespace cartwheel {

inline constexpr auto kByScore = Collection::Order::kScore;

inline Collection& SortedSetOf(Execution& x) { return x.Open(x.Key(1), ElementKind::kSortedSet); }

// An element outside of its set.
struct ScoredName {
  std::string name;
  double score = 0;
};

// Which elements ZADD and GEOADD write.
struct AddOptions {
  bool if_absent = false;   // NX
  bool if_present = false;  // XX
  bool if_greater = false;  // GT
  bool if_less = false;     // LT
  bool count_changed = false;
  bool add_up = false;  // INCR: the scores are added to those that are there
};
struct NewScore {
  std::string_view name;
  double score = 0;
  std::optional<Amount> amount = {};  // `score` exactly, for add_up
};
// Adds elements to the set of the first key, and replies.
void AddElements(Execution& x, const AddOptions& options, std::span<const NewScore> elements);

// Makes a sorted set of these elements, notes `event`, and replies their number. Without elements
// the key is deleted.
void StoreElements(Execution& x, const KeyName& key, std::span<const ScoredName> elements,
                   std::string_view event);

// The elements of a reply, with scores or without. In RESP3 an element with its score is an array.
class ElementsReply {
 public:
  ElementsReply(ReplyWriter reply, size_t count, bool with_scores);
  void Add(std::string_view name, double score);
  void Add(Collection::Cursor& at);

 private:
  void AddName(std::string_view name);

  ReplyWriter reply_;
  const bool with_scores_;
};

// Calls visit(cursor) for the elements of these ranks, from the last one on if `backwards`.
template <typename Visit>
void VisitRanks(Collection* set, const IndexRange& ranks, bool backwards, Visit visit) {
  if (ranks.empty()) return;
  auto at = set->AtRank(backwards ? ranks.end - 1 : ranks.begin, kByScore);
  for (uint64_t left = ranks.size(); left > 0; --left) {
    visit(at);
    if (left == 1) return;
    if (backwards) {
      at.Back();
    } else {
      at.Next();
    }
  }
}

}  // namespace cartwheel
