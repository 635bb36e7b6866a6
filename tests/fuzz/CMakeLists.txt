# libFuzzer targets, one per file: ./NAME_fuzz -max_total_time=60 tests/fuzz/corpus/NAME (preset "fuzz", clang).
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_fuzz.cpp)
foreach(source IN LISTS sources)
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE crema_gateway crema_scripting crema_config crema_protocol)
  # The sanitizers themselves come with CREMA_SANITIZE, for the libraries as well.
  target_compile_options(${name} PRIVATE -fsanitize=fuzzer)
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  # Every run of the tests replays the seeds.
  string(REPLACE "_fuzz" "" target ${name})
  file(GLOB seeds CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${target}/*)
  if(seeds)
    add_test(NAME fuzz.${target}_seeds COMMAND ${name} ${seeds})
  endif()
endforeach()
