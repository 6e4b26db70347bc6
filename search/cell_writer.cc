#include "search/cell_writer.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "search/cells.h"
#include "search/language.h"
#include "search/option_words.h"
#include "search/vectors.h"
#include "values/geo.h"

namespace cartwheel {
namespace {

// A document is indexed in one step, which these bound.
constexpr size_t kMostDocumentValues = 10'000;
constexpr size_t kMostDocumentBytes = 512 << 10;
constexpr size_t kMostSortedBytes = 256;

std::string_view WithoutOuterBlanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(kTextBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kTextBlanks) + 1);
}

}  // namespace

CellWriter::CellWriter(const IndexDefinition& definition, JsonBudget* budget, std::string* cells)
    : definition_(definition), budget_(budget), cells_(cells) {
  cells->assign(sizeof(uint32_t) * definition.fields.size(), '\0');
}

void CellWriter::Fail(std::string_view reason) {
  budget_->Fail(
      fmt::format("the {} field {} {}", NameOf(field().type), QuotedWord(field().name), reason));
}

void CellWriter::EndField() {
  const auto end = static_cast<uint32_t>(cells_->size());
  std::memcpy(cells_->data() + sizeof(end) * field_++, &end, sizeof(end));
  has_cell_ = false;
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

void CellWriter::CountValue() {
  if (++values_ > kMostDocumentValues)
    Fail(fmt::format("takes the document past {} words and values", kMostDocumentValues));
  budget_->Spend(kReadElementWork);
}

void CellWriter::AddToken(std::string_view stem, bool begins_value) {
  CountValue();
  if (stem == word_) stem = {};
  PutBytes(cells_, word_);
  PutVarint(cells_, 2 * stem.size() + (begins_value ? 1 : 0));
  if (!stem.empty()) cells_->append(stem);
}

void CellWriter::AddTags(std::string_view value) {
  for (size_t begin = 0, end = 0; end != std::string_view::npos; begin = end + 1) {
    end = field().separator == 0 ? std::string_view::npos : value.find(field().separator, begin);
    word_ = WithoutOuterBlanks(value.substr(begin, end - begin));
    if (!field().case_sensitive) FoldCase(&word_);
    if (!word_.empty()) AddToken({}, true);
  }
}

void CellWriter::AddText(std::string_view value) {
  Language& language = *definition_.language;
  for (bool is_first = true; TakeTextWord(&value, &word_);) {
    if (language.IsStopWord(word_)) continue;
    AddToken(field().no_stem ? "" : language.Stem(word_), std::exchange(is_first, false));
  }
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
  if (value.size() != field().dimensions * sizeof(float))
    Fail(fmt::format("has {} bytes, but needs {} numbers of 4 bytes", value.size(),
                     field().dimensions));
  cells_->append(value);
  if (!PrepareVector(field().metric, std::span(*cells_).last(value.size())))
    Fail("has a number that is not finite");
}

// The reasons quote no value, because FT.INFO shows them to users who may not read the key.
void CellWriter::Add(std::string_view value) {
  BeginCell(value);
  if (field().no_index && field().type != FieldType::kNumeric) return;
  bytes_ += value.size();
  if (bytes_ > kMostDocumentBytes) Fail("takes the document past 512 KiB of indexed values");
  budget_->Spend(4 * value.size());
  if (field().type == FieldType::kTag) return AddTags(value);
  if (field().type == FieldType::kText) return AddText(value);
  CountValue();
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
  if (node.type() != JsonType::kArray) return AddJsonScalar(node);
  if (field().type != FieldType::kVector) {
    document->ForEachChild(node, [this](const JsonNode& item) { AddJsonScalar(item); });
    return;
  }
  std::string vector;
  document->ForEachChild(node, [&](const JsonNode& item) {
    if (item.type() != JsonType::kNumber) Fail("has an item that is no number");
    budget_->Spend(2 * kCompareWork);
    PutFixed32(&vector,
               std::bit_cast<uint32_t>(static_cast<float>(ReadJsonNumber(item.part.json).real)));
  });
  Add(vector);
}

}  // namespace cartwheel
