# One fuzz target per *_fuzz.cc, named fuzz_<name>. With -DFUZZERS=ON (clang), each is a libFuzzer
# program. Otherwise driver/ has its main, and it makes two tests under any compiler and
# sanitizer. fuzz_<name>_corpus feeds it the files of corpus/<name>/, which keep all past findings.
# fuzz_<name> runs mutations of them, for its share of `fuzz_seconds`.
set(fuzz_seconds 60)
file(GLOB fuzz_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_fuzz.cc)
# The commands target gets two shares, and the remainder of the division.
list(LENGTH fuzz_sources fuzz_count)
math(EXPR fuzz_share "${fuzz_seconds} / (${fuzz_count} + 1)")
math(EXPR fuzz_commands_share "${fuzz_seconds} - (${fuzz_count} - 1) * ${fuzz_share}")
if(NOT FUZZERS)
  add_library(fuzz_main STATIC driver/replay_corpus.cc driver/mutator.cc driver/failing_input.cc)
  target_link_libraries(fuzz_main base)
  add_executable(planted_bug driver/planted_bug.cc)
  target_link_libraries(planted_bug fuzz_main base)
  compile_as(cold fuzz_main planted_bug)
  add_test(NAME fuzz_finds_what_is_planted COMMAND /usr/bin/python3
    ${CMAKE_CURRENT_SOURCE_DIR}/driver/planted_bug_test.py $<TARGET_FILE:planted_bug>)
  set_tests_properties(fuzz_finds_what_is_planted PROPERTIES LABELS "unit;fuzz;extended"
      TIMEOUT 300 PROCESSORS 2)
endif()
foreach(source ${fuzz_sources})
  get_filename_component(name ${source} NAME_WE)
  string(REGEX REPLACE "_fuzz$" "" name ${name})
  set(target fuzz_${name})
  set(corpus ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  set(parts ${source})
  if(name STREQUAL "commands")
    list(APPEND parts one_node.cc)
  elseif(name STREQUAL "bus")
    list(APPEND parts forger/forger.cc forger/forger_data.cc forger/forger_control.cc
      forger/forger_batches.cc forger/forger_programs.cc forger/forger_strict.cc
      forger/forger_leases.cc forger/forger_search.cc forger/forger_sites.cc forger/forger_votes.cc
      forger/sample_commands.cc)
  endif()
  add_executable(${target} ${parts})
  if(FUZZERS)
    target_link_options(${target} PRIVATE -fsanitize=fuzzer)
  else()
    target_link_libraries(${target} fuzz_main)
    add_test(NAME ${target}_corpus COMMAND ${target} ${corpus})
    set_tests_properties(${target}_corpus PROPERTIES LABELS "unit;fuzz;extended"
      TIMEOUT ${short_seconds} PROCESSORS 2)
    set(seconds ${fuzz_share})
    if(name STREQUAL "commands")
      set(seconds ${fuzz_commands_share})
    endif()
    add_test(NAME ${target} COMMAND ${target} --seconds ${seconds}
      --findings ${CMAKE_BINARY_DIR}/findings ${corpus})
    set_tests_properties(${target} PROPERTIES LABELS "fuzz;extended" TIMEOUT 300 PROCESSORS 2)
  endif()
  # Links only the libraries that the source includes: fuzzing a parser should not build the server.
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
  target_link_libraries(${target} base)
  compile_as(cold ${target})
  if(name STREQUAL "bus")
    target_link_libraries(${target} simulation)
  elseif(name MATCHES "^(sandbox|cmsgpack|struct)$")
    target_link_libraries(${target} commands)
  endif()
  foreach(library protocol storage values migration legacy commands search cluster io server)
    file(STRINGS ${source} includes REGEX "^#include \"${library}/")
    if(includes)
      target_link_libraries(${target} ${library})
    endif()
  endforeach()
endforeach()
