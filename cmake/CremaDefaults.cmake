# What every target of the project shares: ccache, warnings as errors, sanitizers, and crema_library().

# ccache is used where it is installed, unless -DCREMA_CCACHE=OFF is given.
find_program(CREMA_CCACHE ccache)
if(CREMA_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  string(REPLACE GNU gcc compiler_type ${CMAKE_CXX_COMPILER_ID})
  string(TOLOWER ${compiler_type} compiler_type)
  # pch_defines, time_macros: without them ccache refuses every file that uses a precompiled header.
  # CCACHE_DEPEND: a cache miss does not cost an extra run of the preprocessor.
  # CCACHE_BASEDIR, and relative paths in unity files: all checkouts share the cache.
  # CCACHE_COMPILERTYPE: ccache does not recognise "c++" as GCC, and would tie precompiled headers to the times of files.
  set(CMAKE_UNITY_BUILD_RELOCATABLE ON)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env CCACHE_DEPEND=1 CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}
    CCACHE_COMPILERTYPE=${compiler_type}
    CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime ${CREMA_CCACHE})
endif()
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
include(StandardLibrary)
find_package(Threads REQUIRED)

# Release keeps assertions: a broken invariant must stop a storage node, not corrupt it.
string(REPLACE "-DNDEBUG" "" CMAKE_CXX_FLAGS_RELEASE "${CMAKE_CXX_FLAGS_RELEASE}")
# -O1 with what requests gain from takes a fifth less time to compile than -O2, and one to three percent more CPU.
string(REPLACE "-O3" "-O1 -finline-small-functions -findirect-inlining -foptimize-sibling-calls -fstrict-aliasing -freorder-functions"
  CMAKE_CXX_FLAGS_RELEASE "${CMAKE_CXX_FLAGS_RELEASE}")

add_library(crema_options INTERFACE)
target_include_directories(crema_options INTERFACE ${PROJECT_SOURCE_DIR})
target_compile_options(crema_options INTERFACE -Wall -Wextra -Wpedantic -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 17)
  target_compile_options(crema_options INTERFACE -Werror) # The warnings of a newer compiler must not stop a build.
endif()
target_link_libraries(crema_options INTERFACE Threads::Threads)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # A precompiled header must not change with the debug prefix; GCC otherwise cannot be cached.
  target_compile_options(crema_options INTERFACE -fpch-preprocess)
  # Files that are compiled together see each other's names. All presets use the same rule, so that CI checks it for all.
  target_compile_options(crema_options INTERFACE -Wno-shadow -Wshadow=local)
endif()
include(CompilerMemory)
if(CMAKE_UNITY_BUILD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  target_compile_options(crema_options INTERFACE -Wno-subobject-linkage)
endif()
if(CREMA_FAST_PATH)
  target_compile_definitions(crema_options INTERFACE CREMA_FAST_PATH)
endif()
if(CREMA_PLANTED_BUGS)
  target_compile_definitions(crema_options INTERFACE CREMA_PLANTED_BUGS)
endif()
if(CREMA_FUZZ) # Without it libFuzzer would see no coverage in the libraries.
  target_compile_options(crema_options INTERFACE -fsanitize=fuzzer-no-link)
endif()
if(CREMA_SANITIZE)
  # Reports end the program. Null references may be recoverable, else scripts/sanitizers/ubsan.supp has no effect on CAF's own.
  target_compile_options(crema_options INTERFACE -fsanitize=${CREMA_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all -fsanitize-recover=null)
  # The sanitizers' checks give GCC false warnings of this kind.
  target_compile_options(crema_options INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  target_link_options(crema_options INTERFACE -fsanitize=${CREMA_SANITIZE})
endif()

# crema_library(NAME below...): the library of this folder from all its .cpp files, linked against the folders below it.
function(crema_library name)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
  list(FILTER sources EXCLUDE REGEX "/${name}/(scripting|link/fast_path)/[^/]*$") # Lua and the fast path are added separately.
  if(sources)
    add_library(crema_${name} STATIC ${sources})
    target_link_libraries(crema_${name} PUBLIC crema_options)
    # Nobody replaces its functions when the program is loaded, so they may be inlined.
    target_compile_options(crema_${name} PRIVATE -fno-semantic-interposition -fno-plt)
  else()
    add_library(crema_${name} INTERFACE)
    target_link_libraries(crema_${name} INTERFACE crema_options)
  endif()
  foreach(below IN LISTS ARGN)
    if(sources)
      target_link_libraries(crema_${name} PUBLIC ${below})
    else()
      target_link_libraries(crema_${name} INTERFACE ${below})
    endif()
  endforeach()
endfunction()

# crema_units(TARGET COUNT): a unity build compiles the target in COUNT units with equally many files. Each unit instantiates the
# common templates again, so COUNT is as low as the memory of a job allows (scripts/build).
function(crema_units target count)
  get_target_property(sources ${target} SOURCES)
  list(LENGTH sources files)
  math(EXPR files_per_unit "(${files} + ${count} - 1) / ${count}")
  set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE ${files_per_unit})
endfunction()

# crema_precompile(TARGET [header...] [PROJECT header...]): what most files of a target include is read once. Headers of
# the project only where files are compiled together: a change of one compiles the whole target. Without PROJECT, a unity build
# precompiles nothing: for few units or small headers, that costs more than it saves.
function(crema_precompile target)
  cmake_parse_arguments(PARSE_ARGV 1 of "" "" "PROJECT")
  if(NOT CMAKE_UNITY_BUILD)
    set(of_PROJECT "")
  elseif(NOT of_PROJECT)
    target_compile_options(${target} PRIVATE "SHELL:-include config/fmt_once.hpp")
    return()
  endif()
  list(APPEND of_UNPARSED_ARGUMENTS config/fmt_once.hpp)
  list(TRANSFORM of_UNPARSED_ARGUMENTS REPLACE "(.+)" "<\\1>")
  list(TRANSFORM of_PROJECT REPLACE "(.+)" "<\\1>")
  target_precompile_headers(${target} PRIVATE ${of_UNPARSED_ARGUMENTS} ${of_PROJECT})
endfunction()
