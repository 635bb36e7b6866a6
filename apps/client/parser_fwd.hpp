// Declares CLI11's parser for headers. <CLI/CLI.hpp> adds seconds to each unit that includes it, so only the .cpp files
// that define options do, and they are compiled together (apps/CMakeLists.txt).
#pragma once

namespace CLI { // NOLINT(readability-identifier-naming): the library's name.
class App;      // NOLINT(readability-identifier-naming)
class Option;   // NOLINT(readability-identifier-naming)
} // namespace CLI
