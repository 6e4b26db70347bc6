// Model: one Redis, as far as the clients of `--races` use it. It shares no code with the server.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace cartwheel::sim::races {

using Words = std::vector<std::string>;  // a command in lower case, its key, and its arguments
// A reply as TextsOf gives it. Any error is kError.
using Texts = std::vector<std::string>;

inline constexpr char kError[] = "(error)";

class Model {
 public:
  // Adds the command's reply to *texts.
  void Run(const Words& words, Texts* texts);

  auto operator<=>(const Model&) const = default;

 private:
  // By key. A string has one part, and a list one with commas. Both are named "".
  std::map<std::string, std::map<std::string, std::string>> keys_;
};

}  // namespace cartwheel::sim::races
