# The simulator (docs/internals/testing.md). This builds a library, the program cartwheel-sim
# in the build root, and the tests of the simulator's parts. It also adds runs as tests.
file(GLOB_RECURSE simulation_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
list(FILTER simulation_sources EXCLUDE REGEX "(main|_test)\\.cc$")
add_library(simulation STATIC ${simulation_sources})
target_link_libraries(simulation PUBLIC cluster absl::btree absl::flat_hash_map absl::flat_hash_set)
use_headers(simulation headers)

add_executable(cartwheel-sim program/main.cc)
target_link_libraries(cartwheel-sim simulation)
use_headers(cartwheel-sim headers)
if(NOT SANITIZE)
  target_link_libraries(cartwheel-sim PkgConfig::JEMALLOC)
endif()
set_target_properties(cartwheel-sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

file(GLOB_RECURSE simulation_tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.cc)
add_executable(unit_simulation ${simulation_tests})
target_link_libraries(unit_simulation simulation)
use_googletest(unit_simulation)
add_test(NAME unit_simulation COMMAND unit_simulation)
set_tests_properties(unit_simulation PROPERTIES LABELS unit TIMEOUT 300 PROCESSORS 2)

# The runs, in two halves that run side by side. A slow build plays fewer seeds.
if(CMAKE_BUILD_TYPE STREQUAL Release)
  set(simulation_seeds 100)
else()
  set(simulation_seeds 10)
endif()
add_test(NAME simulation COMMAND cartwheel-sim --seeds ${simulation_seeds} --seconds 40)
add_test(NAME simulation_second_half
         COMMAND cartwheel-sim --seed 101 --seeds ${simulation_seeds} --seconds 40)
add_test(NAME simulation_three_nodes
         COMMAND cartwheel-sim --seed 100000 --seeds 20 --nodes 3 --seconds 60)
add_test(NAME simulation_repeats
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/same_hash_twice $<TARGET_FILE:cartwheel-sim>)
# Every change of the ring with every fault of every role, once.
add_test(NAME simulation_ring_matrix
         COMMAND cartwheel-sim --seed 200000 --matrix 1 --seconds 60)
set(simulation_tests simulation simulation_second_half simulation_three_nodes simulation_repeats simulation_ring_matrix)
# A single seed reaches its situation only with --no-runs: runs change what clients send.
# A collection's key outlives its expiry. Its home must not try to delete it for ever.
add_test(NAME simulation_outlived_expiry
         COMMAND cartwheel-sim --no-runs --seed 627998 --seconds 10)
list(APPEND simulation_tests simulation_outlived_expiry)
# The only member of a ring runs its clients' commands in place.
add_test(NAME simulation_one_node
         COMMAND cartwheel-sim --seed 500000 --seeds 14 --nodes 1 --seconds 20 --faults crash,pause)
list(APPEND simulation_tests simulation_one_node)
# The ring begins at level 0 or 1. Its nodes are upgraded and rolled back, and the level rises.
math(EXPR upgrade_seeds "${simulation_seeds} / 4")
add_test(NAME simulation_upgrade
         COMMAND cartwheel-sim --upgrade --seed 300000 --seeds ${upgrade_seeds} --seconds 15)
# Its own node refuses a program again and again. The client must get its answer in time.
add_test(NAME simulation_refused_program
         COMMAND cartwheel-sim --no-runs --upgrade --seed 701945 --seconds 10)
# A home returns while its stand-in has a round without a quorum. Only one of them may pop.
add_test(NAME simulation_stuck_round
         COMMAND cartwheel-sim --no-runs --upgrade --seed 800497 --seconds 10)
# The same with R = 1, while the stuck round waits for the returning home's copy.
add_test(NAME simulation_stuck_copy COMMAND cartwheel-sim --upgrade --seed 4000915 --seconds 20)
# The same while the third replica answers first, and lacks the stuck round's write.
add_test(NAME simulation_stuck_write COMMAND cartwheel-sim --upgrade --seed 8102752 --seconds 20)
# A home finds its copy damaged while it merges an older one. Its own answer must not count then.
add_test(NAME simulation_damage_in_a_round
         COMMAND cartwheel-sim --upgrade --seed 9102564 --seconds 20)
list(APPEND simulation_tests simulation_upgrade simulation_refused_program simulation_stuck_round
     simulation_stuck_copy simulation_stuck_write simulation_damage_in_a_round)
# Random records are on a slow disk, so rounds and messages wait for them.
add_test(NAME simulation_cold
         COMMAND cartwheel-sim --cold --seed 400000 --seeds ${upgrade_seeds} --seconds 15)
# A woken client's earlier try runs past the gate. The gate must still open.
add_test(NAME simulation_gate_without_ticket
         COMMAND cartwheel-sim --no-runs --cold --seed 1000655 --seconds 5)
# A read and a needless patch wait for the same version. The read must get that version.
add_test(NAME simulation_read_beside_patch
         COMMAND cartwheel-sim --no-runs --cold --seed 1019104 --seconds 5)
list(APPEND simulation_tests simulation_cold simulation_gate_without_ticket
     simulation_read_beside_patch)
# Mutants are broken on purpose. A run fails if it finds nothing in 50 seeds.
foreach(mutant ack-before-stored newest-sibling-wins sibling-lost control-forgotten
        nothing-repaired half-a-batch not-confirmed nobody-woken)
  add_test(NAME simulation_finds_${mutant} COMMAND cartwheel-sim --mutant ${mutant} --seeds 50)
  list(APPEND simulation_tests simulation_finds_${mutant})
endforeach()
add_test(NAME simulation_cache COMMAND cartwheel-sim --cache --seeds ${simulation_seeds} --seconds 60)
# One replica is cut off, and a write passes over the other, which only seems down.
add_test(NAME simulation_cache_passed_over COMMAND cartwheel-sim --cache --seed 292 --seconds 60)
list(APPEND simulation_tests simulation_cache simulation_cache_passed_over)
foreach(mutant eviction-unnoted tombstone-forgotten misses-untold nothing-refilled)
  add_test(NAME simulation_finds_${mutant} COMMAND cartwheel-sim --cache --mutant ${mutant} --seeds 300)
  list(APPEND simulation_tests simulation_finds_${mutant})
endforeach()
add_test(NAME simulation_fields COMMAND cartwheel-sim --fields --seeds ${simulation_seeds} --seconds 20)
add_test(NAME simulation_forced COMMAND cartwheel-sim --forced --seeds ${simulation_seeds} --seconds 20)
list(APPEND simulation_tests simulation_fields simulation_forced)
math(EXPR strict_seeds "${simulation_seeds} * 2")
add_test(NAME simulation_strict COMMAND cartwheel-sim --strict --seeds ${strict_seeds} --seconds 20)
add_test(NAME simulation_strict_finds_ack-before-stored
         COMMAND cartwheel-sim --strict --mutant ack-before-stored --seeds 200 --seconds 20)
list(APPEND simulation_tests simulation_strict simulation_strict_finds_ack-before-stored)
math(EXPR site_seeds "${simulation_seeds} / 2")
add_test(NAME simulation_sites COMMAND cartwheel-sim --sites --seeds ${site_seeds} --seconds 20)
# A node starts just after its site has left. Its comparison must bring no deleted key back.
add_test(NAME simulation_former_site COMMAND cartwheel-sim --sites --seed 10207419 --seconds 20)
# A strict database loses its home site while all other replicas copy.
add_test(NAME simulation_partial_site COMMAND cartwheel-sim --sites --seed 10220212 --seconds 20)
list(APPEND simulation_tests simulation_sites simulation_former_site simulation_partial_site)
# This mutant shows only when two sides have written the same keys.
add_test(NAME simulation_finds_times-apart
         COMMAND cartwheel-sim --mutant times-apart --faults two-way-cut --seeds 150)
list(APPEND simulation_tests simulation_finds_times-apart)
set_tests_properties(${simulation_tests} PROPERTIES LABELS simulation TIMEOUT 900 PROCESSORS 2)
set_tests_properties(simulation simulation_second_half simulation_ring_matrix
                     simulation_finds_times-apart PROPERTIES COST 1000)
