// Documents on several sides of a network partition, against a plain tree.
#include <gtest/gtest.h>

#include <array>

#include "commands/json/document/document.h"
#include "commands/json/whole.h"
#include "tests/unit/commands/json/json_side.h"

namespace cartwheel {
namespace {

using JsonWords = std::vector<std::string>;

struct PlainJson {
  std::string token;  // a scalar, or an opening bracket
  std::string name = {};
  std::vector<PlainJson> children = {};

  static PlainJson Of(std::string_view json, std::string_view step = {}) {
    if (!IsJsonContainer(json)) return {std::string(json), std::string(step)};
    PlainJson value{{json.front()}, std::string(step)};
    JsonBudget budget(nullptr);
    for (OwnChildren own({json}, &budget); own.Next();)
      value.children.push_back(Of(own.part().json, own.name()));
    return value;
  }
  std::string Text() const {
    std::string text = token;
    if (!IsJsonContainer(token)) return text;
    for (const PlainJson& child : children) {
      if (text.size() > 1) text += ',';
      text += (token == "{" ? '"' + child.name + "\":" : "") + child.Text();
    }
    return text + (token == "{" ? "}" : "]");
  }
  PlainJson& Member(const std::string& wanted) {
    const auto found = std::ranges::find(children, wanted, &PlainJson::name);
    return found != children.end() ? *found : children.emplace_back(PlainJson{"null", wanted});
  }
  void Set(const PlainJson& value) { *this = {value.token, name, value.children}; }
  void Merge(const PlainJson& patch) {
    if (patch.token != "{") return Set(patch);
    if (token != "{") Set({"{"});
    for (const PlainJson& change : patch.children) {
      Member(change.name).Merge(change);
      if (change.token == "null")
        std::erase_if(children, [&](const PlainJson& one) { return one.name == change.name; });
    }
  }
};

std::string AnyJsonName(Random* random) {
  return std::array{"a", "b", "c", "", "é\\\"]"}[random->Below(5)];
}

PlainJson AnyJson(Random* random, int depth) {
  constexpr std::array kTokens = {"null", R"("},\\")", "7", "12", "[", "{", "[", "{"};
  PlainJson value{kTokens[random->Below(depth > 0 ? 8 : 4)]};
  if (random->Chance(1, 200)) value.token = '"' + std::string(4096, ']') + '"';  // makes spans
  for (uint64_t left = IsJsonContainer(value.token) ? random->Below(6) : 0; left > 0; --left) {
    PlainJson& child =
        value.token == "{" ? value.Member(AnyJsonName(random)) : value.children.emplace_back();
    child.Set(AnyJson(random, depth - 1));
  }
  return value;
}

// Changes the value or one below it, and returns the command that does the same.
JsonWords ChangePlainJson(PlainJson* value, const std::string& path, Random* random) {
  auto& children = value->children;
  const bool is_array = value->token == "[";
  const auto any_index = [&](size_t more) {
    return static_cast<ptrdiff_t>(random->Below(children.size() + more));
  };
  if (!children.empty() && random->Chance(3, 5)) {
    const ptrdiff_t at = any_index(0);
    const std::string below =
        path + "[" + (is_array ? std::to_string(at) : '"' + children[at].name + '"') + "]";
    if (random->Chance(3, 4)) return ChangePlainJson(&children[at], below, random);
    children.erase(children.begin() + at);
    if (is_array && random->Chance(1, 2)) return {"json.arrpop", "k", path, std::to_string(at)};
    if (path == "$" && children.empty()) *value = {};
    return {"json.del", "k", below};
  }
  const PlainJson other = AnyJson(random, 2);
  const uint64_t dice = value->token.empty() ? 0 : random->Below(16);
  if (dice == 1) {
    value->Merge(other);
    return {"json.merge", "k", path, other.Text()};
  }
  if (dice == 2 && !children.empty()) {
    children.clear();
    return {"json.clear", "k", path};
  }
  if (dice == 3 && is_array && !children.empty()) {
    const ptrdiff_t last = any_index(0);
    children.resize(last + 1);
    const ptrdiff_t first = any_index(0);
    children.erase(children.begin(), children.begin() + first);
    return {"json.arrtrim", "k", path, std::to_string(first), std::to_string(last)};
  }
  if (dice > 3 && is_array) {
    const ptrdiff_t at = any_index(1);
    children.insert(children.begin() + at, {other, {"5"}});
    return {"json.arrinsert", "k", path, std::to_string(at), other.Text(), "5"};
  }
  if (dice > 3 && value->token == "{") {
    const std::string name = AnyJsonName(random);
    value->Member(name).Set(other);
    return {"json.set", "k", path + "[\"" + name + "\"]", other.Text()};
  }
  if (dice > 7 && JsonTypeOf(value->token) == JsonType::kNumber) {
    value->token = std::to_string(std::stoi(value->token) + 3);
    return {"json.numincrby", "k", path, "3"};
  }
  value->Set(other);
  return {"json.set", "k", path, other.Text()};
}

// Returns the delta. With `inside`, it changes only the member "free".
Object WriteAnyJson(JsonSide* side, bool inside, Random* random) {
  PlainJson plain = PlainJson::Of(side->Get());
  const JsonWords words = inside ? ChangePlainJson(&plain.Member("free"), "$.free", random)
                                 : ChangePlainJson(&plain, "$", random);
  side->Run(words);
  Object delta = side->delta;
  EXPECT_EQ(side->Get(), plain.Text()) << testing::PrintToString(words);
  return delta;
}

TEST(JsonMerges, OneWriterGetsAPlainDocumentAndLeavesNoStrays) {
  for (uint64_t seed = 0; seed < 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    JsonSide side;
    side.Run({"json.set", "k", "$", R"({"free":[1,[2],{"a":3},4,5]})"});
    for (int step = 0; step < 50; ++step) {
      side.node = 1 + random.Below(3);
      WriteAnyJson(&side, true, &random);
    }
    side.Run({"json.set", "k", "free", "0"});
    EXPECT_EQ(side.object.elements->Count(ElementKind::kJson), 2U);
  }
}

// Deltas come late, twice or never. In odd seeds nobody replaces "n", "l" and "o", or their root.
void PlayJsonSides(uint64_t seed) {
  Random random(seed);
  const bool keeps = seed % 2 == 1;
  std::array<JsonSide, 3> sides = {{{1}, {2}, {3}}};
  sides[0].Run({"json.set", "k", "$", R"({"n":0,"l":[],"o":{},"free":[1,{"a":2,"b":3},4]})"});
  std::vector<Object> sent = {sides[0].delta};
  sides[1].object = sides[2].object = sides[0].object;
  size_t kept = 0;
  for (int step = 0; step < 70; ++step) {
    JsonSide& side = sides[random.Below(3)];
    side.clock += random.Below(50);
    const uint64_t dice = random.Below(10);
    if (dice == 0 && keeps) {
      for (const JsonWords& words : {JsonWords{"json.numincrby", "k", "n", "1"},
                                     {"json.arrappend", "k", "l", "1"},
                                     {"json.set", "k", "o.m" + std::to_string(++kept), "1"}}) {
        side.Run(words);
        sent.push_back(side.delta);
      }
    } else if (dice < 5) {
      sent.push_back(WriteAnyJson(&side, keeps, &random));
    } else {
      const Object& late = sent[sent.size() - 1 - random.Below(std::min<size_t>(sent.size(), 6))];
      MergeInto(&side.object, dice < 9 ? late : sides[random.Below(3)].object);
    }
    const std::string text = side.Get();
    ASSERT_EQ(CompactJson(text, nullptr).value_or(""), text);
  }
  JsonSide shuffled{4};
  for (; !sent.empty(); sent.pop_back()) {
    std::swap(sent[random.Below(sent.size())], sent.back());
    MergeInto(&shuffled.object, sent.back());
  }
  for (JsonSide& side : sides) {
    for (const JsonSide& other : sides) MergeInto(&side.object, other.object);
    EXPECT_EQ(side.Get(), shuffled.Get());
  }
  PlainJson end = PlainJson::Of(shuffled.Get());
  if (keeps) {
    EXPECT_EQ(end.Member("n").token, std::to_string(kept));
    EXPECT_EQ(end.Member("l").children.size(), kept);
    EXPECT_EQ(end.Member("o").children.size(), kept);
  }
  shuffled.Run({"json.set", "k", "$", "{}"});
  EXPECT_EQ(shuffled.object.elements->Count(ElementKind::kJson), 1U);
}

TEST(JsonMerges, ThreeSidesConvergeAndKeepWritesWhoseContainersStay) {
  for (uint64_t seed = 0; seed < 200 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    PlayJsonSides(seed);
  }
}

TEST(JsonMerges, ConcurrentWritesFollowTheRules) {
  // One side, the later side, a path, and its value after the merge.
  constexpr const char* kRules[][4] = {
      {"set k n {}", "set k n []", "n", "[]"},
      {"set k $ [1]", "set k $ [2]", ".", "[2]"},
      {R"(set k $ {"n":1})", "set k n 6", ".", R"({"n":1})"},
      {"set k $ [1]", "del k", ".", "[1]"},
      {"del k", "set k n 6", ".", ""},
      {"set k o {}", "set k o.y 2", "o", "{}"},
      {"set k o.y 2", "clear k o", "o", R"({"y":2})"},
      {"set k o.x 2", "del k o.x", "o", R"({"x":2})"},
      {"set k l[1] 3", "clear k l", "l", "[3]"},
      {"del k l[0]", "set k l[0][0] 1", "l", "[2]"},
      {"arrinsert k l 0 9", "set k l[0][0] 1", "l", "[9,[1],2]"},
      {"arrappend k l 3 4", "arrappend k l 5 6", "l", "[[0],2,3,4,5,6]"},
      {"numincrby k n 5", "numincrby k n 15", "n", "25"},
      {"numincrby k n 0.5", "numincrby k n 1.5", "n", "7.0"},
      {"set k n 100", "numincrby k n 1", "n", "101"},
      {R"(merge k o {"x":null,"y":2})", R"(merge k o {"z":3})", "o", R"({"y":2,"z":3})"}};
  const auto run = [](JsonSide* side, const std::string& command) {
    const std::string line = "json." + command;
    const auto words = SplitAt(line, " ");
    side->Run(JsonWords(words.begin(), words.end()));
  };
  for (const auto& [first, second, path, right] : kRules) {
    JsonSide one;
    run(&one, R"(set k $ {"n":5,"o":{"x":1},"l":[[0],2]})");
    JsonSide other{2, one.clock + 100, one.object};
    run(&one, first);
    run(&other, second);
    MergeInto(&one.object, other.delta);
    EXPECT_EQ(one.Get(path), right) << first << " | " << second;
  }
}

TEST(JsonMerges, AWholeSetSparesTheMarkOfATextOnItsWay) {
  JsonSide one{1, 1 << 30};
  one.Run({"json.set", "k", "$", "[1,2]"});
  one.Run({"json.arrpop", "k"});
  JsonSide other{.node = 2, .object = one.delta};
  other.Run({"json.set", "k", "$", "{}"});
  EXPECT_EQ(other.object.elements->Count(ElementKind::kJson), 2U);
}

}  // namespace
}  // namespace cartwheel
