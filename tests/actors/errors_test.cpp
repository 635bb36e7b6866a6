#include "actors/errors.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace crema::errors_test {
namespace {

TEST(Errors, ATextSaysItAllAndItsCodeIsNotNamed) {
  EXPECT_EQ(text_of(make_errc(errc::not_owner, "n4 was removed")), "n4 was removed");
  EXPECT_EQ(text_of(make_no_member(errc::removed, "n4 was removed", 7)), "n4 was removed");
  EXPECT_EQ(text_of(caf::make_error(caf::sec::runtime_error, "disk full")), "disk full");
}

TEST(Errors, WithoutATextTheyAreWordsAndNoNames) {
  std::vector<caf::error> all;
  for (uint8_t code = 0; code < 30; ++code) {
    all.push_back(make_errc(static_cast<errc>(code), ""));
    all.push_back(caf::make_error(static_cast<caf::sec>(code)));
  }
  for (auto why : {caf::exit_reason::user_shutdown, caf::exit_reason::kill, caf::exit_reason::unhandled_exception,
                   caf::exit_reason::unreachable, caf::exit_reason::unknown})
    all.push_back(caf::make_error(why));
  for (const auto& e : all) {
    EXPECT_GE(text_of(e).size(), 4U);
    EXPECT_EQ(text_of(e).find_first_of("_()"), std::string::npos) << text_of(e);
  }
  EXPECT_EQ(text_of(caf::make_error(caf::exit_reason::user_shutdown)), "it was stopped");
}

} // namespace
} // namespace crema::errors_test
