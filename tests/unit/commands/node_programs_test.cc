#include "commands/node_programs.h"

#include <gtest/gtest.h>

#include "tests/unit/commands/key_runner.h"

namespace cartwheel {
namespace {

// The changes that a command makes on another node. The home of "k" takes them over.
std::string ChangesOf(const Object& object, const Words& words) {
  KeyRunner elsewhere({{"k", object}, {"other", {}}});
  elsewhere.Run(words);
  const Workspace::Entry& entry = *elsewhere.workspace().Find({0, "k"});
  return EncodeChanges(entry.events->delta, static_cast<ElementKind>(entry.type()));
}

TEST(NodeProgramsTest, TheHomeTakesChangesOfElements) {
  KeyRunner home({{"k", {}}});
  home.Run({"sadd", "k", "a", "b"});
  const auto take = [&](const Words& words) {
    const std::string changes = ChangesOf(home.ObjectOf("k"), words);
    EXPECT_EQ(home.Run({"|change", "k", changes}), kOk);
  };
  take({"smove", "k", "other", "a"});
  EXPECT_EQ(home.Run({"smembers", "k"}), "*1\r\n" + Bulk("b"));
  take({"sadd", "k", "c"});
  EXPECT_EQ(home.Run({"smembers", "k"}), "*2\r\n" + Bulk("b") + Bulk("c"));
}

TEST(NodeProgramsTest, AShortIdentifierIsRefused) {
  KeyRunner home({{"k", {}}});
  const std::string changes("\0\4\0\1a\1\1v", 8);
  EXPECT_EQ(home.Run({"|change", "k", changes}), ErrorLine("ERR malformed changes"));
}

}  // namespace
}  // namespace cartwheel
