#include "search/aggregate/pipeline.h"

#include <algorithm>
#include <cmath>
#include <set>

#include "base/memory_budgets.h"
#include "base/work_meter.h"
#include "commands/json/text/scan.h"
#include "search/language.h"

namespace cartwheel::aggregate {
namespace {

class Mapper final : public Stage {
 public:
  Mapper(const MapStep* step, Stage* before, Account* account)
      : step_(*step), before_(before), account_(account) {}

  Pulled Next(Row* row) override {
    for (;;) {
      if (!has_row_) {
        if (const Pulled pulled = before_->Next(&row_); pulled != Pulled::kRow) return pulled;
      }
      has_row_ = !account_->MayWork();
      if (has_row_) return Pulled::kLater;
      Evaluation evaluation;
      Value value = Evaluate(step_.expression, row_, &evaluation);
      account_->Spend(kReadElementWork + evaluation.work);
      if (step_.slot && SizeOf(row_) + SizeOf(value) > kMostRowBytes)
        evaluation.Fail("APPLY makes a row of more than 32 MiB");
      if (!evaluation.error.empty()) {
        account_->Fail(evaluation.error);
        return Pulled::kLater;
      }
      if (step_.slot) {
        row_.resize(std::max(row_.size(), *step_.slot + 1));
        row_[*step_.slot] = std::move(value);
        break;
      }
      if (value.IsTrue()) break;
      account_->total -= std::min<uint64_t>(account_->total, 1);
    }
    *row = std::move(row_);
    return Pulled::kRow;
  }

 private:
  const MapStep& step_;
  Stage* const before_;
  Account* const account_;
  Row row_;
  bool has_row_ = false;  // `row_` waits for work
};

// Keeps the first `most` rows of the order. Equal rows stay in the order in which they came.
class Sorter final : public Stage {
 public:
  Sorter(const ArrangeStep* step, Stage* before, Account* account)
      : most_(step->offset + step->count), before_(before), account_(account), rows_(Order{step}) {}

  Pulled Next(Row* row) override {
    while (!is_full_) {
      const Pulled pulled = before_->Next(row);
      if (pulled == Pulled::kLater) return pulled;
      is_full_ = pulled == Pulled::kEnd;
      if (is_full_) break;
      const size_t bytes = kNodeBytes + SizeOf(*row);
      rows_.insert(std::move(*row));
      account_->Hold(bytes);
      if (rows_.size() > most_) Take(std::prev(rows_.end()));
      account_->Spend(kWriteElementWork + bytes);
    }
    if (rows_.empty()) return Pulled::kEnd;
    if (!account_->MayWork()) return Pulled::kLater;
    *row = Take(rows_.begin());
    return Pulled::kRow;
  }

  bool Shed() override {
    while (!rows_.empty() && account_->work > 0) Take(rows_.begin());
    return rows_.empty();
  }

 private:
  static constexpr size_t kNodeBytes = 64;
  struct Order {
    bool operator()(const Row& a, const Row& b) const {
      for (const SortKey& key : step->keys) {
        if (const int order = CompareBy(key, ValueAt(a, key.slot), ValueAt(b, key.slot)))
          return order < 0;
      }
      return false;
    }
    const ArrangeStep* step;
  };
  using Rows = std::multiset<Row, Order>;

  Row Take(Rows::const_iterator at) {
    const size_t bytes = kNodeBytes + SizeOf(*at);
    account_->bytes -= bytes;
    account_->Spend(kReadElementWork + bytes);
    return std::move(rows_.extract(at).value());
  }

  const uint64_t most_;
  Stage* const before_;
  Account* const account_;
  Rows rows_;
  bool is_full_ = false;
};

class Limiter final : public Stage {
 public:
  // With `counts`, it pulls all rows for the sake of the total.
  Limiter(const ArrangeStep* step, Stage* before, bool counts)
      : step_(*step), before_(before), counts_(counts) {}

