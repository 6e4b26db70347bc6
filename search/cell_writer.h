// CellWriter turns the values of a document's fields into cells (search/cells.h). A value that
// cannot be indexed fails the budget, which interrupts the work. Values past the bounds of a
// document are left out, and fail nothing.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "commands/json/document/document.h"
#include "search/document.h"

namespace cartwheel {

class CellWriter {
 public:
  // It begins at the first field.
  CellWriter(const IndexDefinition& definition, JsonBudget* budget, SearchDocument* document);

  // The value of a hash's field.
  void Add(std::string_view value);
  // A match of the field's path.
  void Add(JsonDocument* document, const JsonNode& node);
  void EndField();
  // Its own work, which it charges to no budget.
  uint64_t work() const {
    return 4 * (bytes_ + text_bytes_) + kReadElementWork * (values_ + words_);
  }

 private:
  const IndexField& field() const { return definition_.fields[field_]; }
  [[noreturn]] void Fail(std::string_view reason);
  void BeginCell(std::string_view first_value);
  std::string Reason(std::string_view reason) const;
  // Returns false if the value is past the bounds.
  bool CountValue(size_t bytes);
  void AddTags(std::string_view value);
  void AddText(std::string_view value);
  void AddPlace(std::string_view value);
  void AddVector(std::string_view value);
  void AddJsonScalar(const JsonNode& node);

  const IndexDefinition& definition_;
  JsonBudget* const budget_;
  SearchDocument* const document_;
  std::string* const cells_;
  size_t field_ = 0;
  bool has_cell_ = false;
  bool is_present_ = false;
  std::string missing_;
  size_t field_values_ = 0;
  // These count all fields. The last two count the text that is read at once.
  size_t values_ = 0;
  size_t bytes_ = 0;
  size_t text_bytes_ = 0;
  size_t words_ = 0;
  std::string word_;
};

}  // namespace cartwheel
