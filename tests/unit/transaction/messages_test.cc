#include <doctest/doctest.h>

#include "base/field_codec.h"
#include "server/call/peer_commands.h"
#include "server/cluster/forwarding/call_codec.h"
#include "tests/simulation/random.h"
#include "tests/unit/transaction/calls.h"

namespace server {
namespace {

StepRequest FullRequest() {
  return {.kind = StepRequest::Kind::kPrepare,
          .id = {1, 2},
          .ticket = 3,
          .rank = {-4, {5, 6}},
          .lock_ttl_ms = 7,
          .lock = {.claim = {{"a", ""}, true, true},
                   .watches = {{1, "w", 8}},
                   .probes = {Stored("llen a")},
                   .copies = {{2, "c", true}},
                   .listed = {3}},
          .work = {.commands = {Stored("incr a")},
                   .resp_version = 3,
                   .effects = {Stored("del a")},
                   .events = {{KeyEvent::kGeneric, "del", 0, "a"}}},
          .decider = 9,
          .prepared = {10, 11},
          .forgotten = {{12, 13}}};
}

std::optional<StepRequest> Received(const std::string& bytes) {
  PartitionCall call = CallOf(FullRequest());
  call.steps[0].args = {call.steps[0].args[0], bytes};
  return StepRequestOf(call);
}

}  // namespace

TEST_CASE("steps: a request survives the way to another node") {
  std::string wire;
  Encode(CallOf(FullRequest()), wire);
  const std::optional<StepRequest> request = StepRequestOf(DecodePartitionCall(wire).value());
  REQUIRE(request);
  CHECK(request->rank == FullRequest().rank);
  CHECK(request->lock.claim.keys == FullRequest().lock.claim.keys);
  CHECK(base::EncodeFields(*request) == base::EncodeFields(FullRequest()));
}

TEST_CASE("steps: a request that is cut or too long is refused") {
  const std::string bytes = base::EncodeFields(FullRequest());
  const size_t optional_bytes = 40;  // Those after kMayEnd, which 0.4.0 may leave out.
  for (size_t size = 0; size < bytes.size(); ++size)
    CHECK(Received(bytes.substr(0, size)).has_value() == (size == bytes.size() - optional_bytes));
  CHECK_FALSE(Received(bytes + '\0'));
  CHECK_FALSE(base::DecodeFields<Claim>("\xff\xff\xff\xff"));  // Four billion keys, and no bytes.
}

TEST_CASE("steps: damaged bytes are refused or mean exactly what they say") {
  for (const uint64_t seed : sim::Seeds(3000)) {
    CAPTURE(seed);
    sim::Random random(seed);
    std::string bytes = base::EncodeFields(FullRequest());
    bytes[random.Below(bytes.size())] = static_cast<char>(random.Next());
    const std::optional<StepRequest> request = Received(bytes);
    CHECK((!request || base::EncodeFields(*request).starts_with(bytes)));
  }
}

TEST_CASE(
    "steps: a trial that leaves its key's database, or writes under a read lock, is refused") {
  const auto is_accepted = [](const StoredCommand& command, bool writes) {
    StepRequest request{.id = {1, 2}, .lock = {.claim = {.writes = writes}}};
    request.lock.trials.push_back({.of = {0, "a", 1}, .operations = {{command}}});
    const std::optional<StepRequest> received = StepRequestOf(CallOf(request));
    return received && received->lock.trials.at(0).operations.at(0).command == command;
  };
  CHECK(is_accepted(Stored("lpop a"), true));
  CHECK(is_accepted(Stored("llen a"), false));
  CHECK_FALSE(is_accepted(Stored("lpop a"), false));
  CHECK_FALSE(is_accepted(Stored("flushall"), true));
  CHECK_FALSE(is_accepted(Stored("lpop"), true));
  CHECK_FALSE(is_accepted({1, {"lpop", "a"}}, true));
}

TEST_CASE("steps: a request that a participant cannot run is refused") {
  using Damage = void (*)(StepRequest&);
  const std::map<std::string, Damage> changes = {
      {"kind", [](StepRequest& r) { r.kind = static_cast<StepRequest::Kind>(99); }},
      {"reserved id", [](StepRequest& r) { r.id = {}; }},
      {"read that writes", [](StepRequest& r) { r.kind = StepRequest::Kind::kRead; }},
      {"protocol", [](StepRequest& r) { r.work.resp_version = 4; }},
      {"ledger", [](StepRequest& r) { r.work.effects[0].database = storage::kLedgerDatabase; }},
      {"copy", [](StepRequest& r) { r.lock.copies[0].database = -1; }},
      {"listing", [](StepRequest& r) { r.lock.listed = {storage::kDatabases}; }},
      {"watch", [](StepRequest& r) { r.lock.watches[0].database = storage::kDatabases; }},
      {"event", [](StepRequest& r) { r.work.events[0].database = -1; }},
      {"probe that writes", [](StepRequest& r) { r.lock.probes = {Stored("del a")}; }},
      {"no words", [](StepRequest& r) { r.work.commands = {Stored("")}; }},
      {"arity", [](StepRequest& r) { r.work.commands = {Stored("get")}; }},
      {"script", [](StepRequest& r) { r.work.commands = {Stored("eval return 0")}; }},
      {"nested step", [](StepRequest& r) { r.work.commands = {Stored("transaction.write x")}; }},
  };
  for (const auto& entry : changes) {
    CAPTURE(entry.first);
    StepRequest request = FullRequest();
    entry.second(request);
    CHECK_FALSE(StepRequestOf(CallOf(request)));
  }
  PartitionCall as_read = CallOf(FullRequest());  // It would be admitted during a handover.
  as_read.steps[0].command = &commands::kTransactionRead;
  CHECK_FALSE(StepRequestOf(as_read));
}

TEST_CASE("steps: an error without a status of its own, such as LOADING, is a refusal") {
  const StepReply reply = DecodeStepReply(Outcome::Recognize("-LOADING the dataset\r\n"));
  CHECK(reply.status == StepReply::Status::kFailed);
  CHECK(reply.failure == Outcome::Status::kRefused);
  CHECK(DecodeStepReply(Outcome::Of(Outcome::Status::kUnknown)).failure ==
        Outcome::Status::kUnknown);
}

TEST_CASE("steps: a reply that is an error or malformed has failed") {
  const std::string good = EncodeStepReply({.ticket = 7, .replies = {":1\r\n"}});
  CHECK(DecodeStepReply(Outcome::Replied(good)).ok());
  CHECK(DecodeStepReply(Outcome::Replied(good)).ticket == 7);
  CHECK(DecodeStepReply(Outcome::Replied("-TRYAGAIN later\r\n")).error == "TRYAGAIN later");
  const std::string odd = EncodeStepReply({.status = static_cast<StepReply::Status>(9)});
  for (const std::string& bad : {std::string(), std::string("-"), good.substr(0, 9), odd})
    CHECK(DecodeStepReply(Outcome::Replied(bad)).status == StepReply::Status::kFailed);
}

}  // namespace server
