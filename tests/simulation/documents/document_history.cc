#include "tests/simulation/documents/document_history.h"

#include <utility>

#include "base/decimal.h"
#include "commands/json/path/pattern.h"
#include "tests/simulation/programs.h"

namespace cartwheel::sim {

ProgramOperation DocumentHistory::Add(Change change, std::string text,
                                      std::vector<std::string> words) {
  requests_.push_back({change, std::move(text)});
  std::vector<std::string> read = {setting_.is_filter ? "bf.mexists" : "json.get", key().bytes};
  for (size_t item = 0; setting_.is_filter && item < size(); ++item)
    read.push_back(std::to_string(item));
  return MakeTransaction(key(), {std::move(words), std::move(read)});
}

ProgramOperation DocumentHistory::DrawChange(Random* random) {
  const std::string& name = key().bytes;
  const std::string number = std::to_string(size());
  if (setting_.is_filter) {
    return Add(Change::kInsertion, number,
               {"bf.insert", name, "capacity", setting_.has_buffers ? "100" : "3", "error",
                setting_.has_buffers ? "1e-12" : "0.000001", "items", number});
  }
  const auto quoted = [](const std::string& text) { return '"' + text + '"'; };
  switch (requests_.empty() ? 0 : random->Below(7)) {
    case 0: {
      const std::string rest = R"(,"n":0,"l":[0],"o":{"d0":0,"d1":0,"d2":0}})";
      return Add(Change::kWhole, {}, {"json.set", name, "$", R"({"g":)" + number + rest});
    }
    case 1:
    case 2: {
      const std::string member = "d" + std::to_string(random->Below(3));
      return Add(Change::kRemoval, quoted(member), {"json.del", name, ".o." + member});
    }
    case 3:
      return Add(Change::kInsertion, quoted("m" + number),
                 {"json.set", name, ".o.m" + number, "0"});
    case 4:
      return Add(Change::kInsertion, quoted(number),
                 {"json.arrappend", name, ".l", quoted(number)});
    default: return Add(Change::kIncrement, {}, {"json.numincrby", name, ".n", "1"});
  }
}

decltype(ClientOp::operation) DocumentHistory::DrawRequest(Random* random) {
  if (!setting_.is_deleted || random->Chance(3, 4)) return DrawChange(random);
  // With R = 1, a deletion often meets a copy that lacks events.
  switch (random->Below(7)) {
    case 0:
    case 3:
    case 4: requests_.emplace_back(); return DeleteOperation{key(), 1};
    case 1: {
      ProgramOperation deletion = Add(Change::kNone, {}, {"del", key().bytes});
      deletion.r = 1;
      return deletion;
    }
    case 2: return Add(Change::kNone, {}, {"persist", key().bytes});
    default:
      return Add(Change::kNone, {}, {"pexpire", key().bytes, std::to_string(random->Below(2000))});
  }
}

bool DocumentHistory::MustShow(const Request& write, size_t read, Promise promise) {
  return write.change != Change::kNone && write.answered_before <= read &&
         promise >= (write.is_sure ? Promise::kSureWrites : Promise::kAllWrites);
}

std::optional<std::string> DocumentHistory::Judge(size_t number, const std::string& reply,
                                                  Promise promise) {
  const std::vector<std::string> replies = TextsOf(reply);
  if (replies.size() != 2 + (setting_.is_filter ? number : 0)) return "has the wrong form";
  Request& request = requests_[number];
  request.answered_before = size();
  request.is_sure = promise != Promise::kNothing;
  if (setting_.is_filter) return JudgeFilter(number, replies, promise);
  if (request.change == Change::kRemoval && replies[0] == "0") request.change = Change::kNone;
  if (replies[1] != "(nil)") return JudgeDocument(number, replies[1], promise);
  if (std::exchange(request.change, Change::kNone) == Change::kWhole) return "lacks its own write";
  for (const Request& write : requests_) {
    if (!setting_.may_vanish && write.change == Change::kWhole && MustShow(write, number, promise))
      return "lacks the document";
  }
  return std::nullopt;
}

std::optional<std::string> DocumentHistory::JudgeDocument(size_t number, const std::string& text,
                                                          Promise promise) {
  JsonBudget budget(nullptr);
  const JsonPattern form(
      R"re(^\{"g":\d+,"n":\d+,"l":\[0(,"\d+")*\],"o":\{("\w+":0(,"\w+":0)*)?\}\}$)re", &budget);
  if (!form.IsFoundIn(text)) return "is no JSON that was written";
  const auto number_of = [&](std::string_view name) {
    const size_t begin = text.find(name) + name.size();
    return ParseInteger(text.substr(begin, text.find(',', begin) - begin)).value_or(-1);
  };
  Request& own = requests_[number];
  own.generation = static_cast<int>(number_of(R"("g":)"));
  const int64_t count = number_of(R"("n":)");
  int least = 0;
  int most = 0;
  for (const Request& write : requests_) {
    const bool is_here = write.generation == own.generation;
    const bool must_show = &write == &own || (is_here && MustShow(write, number, promise));
    const bool may_show = is_here || write.answered_before == SIZE_MAX;
    const bool has_text = text.find(write.text) != std::string::npos;
    if (write.change == Change::kIncrement) {
      least += must_show ? 1 : 0;
      most += may_show ? 1 : 0;
    } else if (write.change == Change::kInsertion && (has_text ? !may_show : must_show)) {
      return (has_text ? "has another generation's " : "lacks ") + write.text;
    } else if (write.change == Change::kRemoval && has_text && must_show) {
      return "has the deleted " + write.text;
    }
  }
  if (count >= least && count <= most) return std::nullopt;
  return "should count " + std::to_string(least) + " to " + std::to_string(most);
}

std::optional<std::string> DocumentHistory::JudgeFilter(size_t number,
                                                        const std::vector<std::string>& replies,
                                                        Promise promise) const {
  for (size_t item = 0; item <= number; ++item) {
    const Request& write = requests_[item];
    if (write.change != Change::kInsertion || replies[1 + item] == "1") continue;
    if (item == number || (!setting_.may_vanish && MustShow(write, number, promise)))
      return "misses the item " + write.text;
  }
  return std::nullopt;
}

}  // namespace cartwheel::sim
