#include "tests/bench/load/workload.h"

#include <doctest/doctest.h>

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
