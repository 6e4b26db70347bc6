#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <utility>

#include "base/work_meter.h"
#include "search/aggregate/stage.h"

namespace cartwheel::aggregate {
namespace {

constexpr size_t kTreeNodeBytes = 48;
// Later steps copy and free a list at once.
constexpr size_t kMostListedValues = 100'000;

struct ValueOrder {
  bool operator()(const Value& a, const Value& b) const { return CompareValues(a, b) < 0; }
  bool operator()(const Row& a, const Row& b) const { return CompareRows(a, b) < 0; }
};

// One reducer's state for one group.
struct Reduction {
  uint64_t count = 0;
  double number = 0;   // the sum, the least, the most, or for kSpread the mean
  double squares = 0;  // of the distances from that mean, as in Welford's method
  std::set<Value, ValueOrder> distinct;
  Row kept;  // kFirst: the value, and what it is sorted by. kList: the result so far.
};

class Grouper final : public Stage {
 public:
  Grouper(const GroupStep* step, Stage* before, Account* account)
      : step_(*step), before_(before), account_(account) {}

  Pulled Next(Row* row) override {
    while (!is_full_) {
      if (!account_->MayWork()) return Pulled::kLater;
      if (choice_) {
        AddChoice();
        continue;
      }
      const Pulled pulled = before_->Next(&row_);
      if (pulled == Pulled::kLater) return pulled;
      is_full_ = pulled == Pulled::kEnd;
      if (is_full_) account_->total = groups_.size();
      if (!is_full_) BeginChoices();
    }
    if (groups_.empty()) return Pulled::kEnd;
    if (!account_->MayWork() || !EmptySets(true)) return Pulled::kLater;
    auto group = TakeFirst();
    *row = std::move(group.key());
    for (size_t i = 0; i < step_.reducers.size(); ++i)
      row->push_back(ResultOf(step_.reducers[i].kind, &group.mapped().reductions[i]));
    return Pulled::kRow;
  }

  bool Shed() override {
    while (!groups_.empty() && account_->work > 0 && EmptySets(false)) TakeFirst();
    return groups_.empty();
  }

 private:
  using Kind = Reducer::Kind;
  struct Group {
    std::vector<Reduction> reductions;
    size_t bytes = 0;
  };
  using Groups = std::map<Row, Group, ValueOrder>;

  // A row whose keys are lists belongs to a group for each choice of their elements.
  void BeginChoices() {
    size_t choices = 1;
    for (const size_t key : step_.keys) {
      choices *= std::max<size_t>(ValueAt(row_, key).list.size(), 1);
      if (choices > kMostListedValues)
        return account_->Fail("the lists of one row give more than 100000 groups");
    }
    choice_.emplace(step_.keys.size());
  }

  void AddChoice() {
    Row key;
    key.reserve(step_.keys.size());
    bool carries = true;
    for (size_t i = 0; i < step_.keys.size(); ++i) {
      const Value& value = ValueAt(row_, step_.keys[i]);
      size_t& place = (*choice_)[i];
      const bool is_nil = !value.exists() || value.type == Value::Type::kList;
      key.push_back(!value.list.empty() ? value.list[place] : is_nil ? Value::Nil() : value);
      if (carries && ++place < value.list.size()) carries = false;
      if (carries) place = 0;
    }
    if (carries) choice_.reset();
    const size_t key_bytes = SizeOf(key);
    account_->Spend(kWriteElementWork + key_bytes);
    const auto [at, is_new] = groups_.try_emplace(std::move(key));
    Group& group = at->second;
    if (is_new) {
      group.reductions.resize(step_.reducers.size());
      Hold(&group,
           kTreeNodeBytes + sizeof(*at) + key_bytes + step_.reducers.size() * sizeof(Reduction));
    }
    for (size_t i = 0; i < step_.reducers.size() && account_->error.empty(); ++i)
      Reduce(step_.reducers[i], &group, &group.reductions[i]);
  }

  void Hold(Group* group, size_t bytes) {
    group->bytes += bytes;
    account_->Hold(bytes);
    account_->Spend(bytes);
  }

