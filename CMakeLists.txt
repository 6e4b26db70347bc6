cmake_minimum_required(VERSION 4.4)
project(cartwheel LANGUAGES C CXX)

if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  # clang would take the C++ library of the distribution's GCC, which may be too old.
  execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc
                  COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_folder)
  string(APPEND CMAKE_CXX_FLAGS " --gcc-install-dir=${gcc_folder}")
elseif(CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16 AND NOT CMAKE_CROSSCOMPILING)
  message(FATAL_ERROR "Cartwheel needs GCC 16 or later, and ${CMAKE_CXX_COMPILER} is "
          "${CMAKE_CXX_COMPILER_VERSION}. Name another in CXX, and remove ${CMAKE_BINARY_DIR}.")
endif()
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and scanned files would join no unit
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()
# NDEBUG turns off the libraries' own assertions. Ours (CHECK) stay on.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
# The type Dev is for the loop of editing and testing (`make dev`).
set(CMAKE_CXX_FLAGS_DEV "-Og -DNDEBUG")
# SANITIZE is empty, "address,undefined" or "thread".
set(SANITIZE "" CACHE STRING "sanitizers to build with")
# PROFILE is empty, "generate" or "use" (g++ only; scripts/tune).
set(PROFILE "" CACHE STRING "the step of a build that is optimised by a profile")
option(FUZZERS "build the libFuzzer targets (clang only)" OFF)
# Our checks turn this on. A user's build need not spend time on them, and a warning of another
# compiler must not stop it.
option(WERROR "look for warnings, and treat them as errors" OFF)

add_compile_options(-fno-omit-frame-pointer)
if(WERROR)
  add_compile_options(-Wall -Wextra -Wshadow -Wnon-virtual-dtor -Werror)
  add_compile_options(-Wno-cpp)  # Debian's Abseil includes <ciso646>, which has a #warning
else()
  add_compile_options(-w -Wno-free-nonheap-object)
  add_compile_definitions(FMT_CONSTEVAL=)  # fmt then checks no format string while it compiles
endif()
if(CMAKE_BUILD_TYPE STREQUAL Dev)
  add_link_options(-fuse-ld=mold)
  # At -Og, g++ 12 takes the move of a long string for an access past its inline buffer.
  add_compile_options("$<$<CXX_COMPILER_ID:GNU>:-Wno-stringop-overread;-Wno-stringop-overflow>")
endif()
# No object names the clone, so all clones share ccache's entries.
add_compile_options(-fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)
if(CMAKE_CXX_COMPILER_LAUNCHER STREQUAL ccache)
  list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR}
       CCACHE_SLOPPINESS=pch_defines,time_macros)
endif()
# Nodes must compute the same numbers on all processors. On arm64, g++ would fuse a * b + c into one
# instruction, which rounds differently.
add_compile_options(-ffp-contract=off)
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
# Only storage/, commands/ and search/ unwind.
# Calls into shared libraries need no stub, since all are bound at the start.
add_compile_options(-fno-exceptions -fno-plt)
# g++ collects its own garbage from 1 GB on. scripts/build counts on that.
add_compile_options(
  "$<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=650000;--param=ggc-min-expand=70>")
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
  if(NOT PROFILE)
    # These gain little, so only the tuned build spends their time.
    list(APPEND idle_passes cse-follow-jumps dse ext-dce fold-mem-offsets ipa-reference
         isolate-erroneous-paths-dereference optimize-crc speculatively-call-stored-functions
         tree-bit-ccp tree-pre tree-reassoc tree-slsr tree-vrp)
  endif()
  if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)  # the cross compiler for arm64
    list(REMOVE_ITEM idle_passes speculatively-call-stored-functions)
  endif()
  list(TRANSFORM idle_passes PREPEND -fno-)
  add_compile_options(${idle_passes})
  # Cold code also does without these.
  set(cold_passes cprop-registers dse forward-propagate if-conversion if-conversion2
      inline-functions-called-once ipa-pure-const move-loop-invariants shrink-wrap thread-jumps
      tree-bit-ccp tree-ch tree-dominator-opts tree-dse tree-fre tree-loop-optimize tree-pta
      tree-reassoc tree-sink tree-slsr)
  list(TRANSFORM cold_passes PREPEND -fno-)
