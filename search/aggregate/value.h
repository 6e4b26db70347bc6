// Value: what one property of a row holds in an aggregation. Plain data.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace cartwheel::aggregate {

struct Value {
  // Values of different types sort in this order. A reply leaves out a missing one.
  enum class Type : uint8_t { kMissing, kNil, kNumber, kText, kList };

  static Value Nil() { return {Type::kNil}; }
  static Value Number(double number, std::string spelling = {}) {
    return {Type::kNumber, number, std::move(spelling)};
  }
  static Value Text(std::string text) { return {Type::kText, 0, std::move(text)}; }
  static Value List(std::vector<Value> list) { return {Type::kList, 0, {}, std::move(list)}; }

  bool exists() const { return type > Type::kNil; }
  bool IsTrue() const;
  // A text counts if all of it is a number.
  std::optional<double> AsNumber() const;
  // As in Redis, a fraction has 12 digits. Nil and lists give an empty text.
  std::string AsText() const;

  Type type = Type::kMissing;
  double number = 0;
  std::string text = {};  // a number may have one too: its spelling in a JSON document
  std::vector<Value> list = {};
};

// The plan gives each property a slot. Slots behind the row's end are missing.
using Row = std::vector<Value>;

inline const Value& ValueAt(const Row& row, size_t slot) {
  static const Value kAbsent;
  return slot < row.size() ? row[slot] : kAbsent;
}

// A total order: negative, zero or positive. NaN follows all other numbers. Integers of 64 bits
// that have their spelling compare exactly.
int CompareValues(const Value& a, const Value& b);
int CompareRows(const Row& a, const Row& b);

// The memory that they take.
size_t SizeOf(const Value& value);
size_t SizeOf(const Row& row);

}  // namespace cartwheel::aggregate
