# One test program per folder; names and folders mirror the tree. Every test is registered with ctest by its own name.
find_package(GTest REQUIRED)
find_package(rapidcheck REQUIRED)
include(GoogleTest)

set(Python3_ROOT_DIR /usr) # The interpreter that has the packages of scripts/deps.
find_package(Python3 REQUIRED COMPONENTS Interpreter)

# Under sanitizers everything takes longer: all limits of time are multiplied, and fewer seeds are simulated.
set(slowness 1)
set(unit_test_timeout 300)
if(CREMA_SANITIZE)
  set(slowness 3)
  set(unit_test_timeout 3600) # What only computes takes 10 to 30 times as long.
endif()
math(EXPR simulation_timeout "1800 * ${slowness}")

set(often_included_in_protocol protocol/data/object.hpp)
set(often_included_in_storage storage/rocksdb_store.hpp)
set(often_included_in_gateway tests/gateway/dialogue.hpp)
set(often_included_in_actors actors/node_env.hpp actors/interfaces.hpp)

# crema_long_test(FOLDER TEST [VARIABLE=VALUE]): only `scripts/check long` runs this unit test in full. With a variable,
# scripts/test runs a shorter form of it. Call it before crema_tests(FOLDER).
function(crema_long_test folder test)
  set(long_in_${folder} "${long_in_${folder}}:${test}" PARENT_SCOPE)
  set(properties TIMEOUT ${unit_test_timeout} FAIL_REGULAR_EXPRESSION "Running 0 tests")
  add_test(NAME ${test} COMMAND test_${folder} --gtest_filter=${test})
  set_tests_properties(${test} PROPERTIES ${properties} LABELS "${folder};long")
  if(ARGN)
    add_test(NAME ${test}.short COMMAND test_${folder} --gtest_filter=${test})
    set_tests_properties(${test}.short PROPERTIES ${properties} LABELS ${folder} ENVIRONMENT ${ARGN} COST 10)
  endif()
endfunction()

# crema_tests(FOLDER library...): the program test_FOLDER.
# Files are compiled in groups, so a file keeps its helpers in a namespace that is named after it.
function(crema_tests folder)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*.cpp)
  if(NOT CREMA_FAST_PATH)
    list(FILTER sources EXCLUDE REGEX /fast_path/)
  endif()
  if(sources)
    if(CREMA_PLANTED_BUGS)
      list(APPEND sources ${CMAKE_CURRENT_SOURCE_DIR}/support/plant_from_environment.cpp)
    endif()
    add_executable(test_${folder} ${sources})
    target_link_libraries(test_${folder} PRIVATE ${ARGN} GTest::gtest GTest::gtest_main rapidcheck)
    if(folder MATCHES "protocol|storage|gateway|actors")
      crema_precompile(test_${folder} gtest/gtest.h PROJECT ${often_included_in_${folder}})
    endif()
    if(folder MATCHES "config|gateway|actors|apps" AND NOT CREMA_SANITIZE) # They take far longer to compile than to run.
      target_compile_options(test_${folder} PRIVATE -O0)
    endif()
    target_compile_definitions(test_${folder} PRIVATE CREMA_SOURCE_DIR="${PROJECT_SOURCE_DIR}" CREMA_BINARY_DIR="${CMAKE_BINARY_DIR}")
    gtest_discover_tests(test_${folder} DISCOVERY_TIMEOUT 120 TEST_FILTER "*-${long_in_${folder}}"
      PROPERTIES TIMEOUT ${unit_test_timeout} LABELS ${folder})
  endif()
endfunction()

crema_long_test(protocol StrongPartition.LosesNothingAndNeverGoesBack CREMA_SEEDS=200)
crema_tests(commands crema_scripting crema_protocol fmt::fmt)
crema_tests(protocol crema_protocol crema_scripting)
crema_tests(config crema_config)
crema_long_test(storage RunMemtable.AnswersAsASkipListDoes RC_PARAMS=max_success=20)
crema_tests(storage crema_storage)
crema_tests(gateway crema_gateway)
if(NOT CREMA_CAF_FREE)
  crema_tests(actors crema_actors)
  crema_tests(apps crema_apps)
  crema_long_test(simulation Simulation.EveryKindOfFaultAloneDoesNoHarm)
  crema_long_test(simulation Simulation.ACalmHourLeavesNothingBehind)
  crema_tests(simulation crema_simulation)
  if(TARGET crema) # The default mix; each of them found something once, or might again.
    set(seeds_properties TIMEOUT ${simulation_timeout} COST 1000)
    add_test(NAME simulation.fixed_seeds COMMAND crema sim --seeds 1..10 --quiet)
    add_test(NAME simulation.random_seeds
      COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/simulation/random_seeds $<TARGET_FILE:crema> 10)
    set_tests_properties(simulation.fixed_seeds simulation.random_seeds PROPERTIES ${seeds_properties} LABELS seeds)
    if(NOT CREMA_SANITIZE)
      add_test(NAME simulation.more_fixed_seeds COMMAND crema sim --seeds 11..100 --jobs 2 --quiet)
      set_tests_properties(simulation.more_fixed_seeds PROPERTIES ${seeds_properties} LABELS "seeds;long")
    endif()
    add_test(NAME simulation.same_trace COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/simulation/same_trace $<TARGET_FILE:crema>)
    add_test(NAME simulation.refused COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/simulation/refused $<TARGET_FILE:crema>)
  endif()
endif()

add_test(NAME layers.no_include_points_up COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/layers/check_layers.py ${PROJECT_SOURCE_DIR})
add_test(NAME layers.the_check_finds_a_forbidden_include COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/layers/check_layers.py --self-test)
add_test(NAME spec.causal_rules_hold_and_each_is_needed COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/protocol/spec/causal.py)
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
  set_tests_properties(lint.new_code PROPERTIES LABELS lint TIMEOUT 3000 COST 2000 RUN_SERIAL TRUE SKIP_RETURN_CODE 77)
  foreach(script coverage lint manual quick)
    add_test(NAME scripts.${script} COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/scripts/test_${script}.py)
    set_tests_properties(scripts.${script} PROPERTIES TIMEOUT ${unit_test_timeout} COST 100)
  endforeach()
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
