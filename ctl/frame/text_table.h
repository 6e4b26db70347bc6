// TextTable: rows of text in aligned columns, which fit a given width. It prints nothing itself.
#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace cartwheel::ctl {

class TextTable {
 public:
  // Put the columns that matter most first.
  explicit TextTable(std::vector<std::string> titles) { Add(std::move(titles)); }

  void Add(std::vector<std::string> cells);
  // Leaves out the last columns that do not fit. It cuts the first two instead.
  std::vector<std::string> Lines(size_t width) const;

 private:
  std::vector<std::vector<std::string>> rows_;
  std::vector<size_t> widths_;
};

}  // namespace cartwheel::ctl
