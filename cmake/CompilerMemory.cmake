# GCC spends a tenth of its time collecting garbage. With about 4 GB of memory for each core, it waits until its heap has 2 GB.
# The generated code is the same. CREMA_JOB_MB tells scripts/build how much memory the largest units need.
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
cmake_host_system_information(RESULT memory_mb QUERY TOTAL_PHYSICAL_MEMORY)
math(EXPR memory "${memory_mb} << 20")
foreach(limit_file /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes) # A container may have less.
  if(EXISTS ${limit_file})
    file(STRINGS ${limit_file} limit)
    if(limit LESS memory)
      set(memory ${limit})
    endif()
  endif()
endforeach()
math(EXPR mb_per_core "(${memory} >> 20) / ${cores}")

set(CREMA_JOB_MB 1600 CACHE INTERNAL "")
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND mb_per_core GREATER 3500)
  target_compile_options(crema_options INTERFACE --param=ggc-min-heapsize=1000000)
  set(CREMA_JOB_MB 2600 CACHE INTERNAL "")
endif()
