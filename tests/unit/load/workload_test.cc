#include "tests/bench/load/workload.h"

#include <doctest/doctest.h>

#include <map>
#include <string>

namespace {

load::WorkloadOptions ShortKeysInOrder() {
  load::WorkloadOptions options;
  options.key_bytes = 5;
  options.value_bytes = 2;
  options.sequential = true;
  return options;
}

std::string NextOperation(load::Workload& workload) {
  std::string out;
  workload.AppendCommand(workload.NextKey(), out);
  return out;
}

}  // namespace

TEST_CASE("workload: the default operation sets one key") {
  load::Workload workload(ShortKeysInOrder());
  CHECK(NextOperation(workload) == "*3\r\n$3\r\nSET\r\n$5\r\nkey:0\r\n$2\r\nxx\r\n");
  CHECK(workload.replies() == 1);
}

TEST_CASE("workload: each placeholder of the commands takes the next key") {
  load::WorkloadOptions options = ShortKeysInOrder();
  options.commands = "MGET __key__ a:__key__; ECHO __value__;";
  load::Workload workload(options);
  CHECK(NextOperation(workload) ==
        "*3\r\n$4\r\nMGET\r\n$5\r\nkey:0\r\n$7\r\na:key:1\r\n*2\r\n$4\r\nECHO\r\n$2\r\nxx\r\n");
  CHECK(workload.replies() == 2);
}

TEST_CASE("workload: a keyed value is right only for its key, and only if it is whole") {
  load::WorkloadOptions options = ShortKeysInOrder();
  options.values = load::Values::kKeyed;
  options.value_bytes = 21;
  load::Workload writer(options);
  const std::string command = NextOperation(writer);
  std::string value = command.substr(command.size() - 23, 21);

  options.seed = 2;
  load::Workload reader(options);
  CHECK(reader.IsValueOf("key:0", value));
  CHECK_FALSE(reader.IsValueOf("key:1", value));
  ++value.back();
  CHECK_FALSE(reader.IsValueOf("key:0", value));
}

TEST_CASE("workload: the hottest keys are those that Zipf's law draws most often") {
  load::WorkloadOptions options;
  options.zipf = 0.99;
  load::Workload skewed(options);
  std::map<std::string, int> draws;
  for (int i = 0; i < 100'000; ++i) ++draws[skewed.NextKey()];

  options.hottest = 1000;
  options.sequential = true;
  load::Workload hottest(options);
  int hot_draws = 0;
  for (int i = 0; i < 1000; ++i) hot_draws += draws[hottest.NextKey()];
  CHECK(hot_draws > 49'000);  // The first 1,000 of a million ranks have 50.2 % of the weight.
  CHECK(hot_draws < 52'000);
}
