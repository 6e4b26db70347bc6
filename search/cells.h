// Cells: the fields of a document in the form that queries test. They exist only in memory.
//
//   cells := { end:fixed32 } { cell } missing       a cell for each field; empty without values
//   missing := { field:fixed64 }                    the absent fields that have INDEXMISSING
//   cell  := sort:bytes { token } | { code:fixed64 } | { vector }       `sort` is for SORTBY
//   token := word:bytes head:varint stem    head: twice the stem's length, +1 for a value's first
//
// Tags and text have tokens. A stem that equals its word is left out. Numbers and places have
// codes.
#pragma once

#include <bit>
#include <cstdint>
#include <string_view>

#include "base/coding.h"
#include "search/definition.h"
#include "search/long_work.h"

namespace cartwheel {

constexpr bool HasTokens(FieldType type) {
  return type == FieldType::kTag || type == FieldType::kText;
}

// Codes order as their numbers do. Both zeros have one code.
inline uint64_t NumberCode(double number) {
  const auto bits = std::bit_cast<uint64_t>(number == 0 ? 0.0 : number);
  return number < 0 ? ~bits : bits | uint64_t{1} << 63;
}

// Longitude 180 lies in no cell of the map, but is the same meridian as -180.
inline double WrappedLongitude(double longitude) {
  return longitude + 180 == 360 ? -180 : longitude;
}

struct FieldCell {
  bool exists = false;
  std::string_view sort = {};
  std::string_view values = {};
};

// Empty cells lack all fields.
inline FieldCell CellOf(const IndexDefinition& definition, std::string_view cells, size_t field) {
  if (cells.empty()) return {};
  const size_t begin =
      field == 0 ? 4 * definition.fields.size() : GetFixed32(&cells[4 * field - 4]);
  const size_t end = GetFixed32(&cells[4 * field]);
  if (begin == end) return {};
  // This does not touch the cell, which may be in no cache yet.
  if (!HasTokens(definition.fields[field].type))
    return {true, {}, cells.substr(begin, end - begin)};
  Reader reader(cells.substr(begin, end - begin));
  const std::string_view sort = reader.Bytes();
  return {true, sort, reader.rest()};
}

// The index lists these numbers as the codes of one more field.
inline constexpr size_t kListOfMissing = 255;
inline std::string_view MissingFieldsOf(const IndexDefinition& definition, std::string_view cells) {
  return cells.empty() ? cells : cells.substr(GetFixed32(&cells[4 * definition.fields.size() - 4]));
}

inline bool LacksField(const IndexDefinition& definition, std::string_view cells, size_t field) {
  const std::string_view missing = MissingFieldsOf(definition, cells);
  for (size_t at = 0; at < missing.size(); at += sizeof(uint64_t)) {
    if (GetFixed64(&missing[at]) == field) return true;
  }
  return false;
}

// Whether linking or testing the cells needs a LongWork. Vectors are quick, whatever their size.
inline bool AreLongCells(const IndexDefinition& definition, std::string_view cells) {
  constexpr size_t kMostShortBytes = 128 << 10;
  size_t bytes = cells.size();
  for (size_t i = 0; i < definition.fields.size() && bytes > kMostShortBytes; ++i) {
    if (definition.fields[i].type == FieldType::kVector)
      bytes -= CellOf(definition, cells, i).values.size();
  }
  return bytes > kMostShortBytes;
}

// Walks the tokens of a cell. It starts before the first. With a meter, it may pause.
struct CellTokens {
  explicit CellTokens(std::string_view values, WorkMeter* of_work = nullptr)
      : reader(values), meter(of_work) {}
  bool Next() {
    if (reader.rest().empty() || !GoesOn(meter, kCompareWork)) return false;
    word = reader.Bytes();
    const uint64_t head = reader.Varint();
    begins_value = head % 2 != 0;
    stem = reader.Raw(head / 2);
    return true;
  }

  Reader reader;
  WorkMeter* meter;
  std::string_view word;
  std::string_view stem;
  bool begins_value = false;
};

// Calls visit(field, token) for each word of the indexed TEXT fields.
template <typename Visit>
void ForEachTextToken(const IndexDefinition& definition, std::string_view cells, WorkMeter* meter,
                      Visit visit) {
  for (size_t i = 0; i < definition.fields.size(); ++i) {
    if (definition.fields[i].type != FieldType::kText) continue;
    for (CellTokens token(CellOf(definition, cells, i).values, meter); token.Next();)
      visit(i, token);
  }
}

}  // namespace cartwheel
