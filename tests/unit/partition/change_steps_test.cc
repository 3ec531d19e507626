#include "server/partition/host/change_steps.h"

#include <doctest/doctest.h>

#include <string>

#include "server/partition/execution/log_readers.h"
#include "tests/unit/partition/host_fixture.h"

namespace server {
namespace {

TEST_CASE("changes: an attachment that arrives late does not replace the reader's next one") {
  HostFixture fixture;
  fixture.Lead();
  Partition& partition = fixture.host->partition();
  const auto attach = [&partition](uint64_t history) {
    std::string reply;
    RunChangesStep(partition, {ChangesStep::Kind::kAttach, "standby", history}, /*has_log=*/true,
                   reply);
    return ReadersOf(partition.keyspace()).at(0).history;
  };
  CHECK(attach(20) == 20);
  CHECK(attach(10) == 20);
  CHECK(attach(30) == 30);
}

}  // namespace
}  // namespace server
