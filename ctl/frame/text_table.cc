#include "ctl/frame/text_table.h"

#include <algorithm>
#include <string_view>

#include "base/text.h"

namespace cartwheel::ctl {
namespace {

constexpr size_t kColumnGap = 2;

bool BeginsCharacter(char byte) { return (static_cast<unsigned char>(byte) & 0xc0) != 0x80; }

size_t CharactersOf(std::string_view text) {
  return static_cast<size_t>(std::ranges::count_if(text, BeginsCharacter));
}

}  // namespace

void TextTable::Add(std::vector<std::string> cells) {
  widths_.resize(std::max(widths_.size(), cells.size()));
  for (size_t column = 0; column < cells.size(); ++column) {
    cells[column] = WithoutControls(cells[column]);
    widths_[column] = std::max(widths_[column], CharactersOf(cells[column]));
  }
  rows_.push_back(std::move(cells));
}

std::vector<std::string> TextTable::Lines(size_t width) const {
  size_t columns = 0;
  for (size_t used = 0; columns < widths_.size(); used += widths_[columns++] + kColumnGap) {
    if (columns >= 2 && used + widths_[columns] > width) break;
  }
  std::vector<std::string> lines;
  for (const std::vector<std::string>& row : rows_) {
    std::string line;
    for (size_t column = 0; column < std::min(columns, row.size()); ++column) {
      line += row[column];
      line.append(widths_[column] + kColumnGap - CharactersOf(row[column]), ' ');
    }
    line.erase(line.find_last_not_of(' ') + 1);
    while (CharactersOf(line) > width) {
      while (!BeginsCharacter(line.back())) line.pop_back();
      line.pop_back();
    }
    lines.push_back(std::move(line));
  }
  return lines;
}

}  // namespace cartwheel::ctl
