# Makes the library console_files, which holds the console's files (server/http/console_files.h).
# The assembler reads them, so no tool has to turn them into C++.
find_file(CHART_JS chart.min.js PATHS /usr/share/javascript/chart.js REQUIRED
          DOC "Chart.js 3, for the console")
file(GLOB console_files CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/*.html
     ${CMAKE_CURRENT_LIST_DIR}/*.css ${CMAKE_CURRENT_LIST_DIR}/*.js ${CMAKE_CURRENT_LIST_DIR}/*.svg)
list(APPEND console_files ${CHART_JS})
set(console_symbols "")
set(console_rows "")
foreach(file ${console_files})
  cmake_path(GET file FILENAME name)
  string(MAKE_C_IDENTIFIER console_${name} symbol)
  string(APPEND console_symbols
    "asm(R\"(.pushsection .rodata\n${symbol}: .incbin \"${file}\"\n${symbol}_end:\n.popsection)\");\n"
    "extern \"C\" [[gnu::visibility(\"hidden\")]] const char ${symbol}[], ${symbol}_end[];\n")
  string(APPEND console_rows "      {\"${name}\", {${symbol}, ${symbol}_end}},\n")
endforeach()
file(CONFIGURE OUTPUT console_files.cc @ONLY CONTENT [[
#include "server/http/console_files.h"
@console_symbols@
std::span<const cartwheel::ConsoleFile> cartwheel::ConsoleFiles() {
  static const ConsoleFile kFiles[] = {
@console_rows@  };
  return kFiles;
}
]])
add_library(console_files STATIC ${CMAKE_BINARY_DIR}/console_files.cc)
set_source_files_properties(${CMAKE_BINARY_DIR}/console_files.cc PROPERTIES
                            OBJECT_DEPENDS "${console_files}" SKIP_UNITY_BUILD_INCLUSION ON)
# ccache does not see the files that the assembler reads.
set_target_properties(console_files PROPERTIES CXX_COMPILER_LAUNCHER "")
