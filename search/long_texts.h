// LongTexts holds the TEXT values of a document that are too long for one step, and turns them into
// tokens in slices. It owns copies, so the key may change meanwhile.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "search/definition.h"

namespace cartwheel {

// Appends a token of search/cells.h.
void AppendCellToken(std::string_view word, std::string_view stem, bool begins_value,
                     std::string* cells);

class LongTexts {
 public:
  static constexpr size_t kMostWords = 1'000'000;
  static constexpr size_t kMostBytes = 16 << 20;

  // The fields must not descend, and each must have a cell by the first ReadSlice.
  void Add(size_t field, std::string_view text);
  // Adds the words of about a tenth of a millisecond to the cells. Returns its work.
  uint64_t ReadSlice(const IndexDefinition& definition, std::string* cells);

  bool empty() const { return next_ == texts_.size(); }
  // Whether it has left out words because of its bounds.
  bool is_cut() const { return is_cut_; }
  size_t bytes() const { return empty() ? 0 : bytes_ + tokens_.size(); }

 private:
  struct Text {
    size_t field = 0;
    std::string bytes;
  };

  void EndText(const IndexDefinition& definition, std::string* cells);

  std::vector<Text> texts_;
  size_t bytes_ = 0;  // of all texts
  size_t next_ = 0;   // the text that is being read
  size_t at_ = 0;     // within that text
  bool begins_value_ = true;
  size_t words_ = 0;
  bool is_cut_ = false;
  std::string tokens_;  // of the present field
};

}  // namespace cartwheel