endif()
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  # g++ clears and copies small structs with `rep`, which starts slowly.
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:-mstringop-strategy=libcall>)
  # -O2 implies this. With -O1 it does nothing, but lets cold units take the precompiled headers.
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:-munroll-only-small-loops>)
endif()
include_directories(${CMAKE_SOURCE_DIR})

find_package(Threads REQUIRED)
find_package(absl REQUIRED)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
# The compiler allocates much, and runs faster with the allocator that the server needs anyway.
if(NOT CMAKE_CROSSCOMPILING)
  list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER env LD_PRELOAD=${JEMALLOC_LINK_LIBRARIES}
       MALLOC_CONF=thp:always)
endif()
# This build of Lua raises errors as C++ exceptions, so they run our destructors.
pkg_check_modules(LUA REQUIRED IMPORTED_TARGET lua5.1-c++)
# We bypass the packages of these two, because they name Lua's C build as well.
find_library(LUA_CJSON lua5.1-cjson REQUIRED)
find_library(LUA_BITOP lua5.1-bitop REQUIRED)
find_library(HTTP_PARSER http_parser REQUIRED)
find_library(LMDB liblmdb.a REQUIRED)
find_library(SIMDJSON simdjson REQUIRED)
find_library(STEMMER stemmer REQUIRED)
find_library(UTF8PROC utf8proc REQUIRED)
find_library(PCRE2 pcre2-8 REQUIRED)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
pkg_check_modules(LZ4 REQUIRED IMPORTED_TARGET liblz4)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)

include(cmake/units.cmake)
# Hot code serves requests, or does the work that they leave behind.
define_kind(hot)
# So does this, and exceptions pass through it: storage/collection/interruption.h, and Lua's errors.
define_kind(unwinding OPTIONS -fexceptions)
# No usual request runs cold code.
define_kind(cold HEADERS_OF hot OPTIONS $<$<CONFIG:Release,RelWithDebInfo>:-O1> ${cold_passes})

unit(base hot base)
unit(protocol hot protocol)
unit(storage unwinding storage)
unit(tree unwinding storage/lmdb/tree)
unit(values hot values)
unit(migration cold migration)
unit(legacy cold legacy)
unit(commands unwinding commands)
unit(scripting unwinding commands/scripting)
unit(indexing unwinding search)
unit(aggregating unwinding search/aggregate)
unit(node hot cluster)
unit(requests hot cluster/replica cluster/leases cluster/quorum cluster/programs cluster/requests)
unit(replication hot cluster/backup cluster/changes cluster/programs/across cluster/repair
     cluster/sites cluster/strict)
unit(searching unwinding cluster/search)
unit(control cold cluster/membership cluster/rebalance cluster/ring
     cluster/node/control_image.cc cluster/health/health_watch.cc cluster/strict/switch)
# All files that code messages must share a unit (cluster/messages/message_coding.h).
unit(node hot cluster/membership/control_messages.cc cluster/ring/cluster_state.cc
     cluster/ring/ring.cc)
unit(io hot io)
unit(serving hot server)
unit(administration cold server/backup server/commands server/http server/loading server/options
     server/process server/sentinel server/statistics)
unit(serving hot server/process/chores.cc server/process/driver.cc server/process/frame_sender.cc
     server/process/server_host.cc server/commands/connection.cc server/commands/direct.cc
     server/commands/dyn.cc server/commands/pubsub.cc server/commands/scan.cc
     server/commands/scripts.cc server/commands/transactions.cc)
