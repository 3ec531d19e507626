#include "server/node/startup.h"

#include <doctest/doctest.h>

namespace server {

using Stage = ListenGate::Stage;

TEST_CASE("startup: a joining node lets clients in only when it can serve them") {
  ListenGate gate;
  CHECK_FALSE(gate.Opens(Stage::kSearching, 1000));
  CHECK_FALSE(gate.Opens(Stage::kJoining, 1100));
  CHECK_FALSE(gate.Opens(Stage::kJoining, 9000));
  CHECK_FALSE(gate.Opens(Stage::kNoUsers, 9100));
  CHECK_FALSE(gate.Opens(Stage::kNoUsers, 900'000));
  CHECK_FALSE(gate.Opens(Stage::kLoading, 900'100));
  CHECK(gate.Opens(Stage::kDone, 900'200));
  CHECK_FALSE(gate.Opens(Stage::kDone, 900'300));
}

TEST_CASE("startup: a node that is stuck lets clients in, so that an operator can look") {
  for (const Stage stage : {Stage::kSearching, Stage::kJoining, Stage::kLoading}) {
    ListenGate gate;
    CHECK_FALSE(gate.Opens(stage, 1000));
    CHECK(gate.Opens(stage, 100'000));
  }
}

}  // namespace server
