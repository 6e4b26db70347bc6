# Benchmarks are programs, never timed tests. Each *_bench.cc is one micro benchmark (Google
# Benchmark). bench/run_bench drives servers with the load generator.
# The programs are small, so each file is compiled by itself.
set(CMAKE_UNITY_BUILD OFF)

# `make test` installs neither Google Benchmark nor libfuse, and builds no program that needs them.
find_package(benchmark QUIET)
if(benchmark_FOUND)
  file(GLOB bench_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_bench.cc)
endif()
foreach(source ${bench_sources})
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  # The linker takes from these libraries only the parts that the benchmark uses.
  target_link_libraries(${name} cluster benchmark::benchmark)
  compile_as(hot ${name})
endforeach()

add_executable(load_generator load_generator.cc load_options.cc client_socket.cc slot_map.cc)
target_link_libraries(load_generator protocol)
# Producers and consumers of one queue, for bench/run_queues.
add_executable(queue_load queue_load.cc load_options.cc client_socket.cc)
target_link_libraries(queue_load protocol)

# The ring laboratory. docs/internals/ring-lab.md shows its results.
add_executable(ring_lab ring_lab.cc ring_lab_efficiency.cc ring_lab_movement.cc ring_lab_gossip.cc
                        ring_lab_times.cc)
target_link_libraries(ring_lab cluster)
# One search index without a server (docs/internals/search-index.md).
add_executable(search_lab search_lab.cc)
target_link_libraries(search_lab search)
if(NOT SANITIZE)
  target_link_libraries(search_lab PkgConfig::JEMALLOC)
endif()
compile_as(hot load_generator queue_load ring_lab search_lab)

# A file system with slow reads, for bench/run_cold.
pkg_check_modules(FUSE QUIET IMPORTED_TARGET fuse3)
if(FUSE_FOUND)
  add_executable(slow_disk slow_disk.cc)
  target_link_libraries(slow_disk PkgConfig::FUSE Threads::Threads)
endif()

# bench/instructions preloads this. Only that script needs valgrind and its header.
add_library(lockstep SHARED EXCLUDE_FROM_ALL lockstep.cc)
