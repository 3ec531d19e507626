#include <doctest/doctest.h>

#include <string>

#include "resp/memory_errors.h"
#include "server/client/transaction_plan.h"
#include "server/partition/execution/errors.h"

using server::ExecAbortReply;
using server::Outcome;

TEST_CASE("exec: only a transaction that has not run is called discarded") {
  CHECK(ExecAbortReply(Outcome::Refused("OOM no room")) ==
        "-EXECABORT Transaction discarded because of: OOM no room\r\n");
  for (const Outcome& lost : {Outcome::Of(Outcome::Status::kReplied, server::kReplyTooLargeError),
                              Outcome::Replied(std::string(resp::kLostReply))}) {
    CHECK(ExecAbortReply(lost) == lost.reply);
  }
}
