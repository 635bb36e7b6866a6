#include "commands/events.hpp"

namespace crema::commands {

namespace {

constexpr std::string_view class_letters = "g$lshzxetdnKE"; // In the order of the bits.
constexpr unsigned classes_of_a = event_class::new_key - 1;

} // namespace

result<unsigned> parse_event_classes(std::string_view letters) {
  unsigned classes = 0;
  for (auto letter : letters) {
    auto bit = class_letters.find(letter);
    if (letter == 'm')
      return fail("The class 'm' is not supported, because reads are also served by backups. Leave it out.");
    if (letter != 'A' && bit == std::string_view::npos)
      return fail("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
    classes |= letter == 'A' ? classes_of_a : 1U << bit;
  }
  return classes;
}

std::string event_letters(unsigned classes) {
  auto has_all = (classes & classes_of_a) == classes_of_a;
  std::string letters = has_all ? "A" : "";
  for (size_t bit = 0; bit < class_letters.size(); ++bit)
    if (((has_all ? classes & ~classes_of_a : classes) >> bit & 1) != 0)
      letters += class_letters[bit];
  return letters;
}

std::vector<std::pair<std::string, std::string>> event_messages(const key_event& x, unsigned classes, unsigned db) {
  std::vector<std::pair<std::string, std::string>> messages;
  if ((classes & event_class::by_key) != 0)
    messages.emplace_back("__keyspace@" + std::to_string(db) + "__:" + x.key, x.name);
  if ((classes & event_class::by_event) != 0)
    messages.emplace_back("__keyevent@" + std::to_string(db) + "__:" + x.name, x.key);
  return messages;
}

} // namespace crema::commands
