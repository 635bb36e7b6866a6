# Boost 1.81 is header-only for Asio and Beast.
find_package(Boost 1.81 REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(prometheus-cpp REQUIRED COMPONENTS core)
crema_library(gateway crema_protocol crema_config Boost::headers spdlog::spdlog fmt::fmt nlohmann_json::nlohmann_json prometheus-cpp::core OpenSSL::SSL crypt)
crema_units(crema_gateway 3)
# Sets <variable> to the contents of the files, one after the other.
function(crema_read variable)
  set(all "")
  foreach(file IN LISTS ARGN)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
    file(READ ${file} text)
    string(APPEND all "${text}")
  endforeach()
  set(${variable} "${all}" PARENT_SCOPE)
endfunction()
# Compiles the text into the binary as <name>_text, which http/<name>.hpp declares.
function(crema_embed name text)
  set(source ${CMAKE_CURRENT_BINARY_DIR}/${name}_text.cpp)
  file(CONFIGURE OUTPUT ${source} @ONLY CONTENT [[
#include "gateway/http/@name@.hpp"

const std::string_view crema::gateway::http::@name@_text = R"embedded(@text@)embedded";
]])
  target_sources(crema_gateway PRIVATE ${source})
  # Compiled alone, so that a change to the file rebuilds in a second.
  set_source_files_properties(${source} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
endfunction()
set(page_scripts common health members graphs ring requests buckets replicas value main)
list(TRANSFORM page_scripts REPLACE .+ http/page/\\0.js)
crema_read(page http/page/page.html)
crema_read(style http/page/style.css)
crema_read(script ${page_scripts})
string(REPLACE STYLE "${style}" page "${page}")
string(REPLACE SCRIPT "${script}" page "${page}")
crema_embed(web_page "${page}")
crema_read(openapi http/openapi.json)
crema_embed(openapi "${openapi}")
crema_precompile(crema_gateway boost/asio/ip/tcp.hpp nlohmann/json.hpp spdlog/spdlog.h
  PROJECT gateway/dispatch/requester.hpp)
if(CREMA_SANITIZE MATCHES thread AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # ThreadSanitizer does not see Asio's fences; its locks, which order the same things, it does.
  target_compile_options(crema_gateway PUBLIC -Wno-tsan)
endif()
