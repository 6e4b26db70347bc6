#include "server/table/command_syntax.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "base/text.h"

namespace cartwheel {
namespace {

constexpr std::string_view kMarks = "[]()|";
constexpr std::string_view kTypes[] = {"double",  "integer", "key",
                                       "pattern", "string",  "unix-time"};
constexpr std::string_view kIntegers[] = {
    "bit",       "bits",         "client-id", "cluster-bus-port", "count",
    "cursor",    "db",           "decrement", "destination-db",   "end",
    "frequency", "increment",    "index",     "index1",           "index2",
    "len",       "milliseconds", "n",         "numreplicas",      "offset",
    "port",      "protover",     "r",         "seconds",          "slot",
    "start",     "timeout",      "ttl",       "version",          "w",
};

bool Contains(std::span<const std::string_view> words, std::string_view word) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

std::string_view TypeOf(std::string_view name) {
  if (name == "pattern") return "pattern";
  if (name.starts_with("unix-time")) return "unix-time";
  return Contains(kIntegers, name) ? "integer" : "string";
}

// auto='*'
bool IsNamedToken(std::string_view word) {
  return word.ends_with('\'') && word.find("='") != word.npos;
}
bool IsToken(std::string_view word) {
  return !word.empty() && ((word[0] >= 'A' && word[0] <= 'Z') || IsNamedToken(word));
}
bool IsValue(std::string_view word) {
  return !word.empty() && !IsToken(word) && word[0] >= 'a' && word[0] <= 'z' && word.back() != ':';
}

bool IsKey(const KeyRange& range, int position) {
  if (range.first == 0 || (range.flags & kKeyNotKey) != 0 || position < range.first) return false;
  if (!range.word.empty()) return false;
  const bool within = range.last < 0 || position <= range.last;
  return within && (position - range.first) % range.step == 0;
}

// Returns a single part unchanged, and several parts as a group.
Argument Together(std::string_view type, std::vector<Argument> parts) {
  CHECK(!parts.empty());
  if (parts.size() == 1) return std::move(parts[0]);
  Argument group{parts[0].name, type};
  for (size_t i = 1; i < parts.size(); ++i) group.name += "_" + parts[i].name;
  group.parts = std::move(parts);
  return group;
}

class SyntaxParser {
 public:
  explicit SyntaxParser(const CommandRow& row)
      : rest_(row.syntax), keys_(row.keys), position_(row.name.find('|') == row.name.npos ? 1 : 2) {
    Next();
  }

  std::vector<Argument> All() {
    std::vector<Argument> arguments = Sequence();
    if (word_ == "|") {
      Argument choice = Choice(std::move(arguments));
      arguments = {std::move(choice)};
    }
    CHECK(word_.empty());
    return arguments;
  }

 private:
  // Steps to the next word, and returns the previous one. Brackets and bars count as words.
  std::string_view Next() {
    const std::string_view last = word_;
    rest_.remove_prefix(std::min(rest_.find_first_not_of(' '), rest_.size()));
    const bool mark = !rest_.empty() && kMarks.find(rest_[0]) != kMarks.npos;
    word_ = rest_.substr(0, mark ? 1 : rest_.find_first_of(" []()|"));
    rest_.remove_prefix(word_.size());
    return last;
  }
  bool Take(std::string_view word) {
    if (word_ != word) return false;
    Next();
    return true;
  }

  std::vector<Argument> Sequence() {
    std::vector<Argument> arguments;
    while (!word_.empty() && word_ != "|" && word_ != "]" && word_ != ")") {
      arguments.push_back(One());
    }
    return arguments;
  }

  // `first` holds the arguments before the first bar.
  Argument Choice(std::vector<Argument> first) {
    std::vector<Argument> choices;
    choices.push_back(Together("block", std::move(first)));
    while (Take("|")) choices.push_back(Together("block", Sequence()));
    return Together("oneof", std::move(choices));
  }

  Argument One() {
    Argument argument = IsToken(word_) ? Token() : IsValue(word_) ? Value() : Group();
    if (Take("...")) {
      argument.multiple = true;
      argument.multiple_token = argument.optional && !argument.token.empty();
    }
    return argument;
  }

  bool AtMandatoryGroup() const {
    return word_ == "(" || (word_.ends_with(':') && rest_.starts_with('('));
  }

