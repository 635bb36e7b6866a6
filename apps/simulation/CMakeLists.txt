file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
add_library(crema_simulation STATIC ${sources})
target_link_libraries(crema_simulation PUBLIC crema_actors)
crema_precompile(crema_simulation caf/all.hpp spdlog/spdlog.h PROJECT actors/node_env.hpp apps/simulation/world/world.hpp)
