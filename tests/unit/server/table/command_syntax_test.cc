#include "server/table/command_syntax.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "server/table/command_table.h"

namespace cartwheel {
namespace {

// "EX seconds:integer?", "name:block(a:string b:string)*": ? is optional, * multiple, + also
// repeats the token.
std::string Told(const std::vector<Argument>& arguments) {
  std::string text;
  for (const Argument& argument : arguments) {
    if (!text.empty()) text += " ";
    if (!argument.token.empty()) text += std::string(argument.token) + " ";
    text += argument.name + ":" + std::string(argument.type);
    if (argument.key_specification) text += "#" + std::to_string(*argument.key_specification);
    if (!argument.parts.empty()) text += "(" + Told(argument.parts) + ")";
    if (argument.optional) text += "?";
    if (argument.multiple) text += "*";
    if (argument.multiple_token) text += "+";
  }
  return text;
}

std::vector<Argument> Read(std::string_view syntax, KeyRanges keys = kNoKeys) {
  return ArgumentsOf({"test", -1, 0, keys, nullptr, "", "", syntax});
}
std::string ReadAndTold(std::string_view syntax, KeyRanges keys = kNoKeys) {
  return Told(Read(syntax, keys));
}
std::string ReadAndShown(std::string_view syntax) { return UsageOf(Read(syntax)); }

TEST(CommandSyntaxTest, AValueHasATypeByItsNameOrAsItSays) {
  EXPECT_EQ(ReadAndTold(""), "");
  EXPECT_EQ(ReadAndTold("message seconds unix-time-seconds pattern ip:port"),
            "message:string seconds:integer unix-time-seconds:unix-time pattern:pattern "
            "ip:port:string");
  EXPECT_EQ(ReadAndTold("increment:double start:string"), "increment:double start:string");
}

TEST(CommandSyntaxTest, AValueMayShowAnotherName) {
  EXPECT_EQ(ReadAndTold("by=pattern#1 addr=ip:port"), "by:pattern#1 addr:string");
  EXPECT_EQ(ReadAndShown("[BY by=pattern#1] addr=ip:port"), "[BY <pattern>] <ip:port>");
}

TEST(CommandSyntaxTest, KeysStandWhereTheRowSays) {
  EXPECT_EQ(ReadAndTold("key value", OneKey(kKeyRead)), "key:key#0 value:string");
  EXPECT_EQ(ReadAndTold("(key value) ...", EverySecondKey(kKeyRead)),
            "key_value:block(key:key#0 value:string)*");
  EXPECT_EQ(ReadAndTold("operation destkey key ...",
                        KeyRanges(KeyRange{2, 2, 1, kKeyOverwrite}, KeyRange{3, -1, 1, kKeyRead})),
            "operation:string destkey:key#0 key:key#1*");
  EXPECT_EQ(ReadAndTold("channel", OneKey(kKeyNotKey)), "channel:string");
  EXPECT_EQ(ReadAndTold("key [BY pattern#1] [STORE to:key#2]", OneKey(kKeyRead)),
            "key:key#0 BY pattern:pattern#1? STORE to:key#2?");
}

TEST(CommandSyntaxTest, TokensTakeTheValuesThatFollow) {
  EXPECT_EQ(ReadAndTold("[GET] [EX seconds] [LIMIT offset count]"),
            "GET get:pure-token? EX seconds:integer? "
            "LIMIT offset_count:block(offset:integer count:integer)?");
  EXPECT_EQ(ReadAndTold("TYPE (A | B)"), "TYPE a_b:oneof(A a:pure-token B b:pure-token)");
  EXPECT_EQ(ReadAndTold("NOW order:[A | B]"),
            "NOW now:pure-token order:oneof(A a:pure-token B b:pure-token)?");
}

TEST(CommandSyntaxTest, GroupsHaveTheirOwnNameOrThoseOfTheirParts) {
  EXPECT_EQ(ReadAndTold("a | B"), "a_b:oneof(a:string B b:pure-token)");
  EXPECT_EQ(ReadAndTold("either:(a | B)"), "either:oneof(a:string B b:pure-token)");
  EXPECT_EQ(ReadAndTold("[a b | c]"), "a_b_c:oneof(a_b:block(a:string b:string) c:string)?");
  EXPECT_EQ(ReadAndTold("sorting:[ALPHA]"), "ALPHA sorting:pure-token?");
}

TEST(CommandSyntaxTest, ReadsRepeatedArguments) {
  EXPECT_EQ(ReadAndTold("a ..."), "a:string*");
  EXPECT_EQ(ReadAndTold("[a ...]"), "a:string?*");
  EXPECT_EQ(ReadAndTold("[ID a ...]"), "ID a:string?*");
  EXPECT_EQ(ReadAndTold("[GET a] ..."), "GET a:string?*+");
}

TEST(CommandSyntaxTest, HelpShowsItWithoutNamesAndTypes) {
  EXPECT_EQ(ReadAndShown(""), "");
  EXPECT_EQ(ReadAndShown("a when:[NX | XX] [EX seconds:string | KEEPTTL] sorting:[ALPHA]"),
            "<a> [NX | XX] [EX <seconds> | KEEPTTL] [ALPHA]");
  EXPECT_EQ(ReadAndShown("(a b) ... [c ...] [GET d] ... [e | f] ... [TYPE (A | B)]"),
            "(<a> <b>) ... [<c> ...] [GET <d>] ... [<e> | <f>] ... [TYPE (A | B)]");
  EXPECT_EQ(ReadAndShown("ON | OFF"), "(ON | OFF)");
}

struct Words {
  int fewest = 0;
  int most = 0;
};
constexpr int kAnyNumber = 1000;

Words WordsOf(const std::vector<Argument>& arguments);

Words WordsOf(const Argument& argument) {
  Words words;
  if (argument.type == "oneof") {
    words.fewest = kAnyNumber;
    for (const Argument& part : argument.parts) {
      const Words of_part = WordsOf(part);
      words.fewest = std::min(words.fewest, std::max(of_part.fewest, 1));
      words.most = std::max(words.most, of_part.most);
    }
  } else if (argument.type == "block") {
    words = WordsOf(argument.parts);
  } else if (argument.type != "pure-token") {
    words = {1, 1};
  }
  const int token = argument.token.empty() ? 0 : 1;
  return {argument.optional ? 0 : words.fewest + token,
          argument.multiple ? kAnyNumber : words.most + token};
}

Words WordsOf(const std::vector<Argument>& arguments) {
  Words words;
  for (const Argument& argument : arguments) {
    const Words more = WordsOf(argument);
    words.fewest += more.fewest;
    words.most += more.most;
  }
  return words;
}

// Each row can be read, too: the table reads all of them when it is made.
TEST(CommandSyntaxTest, TheArgumentsOfEveryCommandFitItsArity) {
  const auto check = [](const Command& command) {
    // QUIT ignores what follows it. HOTKEYS START has an error of its own for missing words.
    if (!command.subcommands.empty() || command.name == "quit" || command.name == "hotkeys|start")
      return;
    const Words words = WordsOf(command.arguments);
    const int least = words.fewest + (command.container == nullptr ? 1 : 2);
    EXPECT_EQ(words.fewest == words.most ? least : -least, command.arity) << command.name;
  };
  for (const Command& command : CommandTable()) {
    check(command);
    for (const Command& subcommand : command.subcommands) check(subcommand);
  }
}

}  // namespace
}  // namespace cartwheel
