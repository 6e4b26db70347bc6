# Black box tests with real processes and real clients. Every test_*.py is one ctest test. It runs
# with Debian's Python, because Debian's packages provide the modules. PYTHONPATH lets the tests in
# the subfolders import the modules of this folder.
# The programs are small, so each file is compiled by itself.
set(CMAKE_UNITY_BUILD OFF)
pkg_check_modules(HIREDIS REQUIRED IMPORTED_TARGET hiredis)
add_executable(smoke clients/smoke.cc)
target_link_libraries(smoke PkgConfig::HIREDIS)
add_executable(hiredis_async clients/hiredis_async.cc)
target_link_libraries(hiredis_async PkgConfig::HIREDIS PkgConfig::UV)

set(shim "")
if(NOT SANITIZE)
  # A sanitizer's runtime has to be loaded before anything else.
  add_library(power_loss SHARED disks/power_loss.cc)
  target_link_libraries(power_loss ${CMAKE_DL_LIBS})
  set(shim $<TARGET_FILE:power_loss>)
  add_library(wrong_clock SHARED faults/wrong_clock.cc)
endif()

# The chaos run: the load with its checker, and the proxy that cuts the nodes' links.
add_library(chaos STATIC chaos/history.cc chaos/history_checker.cc chaos/quorum_watch.cc)
target_link_libraries(chaos PUBLIC storage)
add_executable(chaos_client chaos/chaos_client.cc chaos/chaos_worker.cc chaos/redis_client.cc
  chaos/replies.cc chaos/status_poller.cc)
target_link_libraries(chaos_client chaos PkgConfig::HIREDIS Threads::Threads)
add_executable(fault_proxy chaos/fault_proxy.cc chaos/proxy_link.cc)
target_link_libraries(fault_proxy cluster PkgConfig::UV)
compile_as(cold chaos fault_proxy)

add_custom_target(process_programs)  # all that the scripts run
add_dependencies(process_programs cartwheel cartwheelctl smoke hiredis_async cart chaos_client
                 fault_proxy)
if(NOT SANITIZE)
  add_dependencies(process_programs power_loss wrong_clock)
endif()
add_dependencies(test_programs smoke hiredis_async fault_proxy)

add_executable(unit_chaos chaos/history_checker_test.cc chaos/quorum_watch_test.cc)
target_link_libraries(unit_chaos chaos)
use_googletest(unit_chaos)
add_test(NAME unit_chaos COMMAND unit_chaos)
set_tests_properties(unit_chaos PROPERTIES LABELS unit TIMEOUT 300 PROCESSORS 2)

