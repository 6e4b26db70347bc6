#include "server/options/save_points.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/decimal.h"
#include "base/text.h"

namespace cartwheel::option {
namespace {

std::string TakeSavePoints(std::vector<SavePoint> points, Options* options,
                           std::span<const std::string> words) {
  constexpr size_t kMostPoints = 100;
  constexpr std::string_view kSyntax = "it takes pairs of seconds and changes, or \"\" for none";
  std::vector<int64_t> numbers;
  for (const std::string& word : words) {
    for (const std::string_view digits : SplitAt(word, " ")) {
      numbers.push_back(ParseInteger(digits).value_or(-1));
    }
  }
  if (numbers.size() % 2 != 0) return std::string(kSyntax);
  if (numbers.empty()) points.clear();
  for (size_t at = 0; at < numbers.size(); at += 2) {
    if (numbers[at] < 1 || numbers[at + 1] < 0) return std::string(kSyntax);
    const SavePoint point{numbers[at], static_cast<uint64_t>(numbers[at + 1])};
    if (std::ranges::count(points, point) == 0) points.push_back(point);
    if (points.size() > kMostPoints) return "it takes at most 100 pairs";
  }
  options->save_points = std::move(points);
  return {};
}

}  // namespace

std::string ReadSavePoints(Options* options, std::span<const std::string> words) {
  return TakeSavePoints({}, options, words);
}

std::string AddSavePoints(Options* options, std::span<const std::string> words) {
  return TakeSavePoints(options->save_points, options, words);
}

std::string PrintSavePoints(const Options& options) {
  std::string text;
  for (const SavePoint& point : options.save_points) {
    text += fmt::format("{}{} {}", text.empty() ? "" : " ", point.seconds, point.changes);
  }
  return text;
}

}  // namespace cartwheel::option
