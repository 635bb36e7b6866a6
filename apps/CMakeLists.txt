add_subdirectory(simulation)
find_package(CLI11 REQUIRED)
find_package(CURL 7.88 REQUIRED) # Older ones sign requests to S3 wrongly.
find_library(JEMALLOC_LIBRARY jemalloc)
find_library(ZSTD_LIBRARY zstd REQUIRED)
if(NOT CREMA_SANITIZE AND NOT JEMALLOC_LIBRARY) # Sanitizers bring their own.
  message(FATAL_ERROR "jemalloc is missing (Debian: libjemalloc-dev)")
endif()

function(crema_program name)
  add_executable(${name} ${ARGN})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
  target_compile_definitions(${name} PRIVATE CREMA_VERSION="${PROJECT_VERSION}")
  target_link_libraries(${name} PRIVATE crema_config CLI11::CLI11)
  if(NOT CREMA_SANITIZE)
    target_link_libraries(${name} PRIVATE ${JEMALLOC_LIBRARY})
  endif()
endfunction()

# The files that test_apps tests are a library, so that they are compiled once.
set(unit_tested backup/moment.cpp backup/point_tiers.cpp
  import/key_parts.cpp import/log_arguments.cpp import/log_effect.cpp import/uncertainty.cpp
  serve/settings_merge.cpp transfer/collection_part.cpp transfer/disk_room.cpp transfer/interrupt.cpp)
list(TRANSFORM unit_tested PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
add_library(crema_apps STATIC ${unit_tested})
target_link_libraries(crema_apps PUBLIC crema_gateway)

file(GLOB sources CONFIGURE_DEPENDS *.cpp backup/*.cpp backup/target/*.cpp client/*.cpp cluster/*.cpp ctl/*.cpp dump/*.cpp import/*.cpp
  node/*.cpp serve/*.cpp serve/redis/*.cpp transfer/*.cpp usage/*.cpp)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/crema_sim.cpp ${unit_tested})
crema_program(crema ${sources})
target_link_libraries(crema PRIVATE crema_apps crema_actors crema_gateway CURL::libcurl ${ZSTD_LIBRARY})
crema_precompile(crema nlohmann/json.hpp PROJECT apps/client/resp_client.hpp apps/commands.hpp config/cluster_config.hpp)
# Files are grouped by the libraries that they include, so that CLI11 is compiled once.
set_target_properties(crema PROPERTIES UNITY_BUILD_MODE GROUP)
foreach(source IN LISTS sources)
  file(STRINGS ${source} defines_options REGEX "^#include <CLI/")
  if(defines_options)
    set(group options)
  elseif(source MATCHES "/backup/target/")
    set(group target)
  elseif(source MATCHES "/(backup|dump|import)/[^/]*$")
    set(group data)
  else()
    set(group nodes)
  endif()
  set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${group})
endforeach()
# `crema sim`: a program of its own, so that a first start need not compile it.
crema_program(crema-sim crema_sim.cpp)
target_link_libraries(crema-sim PRIVATE crema_simulation)
# For scripts/coverage. Object files precede libraries, so the counted code replaces crema_protocol.
crema_program(crema-sim-counted EXCLUDE_FROM_ALL crema_sim.cpp)
target_link_libraries(crema-sim-counted PRIVATE crema_protocol_counted crema_simulation)
