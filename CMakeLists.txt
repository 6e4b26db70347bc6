cmake_minimum_required(VERSION 3.25)
project(cartwheel LANGUAGES C CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()
# At -O3 g++ 12's -Wrestrict warns about correct code.
# NDEBUG turns off the libraries' own assertions. Ours (CHECK) stay on.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
# The type Dev is for the loop of editing and testing (`make dev`).
set(CMAKE_CXX_FLAGS_DEV "-Og -DNDEBUG")
# SANITIZE is empty, "address,undefined" or "thread".
set(SANITIZE "" CACHE STRING "sanitizers to build with")
# PROFILE is empty, "generate" or "use" (g++ only; scripts/tune).
set(PROFILE "" CACHE STRING "the step of a build that is optimised by a profile")
option(FUZZERS "build the libFuzzer targets (clang only)" OFF)
# Our checks turn this on. A warning of another compiler must not stop a user's build.
option(WERROR "treat warnings as errors" OFF)

add_compile_options(-Wall -Wextra -Wshadow -Wnon-virtual-dtor -fno-omit-frame-pointer)
if(WERROR)
  add_compile_options(-Werror)
endif()
if(CMAKE_BUILD_TYPE STREQUAL Dev)
  add_link_options(-fuse-ld=mold)
  # At -Og, g++ 12 takes the move of a long string for an access past its inline buffer.
  add_compile_options("$<$<CXX_COMPILER_ID:GNU>:-Wno-stringop-overread;-Wno-stringop-overflow>")
  # No object names the work tree, so all work trees share ccache's entries.
  add_compile_options(-fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)
  if(CMAKE_CXX_COMPILER_LAUNCHER STREQUAL ccache)
    list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR}
         CCACHE_SLOPPINESS=pch_defines,time_macros)
  endif()
endif()
# g++ 12 mistakes the move of an empty absl::InlinedVector for a use of uninitialised memory, or for
# an index out of bounds. clang checks the first, and ASan the second.
add_compile_options(
  "$<$<CXX_COMPILER_ID:GNU>:-Wno-uninitialized;-Wno-maybe-uninitialized;-Wno-array-bounds>")
if(SANITIZE)
  add_compile_options(-fsanitize=${SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${SANITIZE})
endif()
if(NOT SANITIZE AND NOT FUZZERS)
  # These make a mistake with memory hard to exploit.
  # redis-tests/hardening/test_binary.py looks for them.
  set(target_type $<TARGET_PROPERTY:TYPE>)
  add_compile_options(-fstack-protector-strong
    $<$<NOT:$<STREQUAL:${target_type},SHARED_LIBRARY>>:-fPIE>
    "$<$<NOT:$<CONFIG:Debug>>:-U_FORTIFY_SOURCE;-D_FORTIFY_SOURCE=3>")  # it needs optimisation
  add_link_options($<$<STREQUAL:${target_type},EXECUTABLE>:-pie> LINKER:-z,relro,-z,now,-z,noexecstack)
endif()
if(SANITIZE STREQUAL "thread")
  # g++ 12 warns that TSan does not model fences. Ours orders libuv's reads, which TSan ignores.
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
endif()
if(SANITIZE OR FUZZERS)
  # Check the indices of spans and vectors too: an argument past the last is still allocated memory.
  add_compile_definitions(_GLIBCXX_ASSERTIONS)
endif()
if(FUZZERS)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()
# Only storage/ and commands/ unwind. Calls into shared libraries need no stub, since all are bound at the start.
add_compile_options(-fno-exceptions -fno-plt)
# g++ need not collect its own garbage below 1 GB.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1000000>)
if(PROFILE STREQUAL generate)
  add_compile_options(-fprofile-generate)
  add_link_options(-fprofile-generate)
elseif(PROFILE STREQUAL use)
  # Threads count without locks. Code that the training has not reached is optimised as usual.
  add_compile_options(-fprofile-use -fprofile-correction -fprofile-partial-training
                      -Wno-missing-profile)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # These passes take a tenth of the compile time, and gain nothing (docs/internals/build.md).
  set(idle_passes code-hoisting crossjumping devirtualize-speculatively expensive-optimizations gcse
      ipa-bit-cp ipa-icf ipa-modref ipa-vrp rerun-cse-after-loop schedule-insns2 tree-slp-vectorize
      tree-tail-merge)
  list(TRANSFORM idle_passes PREPEND -fno-)
  add_compile_options(${idle_passes})
endif()
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  # g++ clears and copies small structs with `rep`, which starts slowly.
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:-mstringop-strategy=libcall>)
endif()
include_directories(${CMAKE_SOURCE_DIR})