  Argument Group() {
    std::string_view name;
    if (word_.ends_with(':')) name = Next();
    const bool optional = word_ == "[";
    CHECK(optional || word_ == "(");
    Next();
    Argument argument = Choice(Sequence());
    CHECK(Take(optional ? "]" : ")"));
    if (!name.empty() && !argument.token.empty() && argument.type != "pure-token") {
      // FULL full:([COUNT count]): two words need two arguments.
      Argument block{"", "block"};
      block.parts.push_back(std::move(argument));
      argument = std::move(block);
    }
    if (!name.empty()) argument.name = name.substr(0, name.size() - 1);
    argument.optional = optional;
    return argument;
  }

  Argument Token() {
    const std::string_view token = Next();
    if (IsNamedToken(token)) {
      const size_t mark = token.find("='");
      const std::string_view written = token.substr(mark + 2, token.size() - mark - 3);
      return {std::string(token.substr(0, mark)), "pure-token", written};
    }
    std::vector<Argument> values;
    while (AtMandatoryGroup() || IsValue(word_)) values.push_back(One());
    Argument argument = values.empty() ? Argument{LowerCase(token), "pure-token"}
                                       : Together("block", std::move(values));
    CHECK(argument.token.empty());
    argument.token = token;
    return argument;
  }

  Argument Value() {
    std::string_view word = Next();
    const int position = position_++;
    std::optional<int> specification;
    if (const size_t mark = word.find('#'); mark != word.npos) {
      CHECK(mark + 2 == word.size());
      specification = word.back() - '0';
      word = word.substr(0, mark);
    }
    const size_t equals = word.find('=');
    const std::string_view name = word.substr(0, equals == word.npos ? 0 : equals);
    Argument value =
        TypedValue(word.substr(name.empty() ? 0 : equals + 1), position, specification);
    if (!name.empty()) value.shown_name = std::exchange(value.name, name);
    return value;
  }

  Argument TypedValue(std::string_view word, int position, std::optional<int> specification) const {
    const size_t colon = word.rfind(':');
    if (colon != word.npos && Contains(kTypes, word.substr(colon + 1))) {
      return {std::string(word.substr(0, colon)), word.substr(colon + 1), "", specification};
    }
    // A script's `arg` follows its counted keys, and is never a key.
    const bool may_be_key = word != "arg" && !specification;
    for (size_t i = 0; i < keys_.size() && may_be_key; ++i) {
      if (IsKey(keys_[i], position)) return {std::string(word), "key", "", static_cast<int>(i)};
    }
    return {std::string(word), TypeOf(word), "", specification};
  }

  std::string_view rest_;
  std::string_view word_;  // empty at the end
  const KeyRanges& keys_;
  int position_;  // where the next value stands in a call without options
};

std::string JoinedNames(std::span<const Argument> arguments, std::string_view between) {
  std::string text;
  for (const Argument& argument : arguments) {
    if (!text.empty()) text += between;
    text += UsageOf({&argument, 1});
  }
  return text;
}

// The usage without the marks for optional and repeated arguments.
std::string PlainUsage(const Argument& argument) {
  if (argument.type == "pure-token") return std::string(argument.token);
  const std::string token = argument.token.empty() ? "" : std::string(argument.token) + " ";
  if (argument.parts.empty()) return token + "<" + argument.ShownName() + ">";
  if (argument.type == "block") return token + JoinedNames(argument.parts, " ");
  const std::string choices = JoinedNames(argument.parts, " | ");
  return argument.optional && token.empty() ? choices : token + "(" + choices + ")";
}

std::string UsageOfOne(const Argument& argument) {
  const std::string plain = PlainUsage(argument);
  // "[<a> ...]", but "[GET <a>] ..." and "[<a> | <b>] ...".
  const bool repeats_inside =
      argument.multiple && !argument.multiple_token && argument.parts.empty();
  std::string text = repeats_inside ? plain + " ..." : plain;
  const bool repeats_outside = argument.multiple && !repeats_inside;
  if (argument.optional) return "[" + text + (repeats_outside ? "] ..." : "]");
  if (!repeats_outside) return text;
  return argument.type == "block" ? "(" + text + ") ..." : text + " ...";
}

}  // namespace

std::vector<Argument> ArgumentsOf(const CommandRow& row) { return SyntaxParser(row).All(); }

std::string UsageOf(std::span<const Argument> arguments) {
  if (arguments.size() == 1) return UsageOfOne(arguments[0]);
  return JoinedNames(arguments, " ");
}

}  // namespace cartwheel
