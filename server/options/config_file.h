// ConfigFile: CONFIG REWRITE. The file keeps its comments, its order, and each line whose value is
// still current. Other lines get the current value. An option that was set is appended, if the file
// and its includes would give it another value.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "server/options/options.h"

namespace cartwheel {

// Returns the rewritten text.
std::string RewriteConfig(std::string_view text, const Options& options);

// Reads, rewrites and replaces the file in one step: a crash leaves the old one or the new one. The
// new file has the old one's owner and mode. The function follows no symbolic link. The error says
// why it failed.
Result<void> RewriteConfigFile(const std::string& path, const Options& options);

// A value as one word of a line, in quotes if it needs them.
std::string AsConfigWord(std::string_view value);

// The errors of these two give only the reason.
Result<std::string> ReadTextFile(const std::string& path);
// Replaces a file in one step, and keeps its owner and mode.
Result<void> ReplaceTextFile(const std::string& path, const std::string& text);

}  // namespace cartwheel