# Includes and templates take most of the compile time, so the build compiles a library as one unit.
# The type Dev has a unit for each folder. -DCMAKE_UNITY_BUILD=OFF compiles each file by itself.
set(CMAKE_UNITY_BUILD ON CACHE BOOL "compile the files of a library as one")
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)
if(CMAKE_UNITY_BUILD)
  # clang would warn of names that only meet in such a unit.
  add_compile_options($<$<CXX_COMPILER_ID:Clang>:-Wno-shadow>)
endif()

find_package(Threads REQUIRED)
find_package(absl REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
# This build of Lua raises errors as C++ exceptions, so they run our destructors.
pkg_check_modules(LUA REQUIRED IMPORTED_TARGET lua5.1-c++)
# We bypass the packages of these two, because they name Lua's C build as well.
find_library(LUA_CJSON lua5.1-cjson REQUIRED)
find_library(LUA_BITOP lua5.1-bitop REQUIRED)
find_library(HTTP_PARSER http_parser REQUIRED)
find_library(LMDB liblmdb.a REQUIRED)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)

# The unity build precompiles the libraries' headers once for all targets. Other builds do not, so
# that each file must include the headers that it needs.
set(common_headers <algorithm> <array> <chrono> <deque> <functional> <map> <memory> <optional> <set>
    <span> <string> <variant> <vector> <absl/container/btree_map.h> <absl/container/btree_set.h>
    <absl/container/flat_hash_map.h> <absl/container/flat_hash_set.h>
    <absl/container/inlined_vector.h> <fmt/format.h> <tl/expected.hpp>)
function(precompiled_headers name)
  file(CONFIGURE OUTPUT ${name}.cc CONTENT "")
  add_library(${name} OBJECT ${CMAKE_CURRENT_BINARY_DIR}/${name}.cc)
  target_link_libraries(${name} PRIVATE fmt::fmt)
  target_precompile_headers(${name} PRIVATE ${common_headers} ${ARGN})
endfunction()
function(use_headers target headers)
  if(CMAKE_UNITY_BUILD)
    target_precompile_headers(${target} REUSE_FROM ${headers})
  endif()
endfunction()
precompiled_headers(headers)
precompiled_headers(unwinding_headers)
target_compile_options(unwinding_headers PRIVATE -fexceptions)

