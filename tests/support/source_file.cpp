#include "tests/support/source_file.hpp"

std::string crema::source_file(const std::string& path) { return CREMA_SOURCE_DIR "/" + path; }
