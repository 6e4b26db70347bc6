// CellWriter turns the values of a document's fields into cells (search/cells.h). A value that
// cannot be indexed fails the budget, which interrupts the work.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "commands/json/document/document.h"
#include "search/definition.h"

namespace cartwheel {

class CellWriter {
 public:
  // It begins at the first field.
  CellWriter(const IndexDefinition& definition, JsonBudget* budget, std::string* cells);

  // The value of a hash's field.
  void Add(std::string_view value);
  // A match of the field's path.
  void Add(JsonDocument* document, const JsonNode& node);
  void EndField();

 private:
  const IndexField& field() const { return definition_.fields[field_]; }
  [[noreturn]] void Fail(std::string_view reason);
  void BeginCell(std::string_view first_value);
  void CountValue();
  void AddToken(std::string_view stem, bool begins_value);
  void AddTags(std::string_view value);
  void AddText(std::string_view value);
  void AddPlace(std::string_view value);
  void AddVector(std::string_view value);
  void AddJsonScalar(const JsonNode& node);

  const IndexDefinition& definition_;
  JsonBudget* const budget_;
  std::string* const cells_;
  size_t field_ = 0;
  bool has_cell_ = false;
  size_t values_ = 0;  // of all fields
  size_t bytes_ = 0;
  std::string word_;
};

}  // namespace cartwheel
