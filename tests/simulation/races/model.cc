#include "tests/simulation/races/model.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/check.h"
#include "base/decimal.h"
#include "base/text.h"

namespace cartwheel::sim::races {
namespace {

using Parts = std::map<std::string, std::string>;
using Reply = std::optional<Texts>;  // nothing: the command is of another type

constexpr char kNil[] = "(nil)";

Texts Counted(auto number) { return {std::to_string(number)}; }
int64_t NumberIn(std::string_view text) { return ParseInteger(text).value_or(0); }

std::string PartOf(const Parts& parts, const std::string& name) {
  return parts.contains(name) ? parts.at(name) : kNil;
}

Texts AddTo(std::string* number, std::string_view more) {
  return {*number = std::to_string(NumberIn(*number) + NumberIn(more))};
}

Reply RunOnString(const Words& words, Parts* parts) {
  const std::string& name = words[0];
  const std::string old = PartOf(*parts, "");
  if (name == "get" || name == "getex") return Texts{old};
  if (name == "incr") return AddTo(&(*parts)[""], "1");
  if (name == "append") return Counted((*parts)[""].append(words[2]).size());
  if (name == "getdel") {
    parts->clear();
    return Texts{old};
  }
  if (name != "set" && name != "getset") return std::nullopt;
  const std::string condition = words.size() > 3 ? words[3] : "";
  if ((condition == "nx" && !parts->empty()) || (condition == "xx" && parts->empty()) ||
      (condition == "ifeq" && (parts->empty() || old != words[4])))
    return Texts{kNil};
  (*parts)[""] = words[2];
  return Texts{name == "set" ? "OK" : old};
}

// Hashes, sets and sorted sets. With so few members, a Bloom filter and a HyperLogLog are exact.
Reply RunOnMembers(const Words& words, Parts* parts) {
  const std::string& name = words[0];
  if (name == "sadd" || name == "bf.add" || name == "pfadd")
    return Counted(int{parts->emplace(words[2], "").second});
  if (name == "sismember" || name == "bf.exists") return Counted(parts->count(words[2]));
  if (name == "srem" || name == "hdel" || name == "zrem") return Counted(parts->erase(words[2]));
  if (name == "pfcount") return Counted(parts->size());
  if (name == "hget" || name == "zscore") return Texts{PartOf(*parts, words[2])};
  if (name == "hset") return Counted(int{parts->insert_or_assign(words[2], words[3]).second});
  if (name == "zadd") return Counted(int{parts->insert_or_assign(words[3], words[2]).second});
  if (name == "hsetnx") return Counted(int{parts->emplace(words[2], words[3]).second});
  if (name == "hincrby") return AddTo(&(*parts)[words[2]], words[3]);
  if (name == "zincrby") return AddTo(&(*parts)[words[3]], words[2]);
  if (name != "zpopmin") return std::nullopt;
  if (parts->empty()) return Texts();
  const auto score = [](const auto& member) { return NumberIn(member.second); };
  const auto least = parts->extract(std::ranges::min_element(*parts, {}, score));
  return Texts{least.key(), least.mapped()};
}

Texts ItemsOf(const Parts& parts) {
  Texts items;
  if (parts.empty()) return items;
  for (const std::string_view item : SplitAt(parts.at(""), ",")) items.emplace_back(item);
  return items;
}

void Push(const std::string& item, Parts* parts) { (*parts)[""].append(item).push_back(','); }

std::string PopFront(Parts* parts) {
  const Texts items = ItemsOf(*parts);
  if (items.empty()) return kNil;
  (*parts)[""].erase(0, items[0].size() + 1);
  return items[0];
}

// Lists and streams. An entry is only its id's first number.
Reply RunOnItems(const Words& words, Parts* parts) {
  const std::string& name = words[0];
  Texts items = ItemsOf(*parts);
  if (name == "lrange") return items;
  if (name == "xlen") return Counted(items.size());
  if (name == "rpush") {
    Push(words[2], parts);
    return Counted(items.size() + 1);
  }
  if (name == "lpop") {
    Texts first{PopFront(parts)};
    if (items.size() == 1) parts->clear();
    return first;
  }
  if (name != "xadd") return std::nullopt;
  if (!items.empty() && NumberIn(items.back()) >= NumberIn(words[2])) return Texts{kError};
  Push(words[2], parts);
  return Texts{words[2] + "-0"};
}

// A document is one array of numbers. It outlasts its last item.
Reply RunOnDocument(const Words& words, Parts* parts) {
  const std::string& name = words[0];
  if (name == "json.set") return Texts{parts->emplace("", "").second ? "OK" : kNil};
  if (name == "json.get") {
    if (parts->empty()) return Texts{kNil};
    const std::string& items = parts->at("");
    return Texts{"[" + items.substr(0, items.empty() ? 0 : items.size() - 1) + "]"};
  }
  if (name != "json.arrappend" && name != "json.arrpop") return std::nullopt;
  if (parts->empty()) return Texts{kError};
  if (name == "json.arrpop") return Texts{PopFront(parts)};
  Push(words[3], parts);
  return Counted(ItemsOf(*parts).size());
}

Reply RunOnKey(const Words& words, Parts* parts) {
  if (words[0] != "del" && words[0] != "exists") return std::nullopt;
  Texts existed = Counted(parts->empty() ? 0 : 1);
  if (words[0] == "del") parts->clear();
  return existed;
}

}  // namespace

void Model::Run(const Words& words, Texts* texts) {
  Parts& parts = keys_[words[1]];
  Reply reply;
  for (const auto run : {RunOnKey, RunOnString, RunOnMembers, RunOnItems, RunOnDocument}) {
    if (!reply) reply = run(words, &parts);
  }
  CHECK(reply.has_value());
  texts->insert(texts->end(), reply->begin(), reply->end());
  if (parts.empty()) keys_.erase(words[1]);
}

}  // namespace cartwheel::sim::races
