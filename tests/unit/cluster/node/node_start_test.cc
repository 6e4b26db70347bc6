// Node::Start: which control images it takes.
#include <gtest/gtest.h>

#include "cluster/node/node.h"
#include "storage/memory/memory_engine.h"

namespace cartwheel {
namespace {

NodeOptions OptionsOfOne() {
  NodeOptions options;
  options.id = 1;
  options.self.id = 1;
  options.bootstrap = true;
  return options;
}

TEST(NodeStart, GoesOnFromItsOwnControlImage) {
  MemoryEngine engine;
  Effects effects;
  ASSERT_TRUE(Node::Start(OptionsOfOne(), &engine, {}, {}, &effects).has_value());
  ASSERT_TRUE(effects.control.has_value());
  const std::string control = *effects.control;
  const auto again = Node::Start(OptionsOfOne(), &engine, control, {}, &effects);
  ASSERT_TRUE(again.has_value()) << again.error().message;
  EXPECT_TRUE((*again)->cluster().ready());
}

TEST(NodeStart, SaysWhichVersionAnOlderControlImageHas) {
  MemoryEngine engine;
  Effects effects;
  ASSERT_TRUE(Node::Start(OptionsOfOne(), &engine, {}, {}, &effects).has_value());
  std::string control = *effects.control;
  control[0] = 2;
  const auto again = Node::Start(OptionsOfOne(), &engine, control, {}, &effects);
  ASSERT_FALSE(again.has_value());
  EXPECT_NE(again.error().message.find("has format 2"), std::string::npos) << again.error().message;
}

}  // namespace
}  // namespace cartwheel
