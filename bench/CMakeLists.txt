find_package(CLI11 REQUIRED)

add_executable(checked_load checked_load.cpp) # Of scripts/bench --topology.
target_link_libraries(checked_load PRIVATE nlohmann_json::nlohmann_json)
add_executable(steady_load steady_load.cpp)
target_link_libraries(steady_load PRIVATE nlohmann_json::nlohmann_json CLI11::CLI11)
