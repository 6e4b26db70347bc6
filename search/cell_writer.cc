#include "search/cell_writer.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/memory_budgets.h"
#include "search/cells.h"
#include "search/language.h"
#include "search/option_words.h"
#include "search/vectors.h"
#include "values/geo.h"

namespace cartwheel {
namespace {

// Tags, numbers, places and vectors are read in one step, which these bound.
constexpr size_t kMostDocumentValues = 100'000;
// Each field gets so many values, however large the fields before it are.
constexpr size_t kSureValues = 16;
constexpr size_t kSureValueBytes = 128 << 10;
constexpr size_t kMostSortedBytes = 256;

}  // namespace

CellWriter::CellWriter(const IndexDefinition& definition, JsonBudget* budget,
                       SearchDocument* document)
    : definition_(definition), budget_(budget), document_(document), cells_(&document->cells) {
  cells_->assign(sizeof(uint32_t) * definition.fields.size(), '\0');
}

std::string CellWriter::Reason(std::string_view reason) const {
  return fmt::format("the {} field {} {}", NameOf(field().type), QuotedWord(field().name), reason);
}

void CellWriter::Fail(std::string_view reason) { budget_->Fail(Reason(reason)); }

void CellWriter::EndField() {
  if (!std::exchange(is_present_, false) && field().indexes_missing) PutFixed64(&missing_, field_);
  const auto end = static_cast<uint32_t>(cells_->size());
  std::memcpy(cells_->data() + sizeof(end) * field_++, &end, sizeof(end));
  has_cell_ = false;
  field_values_ = 0;
  if (field_ == definition_.fields.size()) cells_->append(missing_);
}

void CellWriter::BeginCell(std::string_view first_value) {
  if (!HasTokens(field().type) || std::exchange(has_cell_, true)) return;
  first_value = first_value.substr(0, kMostSortedBytes);
  if (field().sortable && !field().unnormalized && !field().case_sensitive &&
      !definition_.on_json) {
    FoldCase(&word_.assign(first_value));
    first_value = word_;
  }
  PutBytes(cells_, first_value);
}

bool CellWriter::CountValue(size_t bytes) {
  if ((values_ < kMostDocumentValues && bytes_ + bytes <= kMostDocumentBytes) ||
      (field_values_ < kSureValues && bytes <= kSureValueBytes)) {
    ++values_;
    ++field_values_;
    bytes_ += bytes;
    return true;
  }
  if (document_->failure.empty())
    document_->failure =
        Reason("is indexed only in part: the document has over 100,000 values or 16 MiB of them");
  return false;
}

void CellWriter::AddTags(std::string_view value) {
  for (size_t begin = 0, end = 0; end != std::string_view::npos; begin = end + 1) {
    end = field().separator == 0 ? std::string_view::npos : value.find(field().separator, begin);
    const std::string_view tag = value.substr(begin, end - begin);
    if (!CountValue(tag.size())) return;
    word_ = WithoutOuterBlanks(tag);
    if (!field().case_sensitive) FoldCase(&word_);
    if (!word_.empty() || field().indexes_empty) AppendCellToken(word_, {}, true, cells_);
  }
}

void CellWriter::AddText(std::string_view value) {
  if (value.empty()) {
    if (field().indexes_empty && CountValue(0)) AppendCellToken({}, {}, true, cells_);
    return;
  }
  if (text_bytes_ + value.size() > LongTexts::kMostShortBytes)
    return document_->long_texts.Add(field_, value);
  text_bytes_ += value.size();
  words_ += AppendTextTokens(definition_, field_, value, value.size(), nullptr, cells_);
}

void CellWriter::AddPlace(std::string_view value) {
  const size_t gap = value.find_first_of(", ");
  const auto longitude = ParseDouble(value.substr(0, gap));
  const auto latitude = ParseDouble(WithoutOuterBlanks(value.substr(gap + 1)));
  if (gap == std::string_view::npos || !longitude || !latitude || !IsOnMap({*longitude, *latitude}))
    Fail("has no valid longitude,latitude");
  PutFixed64(cells_, GeoCodeOf({WrappedLongitude(*longitude), *latitude}));
}

void CellWriter::AddVector(std::string_view value) {
  const size_t width = NumberBytes(field().vector_type);
  if (value.size() != field().dimensions * width)
    Fail(fmt::format("has {} bytes, but needs {} numbers of {} bytes", value.size(),
                     field().dimensions, width));
  ConvertVector(field().vector_type, value, &word_);
  if (!PrepareVector(field().metric, word_)) Fail("has a number that is not finite as a FLOAT32");
  cells_->append(word_);
}

// The reasons quote no value, because FT.INFO shows them to users who may not read the key.
void CellWriter::Add(std::string_view value) {
  is_present_ = true;
  BeginCell(value);
  if (field().no_index && field().type != FieldType::kNumeric) return;
  if (field().type == FieldType::kTag) return AddTags(value);
  if (field().type == FieldType::kText) return AddText(value);
  if (!CountValue(value.size())) return;
  if (field().type == FieldType::kGeo) return AddPlace(value);
  if (field().type == FieldType::kVector) return AddVector(value);
  const auto number = ParseDouble(value);
  if (number) return PutFixed64(cells_, NumberCode(*number));
  if (!field().no_index) Fail("has no number");
}

void CellWriter::AddJsonScalar(const JsonNode& node) {
  const JsonType type = node.type();
  const bool is_numeric = field().type == FieldType::kNumeric;
  if (type == JsonType::kString && !is_numeric && field().type != FieldType::kVector) {
    budget_->Spend(node.part.json.size());
    std::string room;
    Add(Unescaped(InsideQuotes(node.part.json), &room));
  } else if ((type == JsonType::kNumber && is_numeric) ||
             (type == JsonType::kBoolean && field().type == FieldType::kTag)) {
    Add(node.part.json);
  } else if (type != JsonType::kNull && !field().no_index) {
    Fail("has a JSON value of another type");
  }
}

void CellWriter::Add(JsonDocument* document, const JsonNode& node) {
  is_present_ = true;  // also with null or [], as in Redis
  if (node.type() != JsonType::kArray) return AddJsonScalar(node);
  if (field().type != FieldType::kVector) {
    document->ForEachChild(node, [this](const JsonNode& item) { AddJsonScalar(item); });
    return;
  }
  std::string vector;
  document->ForEachChild(node, [&](const JsonNode& item) {
    if (item.type() != JsonType::kNumber) Fail("has an item that is no number");
    budget_->Spend(2 * kCompareWork);
    AppendVectorNumber(field().vector_type, ReadJsonNumber(item.part.json).real, &vector);
  });
  Add(vector);
}

}  // namespace cartwheel
