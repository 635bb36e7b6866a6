# One test program per folder; names and folders mirror the tree. Every test is registered with ctest by its own name.
find_package(GTest REQUIRED)
find_package(rapidcheck REQUIRED)
include(GoogleTest)

# Under sanitizers everything takes longer: all limits of time are multiplied, and fewer seeds are simulated.
set(slowness 1)
set(fixed_seeds 1..100)
set(random_seeds 80)
set(unit_test_timeout 300)
if(CREMA_SANITIZE)
  set(slowness 3)
  set(fixed_seeds 1..10)
  set(random_seeds 10)
  set(unit_test_timeout 3600) # What only computes takes 10 to 30 times as long.
endif()
math(EXPR simulation_timeout "1800 * ${slowness}")

set(often_included_in_protocol protocol/data/object.hpp)
set(often_included_in_storage storage/rocksdb_store.hpp)
set(often_included_in_gateway tests/gateway/dialogue.hpp)
set(often_included_in_actors actors/node_env.hpp actors/interfaces.hpp)

function(crema_tests folder)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*.cpp)
  if(sources)
    if(CREMA_PLANTED_BUGS)
      list(APPEND sources ${CMAKE_CURRENT_SOURCE_DIR}/support/plant_from_environment.cpp)
    endif()
    add_executable(test_${folder} ${sources})
    target_link_libraries(test_${folder} PRIVATE ${ARGN} GTest::gtest GTest::gtest_main rapidcheck)
    if(folder MATCHES "protocol|storage|gateway|actors") # Their files use the same names.
      set_target_properties(test_${folder} PROPERTIES UNITY_BUILD OFF)
      crema_precompile(test_${folder} gtest/gtest.h PROJECT ${often_included_in_${folder}})
    endif()
    target_compile_definitions(test_${folder} PRIVATE CREMA_SOURCE_DIR="${PROJECT_SOURCE_DIR}" CREMA_BINARY_DIR="${CMAKE_BINARY_DIR}")
    gtest_discover_tests(test_${folder} DISCOVERY_TIMEOUT 120 PROPERTIES TIMEOUT ${unit_test_timeout} LABELS ${folder})
  endif()
endfunction()

crema_tests(protocol crema_protocol)
crema_tests(config crema_config)
crema_tests(storage crema_storage)
crema_tests(gateway crema_gateway)
if(NOT CREMA_CAF_FREE)
  crema_tests(actors crema_actors)
  crema_tests(simulation crema_simulation)
  if(TARGET crema) # The default mix; each of them found something once, or might again.
    add_test(NAME simulation.fixed_seeds COMMAND crema sim --seeds ${fixed_seeds} --quiet)
    add_test(NAME simulation.random_seeds
      COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/simulation/random_seeds $<TARGET_FILE:crema> ${random_seeds})
    add_test(NAME simulation.same_trace COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/simulation/same_trace $<TARGET_FILE:crema>)
    add_test(NAME simulation.refused COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/simulation/refused $<TARGET_FILE:crema>)
    set_tests_properties(simulation.fixed_seeds simulation.random_seeds PROPERTIES LABELS simulation
      TIMEOUT ${simulation_timeout})
  endif()
endif()

find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME layers.no_include_points_up COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/layers/check_layers.py ${PROJECT_SOURCE_DIR})
add_test(NAME layers.the_check_finds_a_forbidden_include COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/layers/check_layers.py --self-test)
add_test(NAME docs.pages_are_readable_and_links_lead_somewhere COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/docs/check_docs.py ${PROJECT_SOURCE_DIR})
add_test(NAME docs.have_every_error_that_a_client_gets COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/docs/check_errors.py ${PROJECT_SOURCE_DIR})
add_test(NAME docs.the_check_finds_mistakes COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/docs/check_docs.py --self-test)
if(TARGET crema)
  add_test(NAME package.install COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/package/test_install.py)
  set_tests_properties(package.install PROPERTIES TIMEOUT ${unit_test_timeout}
    ENVIRONMENT "CREMA_BUILD=${CMAKE_BINARY_DIR};CREMA_CMAKE=${CMAKE_COMMAND}")
endif()
if(NOT CREMA_SANITIZE AND NOT CREMA_PLANTED_BUGS)
  add_test(NAME lint.new_code COMMAND ${PROJECT_SOURCE_DIR}/scripts/lint)
  set_tests_properties(lint.new_code PROPERTIES TIMEOUT 3000 COST 1000 PROCESSORS 2 SKIP_RETURN_CODE 77)
  foreach(preset asan tsan) # They are built seldom.
    add_test(NAME build.preset_${preset}_configures WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
      COMMAND ${CMAKE_COMMAND} --preset ${preset} -B ${CMAKE_BINARY_DIR}/configured/${preset})
  endforeach()
endif()

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/cluster/CMakeLists.txt)
  add_subdirectory(cluster)
endif()
if(CREMA_FUZZ)
  add_subdirectory(fuzz)
endif()
