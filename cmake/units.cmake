# How files become units of the compiler, and layers become libraries (docs/internals/build.md).

# Includes and templates take most of the compile time, so the build compiles many files as one
# unit. -DCMAKE_UNITY_BUILD=OFF compiles each file by itself.
set(CMAKE_UNITY_BUILD ON CACHE BOOL "compile several files as one")
if(CMAKE_UNITY_BUILD)
  # clang would warn of names that only meet in such a unit.
  add_compile_options($<$<CXX_COMPILER_ID:Clang>:-Wno-shadow>)
endif()

# A target's kind gives it compiler options, and the libraries' headers precompiled with them.
# Kinds that differ only in their optimisation can share those: HEADERS_OF names the other kind.
# Without units nothing is precompiled, so that each file must include the headers that it needs.
function(define_kind kind)
  cmake_parse_arguments(PARSE_ARGV 1 "" "" "HEADERS_OF" "OPTIONS;HEADERS;LINKS")
  set(${kind}_options "${_OPTIONS}" PARENT_SCOPE)
  if(_HEADERS_OF)
    set(${kind}_headers ${_HEADERS_OF}_headers PARENT_SCOPE)
    return()
  endif()
  set(${kind}_headers ${kind}_headers PARENT_SCOPE)
  file(CONFIGURE OUTPUT ${kind}_headers.cc CONTENT "")
  add_library(${kind}_headers OBJECT ${CMAKE_CURRENT_BINARY_DIR}/${kind}_headers.cc)
  target_link_libraries(${kind}_headers PRIVATE fmt::fmt ${_LINKS})
  target_compile_options(${kind}_headers PRIVATE ${_OPTIONS})
  target_precompile_headers(${kind}_headers PRIVATE
    <algorithm> <array> <charconv> <chrono> <condition_variable> <deque> <expected> <filesystem>
    <functional> <map> <memory> <optional> <set> <span> <string> <thread> <variant> <vector>
    <absl/container/btree_map.h> <absl/container/btree_set.h> <absl/container/flat_hash_map.h>
    <absl/container/flat_hash_set.h> <absl/container/inlined_vector.h>
    <absl/functional/function_ref.h> <fmt/format.h> <fmt/ranges.h> ${_HEADERS})
endfunction()

# The further arguments are targets.
function(compile_as kind)
  foreach(target ${ARGN})
    target_compile_options(${target} PRIVATE ${${kind}_options})
    if($CACHE{CMAKE_UNITY_BUILD})
      target_precompile_headers(${target} REUSE_FROM ${${kind}_headers})
    endif()
  endforeach()
endfunction()

# Puts the sources at these paths, files or folders, into one unit. A later call takes them from an
# earlier one.
function(unit name kind)
  foreach(path ${ARGN})
    if(IS_DIRECTORY ${CMAKE_SOURCE_DIR}/${path})
      file(GLOB_RECURSE sources ${path}/*.cc)
    elseif(EXISTS ${CMAKE_SOURCE_DIR}/${path})
      set(sources ${path})
    else()
      message(FATAL_ERROR "The unit ${name} names ${path}, which does not exist.")
    endif()
    set_source_files_properties(${sources} PROPERTIES UNITY_GROUP ${name} KIND ${kind})
  endforeach()
endfunction()

# Each layer is one static library, so a dependency on a higher layer does not link. The folder a/b
# makes the library a_b, which links the further arguments. Its objects of one kind are the target
# a_b_KIND.
function(layer folder)
  string(REPLACE / _ name ${folder})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR} ${folder}/*.cc)
  # These have targets of their own.
  list(FILTER sources EXCLUDE REGEX "^${folder}/conversion/|/(main|json/text/grammar)\\.cc$")
  add_library(${name} STATIC)
  target_link_libraries(${name} PUBLIC ${ARGN})
  foreach(source ${sources})
    get_source_file_property(kind ${source} KIND)
    if(NOT TARGET ${name}_${kind})
      add_library(${name}_${kind} OBJECT)
      set_target_properties(${name}_${kind} PROPERTIES UNITY_BUILD_MODE GROUP)
      target_link_libraries(${name}_${kind} PRIVATE ${ARGN})
      compile_as(${kind} ${name}_${kind})
    endif()
    target_sources(${name}_${kind} PRIVATE ${source})
  endforeach()
  objects_of(objects ${name})
  target_sources(${name} PRIVATE ${objects})
endfunction()

# Lists the objects of these layers. Of the copies of a template or an inline function, the linker
# keeps the first. So cold objects come last.
function(objects_of list)
  set(objects "")
  foreach(kind hot unwinding cold)
    foreach(name ${ARGN})
      if(TARGET ${name}_${kind})
        list(APPEND objects $<TARGET_OBJECTS:${name}_${kind}>)
      endif()
    endforeach()
  endforeach()
  set(${list} ${objects} PARENT_SCOPE)
endfunction()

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
