#include "storage/keyspace/slot_index.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <string>

#include "storage/keyspace/undo_log.h"
#include "tests/simulation/random.h"

namespace storage {
namespace {

uint16_t SlotByLastDigit(std::string_view key) { return static_cast<uint16_t>(key.back() - '0'); }

std::set<std::string> KeysOfSlot(Database& database, uint16_t slot, bool has_memory,
                                 base::FunctionRef<void()> after_step) {
  std::set<std::string> keys;
  uint32_t cursor = 0;
  do {
    cursor = SlotIndex::Scan(
        database, {SlotByLastDigit, slot, [&](size_t) { return has_memory; }}, cursor,
        [&](const ItemHead& item) { REQUIRE(keys.emplace(item.key()).second); });
    after_step();
  } while (cursor != 0);
  return keys;
}

}  // namespace

TEST_CASE("slot index: a key that stays is visited once while others come and go") {
  sim::Random random(47);
  Keyspace keyspace(1);
  std::set<std::string> model[10];
  int number = 0;
  for (int round = 0; round < 200; ++round) {
    if (random.Below(10) == 0) {
      keyspace.Swap(0, 1);
      number = 1 - number;
    }
    for (int i = 0; i < 11 && round % 7 == 0; ++i) SlotIndex::OnSecond(keyspace);
    Database& database = keyspace.database(number);
    const auto slot = static_cast<uint16_t>(random.Below(10));
    std::set<std::string> stayed = model[slot];
    std::set<std::string> existed = stayed;
    const auto found = KeysOfSlot(database, slot, random.Below(2) == 0, [&] {
      for (int i = 0; i < 100; ++i) {
        const std::string key = std::to_string(random.Below(5000));
        if (round / 50 % 2 == 0) {
          database.PutString(keyspace.Hash(key), "");
          model[SlotByLastDigit(key)].insert(key);
          if (SlotByLastDigit(key) == slot) existed.insert(key);
        } else {
          database.Delete(keyspace.Hash(key));
          model[SlotByLastDigit(key)].erase(key);
          stayed.erase(key);
        }
      }
    });
    REQUIRE(std::ranges::includes(found, stayed));
    REQUIRE(std::ranges::includes(existed, found));
  }
}

TEST_CASE("slot index: only the first question scans, and a huge slot is still complete") {
  Keyspace keyspace(1);
  Database& database = keyspace.database(0);
  for (int i = 0; i < 70'000; ++i) database.PutString(keyspace.Hash(std::to_string(10 * i)), "");
  int steps = 0;
  CHECK(KeysOfSlot(database, 1, true, [&] { ++steps; }).empty());
  CHECK(steps > 100);
  database.PutString(keyspace.Hash("2"), "");
  steps = 0;
  CHECK(KeysOfSlot(database, 2, true, [&] { ++steps; }).size() == 1);
  CHECK(steps == 1);
  CHECK(KeysOfSlot(database, 0, true, [] {}).size() == 70'000);
}

TEST_CASE("slot index: the keys of an undone flush are found") {
  Keyspace keyspace(1);
  Database& database = keyspace.database(0);
  database.PutString(keyspace.Hash("1"), "");
  UndoLog undo(keyspace);
  keyspace.Clear(0);
  database.PutString(keyspace.Hash("2"), "");
  CHECK(KeysOfSlot(database, 1, true, [] {}).empty());
  undo.Undo();
  CHECK(KeysOfSlot(database, 1, true, [] {}).size() == 1);
}

}  // namespace storage