  Pulled Next(Row* row) override {
    const uint64_t end = step_.offset + step_.count;
    while (counts_ || seen_ < end) {
      if (const Pulled pulled = before_->Next(row); pulled != Pulled::kRow) return pulled;
      if (++seen_ > step_.offset && seen_ <= end) return Pulled::kRow;
    }
    return Pulled::kEnd;
  }

 private:
  const ArrangeStep& step_;
  Stage* const before_;
  const bool counts_;
  uint64_t seen_ = 0;
};

Value PropertyOf(Source::Form form, std::string text) {
  if (form == Source::Form::kLowerCase) FoldCase(&text);
  Value value = Value::Text(std::move(text));
  if (form != Source::Form::kNumber && form != Source::Form::kJson) return value;
  const std::optional<double> number = value.AsNumber();
  if (!number) return value;
  if (form == Source::Form::kNumber) return Value::Number(*number);
  // Below Feature::kTypedContents a JSON string has lost its quotes. So a number keeps its
  // spelling.
  const std::string_view digits = std::string_view(value.text).substr(value.text[0] == '-' ? 1 : 0);
  constexpr size_t kMostExactDigits = 15;
  const size_t whole = std::min(digits.size(), digits.find_first_not_of("0123456789"));
  if (whole > 0 && whole <= kMostExactDigits && (whole == 1 || digits[0] != '0')) {
    value.type = Value::Type::kNumber;
    value.number = *number;
  }
  return value;
}

// As in Redis, a boolean is 1 or 0, and an array or an object is its text.
Value PropertyOfJson(Source::Form form, const std::string& json) {
  if (json == "null") return Value::Nil();
  if (json == "true" || json == "false") return Value::Number(json == "true" ? 1 : 0);
  if (json.starts_with('"')) {
    std::string room;
    return Value::Text(std::string(Unescaped(InsideQuotes(json), &room)));
  }
  Value value = Value::Text(json);
  const std::optional<double> number = value.AsNumber();
  if (!number) return value;
  return Value::Number(*number, form == Source::Form::kNumber ? "" : json);
}

}  // namespace

int CompareBy(const SortKey& key, const Value& a, const Value& b) {
  const bool lacks_one = a.type == Value::Type::kMissing || b.type == Value::Type::kMissing;
  const auto is_nan = [](const Value& value) {
    return value.type == Value::Type::kNumber && std::isnan(value.number);
  };
  // As the greatest number, nan would win a descending sort.
  const bool has_nan = a.type == b.type && (is_nan(a) || is_nan(b));
  return (key.descends && !has_nan) || lacks_one ? CompareValues(b, a) : CompareValues(a, b);
}

size_t SizeOf(const Document& document) {
  size_t bytes = sizeof(document) + document.key.size();
  for (const auto& pair : document.contents)
    bytes += sizeof(pair) + pair.first.size() + pair.second.size();
  return bytes;
}

void Pipeline::Loader::Load(Document* document, Row* row) const {
  const auto put = [row](size_t slot, Value value) {
    row->resize(std::max(row->size(), slot + 1));
    (*row)[slot] = std::move(value);
  };
  row->clear();
  row->reserve(plan.sources.size() + (plan.key_slot ? 1 : 0));
  for (const Source& source : plan.sources) {
    const auto found = std::ranges::find(document->contents, source.content,
                                         &std::pair<std::string, std::string>::first);
    account->Spend(kCompareWork * document->contents.size());
    if (found == document->contents.end()) continue;
    account->Spend(kReadElementWork + found->second.size());
    put(source.slot, plan.keeps_quotes ? PropertyOfJson(source.form, found->second)
                                       : PropertyOf(source.form, found->second));
  }
  if (plan.key_slot) put(*plan.key_slot, Value::Text(std::move(document->key)));
  if (plan.score_slot) put(*plan.score_slot, Value::Number(document->score));
  if (!plan.hash_slot && !plan.lists_tags) return;
  std::vector<Value> list;
  for (auto& [name, text] : document->contents) {
    if (!plan.lists_tags) list.push_back(Value::Text(std::move(name)));
    list.push_back(Value::Text(std::move(text)));
  }
  put(plan.hash_slot.value_or(0), Value::List(std::move(list)));
}

Pulled Pipeline::Loader::Next(Row* row) {
  for (; next < documents.size(); ++next) {
    if (!account->MayWork()) return Pulled::kLater;
    Document document = std::move(documents[next]);
    const size_t size = SizeOf(document);
    bytes -= size;
    account->Spend(kReadElementWork + size);
    if (plan.lists_tags && document.contents.empty()) continue;
    Load(&document, row);
    ++next;
    return Pulled::kRow;
  }
  is_hungry = !has_last;
  return has_last ? Pulled::kEnd : Pulled::kLater;
}

Pipeline::Pipeline(Plan plan) : plan_(std::move(plan)) {
  const auto last = [this]() -> Stage* {
    return stages_.empty() ? &loader_ : stages_.back().get();
  };
  for (const auto& any : plan_.steps) {
    if (const auto* const map = std::get_if<MapStep>(&any)) {
      stages_.push_back(std::make_unique<Mapper>(map, last(), &account_));
    } else if (const auto* const group = std::get_if<GroupStep>(&any)) {
      stages_.push_back(MakeGrouper(group, last(), &account_));
    } else {
      const auto* const step = &std::get<ArrangeStep>(any);
      const bool counts = step->count == 0 && !stages_.empty();
      if (!step->keys.empty()) stages_.push_back(std::make_unique<Sorter>(step, last(), &account_));
      stages_.push_back(std::make_unique<Limiter>(step, last(), counts));
    }
  }
}

void Pipeline::Feed(std::vector<Document> documents, uint64_t matches, bool are_last) {
  if (!std::exchange(loader_.is_fed, true)) account_.total = matches;
  loader_.documents = std::move(documents);
  loader_.next = 0;
  for (const Document& document : loader_.documents) loader_.bytes += SizeOf(document);
  loader_.has_last = are_last;
  loader_.is_hungry = false;
}

Pipeline::State Pipeline::Next(uint64_t* work, Row* row) {
  if (!loader_.is_fed) return State::kHungry;
  account_.work = static_cast<int64_t>(*work);
  const Pulled pulled = stages_.empty() ? loader_.Next(row) : stages_.back()->Next(row);
  *work = static_cast<uint64_t>(std::max<int64_t>(account_.work, 0));
  if (!account_.error.empty()) return State::kFailed;
  if (pulled == Pulled::kLater) return loader_.is_hungry ? State::kHungry : State::kPaused;
  return pulled == Pulled::kRow ? State::kRow : State::kEnd;
}

void Pipeline::Show(const Row& row,
                    absl::FunctionRef<void(std::string_view, const Value&)> show) const {
  const std::vector<std::string>& names = plan_.names;
  const size_t hash_slot = plan_.shows_hash ? plan_.hash_slot.value_or(0) : names.size();
  for (size_t slot = 0; slot < std::min(names.size(), row.size()); ++slot) {
    if (slot != hash_slot && row[slot].type != Value::Type::kMissing) show(names[slot], row[slot]);
  }
  const Row& fields = ValueAt(row, hash_slot).list;
  for (size_t i = 0; i + 1 < fields.size(); i += 2) {
    if (fields[i].text == "*" || std::ranges::find(names, fields[i].text) == names.end())
      show(fields[i].text, fields[i + 1]);
  }
}

bool Pipeline::Shed(uint64_t* work) {
  account_.work = static_cast<int64_t>(*work);
  const bool is_empty = std::ranges::all_of(stages_, [](const auto& one) { return one->Shed(); });
  *work = static_cast<uint64_t>(std::max<int64_t>(account_.work, 0));
  return is_empty;
}

}  // namespace cartwheel::aggregate
