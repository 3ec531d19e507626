#include <doctest/doctest.h>

#include <string>

#include "server/client/transaction_plan.h"

using server::ExecAbortReply;
using server::Outcome;

TEST_CASE("exec: only a transaction that has not run is called discarded") {
  CHECK(ExecAbortReply(Outcome::Refused("OOM no room")) ==
        "-EXECABORT Transaction discarded because of: OOM no room\r\n");
  const Outcome unknown = Outcome::Of(Outcome::Status::kUnknown);
  CHECK(ExecAbortReply(unknown) == unknown.reply);
}
