// KeyFinder: finds the keys in a command of the stream. It learns their places from the source, so
// it also knows the commands that the ring lacks. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ctl/copying/databases.h"

namespace cartwheel::ctl {

class KeyFinder {
 public:
  // `table` is the reply to COMMAND.
  explicit KeyFinder(const Reply& table);

  // The name must be in lower case. Returns nothing if only COMMAND GETKEYS can tell.
  std::optional<std::vector<std::string>> KeysOf(const Command& words) const;

 private:
  struct Places {
    int64_t first = 0;
    int64_t last = 0;  // a negative one counts from the end
    int64_t step = 0;
  };

  void Add(const Reply& row);

  std::map<std::string, Places> commands_;  // such as "set" and "xgroup|create"
};

}  // namespace cartwheel::ctl
