#include "server/scripts/function_catalog.h"

#include <gtest/gtest.h>

#include <string>

#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

std::string LibraryWith(const std::string& name, const std::string& body) {
  return "#!lua name=" + name + "\nredis.register_function('" + name + "', function() " + body +
         " end)";
}

TEST(FunctionCatalog, NamesAStoredLibraryThatDoesNotLoadUntilItIsReplaced) {
  ScriptEngine engine;
  FunctionCatalog catalog;
  const std::string good = LibraryWith("good", "return 1");
  catalog.Take({{"good", good}, {"jit", LibraryWith("jit", "goto done ::done::")}}, {}, &engine);
  EXPECT_NE(catalog.LibraryOf("good"), nullptr);
  EXPECT_EQ(catalog.LibraryOf("jit"), nullptr);
  EXPECT_TRUE(catalog.NotFoundError().starts_with(
      "ERR Function not found; the stored library 'jit' does not load: ERR Error compiling"))
      << catalog.NotFoundError();

  catalog.Take({{"good", good}, {"jit", LibraryWith("jit", "return 2")}}, {}, &engine);
  EXPECT_NE(catalog.LibraryOf("jit"), nullptr);
  EXPECT_EQ(catalog.NotFoundError(), "ERR Function not found");
}

}  // namespace
}  // namespace cartwheel
