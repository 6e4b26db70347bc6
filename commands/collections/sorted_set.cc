#include "commands/collections/sorted_set.h"

#include <cmath>

namespace cartwheel {
namespace {

constexpr std::string_view kNotANumber = "ERR resulting score is not a number (NaN)";

// Whether the options let an element change from `old` to `score`.
bool MayChange(const AddOptions& options, double old, double score) {
  return (!options.if_greater || score > old) && (!options.if_less || score < old);
}

// A zero is kept without its sign.
double StoredScore(double score) { return score + 0.0; }

}  // namespace

void AddElements(Execution& x, const AddOptions& options, std::span<const NewScore> elements) {
  Collection& set = SortedSetOf(x);
  int64_t added = 0;
  int64_t updated = 0;
  std::optional<double> result;
  for (const NewScore& element : elements) {
    const auto old = set.GetScore(element.name);
    if (old ? options.if_absent : options.if_present) continue;
    const double score = options.add_up && old ? *old + element.score : element.score;
    if (std::isnan(score)) return x.Error(kNotANumber);
    if (old && !MayChange(options, *old, score)) continue;
    result = score;
    // ZADD writes an equal score too: the other side of a network partition may have removed the
    // member.
    const bool is_same = old && score == *old;
    if (is_same && options.add_up) continue;
    if (options.add_up) {
      set.PutScoreSum(element.name, StoredScore(score), element.amount);
    } else {
      set.PutScore(element.name, StoredScore(score));
    }
    if (!is_same) ++(old ? updated : added);
  }
  if (added + updated > 0) {
    x.Note(kNotifySortedSet, options.add_up ? "zincr" : "zadd", x.Key(1));
  }
  if (!options.add_up) return x.reply().Integer(added + (options.count_changed ? updated : 0));
  if (result) return x.reply().Double(*result);
  x.reply().Null();
}

void StoreElements(Execution& x, const KeyName& key, std::span<const ScoredName> elements,
                   std::string_view event) {
  x.reply().Integer(static_cast<int64_t>(elements.size()));
  if (!elements.empty()) {
    size_t bytes = 0;
    for (const ScoredName& element : elements) bytes += element.name.size() + sizeof(double);
    Collection& set = x.Renew(key, ElementKind::kSortedSet, bytes);
    for (const ScoredName& element : elements) {
      set.PutScore(element.name, StoredScore(element.score));
    }
    x.Note(kNotifySortedSet, event, key);
  } else if (x.Exists(key)) {
    x.Remove(key);
    x.Note(kNotifyGeneric, "del", key);
  }
}

ElementsReply::ElementsReply(ReplyWriter reply, size_t count, bool with_scores)
    : reply_(reply), with_scores_(with_scores) {
  const bool flat = with_scores && reply.version() == Resp::k2;
  reply_.Array(flat ? 2 * count : count);
}

void ElementsReply::AddName(std::string_view name) {
  if (with_scores_ && reply_.version() == Resp::k3) reply_.Array(2);
  reply_.Bulk(name);
}

void ElementsReply::Add(std::string_view name, double score) {
  AddName(name);
  if (with_scores_) reply_.Double(score);
}

void ElementsReply::Add(Collection::Cursor& at) {
  AddName(at.name());
  if (with_scores_) reply_.Double(at.score());
}

}  // namespace cartwheel
