#include "server/transfer/changes/changed_keys.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "server/partition/execution/effect_batch.h"

namespace server {
namespace {

// Key b has slot 3300, and key a has 15495.
TEST_CASE("changes: a flush that a standby passes on deletes only its own partition's keys") {
  ChangedKeys keys;
  const auto apply = [&keys](const std::vector<std::string_view>& effect,
                             const std::string& slots) {
    EffectBatch batch;
    batch.AddCommand(0, effect, /*now_ms=*/0);
    const std::string effects = batch.Take();
    return keys.Apply({.effects = effects, .keys = slots}).has_value();
  };
  CHECK(apply({"mset", "a", "text", "b", "text"}, ""));
  CHECK(apply({"keys.flush", "1-16000"}, "0-8191"));
  CHECK(apply({"incr", "b"}, ""));
  CHECK_FALSE(apply({"incr", "a"}, ""));
}

}  // namespace
}  // namespace server
