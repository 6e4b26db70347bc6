#include "base/text.h"

#include <gtest/gtest.h>

namespace cartwheel {
namespace {

TEST(WithoutControls, EscapesOnlyControlCharacters) {
  EXPECT_EQ(WithoutControls("a\r\n\x1b[2J\x7f"), R"(a\x0d\x0a\x1b[2J\x7f)");
  EXPECT_EQ(WithoutControls("caf\xc3\xa9 ~"), "caf\xc3\xa9 ~");
}

}  // namespace
}  // namespace cartwheel
