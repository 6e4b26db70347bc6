// CommandNames: the effect of `rename-command` on the names that clients and scripts use. Behind
// this translation, and on the bus, every command has its real name. Any thread.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace cartwheel {

class CommandNames {
 public:
  // An empty `to` removes the command. On failure, changes nothing and returns the reason. The
  // reason never shows `to`, which may be a secret.
  std::string Rename(std::string_view from, std::string_view to);

  bool empty() const { return real_.empty(); }
  // Nothing if the name was taken away. A name that no line mentions stays as it is.
  std::optional<std::string_view> RealName(std::string_view spoken) const;
  // Nothing if the command was removed.
  std::optional<std::string_view> SpokenName(std::string_view real) const;

 private:
  bool Exists(std::string_view spoken) const;

  // By spoken name. All are in lower case. An empty real name marks a name that was taken away.
  std::map<std::string, std::string, std::less<>> real_;
  size_t longest_ = 0;
};

}  // namespace cartwheel
