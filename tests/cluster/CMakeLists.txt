# Tests with real processes (Python, standard library only): every test method is a ctest test of its own.
# These tests mostly wait, so several share a core. A class with SERIAL = True runs beside no other test.
if(TARGET crema)
  foreach(tool lose_objects count_remains)
    add_executable(${tool} ${tool}.cpp)
    target_link_libraries(${tool} PRIVATE crema_storage)
    add_dependencies(${tool} crema) # So that the target tests/cluster/all builds all that these tests run.
  endforeach()
  file(GLOB cluster_tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${cluster_tests} ${CMAKE_CURRENT_SOURCE_DIR}/run.py)
  set(run_cluster_test ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/run.py)
  execute_process(COMMAND ${run_cluster_test} --list OUTPUT_VARIABLE listed COMMAND_ERROR_IS_FATAL ANY)
  string(REGEX MATCHALL "[A-Za-z0-9_.]+;(TRUE|FALSE);[0-9]+;(TRUE|FALSE)" listed_lines "${listed}")
  list(LENGTH listed_lines length)
  set(at 0)
  while(at LESS length)
    list(SUBLIST listed_lines ${at} 4 line)
    list(GET line 0 name)
    list(GET line 1 serial)
    list(GET line 2 timeout)
    list(GET line 3 long)
    math(EXPR at "${at} + 4")
    string(REGEX REPLACE "^test_" "" short ${name})
    math(EXPR timeout "${slowness} * ${timeout}")
    add_test(NAME cluster.${short} COMMAND ${run_cluster_test} ${name})
    # COST: tests with a long timeout start first, so that none of them runs alone at the end.
    set_tests_properties(cluster.${short} PROPERTIES
      LABELS cluster COST ${timeout} TIMEOUT ${timeout} RUN_SERIAL ${serial} SKIP_RETURN_CODE 77
      ENVIRONMENT "CREMA_BINARY=$<TARGET_FILE:crema>;CREMA_SANITIZE=${CREMA_SANITIZE};CREMA_SLOWNESS=${slowness}")
    if(long)
      set_property(TEST cluster.${short} APPEND PROPERTY LABELS long)
    endif()
  endwhile()
endif()