unit(ctl cold ctl)
# In a large unit g++ stops inlining XXH3's loads, and a hash takes four times as long.
set_source_files_properties(base/hash.cc base/hash_avx2.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  set_source_files_properties(base/hash_avx2.cc PROPERTIES COMPILE_OPTIONS -mavx2
                              SKIP_PRECOMPILE_HEADERS ON)
endif()
# spdlog's headers have try blocks.
set_source_files_properties(io/log/log.cc PROPERTIES COMPILE_OPTIONS -fexceptions
                            SKIP_PRECOMPILE_HEADERS ON)

# It is no part of its layer's objects, so that the portable programs can link another.
add_library(json_grammar STATIC commands/json/text/grammar.cc)
target_link_libraries(json_grammar ${SIMDJSON})
target_compile_definitions(json_grammar PRIVATE SIMDJSON_THREADS_ENABLED=1)

layer(base PkgConfig::XXHASH PkgConfig::LZ4 PkgConfig::ZSTD OpenSSL::Crypto fmt::fmt)
layer(protocol base)
layer(storage base absl::btree absl::flat_hash_set absl::inlined_vector absl::node_hash_map
      absl::strings ${LMDB} Threads::Threads)
# For storage/lmdb/tree/paced_writes.cc. It works only with the static LMDB.
target_link_options(storage INTERFACE LINKER:--wrap=pwrite,--wrap=writev,-u,__wrap_pwrite)
layer(values base absl::flat_hash_map absl::flat_hash_set)
layer(migration values protocol)
layer(legacy storage values)
layer(commands legacy storage values protocol absl::flat_hash_map PkgConfig::LUA ${LUA_CJSON}
      ${LUA_BITOP} json_grammar ${PCRE2})
layer(search commands ${STEMMER} ${UTF8PROC})
layer(cluster search commands)
layer(legacy/conversion cluster legacy)
layer(io base PkgConfig::UV OpenSSL::SSL spdlog::spdlog Threads::Threads)
include(console/embed.cmake)
layer(server legacy_conversion cluster migration io console_files ${HTTP_PARSER})
layer(ctl io migration absl::strings absl::time)

add_library(server_main OBJECT server/process/main.cc)
target_link_libraries(server_main server)
compile_as(cold server_main)
objects_of(server_objects server legacy_conversion cluster search commands legacy storage migration
           values protocol io base)
list(APPEND server_objects $<TARGET_OBJECTS:server_main> $<TARGET_OBJECTS:console_files>)
add_executable(cartwheel ${server_objects})
target_link_libraries(cartwheel server)
if(NOT SANITIZE)
  # Only the server and the simulator use jemalloc. Unit tests run on libc's malloc.
  target_link_libraries(cartwheel PkgConfig::JEMALLOC)
endif()

add_library(ctl_main OBJECT ctl/main.cc)
target_link_libraries(ctl_main ctl)
# CLI11 throws. Optimising it would take long, and gain nothing.
target_compile_options(ctl_main PRIVATE -fexceptions -Og ${cold_passes})
objects_of(ctl_objects ctl io migration values protocol base)
list(APPEND ctl_objects $<TARGET_OBJECTS:ctl_main>)
add_executable(cartwheelctl ${ctl_objects})
target_link_libraries(cartwheelctl ctl)
if(NOT SANITIZE)
  # The machines that run these may have an older C++ library than the one that builds them.
  target_link_options(cartwheel PRIVATE -static-libstdc++)
  target_link_options(cartwheelctl PRIVATE -static-libstdc++)
endif()

option(TESTS "build the tests, the simulator, the benchmarks and the examples" ON)
if(TESTS)
  enable_testing()
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 18)  # more files would not fit into a job of scripts/build
  find_package(GTest REQUIRED)
  add_custom_target(quick_programs)  # all that `make quick` runs
  add_custom_target(test_programs)  # all that `make test` runs
  # Optimising a test takes far longer than running it.
  define_kind(test OPTIONS -Og ${cold_passes}
              HEADERS <gtest/gtest.h> LINKS GTest::gtest)
  add_library(source_tree STATIC tests/source_tree.cc)
  target_compile_definitions(source_tree PRIVATE CARTWHEEL_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
  function(use_googletest target)
    target_link_libraries(${target} source_tree GTest::gtest_main fmt::fmt)
    add_dependencies(quick_programs ${target})
    compile_as(test ${target})
  endfunction()
  add_subdirectory(tests)
  add_subdirectory(bench)
  add_subdirectory(examples)
  add_subdirectory(redis-tests)
  add_dependencies(quick_programs story cartwheel-sim)
  add_dependencies(test_programs quick_programs cartwheel cartwheelctl)
endif()

if(CMAKE_BUILD_TYPE STREQUAL Dev)
  compile_by_folder(${CMAKE_SOURCE_DIR})
endif()
include(cmake/portable.cmake)
