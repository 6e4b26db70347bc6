# The target portable_programs links the objects of this build a second time, with static
# libraries, into portable/ of the build directory. scripts/make-portable packs them.
# It takes the objects from the lists server_objects and ctl_objects.

add_library(portable_parts OBJECT EXCLUDE_FROM_ALL
            deploy/portable/any_host.cc deploy/portable/fmt_and_spdlog.cc)
target_link_libraries(portable_parts PRIVATE spdlog::spdlog OpenSSL::Crypto)
target_compile_options(portable_parts PRIVATE -fexceptions)
set_target_properties(portable_parts PROPERTIES UNITY_BUILD OFF)

# Appends the static libraries of these names to a list. A|B means either of the two.
function(find_archives list)
  foreach(name ${ARGN})
    string(REPLACE "|" ".a;lib" files lib${name}.a)
    string(MAKE_C_IDENTIFIER ARCHIVE_${name} archive)
    find_library(${archive} NAMES ${files})
    list(APPEND ${list} ${${archive}})
    if(NOT ${archive})
      list(GET files 0 file)
      set(portable_obstacle "${file} is missing. Install its package, or build on Debian 12 or 13."
          PARENT_SCOPE)
    endif()
  endforeach()
  set(${list} ${${list}} PARENT_SCOPE)
endfunction()

# Each distribution builds OpenSSL with other libraries.
pkg_check_modules(CRYPTO QUIET libcrypto)
string(REGEX REPLACE ":lib([^;]+)\\.a" "\\1" crypto_needs "${CRYPTO_STATIC_LIBRARIES}")
find_archives(common_archives "uv|uv_a" ssl crypto ${crypto_needs} xxhash lz4 zstd absl_base)
# cjson and bitop are C. Lua's C++ build gives its functions C names, so it serves them too.
find_archives(server_archives "jemalloc_pic|jemalloc" lmdb lua5.1-c++ lua5.1-cjson lua5.1-bitop
              http_parser pcre2-8 stemmer utf8proc)
if(SANITIZE)
  set(portable_obstacle "sanitizers need shared libraries. Use a build directory without them.")
endif()
if(portable_obstacle)
  add_custom_target(portable_programs
    COMMAND ${CMAKE_COMMAND} -E echo "make portable: ${portable_obstacle}"
    COMMAND ${CMAKE_COMMAND} -E false VERBATIM)
  return()
endif()

# Abseil's parts change with its version. The linker takes only what the program uses.
cmake_path(GET ARCHIVE_absl_base PARENT_PATH abseil_folder)
file(GLOB abseil_archives ${abseil_folder}/libabsl_*.a)

# A C++ library that was built for an old glibc names these weakly. A static link would leave them
# out, and the first call would crash.
set(thread_calls __pthread_key_create sched_yield)
foreach(call cond_broadcast cond_destroy cond_signal cond_wait create detach getspecific join
        key_create key_delete mutex_lock mutex_unlock once rwlock_rdlock rwlock_unlock rwlock_wrlock
        setspecific)
  list(APPEND thread_calls pthread_${call})
endforeach()
list(TRANSFORM thread_calls PREPEND LINKER:--undefined=)

# The further arguments are archives that only this program needs.
function(portable_program name objects)
  set(target portable_${name})
  set(folder ${CMAKE_BINARY_DIR}/portable)
  add_executable(${target} EXCLUDE_FROM_ALL ${objects} $<TARGET_OBJECTS:portable_parts>)
  target_link_libraries(${target} PRIVATE -Wl,--start-group ${ARGN} ${common_archives}
                        ${abseil_archives} -Wl,--end-group Threads::Threads)
  get_target_property(options ${target} LINK_OPTIONS)
  list(FILTER options EXCLUDE REGEX "-pie")
  list(APPEND options ${thread_calls})
  # The map tells scripts/make-portable whose licences the tarball needs.
  list(APPEND options -static-pie LINKER:-Map=${folder}/${name}.map)
  set_target_properties(${target} PROPERTIES OUTPUT_NAME ${name} RUNTIME_OUTPUT_DIRECTORY ${folder}
                        LINKER_LANGUAGE CXX LINK_OPTIONS "${options}")
  add_dependencies(portable_programs ${target})
endfunction()

add_custom_target(portable_programs)
portable_program(cartwheel "${server_objects}" ${server_archives})
target_sources(portable_cartwheel PRIVATE deploy/portable/json_grammar.cc)
target_link_options(portable_cartwheel PRIVATE $<TARGET_PROPERTY:storage,INTERFACE_LINK_OPTIONS>)
portable_program(cartwheelctl "${ctl_objects}")
if(TESTS AND CMAKE_BUILD_TYPE STREQUAL Release)
  add_dependencies(process_programs portable_programs)  # otherwise their test skips
endif()