file(GLOB_RECURSE scripts CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
foreach(script ${scripts} ${CMAKE_CURRENT_SOURCE_DIR}/machines/soak_cuts.py
    ${CMAKE_CURRENT_SOURCE_DIR}/machines/soak_chart.py
    ${CMAKE_CURRENT_SOURCE_DIR}/migration/soak_changes.py
    ${CMAKE_CURRENT_SOURCE_DIR}/limits/soak_bounds.py)
  get_filename_component(name ${script} NAME_WE)
  string(REGEX REPLACE "^test" "process" name ${name})
  if(SANITIZE AND name MATCHES "process_(overload|procedures|recovery|redis_suite|stalls)")
    continue()  # they measure memory, or take such a build very long
  endif()
  set(script_of_${name} ${script})
  add_test(NAME ${name} COMMAND /usr/bin/python3 ${script})
  set_tests_properties(${name} PROPERTIES
    LABELS "process;threads;extended"
    TIMEOUT 600
    SKIP_RETURN_CODE 77
    ENVIRONMENT "CARTWHEEL=$<TARGET_FILE:cartwheel>;CARTWHEEL_SMOKE=$<TARGET_FILE:smoke>;CARTWHEEL_HIREDIS_ASYNC=$<TARGET_FILE:hiredis_async>;CARTWHEEL_CART=$<TARGET_FILE:cart>;CARTWHEEL_CHAOS=$<TARGET_FILE_DIR:chaos_client>;CARTWHEEL_POWER_LOSS=${shim};CARTWHEEL_BUILD=${CMAKE_BINARY_DIR};CARTWHEEL_SANITIZE=${SANITIZE};PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR};PYTHONDONTWRITEBYTECODE=1")
  if(SANITIZE)
    # Its nodes compute all the time. Beside three other tests they would miss their deadlines.
    set_tests_properties(${name} PROPERTIES PROCESSORS 2 TIMEOUT 1500)
  endif()
endforeach()
# `make test` runs these: some for each feature that README names. They need no root, no network,
# and only the packages of `scripts/install-deps test`.
foreach(name
    readme five_nodes merge_examples demo_failures  # README and the tutorial
    commands string_commands hashes_and_sets sorted_set_commands stream_commands later_commands
    transactions across scripts pubsub queues json search  # Redis's commands
    smoke redis_py modes sentinel_clients failover  # clients
    dynamo careful_writes counters collections ring_ctl  # the ring, and its faults
    strict_surface strict_operations sites_page eviction  # strict databases, sites, the cache
    import restore released_directories levels  # moving, backups, upgrades
    http tls users)  # the console's server and the health paths; security
  set_tests_properties(process_${name} PROPERTIES LABELS "process;threads")
endforeach()
# CI has no time for these.
foreach(name old_levels conversion site_upgrades procedures strict_commands strict_long_work
    every_command redis_benchmark console_keys console_top console_trouble console_types)
  if(TEST process_${name})
    set_property(TEST process_${name} APPEND PROPERTY LABELS long)
  endif()
endforeach()
# These lean on sockets, so they run once more with I/O threads. `make soak` does that with all.
foreach(name late_readers strangers queues tls)
  add_test(NAME process_${name}_with_threads COMMAND /usr/bin/python3 ${script_of_process_${name}})
  get_test_property(process_${name} ENVIRONMENT environment)
  set_tests_properties(process_${name}_with_threads PROPERTIES
    LABELS "process;extended;long" TIMEOUT 600 SKIP_RETURN_CODE 77
    ENVIRONMENT "${environment};CARTWHEEL_IO_THREADS=4")
endforeach()
# These compare once more, with Redis 7.4 and without the allowances of older_replies.py.
foreach(name hashes_and_sets introspection key_commands rights sorted_set_commands stream_commands
    string_commands)
  add_test(NAME process_${name}_beside_7_4 COMMAND /usr/bin/python3 ${script_of_process_${name}})
  get_test_property(process_${name} ENVIRONMENT environment)
  set_tests_properties(process_${name}_beside_7_4 PROPERTIES
    LABELS "process;extended;long" TIMEOUT 600 SKIP_RETURN_CODE 77
    ENVIRONMENT "${environment};REFERENCE_REDIS=7.4")
endforeach()
set_tests_properties(soak_bounds soak_changes soak_chart soak_cuts PROPERTIES
  LABELS "soak;extended" TIMEOUT 3600)
if(TEST process_procedures)
  # The same program plays its whole table. Both run several rings at a time.
  add_test(NAME soak_procedures
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/procedures/test_procedures.py --all)
  get_test_property(process_procedures ENVIRONMENT environment)
  set_tests_properties(soak_procedures PROPERTIES
    LABELS "soak;extended" TIMEOUT 3600 ENVIRONMENT "${environment}")
  set_tests_properties(process_procedures soak_procedures PROPERTIES PROCESSORS 4)
endif()
# No test asserts a time (speed.py), so all run side by side. These take gigabytes, one at a time.
foreach(name large_values overload unusual_clients)
  if(TEST process_${name})
    set_tests_properties(process_${name} PROPERTIES RESOURCE_LOCK much_memory)
  endif()
endforeach()
# The first run on a machine also runs the whole suite on redis-server.
if(TEST process_redis_suite)
  set_tests_properties(process_redis_suite PROPERTIES TIMEOUT 1500)
endif()
# They install the same packages of npm.
set_tests_properties(process_examples process_node process_secure_clients process_sentinel
  process_sessions process_recipes process_client_failover PROPERTIES
  RESOURCE_LOCK node_packages)
# These run dozens of nodes, or a browser.
set_tests_properties(process_alerts process_console process_console_keys process_console_trouble
  process_console_proxy process_console_top process_console_types PROPERTIES PROCESSORS 2)
# The longest tests begin first.
foreach(name redis_suite ring_changes chaos unusual_clients ring_errors cache power_loss
    dynamo bank one_cut_link links alerts console console_keys)
  if(TEST process_${name})
    set_tests_properties(process_${name} PROPERTIES COST 1000)
  endif()
endforeach()