# Each layer is one static library, so a dependency on a higher layer does not link.
# The folder a/b makes the library a_b.
function(cartwheel_library folder)
  string(REPLACE / _ name ${folder})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR}/${folder} ${folder}/*.cc)
  list(FILTER sources EXCLUDE REGEX "^(scripting|conversion)/")  # targets of their own
  list(TRANSFORM sources PREPEND ${folder}/)
  if(sources)
    add_library(${name} STATIC ${sources})
    target_link_libraries(${name} PUBLIC ${ARGN})
    if(name MATCHES "^(storage|commands)$")
      # storage/collection/interruption.h
      target_compile_options(${name} PRIVATE -fexceptions)
      use_headers(${name} unwinding_headers)
    else()
      use_headers(${name} headers)
    endif()
  else()
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE ${ARGN})
  endif()
endfunction()

cartwheel_library(base PkgConfig::XXHASH PkgConfig::ZSTD OpenSSL::Crypto fmt::fmt)
# In a large unit g++ stops inlining XXH3's loads, and a hash takes four times as long.
set_source_files_properties(base/hash.cc base/hash_avx2.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  set_source_files_properties(base/hash_avx2.cc PROPERTIES COMPILE_OPTIONS -mavx2
                              SKIP_PRECOMPILE_HEADERS ON)
endif()
cartwheel_library(protocol base)
cartwheel_library(storage base absl::btree absl::flat_hash_set absl::inlined_vector
                  absl::node_hash_map absl::strings
                  ${LMDB} Threads::Threads)
# For storage/lmdb/tree/paced_writes.cc. It works only with the static LMDB.
target_link_options(storage INTERFACE LINKER:--wrap=pwrite,--wrap=writev,-u,__wrap_pwrite)
cartwheel_library(values base absl::flat_hash_set)
cartwheel_library(moving values protocol)
cartwheel_library(legacy storage values)
cartwheel_library(commands legacy storage values protocol absl::flat_hash_map PkgConfig::LUA
                  ${LUA_CJSON} ${LUA_BITOP})
# An error in Lua unwinds these frames.
file(GLOB scripting_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/commands/scripting/*.cc)
add_library(scripting OBJECT ${scripting_sources})
target_compile_options(scripting PRIVATE -fexceptions)
target_link_libraries(scripting PRIVATE fmt::fmt PkgConfig::LUA)
target_sources(commands PRIVATE $<TARGET_OBJECTS:scripting>)
cartwheel_library(cluster commands)
cartwheel_library(legacy/conversion cluster legacy)
cartwheel_library(io base PkgConfig::UV OpenSSL::SSL spdlog::spdlog Threads::Threads)
# spdlog's headers have try blocks.
set_source_files_properties(io/log/log.cc PROPERTIES COMPILE_OPTIONS -fexceptions
                            SKIP_PRECOMPILE_HEADERS ON)
file(GLOB_RECURSE server_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/server/*.cc)
list(REMOVE_ITEM server_sources ${CMAKE_SOURCE_DIR}/server/process/main.cc)
include(console/embed.cmake)
add_library(server STATIC ${server_sources})
target_link_libraries(server PUBLIC legacy_conversion cluster moving io console_files ${HTTP_PARSER})
use_headers(server headers)
add_executable(cartwheel server/process/main.cc)
target_link_libraries(cartwheel server)
if(NOT SANITIZE)
  # Only the server and the simulator use jemalloc. Unit tests run on libc's malloc.
  target_link_libraries(cartwheel PkgConfig::JEMALLOC)
endif()

file(GLOB ctl_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/ctl/*/*.cc)
add_library(ctl STATIC ${ctl_sources})
target_link_libraries(ctl PUBLIC io moving)
use_headers(ctl headers)
add_executable(cartwheelctl ctl/main.cc)
target_link_libraries(cartwheelctl ctl)
# CLI11 throws. Optimising it would take long, and gain nothing.
target_compile_options(cartwheelctl PRIVATE -fexceptions -Og)

option(TESTS "build the tests, the simulator, the benchmarks and the examples" ON)
if(TESTS)
  enable_testing()
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 32)  # so that the largest test program takes both processors
  find_package(GTest REQUIRED)
  add_custom_target(quick_programs)  # all that `make quick` runs
  # Optimising a test takes far longer than running it.
  precompiled_headers(test_headers <gtest/gtest.h>)
  target_compile_options(test_headers PRIVATE -Og)
  target_link_libraries(test_headers PRIVATE GTest::gtest)
  function(use_googletest target)
    target_link_libraries(${target} GTest::gtest_main fmt::fmt)
    target_compile_options(${target} PRIVATE -Og)
    target_compile_definitions(${target} PRIVATE CARTWHEEL_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
    add_dependencies(quick_programs ${target})
    use_headers(${target} test_headers)
  endfunction()
  add_subdirectory(tests)
  add_subdirectory(bench)
  add_subdirectory(examples)
  if(TARGET cartwheel)
    add_subdirectory(redis-tests)
  endif()
  add_dependencies(quick_programs story cartwheel-sim)
endif()

# Gives each target in this directory and below a unit for each folder of its sources.
function(compile_by_folder directory)
  get_directory_property(targets DIRECTORY ${directory} BUILDSYSTEM_TARGETS)
  foreach(target ${targets})
    set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
    get_target_property(sources ${target} SOURCES)
    list(FILTER sources INCLUDE REGEX "\\.cc$")
    foreach(source ${sources})
      cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY ${directory})
      cmake_path(GET source PARENT_PATH folder)
      cmake_path(RELATIVE_PATH folder BASE_DIRECTORY ${CMAKE_SOURCE_DIR})
      string(MAKE_C_IDENTIFIER ${folder} group)
      set_source_files_properties(${source} DIRECTORY ${directory} PROPERTIES UNITY_GROUP ${group})
    endforeach()
  endforeach()
  get_directory_property(subdirectories DIRECTORY ${directory} SUBDIRECTORIES)
  foreach(subdirectory ${subdirectories})
    compile_by_folder(${subdirectory})
  endforeach()
endfunction()
if(CMAKE_BUILD_TYPE STREQUAL Dev)
  compile_by_folder(${CMAKE_SOURCE_DIR})
endif()
