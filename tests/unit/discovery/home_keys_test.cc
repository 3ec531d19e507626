#include "discovery/home_keys.h"

#include <doctest/doctest.h>

#include "discovery/partition_map.h"

namespace discovery {

TEST_CASE("home keys: a pattern matches the hashed part of a key") {
  const HomeKeys home{{{"job:*", SlotSet::All()}, {"queue", SlotSet::All()}}};
  for (const char* key : {"job:1", "queue", "{queue}:delayed"})
    CHECK(home.SlotOf(key) == kHomeSlot);
  for (const char* key : {"job", "queues", "job:{mail}"}) CHECK(home.SlotOf(key) == SlotOf(key));
}

TEST_CASE("home keys: any bytes survive the text, and plain slots keep their old form") {
  const KeySet keys{{5, 9}, {{{{"a;/: \n\xff*", {1, 2}, true}}}, {}}};
  CHECK(KeySet::Parse(keys.ToString()).value_or(KeySet()).homes == keys.homes);
  CHECK(KeySet{{5, 9}}.ToString() == "5-9");
  for (const char* text : {"6:0:1/", "zz:0:1/", ":0:1/", "61:0:99999/"})
    CHECK_FALSE(HomeKeys::Parse(text));
}

TEST_CASE("home keys: both ends of a regrouping agree on the keys that change their owner") {
  PartitionMap map(3);
  const HomeKeys gathered{{{"job:*", map.SlotsOf(0).With(map.SlotsOf(2))}}};
  for (const SlotMove& move :
       {SlotMove{0, 2, 0, {}, gathered}, SlotMove{0, 0, 2, {}, HomeKeys()}}) {
    const PartitionMap before = map;
    map.Complete(map.Plan(move.from, move.to, {}, move.home));
    for (int i = 0; i < 200; ++i) {
      const std::string key = (i % 2 == 0 ? "job:" : "page:") + std::to_string(i);
      const bool moves = before.OwnerOf(key) != map.OwnerOf(key);
      CHECK(moves ==
            (before.OwnerOf(key) == move.from && before.LeavingKeys(move).ContainsKey(key)));
      CHECK(moves == (map.OwnerOf(key) == move.to && before.ArrivingKeys(move).ContainsKey(key)));
    }
  }
}

}  // namespace discovery
