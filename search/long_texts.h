// LongTexts holds the TEXT values of a document that are too long for one step, until a LongWork
// turns them into tokens. It owns copies, so the key may change meanwhile.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/work_meter.h"
#include "search/definition.h"

namespace cartwheel {

// Appends the tokens (search/cells.h) of a text's first `most` words. Returns how many it has, or
// `most` + 1 if there are more.
size_t AppendTextTokens(const IndexDefinition& definition, size_t field, std::string_view text,
                        size_t most, WorkMeter* meter, std::string* cells);
void AppendCellToken(std::string_view word, std::string_view stem, bool begins_value,
                     std::string* cells);

class LongTexts {
 public:
  static constexpr size_t kMostWords = 1'000'000;
  // So much text of a document is read at once, and needs no LongTexts.
  static constexpr size_t kMostShortBytes = 32 << 10;

  // The fields must not descend, and each must have a cell by the time of MoveTo.
  void Add(size_t field, std::string_view text);
  // Adds the words to the cells. Returns false if it has left out some because of its bounds.
  bool MoveTo(const IndexDefinition& definition, WorkMeter* meter, std::string* cells);

  bool empty() const { return texts_.empty(); }
  size_t bytes() const { return bytes_; }

 private:
  struct Text {
    size_t field = 0;
    std::string bytes;
  };

  std::vector<Text> texts_;
  size_t bytes_ = 0;  // of all texts
  bool is_cut_ = false;
};

}  // namespace cartwheel
