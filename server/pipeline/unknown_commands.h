// The errors for words that name no command. They are lines without the leading '-'.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "server/table/command_table.h"

namespace cartwheel {

std::string UnknownCommandText(std::span<const std::string_view> words);
std::string UnknownSubcommandText(const Command& container, std::string_view word);

// A web page can make a browser send such a command. We close its connection without a reply.
bool IsHttp(std::string_view name);

}  // namespace cartwheel
