# Pure decisions: no CAF, RocksDB, sockets, threads, clocks or randomness. xxhash is a function of its input.
find_package(Boost 1.81 REQUIRED)
crema_library(protocol crema_commands Boost::headers)
set_target_properties(crema_protocol PROPERTIES UNITY_BUILD_BATCH_SIZE 34)
if(CREMA_COVERAGE)
  # Counters are placed after early inlining, which would add the branches of the standard library to our lines.
  target_compile_options(crema_protocol PRIVATE --coverage -fno-early-inlining)
  target_link_options(crema_protocol INTERFACE --coverage)
endif()
