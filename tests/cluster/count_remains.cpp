// What is left in the database of a node that does not run: prints, as JSON, how many objects, log entries and notes of
// removed keys ("due entries") its vnodes hold, and how many dots their clocks lack below some that they have.
//
//   count_remains DATABASE
//   count_remains DATABASE KEY    prints only the stored bytes of this key
#include "storage/keys.hpp"
#include "storage/rocksdb_store.hpp"

#include <cstdlib>
#include <iostream>
#include <string>

namespace {

using namespace crema;

struct remains {
  size_t objects = 0, logged = 0, due_entries = 0, gaps = 0, bytes_of_key = 0;
};

std::string count(const storage::store& store, std::string_view key, remains& found) {
  auto clocks = store.load_clocks();
  if (!clocks.what.ok())
    return clocks.what.error;
  for (const auto& [place, clock] : clocks.clocks) {
    auto counting = [](size_t& into) { return [&into](auto&&...) { return ++into > 0; }; };
    auto what = store.scan(place, {}, [&](std::string_view name, std::string_view object) {
      found.bytes_of_key += name == key ? object.size() : 0;
      return ++found.objects > 0;
    });
    if (what.ok()) // The pages of collections count as objects.
      what = store.scan(storage::place_of_pages(place), {}, counting(found.objects));
    if (what.ok())
      what = store.scan_log(place, clock.ranges(), counting(found.logged));
    if (what.ok())
      what = store.scan_due_entries(place, UINT64_MAX, counting(found.due_entries));
    if (!what.ok())
      return what.error;
    found.gaps += clock.gaps().size();
  }
  return {};
}

} // namespace

int main(int argc, char** argv) {
  auto opened = storage::open_rocksdb(argc >= 2 ? argv[1] : "", {}, false);
  remains found;
  auto error = opened.opened ? count(*opened.opened, argc > 2 ? argv[2] : "", found) : opened.what.error;
  if (!error.empty()) {
    std::cerr << "count_remains: " << error << "\n";
    return EXIT_FAILURE;
  }
  if (argc > 2) {
    std::cout << found.bytes_of_key << "\n";
    return EXIT_SUCCESS;
  }
  std::cout << "{\"objects\": " << found.objects << ", \"logged\": " << found.logged
            << ", \"graves\": " << found.due_entries << ", \"gaps\": " << found.gaps << "}\n";
  return EXIT_SUCCESS;
}
