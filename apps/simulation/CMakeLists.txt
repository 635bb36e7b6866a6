file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
add_library(crema_simulation STATIC ${sources})
target_link_libraries(crema_simulation PUBLIC crema_actors)
target_compile_options(crema_simulation PRIVATE -fno-semantic-interposition -fno-plt) # As in crema_library.
crema_precompile(crema_simulation caf/all.hpp spdlog/spdlog.h)
crema_units(crema_simulation 2)
