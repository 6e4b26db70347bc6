// The arguments of a command, read from the `syntax` of its row. COMMAND DOCS reports them, which
// lets redis-cli complete commands. HELP shows them too.
//
//     key value condition:[NX | XX] [EX seconds | KEEPTTL]
//
//     seconds          a value; its name implies its type
//     offset:string    a value with an explicit type
//     auth=password    a value with a unique name, and the name that people see
//     pattern#1        a value that belongs to the second of Redis's key specifications; for keys
//                      at fixed places the row's key ranges decide
//     EX seconds       a word that the client writes, and the values that belong to it
//     auto='*'         a word whose name differs from its spelling
//     a | b            one of them
//     [a]              may be left out
//     (a b)            belong together
//     order:[a | b]    the group's name; without it the names of its parts: "a_b"
//     a ...            once or more; "[a ...]" and "[a] ..." mean zero or more
//     [GET a b] ...    repeats GET as well
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "commands/command_row.h"

namespace cartwheel {

// The names of types are Redis's.
struct Argument {
  std::string name;
  std::string_view type;        // "integer", "key", "pure-token"; of a group "oneof", "block"
  std::string_view token = {};  // "EX"; empty: none
  std::optional<int> key_specification = {};
  bool optional = false;
  bool multiple = false;
  bool multiple_token = false;       // the token is repeated, too
  std::vector<Argument> parts = {};  // of a group
  std::string shown_name = {};       // empty: as `name`

  const std::string& ShownName() const { return shown_name.empty() ? name : shown_name; }
};

// Aborts when the row's syntax cannot be read.
std::vector<Argument> ArgumentsOf(const CommandRow& row);

// For people: "<key> <value> [NX | XX] [EX <seconds> | KEEPTTL]".
std::string UsageOf(std::span<const Argument> arguments);

}  // namespace cartwheel
