#include "server/shard/confirmations.h"

#include <doctest/doctest.h>

namespace server {

TEST_CASE("confirmations: work goes on once every node knows, is gone, or takes too long") {
  Confirmations confirmations;
  std::string order;
  const auto note = [&order](char name) { return [&order, name] { order += name; }; };
  confirmations.Await(1, {}, 100, note('-'));
  CHECK(order == "-");

  confirmations.Await(1, {7, 8}, 100, note('a'));
  confirmations.Await(2, {7, 8}, 100, note('b'));
  confirmations.Await(3, {9}, 100, note('c'));
  confirmations.OnConfirmed(7, 2);
  confirmations.OnConfirmed(8, 1);
  CHECK(order == "-a");
  confirmations.OnGone(8);
  CHECK(order == "-ab");
  confirmations.Tick(99);
  CHECK(order == "-ab");
  confirmations.Tick(100);
  CHECK(order == "-abc");
  confirmations.Await(2, {7}, 200, note('d'));  // Already confirmed.
  CHECK(order == "-abcd");
}

TEST_CASE("confirmations: what goes on may await more") {
  Confirmations confirmations;
  bool done = false;
  confirmations.Await(1, {7}, 100,
                      [&] { confirmations.Await(2, {7}, 100, [&done] { done = true; }); });
  confirmations.OnConfirmed(7, 1);
  CHECK_FALSE(done);
  confirmations.OnConfirmed(7, 2);
  CHECK(done);
}

}  // namespace server
