# The C++ library of GCC 16, for a system whose own is older. CREMA_RUNTIME lists the files that must then accompany the program.
set(gcc ${CMAKE_CXX_COMPILER})
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang") # It would take the library of the system's GCC.
  set(gcc g++)
  execute_process(COMMAND ${gcc} -print-libgcc-file-name OUTPUT_VARIABLE libgcc COMMAND_ERROR_IS_FATAL ANY)
  cmake_path(GET libgcc PARENT_PATH gcc_folder)
  add_compile_options(--gcc-install-dir=${gcc_folder})
  add_link_options(--gcc-install-dir=${gcc_folder})
endif()

set(CREMA_RUNTIME "")
execute_process(COMMAND ${gcc} -print-file-name=libstdc++.so.6 OUTPUT_VARIABLE library OUTPUT_STRIP_TRAILING_WHITESPACE
  COMMAND_ERROR_IS_FATAL ANY)
file(REAL_PATH ${library} library)
cmake_path(GET library PARENT_PATH runtime_folder)
if(NOT runtime_folder MATCHES "^(/usr)?/lib(64|/[^/]+-linux-gnu)?$")
  list(APPEND CMAKE_BUILD_RPATH ${runtime_folder})
  set(CREMA_RUNTIME ${runtime_folder}/libstdc++.so.6 ${runtime_folder}/libgcc_s.so.1)
endif()
