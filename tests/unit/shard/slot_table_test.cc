#include "server/shard/clients/slot_table.h"

#include <doctest/doctest.h>

#include <vector>

namespace server {
namespace {

struct Item {
  uint64_t number;
  int value;
};

uint64_t Add(SlotTable<Item>& table, int value) {
  return table.Add([value](uint64_t number) {
                return std::make_unique<Item>(Item{number, value});
              })
      .number;
}

TEST_CASE("slot table: items may be removed while all are visited") {
  SlotTable<Item> table;
  std::vector<uint64_t> numbers;
  for (int i = 0; i < 10; ++i) numbers.push_back(Add(table, i));

  std::vector<int> visited;
  table.ForEach([&](Item& item) {
    table.Remove(item.number);
    if (item.value == 3) table.Remove(numbers[5]);
    visited.push_back(item.value);  // The removed item is still alive.
  });

  CHECK(visited == std::vector<int>{0, 1, 2, 3, 4, 6, 7, 8, 9});
  for (const uint64_t number : numbers) CHECK(table.Find(number) == nullptr);
  table.FreeRemoved();
}

TEST_CASE("slot table: items may be added while all are visited") {
  SlotTable<Item> table;
  Add(table, 1);
  int visited = 0;
  table.ForEach([&](Item& item) {
    for (int i = 0; i < 100; ++i) Add(table, 2);
    visited += item.value;
  });
  CHECK(visited == 1);
  visited = 0;
  table.ForEach([&](const Item&) { ++visited; });
  CHECK(visited == 101);
}

TEST_CASE("slot table: a number finds nothing once its slot is another's") {
  SlotTable<Item> table;
  const uint64_t first = Add(table, 1);
  table.Remove(first);
  table.Remove(first);
  const uint64_t second = Add(table, 2);
  const uint64_t third = Add(table, 3);
  CHECK(first != second);
  CHECK(table.Find(first) == nullptr);
  CHECK(table.Find(second)->value == 2);
  CHECK(table.Find(third)->value == 3);
}

}  // namespace
}  // namespace server
