# The simulator (docs/internals/testing.md). This builds a library, the program cartwheel-sim
# in the build root, and the tests of the simulator's parts. It also adds runs as tests.
file(GLOB_RECURSE simulation_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
list(FILTER simulation_sources EXCLUDE REGEX "(main|_test)\\.cc$")
add_library(simulation STATIC ${simulation_sources})
target_link_libraries(simulation PUBLIC cluster absl::btree absl::flat_hash_map absl::flat_hash_set)
compile_as(cold simulation)

add_executable(cartwheel-sim program/main.cc)
target_link_libraries(cartwheel-sim simulation)
compile_as(cold cartwheel-sim)
if(NOT SANITIZE)
  target_link_libraries(cartwheel-sim PkgConfig::JEMALLOC)
endif()
set_target_properties(cartwheel-sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

file(GLOB_RECURSE simulation_tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.cc)
add_executable(unit_simulation ${simulation_tests})
target_link_libraries(unit_simulation simulation)
use_googletest(unit_simulation)
add_test(NAME unit_simulation COMMAND unit_simulation)
set_tests_properties(unit_simulation PROPERTIES LABELS unit TIMEOUT ${short_seconds} PROCESSORS 2)

# Adds the test `name`, which runs cartwheel-sim with the further arguments. Only `make test-all`
# runs the tests with the label "extended".
function(simulation_test name labels)
  add_test(NAME ${name} COMMAND cartwheel-sim ${ARGN})
  list(PREPEND labels simulation)
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" TIMEOUT 900 PROCESSORS 2)
  if(SANITIZE)
    set_tests_properties(${name} PROPERTIES TIMEOUT 3600)  # a seed takes several times as long
  endif()
endfunction()

# Plays `all` seeds from `first` on. `make test` and CI play only the first `few` of them.
function(seed_range name first few all)
  if(few GREATER all)
    set(few ${all})
  endif()
  simulation_test(simulation_${name} "" --seed ${first} --seeds ${few} ${ARGN})
  math(EXPR next "${first} + ${few}")
  math(EXPR rest "${all} - ${few}")
  if(rest GREATER 0)
    simulation_test(simulation_${name}_rest "extended;long" --seed ${next} --seeds ${rest} ${ARGN})
  endif()
endfunction()

# Plays one seed, which must reach the code probe. `make soak` adds its counts to those of new seeds.
function(pinned_seed name probe)
  simulation_test(simulation_${name} pinned --reaches ${probe} --probes ${ARGN})
endfunction()

# A slow build plays fewer seeds.
if(CMAKE_BUILD_TYPE STREQUAL Release)
  set(seeds 100)
else()
  set(seeds 10)
endif()
math(EXPR quarter "${seeds} / 4")
math(EXPR half "${seeds} / 2")
math(EXPR double "${seeds} * 2")

# These halves stay whole, because only a run of 100 seeds checks that each kind of fault strikes.
simulation_test(simulation extended --seeds ${seeds} --seconds 40)
simulation_test(simulation_second_half "extended;long" --seed 101 --seeds ${seeds} --seconds 40)
simulation_test(simulation_few "" --seed 201 --seeds 5 --seconds 40)
# Every change of the ring with every fault of every role, once.
simulation_test(simulation_ring_matrix extended --seed 200000 --matrix 1 --seconds 60)
seed_range(three_nodes 100000 3 20 --nodes 3 --seconds 60)
# The only member of a ring runs its clients' commands in place.
seed_range(one_node 500000 5 14 --nodes 1 --seconds 20 --faults crash,pause)
# The ring begins at an earlier level. Its nodes are upgraded and rolled back, and the level rises.
seed_range(upgrade 300000 5 ${quarter} --upgrade --seconds 15)
# Random records are on a slow disk, so rounds and messages wait for them.
seed_range(cold 400000 5 ${quarter} --cold --seconds 15)
seed_range(cache 1 10 ${seeds} --cache --seconds 60)
seed_range(fields 1 10 ${seeds} --fields --seconds 20)
seed_range(documents 1 8 ${half} --documents --seconds 20)
seed_range(search 1 10 ${quarter} --search --seconds 10)
seed_range(siblings 1 8 ${half} --siblings --seconds 20)
seed_range(forced 1 10 ${seeds} --forced --seconds 20)
seed_range(layouts 1 10 ${quarter} --layouts --seconds 10)
seed_range(strict 1 20 ${double} --strict --seconds 20)
seed_range(pipelines 1 20 ${double} --pipelines --seconds 20
           --reaches programs/batched-script-names-unconfirmed-key
           --reaches strict/unlogged-reads-repeated)
seed_range(sites 1 10 ${half} --sites --seconds 20)
seed_range(leases 1 16 ${double} --leases --seconds 10)
seed_range(races 0 8 64 --races --seconds 10)
seed_range(voted_races 0 16 128 --races --no-strict --seconds 10)
# From this seed on, each fault strikes while a motion switches the reads.
seed_range(voted_races_in_motion 256 2 16 --races --no-strict --seconds 8)
# From this seed on, most races renew long strings.
seed_range(voted_races_with_renewals 1024 8 64 --races --no-strict --seconds 10
           --reaches programs/vote-renewal-restored --reaches programs/vote-renewal-lacks-parent)
seed_range(races_across 0 16 64 --races --no-strict --across --seconds 10)
seed_range(races_across_in_motion 256 2 16 --races --no-strict --across --seconds 8)
# From this seed on, the transactions use WATCH.
seed_range(races_across_with_watch 515 2 13 --races --no-strict --across --seconds 10)
seed_range(voted_races_with_two_faults 0 8 64 --races --no-strict --two-faults --seconds 20)
# The other checks hold with read leases, too.
seed_range(leased 600000 3 ${quarter} --read-lease 100 --seconds 20)
seed_range(leased_cache 600000 3 ${quarter} --read-lease 100 --cache --seconds 60)
seed_range(leased_pipelines 600000 3 ${quarter} --read-lease 100 --pipelines --seconds 20)
seed_range(leased_sites 600000 2 8 --read-lease 100 --sites --seconds 20)

# A collection's key outlives its expiry. Its home must not try to delete it for ever.
pinned_seed(outlived_expiry replica/collection-outlives-expiry
            --upgrade --seed 511003 --seconds 20 --ops-per-second 164)
# Its own node refuses a program again and again. The client must get its answer in time.
pinned_seed(refused_program programs/own-retry-at-deadline
            --upgrade --seed 1002 --seconds 20 --ops-per-second 21)
# A home returns while its stand-in has a round without a quorum. Only one of them may pop.
pinned_seed(stuck_round requests/stuck-round-goes-to-returned-home
            --upgrade --seed 1002 --seconds 20)
# A home returns, and a round with R = 1 needs a write that only another replica has.
pinned_seed(stuck_copy programs/returned-home-finds-write-with-r1
            --upgrade --seed 4000915 --seconds 20)
# The same with a higher R, while the replica that answers first lacks the write, too.
pinned_seed(stuck_write programs/returned-home-finds-write-beyond-r
            --no-runs --cold --seed 1096 --seconds 5 --ops-per-second 49)
# A home finds its copy damaged during a round. Its own answer must not count then.
pinned_seed(damage_in_a_round quorum/own-answer-lost-in-round
            --upgrade --seed 66012 --seconds 20 --ops-per-second 48)
# A read and a needless patch wait for the same version. The read must get that version.
pinned_seed(read_beside_patch links/read-beside-needless-patch
            --no-runs --cold --seed 22 --seconds 5 --ops-per-second 611
            --faults loss,delay,reorder,duplicate)
# One replica is cut off, and a write passes over the other, which only seems down.
pinned_seed(cache_passed_over cache/write-passed-over-leased-replica
            --no-runs --cache --seed 295 --seconds 60)
# A node starts just after its site has left. Its comparison must bring no deleted key back.
pinned_seed(former_site sites/write-of-former-member
            --sites --seed 10207419 --seconds 20 --ops-per-second 69)
# A relay loses a message while round trips take seconds. Its origin must still repeat it soon.
pinned_seed(slow_relay pubsub/relayed-message-overdue
            --sites --seed 88000014 --seconds 20)
# A strict database loses its home site while all other replicas copy.
pinned_seed(partial_site strict/partial-copy-wins-by-force
            --sites --seed 10220212 --seconds 20 --ops-per-second 97)
# New seeds reach these so seldom that `make soak` could miss them.
pinned_seed(replaced_mint quorum/mint-already-replaced
            --no-runs --cold --seed 22 --seconds 5 --ops-per-second 602
            --faults loss,delay,reorder,duplicate)
pinned_seed(replaced_fetch repair/fetch-replaced
            --strict --seed 11828 --seconds 20 --ops-per-second 35)
pinned_seed(dropped_slices strict/sliced-call-dropped
            --strict --seed 11828 --seconds 20 --ops-per-second 33)
pinned_seed(copied_hole strict/hole-copied
            --strict --seed 1101 --seconds 20 --ops-per-second 24)
pinned_seed(paged_remnants repair/paged-key-lacks-root
            --documents --seed 88000219 --seconds 20 --ops-per-second 10)
pinned_seed(damaged_note strict/damaged-note-rewritten --strict --seed 1 --seconds 20)
# If offers may share their dots, this seed loses the items of a filter.
pinned_seed(void_of_a_filter_refused programs/vote-void-refused --seed 96261899000352 --documents
            --seconds 20)

# Mutants are broken on purpose. A run fails if none of its seeds finds anything.
foreach(mutant ack-before-stored newest-sibling-wins sibling-lost control-forgotten
        nothing-repaired half-a-batch not-confirmed nobody-woken)
  simulation_test(simulation_finds_${mutant} extended --mutant ${mutant} --seeds 50)
endforeach()
# A minter must miss a write of the same key, which takes a dense load.
simulation_test(simulation_finds_nothing-reported extended
                --mutant nothing-reported --seed 1001 --seeds 50 --seconds 15 --ops-per-second 120)
foreach(mutant eviction-unnoted tombstone-forgotten misses-untold nothing-refilled)
  simulation_test(simulation_finds_${mutant} extended --cache --mutant ${mutant} --seeds 300)
endforeach()
simulation_test(simulation_strict_finds_ack-before-stored extended
                --strict --mutant ack-before-stored --seeds 200 --seconds 20)
simulation_test(simulation_strict_finds_lost-log-unnoticed extended
                --strict --mutant lost-log-unnoticed --seeds 50 --seconds 2)
# This mutant shows only when two sides have written the same keys.
simulation_test(simulation_finds_times-apart extended
                --mutant times-apart --faults two-way-cut --seeds 150)
set_tests_properties(simulation simulation_second_half simulation_ring_matrix
                     simulation_finds_times-apart PROPERTIES COST 1000)

add_test(NAME simulation_repeats
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/same_hash_twice $<TARGET_FILE:cartwheel-sim>)
set_tests_properties(simulation_repeats PROPERTIES LABELS simulation TIMEOUT 900 PROCESSORS 2)
add_test(NAME code_probes
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/probes_test.py $<TARGET_FILE:cartwheel-sim>)
set_tests_properties(code_probes PROPERTIES LABELS unit TIMEOUT 300)
