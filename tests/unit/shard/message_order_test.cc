#include "server/shard/clients/message_order.h"

#include <doctest/doctest.h>

namespace server {
namespace {

std::string ReadyTexts(MessageOrder& order) {
  std::string texts;
  for (const auto& message : order.TakeReady()) texts += message->text;
  return texts;
}

// Returns what is delivered. Each node has one sender.
std::string AfterArrival(MessageOrder& order, const MessageStamp& stamp, const char* text = "") {
  const auto message = std::make_shared<Publication>(Publication{.text = text});
  (void)order.Add(stamp.sender, stamp, stamp.ends == 0 ? message : nullptr);
  return ReadyTexts(order);
}

}  // namespace

TEST_CASE("message order: early messages stop waiting at the bound") {
  MessageOrder order;
  order.set_held_bytes_max(sizeof(Publication) + 1);
  CHECK(AfterArrival(order, {1, 1, 0, 2, 500}, "a") == "");
  CHECK(AfterArrival(order, {1, 2, 0, 2, 500}, "b") == "ab");
}

TEST_CASE("message order: an overtaken message is dropped, unless it has no stamp") {
  MessageOrder order;
  CHECK(AfterArrival(order, {1, 2}, "b") == "b");
  CHECK(AfterArrival(order, {1, 1}, "a") == "");
  CHECK(AfterArrival(order, {2, 1}, "c") == "c");
  CHECK(AfterArrival(order, {}, "d") == "d");
}

TEST_CASE("message order: a group that starts again with lower terms is heard") {
  MessageOrder order;
  CHECK(AfterArrival(order, {.sender = 1, .number = 1, .term = 7, .revision = 3}, "a") == "a");
  CHECK(AfterArrival(order, {.sender = 2, .number = 1, .term = 6, .revision = 3}, "b") == "");
  CHECK(AfterArrival(order, {.sender = 2, .number = 2, .term = 1, .revision = 4}, "c") == "c");
  AfterArrival(order, {.sender = 1, .number = 2, .term = 7, .ends = 1, .revision = 3});
  CHECK(AfterArrival(order, {.sender = 2, .number = 3, .term = 1, .revision = 4}, "d") == "d");
}

TEST_CASE("message order: a term waits for all ends of the terms before it") {
  MessageOrder order;
  CHECK(AfterArrival(order, {3, 1, 0, 3, 500}, "c") == "");
  CHECK(AfterArrival(order, {3, 2}, "d") == "");
  CHECK(AfterArrival(order, {2, 1, 0, 2, 500}, "b") == "");
  CHECK(AfterArrival(order, {.term = 2, .wait_ms = 500, .ends = 1}) == "");
  CHECK(AfterArrival(order, {.term = 1, .ends = 2}) == "");
  CHECK(AfterArrival(order, {1, 1, 0, 1}, "a") == "a");
  CHECK(AfterArrival(order, {.term = 1, .ends = 2}) == "bcd");
}

TEST_CASE("message order: after the wait, the earlier term's messages are dropped") {
  MessageOrder order;
  CHECK(AfterArrival(order, {2, 1, 0, 2, 500}, "b") == "");
  order.StopWaiting(0, 2);
  CHECK(ReadyTexts(order) == "b");
  CHECK(AfterArrival(order, {1, 1, 0, 1}, "a") == "");
  CHECK(AfterArrival(order, {3, 1, 0, 5}, "c") == "c");
}

}  // namespace server
