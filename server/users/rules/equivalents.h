// The DYN. commands that have the power of one of Redis's commands. A user from Redis may be a list
// of denials, such as `+@all -sync -shutdown`, which does not know them. So a selector denies them
// together with their equivalents. Any thread.
#pragma once

#include <string_view>
#include <vector>

#include "server/table/command_table.h"

namespace cartwheel {

struct Equivalents {
  struct OfRedis {
    std::string_view name;
    const Command* command;  // nullptr if Cartwheel lacks it
  };

  const Command* ours;
  std::vector<OfRedis> theirs;
};

const std::vector<Equivalents>& AllEquivalents();
// Whether the command, or one of its subcommands, is among ours.
bool HasEquivalents(const Command& command);

}  // namespace cartwheel
