#include "server/transaction/standby/step_parts.h"

#include <doctest/doctest.h>

#include <ranges>
#include <string>
#include <vector>

#include "server/partition/execution/effect_batch.h"

namespace server {
namespace {

// Key b is in partition 0, and key a in partition 1. Returns the parts as "replayed | 0 | 1".
std::vector<std::string> PartsOf(const std::vector<std::string>& effects,
                                 size_t replayed_max = SIZE_MAX) {
  EffectBatch batch;
  for (const std::string& effect : effects) {
    std::vector<std::string_view> args;
    for (const auto word : effect | std::views::split(' ')) args.emplace_back(word);
    batch.AddCommand(0, args, /*now_ms=*/0);
  }
  auto divided = DivideStep(batch.Take(), discovery::PartitionMap(2), replayed_max);
  if (!divided) return {divided.error()};
  std::vector<std::string> texts;
  for (StepPart& part : divided->parts) {
    std::string& text = texts.emplace_back();
    for (const PartitionCall::Step& step : part.replayed.steps)
      text += std::string(step.args[0]) + " ";
    for (const uint32_t partition : {0U, 1U}) {
      text += "|";
      for (const StoredCommand& effect : part.direct[partition]) text += " " + effect.args[0];
    }
  }
  return texts;
}

using Parts = std::vector<std::string>;

TEST_CASE("standby: a workspace gets only what an effect on several partitions needs") {
  CHECK(PartsOf({"mset a 1 b 2", "del a b", "flushall"}) ==
        Parts{"| mset del flushall| mset del flushall"});
  CHECK(PartsOf({"incr {a}x", "set a 1", "rename a b", "incr b"}) ==
        Parts{"set rename | incr| incr"});
  CHECK(PartsOf({"incr {a}x", "sort b by w* store {b}x"}) == Parts{"incr sort ||"});
  CHECK(PartsOf({"staged.drop x@0:a", "rename a b"}) == Parts{"rename || staged.drop"});
}

TEST_CASE("standby: a part ends where a workspace could not continue") {
  CHECK(PartsOf({"copy a b", "flushdb", "set a 1", "rename a b"}) ==
        Parts{"copy | flushdb| flushdb", "set rename ||"});
  CHECK(PartsOf({"staged.publish a x@0:a", "rename a b"}) ==
        Parts{"|| staged.publish", "rename ||"});
  CHECK(PartsOf({"set a 1", "copy a b", "rename b a"}, 1) ==
        Parts{"|| set", "copy ||", "rename ||"});
  CHECK(PartsOf({"blpop a 0"}) == Parts{R"(ERR This release cannot apply "blpop")"});
}

}  // namespace
}  // namespace server
