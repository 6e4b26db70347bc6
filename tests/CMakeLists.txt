# Labels: unit, script, rules, simulation, process, fuzz. In addition, "threads" marks the tests for
# TSan, "extended" those that `make test` leaves out, "long" those that CI leaves out too, and "soak"
# those that only `make soak` runs. scripts/run-tests runs two tests for each processor, because
# process tests mostly wait. A test that computes all the time declares that it takes two places.

set(unit_seconds 900)  # it only ends a test that hangs
set(short_seconds 300)
if(SANITIZE)
  set(unit_seconds 3600)
  set(short_seconds 2400)
endif()

# One test program per folder under unit/, named unit_<folder>. It links the folder's library, and
# those that follow as arguments.
function(unit_test folder)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/unit/${folder}/*.cc)
  if(SANITIZE STREQUAL thread AND folder STREQUAL storage)
    # The other tests have one thread, and take many minutes under TSan.
    list(FILTER sources INCLUDE REGEX "/storage/(lmdb/|engine_test|faulty_file|.*open_record)")
  endif()
  if(sources)
    add_executable(unit_${folder} ${sources})
    target_link_libraries(unit_${folder} ${folder} ${ARGN})
    use_googletest(unit_${folder})
    add_test(NAME unit_${folder} COMMAND unit_${folder})
    set_tests_properties(unit_${folder} PROPERTIES LABELS unit TIMEOUT ${unit_seconds} PROCESSORS 2)
  endif()
endfunction()

unit_test(base)
unit_test(protocol)
unit_test(storage)
unit_test(values)
unit_test(migration)
unit_test(commands)
# In one unit with key_runner.h, g++ warns that JsonType::kNull shadows that header's kNull.
file(GLOB json_tests CONFIGURE_DEPENDS unit/commands/json/*.cc)
set_source_files_properties(${json_tests} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
unit_test(search)
unit_test(cluster)
unit_test(legacy legacy_conversion)
unit_test(server)
unit_test(ctl)
add_library(formats INTERFACE)  # no folder of the server has this name
unit_test(formats server)
foreach(test unit_storage unit_server)
  if(TEST ${test})
    set_tests_properties(${test} PROPERTIES LABELS "unit;threads")
  endif()
endforeach()

if(NOT SANITIZE)
  add_executable(unit_allocator allocator_test.cc)
  target_link_libraries(unit_allocator server PkgConfig::JEMALLOC)
  compile_as(cold unit_allocator)
  add_dependencies(quick_programs unit_allocator)
  add_test(NAME unit_allocator COMMAND unit_allocator)
  set_tests_properties(unit_allocator PROPERTIES LABELS unit TIMEOUT 300)
endif()

# Checks the rules for includes, and the calls that are banned in the core.
set(rules ${CMAKE_CURRENT_SOURCE_DIR}/rules_test.py)
add_test(NAME rules COMMAND /usr/bin/python3 ${rules} ${CMAKE_SOURCE_DIR})
add_test(NAME rules_find_what_is_planted COMMAND /usr/bin/python3 ${rules} --self-test)
add_test(NAME docs COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/docs_test.py ${CMAKE_SOURCE_DIR})
add_test(NAME mutants_can_be_made COMMAND /usr/bin/python3 ${CMAKE_SOURCE_DIR}/scripts/mutants --check)
add_test(NAME other_systems COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/systems_test.py)
set_tests_properties(rules rules_find_what_is_planted docs mutants_can_be_made other_systems
                     PROPERTIES LABELS rules TIMEOUT 300)

add_test(NAME windows_clone COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/clone_test.py)
set_tests_properties(windows_clone PROPERTIES LABELS rules TIMEOUT 300 SKIP_RETURN_CODE 77)

add_test(NAME build_scripts
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/build_scripts_test.py ${CMAKE_BINARY_DIR})
set_tests_properties(build_scripts PROPERTIES LABELS rules TIMEOUT 300)

add_test(NAME parts COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/parts_test.py)
set_tests_properties(parts PROPERTIES LABELS rules TIMEOUT 300)

add_test(NAME instruction_table COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/instruction_table_test.py)
add_test(NAME workloads COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/workloads_test.py)
set_tests_properties(instruction_table workloads PROPERTIES LABELS unit TIMEOUT 300)

add_subdirectory(fuzz)

add_subdirectory(simulation)
add_subdirectory(scripts)
