// SORT and SORT_RO: sort the elements of a collection, and look up other keys for them. Those keys
// are named late (commands/execution.h).
#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/decimal.h"
#include "base/text.h"
#include "commands/argument_errors.h"
#include "commands/collections/listed_order.h"
#include "commands/execution.h"
#include "commands/programs.h"

namespace cartwheel {
namespace {

struct SortOptions {
  bool descending = false;
  bool alpha = false;
  int64_t offset = 0;
  int64_t count = -1;  // negative: all
  std::optional<std::string_view> by;
  std::vector<std::string_view> gets;
  std::optional<KeyName> store;

  // A pattern without '*' gives every element the same weight.
  bool Sorts() const { return !by || by->find('*') != std::string_view::npos; }
};

// An element and its sort weight, as a number or as a text.
struct Weighed {
  std::string name;
  double number = 0;
  std::optional<std::string> text = {};

  bool operator<(const Weighed& other) const {
    return std::tie(number, text, name) < std::tie(other.number, other.text, other.name);
  }
};

// [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA] [STORE destination]
Result<SortOptions> ParseSortOptions(const Execution& x, bool may_store) {
  SortOptions options;
  for (size_t index = 2; index < x.word_count(); ++index) {
    const std::string_view word = x.word(index);
    const size_t left = x.word_count() - index - 1;
    if (EqualsIgnoreCase(word, "ASC") || EqualsIgnoreCase(word, "DESC")) {
      options.descending = EqualsIgnoreCase(word, "DESC");
    } else if (EqualsIgnoreCase(word, "ALPHA")) {
      options.alpha = true;
    } else if (EqualsIgnoreCase(word, "LIMIT") && left >= 2) {
      const auto offset = ParseInteger(x.word(++index));
      const auto count = ParseInteger(x.word(++index));
      if (!offset || !count) return NotAnInteger();
      options.offset = *offset;
      options.count = *count;
    } else if (may_store && EqualsIgnoreCase(word, "STORE") && left >= 1) {
      options.store = x.Key(++index);
    } else if (EqualsIgnoreCase(word, "BY") && left >= 1) {
      options.by = x.word(++index);
    } else if (EqualsIgnoreCase(word, "GET") && left >= 1) {
      options.gets.push_back(x.word(++index));
    } else {
      return SyntaxError();
    }
  }
  return options;
}

struct Named {
  std::string key;
  std::string_view field = {};  // empty: the key is a string
};

// The target of a pattern with a '*', for one element. "weight_*" names a key, and
// "thing_*->weight" names a field.
Named NamedBy(std::string_view pattern, std::string_view element) {
  const size_t star = pattern.find('*');
  Named named{std::string(pattern.substr(0, star))};
  std::string_view rest = pattern.substr(star + 1);
  const size_t arrow = rest.find("->");
  if (arrow != std::string_view::npos && arrow + 2 < rest.size()) {
    named.field = rest.substr(arrow + 2);
    rest = rest.substr(0, arrow);
  }
  named.key.append(element).append(rest);
  return named;
}

// The pattern's value for an element. The view is valid until the next look-up.
std::optional<std::string_view> LookUp(Execution& x, std::string_view pattern,
                                       std::string_view element) {
  x.meter()->Spend(kReadElementWork);
  if (x.reads_too_much()) return std::nullopt;
  if (pattern == "#") {
    x.NoteRead(element.size());
    return element;
  }
  if (pattern.find('*') == std::string_view::npos) return std::nullopt;
  const Named named = NamedBy(pattern, element);
  const KeyName key(x.db(), named.key);
  if (named.field.empty()) {
    const auto value = x.GetIfString(key);
    return value ? std::optional(value->bytes) : std::nullopt;
  }
  const KeyType type = x.Peek(key);
  if (type != KeyType::kNone && type != KeyType::kHash) return std::nullopt;
  const auto value = x.Read(key, ElementKind::kHash).Get(named.field);
  if (value) x.NoteRead(value->size());
  return value;
}

// As strtod reads it: blanks may come first, and a NUL ends it.
std::optional<double> ParseWeight(std::string_view text) {
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const double weight = std::strtod(terminated.c_str(), &end);
  if (*end != '\0' || errno == ERANGE || std::isnan(weight)) return std::nullopt;
  return weight;
}

// The half-open range of ranks that LIMIT selects.
std::pair<size_t, size_t> LimitedRange(const SortOptions& options, size_t size) {
  const size_t first = std::min(static_cast<uint64_t>(std::max<int64_t>(options.offset, 0)), size);
  if (options.count < 0) return {first, size};
  return {first, first + std::min(static_cast<uint64_t>(options.count), size - first)};
}

// The text to sort: the value of a list's element, else the element's name.
std::string TextAt(const Collection& source, Collection::Cursor& at) {
  return std::string(source.kind() == ElementKind::kList ? at.value() : at.name());
}

// The elements in their own order.
std::vector<std::string> Unsorted(const Execution& x, const SortOptions& options,
                                  Collection* source) {
  const bool has_scores = source->kind() == ElementKind::kSortedSet;
  const auto order = has_scores ? Collection::Order::kScore : Collection::Order::kName;
  // A set has no order to reverse.
  const bool backwards = options.descending && source->kind() != ElementKind::kSet;
  const size_t size = source->Count();
  const auto [first, last] = LimitedRange(options, size);
  std::vector<std::string> names;
  if (first == last) return names;
  names.reserve(last - first);
  if (source->kind() == ElementKind::kSet) {
    auto listed = ListCompact(x, *source);
    for (size_t i = first; i < std::min(last, listed.size()); ++i)
      names.emplace_back(listed[i].name());
  }
  auto at = source->AtRank(backwards ? size - 1 - first : first, order);
  while (names.size() < last - first) {
    names.push_back(TextAt(*source, at));
    if (backwards) {
      at.Back();
    } else {
      at.Next();
    }
  }
  return names;
}

// Returns nothing if a weight is not a number.
std::optional<std::vector<std::string>> Sorted(Execution& x, const SortOptions& options,
                                               Collection* source) {
  std::vector<Weighed> elements;
  elements.reserve(source->Count());
  for (auto at = source->First(); !at.AtEnd(); at.Next()) {
    elements.push_back({TextAt(*source, at)});
  }
  bool are_numbers = true;
  for (Weighed& element : elements) {
    if (options.alpha && !options.by) continue;
    const auto weight = LookUp(x, options.by.value_or("#"), element.name);
    if (!weight) continue;
    if (options.alpha) {
      element.text = *weight;
      continue;
    }
    const auto number = ParseWeight(*weight);
    are_numbers = are_numbers && number;
    element.number = number.value_or(0);
  }
  if (!are_numbers) return std::nullopt;
  SortMetered(x.meter(), &elements, std::less<>());
  if (options.descending) std::reverse(elements.begin(), elements.end());
  const auto [first, last] = LimitedRange(options, elements.size());
  std::vector<std::string> names;
  names.reserve(last - first);
  for (size_t i = first; i < last; ++i) names.push_back(std::move(elements[i].name));
  return names;
}

// Looks up all values first. A reply that grows would need their memory three times.
void ReplyGets(Execution& x, const SortOptions& options, const std::vector<std::string>& names) {
  // Only the view of a field's number ends with the next look-up.
  constexpr size_t kMostNumberBytes = 64;
  constexpr size_t kFramingBytes = 16;
  std::deque<std::string> short_values;
  std::deque<std::optional<std::string_view>> values;
  size_t bytes = 0;
  for (const std::string& name : names) {
    for (const std::string_view pattern : options.gets) {
      auto& value = values.emplace_back(LookUp(x, pattern, name));
      if (value && value->size() <= kMostNumberBytes) value = short_values.emplace_back(*value);
      x.NoteRead(kFramingBytes);
      bytes += kFramingBytes + value.value_or("").size();
    }
    // Many GETs may repeat the same large value.
    if (x.reads_too_much()) return;
  }
  if (x.misses_keys()) return x.reply().Array(0);  // it runs again
  x.reply().Reserve(bytes);
  x.reply().Array(values.size());
  for (const auto& value : values) {
    if (value) {
      x.reply().Bulk(*value);
    } else {
      x.reply().Null();
    }
  }
}

void ReplySorted(Execution& x, const SortOptions& options, const std::vector<std::string>& names) {
  if (!options.gets.empty()) return ReplyGets(x, options, names);
  x.reply().Array(names.size());
  for (const std::string& name : names) x.reply().Bulk(name);
}

// Stores the result as a list. A GET that finds nothing gives an empty element.
void StoreSorted(Execution& x, const SortOptions& options, const std::vector<std::string>& names) {
  const KeyName& key = *options.store;
  std::vector<std::string> texts;
  size_t bytes = 0;
  for (const std::string& name : names) {
    if (x.reads_too_much()) return;
    if (options.gets.empty()) texts.push_back(name);
    for (const std::string_view pattern : options.gets) {
      texts.emplace_back(LookUp(x, pattern, name).value_or(std::string_view()));
    }
  }
  for (const std::string& text : texts) bytes += text.size();
  if (!texts.empty()) {
    Collection& list = x.Renew(key, ElementKind::kList, bytes);
    for (const std::string& text : texts) list.PushBack(text);
    x.Note(kNotifyList, "sortstore", key);
  } else if (x.Exists(key)) {
    x.Remove(key);
    x.Note(kNotifyGeneric, "del", key);
  }
  x.reply().Integer(static_cast<int64_t>(texts.size()));
}

void SortKey(Execution& x, bool may_store) {
  auto options = ParseSortOptions(x, may_store);
  if (!options) return x.Error(options.error().message);
  Collection& source =
      x.ReadAny(x.Key(1), {ElementKind::kList, ElementKind::kSet, ElementKind::kSortedSet});
  if ((options->store || x.from_script()) && !options->Sorts() &&
      source.kind() == ElementKind::kSet) {
    // A set has no order, but a list should have the same one each time.
    options->by.reset();
    options->alpha = true;
  }
  const auto [first, last] = LimitedRange(*options, source.Count());
  const size_t gets = (last - first) * options->gets.size();
  const size_t sorted = options->Sorts() ? source.Count() : last - first;
  if (!x.Affords(sorted * kWriteElementWork + gets * kReadElementWork)) return;
  const auto names =
      options->Sorts() ? Sorted(x, *options, &source) : Unsorted(x, *options, &source);
  if (!names) return x.Error("ERR One or more scores can't be converted into double");
  if (options->store) return StoreSorted(x, *options, *names);
  ReplySorted(x, *options, *names);
}

void Sort(Execution& x) { SortKey(x, true); }
void SortRo(Execution& x) { SortKey(x, false); }

constexpr CommandRow kSortPrograms[] = {
    // STORE's key may be at any position, and the keys of patterns are not among the words.
    {"sort", -2, kValueWrite | kMovableKeys | kAllKeys | kDangerous, OneKey(kReadsKey), Sort,
     "1.0.0", "Sorts the elements of a key. BY and GET look up other keys.",
     "key [BY by-pattern=pattern#1] [LIMIT limit:(offset count)] [GET get-pattern=pattern#1] ... "
     "order:[ASC | DESC] "
     "sorting:[ALPHA] [STORE destination:key#2]",
     "compares texts byte by byte, whatever the locale"},
    {"sort_ro", -2, kReadonly | kMovableKeys | kAllKeys | kDangerous, OneKey(kReadsKey), SortRo,
     "7.0.0", "Sorts the elements of a key. BY and GET look up other keys.",
     "key [BY by-pattern=pattern#1] [LIMIT limit:(offset count)] [GET get-pattern=pattern#1] ... "
     "order:[ASC | DESC] "
     "sorting:[ALPHA]",
     "compares texts byte by byte, whatever the locale"},
};

}  // namespace

CommandFamily SortPrograms() { return {"generic", kSortPrograms}; }

}  // namespace cartwheel
