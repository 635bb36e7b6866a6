cmake_minimum_required(VERSION 4.4)
project(crema VERSION 0.6.0 LANGUAGES CXX DESCRIPTION "A distributed key-value store: eventual, causal and strong buckets on one ring")

# Clang is for the sanitizers and libFuzzer, and uses the standard library of GCC.
if(NOT (CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 16) AND
   NOT (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 22))
  message(FATAL_ERROR "crema needs GCC 16 or later, and found ${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION} "
    "(docs/guide/install.md). After a change of the compiler, delete ${CMAKE_BINARY_DIR}.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # There are no modules, and the scan would preprocess each file once more.
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
list(APPEND CMAKE_MODULE_PATH ${CMAKE_CURRENT_SOURCE_DIR}/cmake)

option(CREMA_FUZZ "Build the libFuzzer targets (needs clang)" OFF)
option(CREMA_CAF_FREE "Build only the libraries that do not use CAF (for ThreadSanitizer)" OFF)
option(CREMA_FAST_PATH "Build the transport \"direct\", which depends on the wire format of CAF 0.17.6" ON)
option(CREMA_PLANTED_BUGS "Build in bugs that the simulator must find (docs/internals/testing.md); never for production" OFF)
option(CREMA_SHARED_ROCKSDB "Use the shared library of RocksDB: updated with the system, and up to a tenth slower" OFF)
set(CREMA_SANITIZE "" CACHE STRING "Sanitizers, as in -fsanitize=")

include(CremaDefaults)
include(CTest)
find_package(nlohmann_json REQUIRED)
find_package(spdlog REQUIRED)
find_package(fmt REQUIRED)

# One library per folder; each links only folders below it (docs/internals/architecture.md).
add_subdirectory(base)
add_subdirectory(commands)
add_subdirectory(protocol)
add_subdirectory(config)
add_subdirectory(storage)
add_subdirectory(messages)
if(NOT CREMA_CAF_FREE)
  add_subdirectory(actors)
endif()
add_subdirectory(gateway)
if(NOT CREMA_CAF_FREE)
  add_subdirectory(apps)
  add_subdirectory(bench EXCLUDE_FROM_ALL) # scripts/bench builds its tools.
  add_subdirectory(cmake/package)
endif()
if(BUILD_TESTING)
  add_subdirectory(tests)
endif()