  void Reduce(const Reducer& reducer, Group* group, Reduction* state) {
    const Value& value = ValueAt(row_, reducer.slot);
    account_->Spend(kReadElementWork);
    if (reducer.kind == Kind::kCount) {
      ++state->count;
    } else if (reducer.kind == Kind::kFirst) {
      KeepFirst(reducer, group, state);
    } else if (reducer.kind == Kind::kList && value.type == Value::Type::kList) {
      for (const Value& element : value.list) AddDistinct(element, group, state);
    } else if (reducer.kind == Kind::kList || reducer.kind == Kind::kDistinct) {
      if (value.exists()) AddDistinct(value, group, state);
    } else if (const auto number = value.AsNumber(); number && !std::isnan(*number)) {
      AddNumber(reducer.kind, *number, state);
    }
    if (reducer.kind == Kind::kList && state->count > kMostListedValues)
      account_->Fail("a TOLIST has more than 100000 values: use GROUPBY and WITHCURSOR for them");
  }

  void AddDistinct(const Value& value, Group* group, Reduction* state) {
    account_->Spend(kWriteElementWork + value.text.size());
    if (state->distinct.insert(value).second) Hold(group, kTreeNodeBytes + SizeOf(value));
    state->count = state->distinct.size();
  }

  void KeepFirst(const Reducer& reducer, Group* group, Reduction* state) {
    const Value none;
    const Value& by =
        reducer.by && ValueAt(row_, reducer.by->slot).exists() ? row_[reducer.by->slot] : none;
    if (!state->kept.empty() && !(reducer.by && CompareBy(*reducer.by, by, state->kept[1]) < 0))
      return;
    group->bytes -= SizeOf(state->kept);
    account_->bytes -= SizeOf(state->kept);
    state->kept = {ValueAt(row_, reducer.slot), by};
    Hold(group, SizeOf(state->kept));
  }

  static void AddNumber(Kind kind, double number, Reduction* state) {
    const bool is_first = state->count++ == 0;
    if (kind == Kind::kMin) {
      state->number = is_first ? number : std::min(state->number, number);
    } else if (kind == Kind::kMax) {
      state->number = is_first ? number : std::max(state->number, number);
    } else if (kind == Kind::kSpread) {
      const double distance = number - state->number;
      state->number += distance / static_cast<double>(state->count);
      state->squares += distance * (number - state->number);
    } else {
      state->number += number;
    }
  }

  // The results of groups without numbers are those of Redis.
  static Value ResultOf(Kind kind, Reduction* state) {
    const auto count = static_cast<double>(state->count);
    switch (kind) {
      case Kind::kCount:
      case Kind::kDistinct: return Value::Number(count);
      case Kind::kSum: return Value::Number(count > 0 ? state->number : NAN);
      case Kind::kMean: return Value::Number(count > 0 ? state->number / count : NAN);
      case Kind::kMin: return Value::Number(count > 0 ? state->number : INFINITY);
      case Kind::kMax: return Value::Number(count > 0 ? state->number : -HUGE_VAL);
      case Kind::kSpread:
        return Value::Number(count > 1 ? std::sqrt(state->squares / (count - 1)) : 0);
      case Kind::kList: return Value::List(std::move(state->kept));
      case Kind::kFirst: break;
    }
    return state->kept[0].exists() ? std::move(state->kept[0]) : Value::Nil();
  }

  // Empties the sets of the first group. Returns false if the work ends before.
  bool EmptySets(bool makes_lists) {
    for (size_t i = 0; i < step_.reducers.size(); ++i) {
      Reduction& state = groups_.begin()->second.reductions[i];
      const bool keeps = makes_lists && step_.reducers[i].kind == Kind::kList;
      if (keeps) state.kept.reserve(state.count);
      for (; !state.distinct.empty(); account_->Spend(kReadElementWork)) {
        if (account_->work <= 0) return false;
        auto first = state.distinct.extract(state.distinct.begin());
        if (keeps) state.kept.push_back(std::move(first.value()));
      }
    }
    return true;
  }

  Groups::node_type TakeFirst() {
    account_->bytes -= groups_.begin()->second.bytes;
    account_->Spend(kReadElementWork * (2 + step_.keys.size() + step_.reducers.size()));
    return groups_.extract(groups_.begin());
  }

  const GroupStep& step_;
  Stage* const before_;
  Account* const account_;
  Row row_;
  std::optional<std::vector<size_t>> choice_;  // for each key of `row_`, its next element
  Groups groups_;
  bool is_full_ = false;
};

}  // namespace

std::unique_ptr<Stage> MakeGrouper(const GroupStep* step, Stage* before, Account* account) {
  return std::make_unique<Grouper>(step, before, account);
}

}  // namespace cartwheel::aggregate
