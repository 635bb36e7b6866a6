# Boost 1.81 is header-only for Asio and Beast.
find_package(Boost 1.81 REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(prometheus-cpp REQUIRED COMPONENTS core)
crema_library(gateway crema_protocol crema_config Boost::headers spdlog::spdlog fmt::fmt nlohmann_json::nlohmann_json prometheus-cpp::core OpenSSL::SSL crypt)
# The page at / is part of the binary.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS http/page.html)
file(READ http/page.html page)
file(CONFIGURE OUTPUT web_page_text.cpp @ONLY CONTENT [[
#include "gateway/http/web_page.hpp"

const std::string_view crema::gateway::http::web_page_text = R"page(@page@)page";
]])
target_sources(crema_gateway PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/web_page_text.cpp)
# Alone, so that a changed page is there in a second.
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/web_page_text.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON
  SKIP_PRECOMPILE_HEADERS ON)
crema_precompile(crema_gateway boost/asio/ip/tcp.hpp nlohmann/json.hpp spdlog/spdlog.h
  PROJECT gateway/dispatch/requester.hpp)
if(CREMA_SANITIZE MATCHES thread AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # ThreadSanitizer does not see Asio's fences; its locks, which order the same things, it does.
  target_compile_options(crema_gateway PUBLIC -Wno-tsan)
endif()
