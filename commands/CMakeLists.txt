# Redis' data commands as pure functions of a keyspace.
crema_library(commands crema_base)
set_target_properties(crema_commands PROPERTIES UNITY_BUILD_BATCH_SIZE 21)
add_subdirectory(scripting)
