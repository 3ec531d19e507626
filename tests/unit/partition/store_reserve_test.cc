#include "server/partition/execution/memory/store_reserve.h"

#include <doctest/doctest.h>

namespace server {
namespace {

struct ReservedStore {
  bool Add(uint64_t kind, uint64_t size) {
    if (!reserve.Allows(WriteKind{kind}, size, bytes, bounds)) return false;
    reserve.OnWrite(WriteKind{kind}, bytes, bytes + size, bounds);
    bytes += size;
    return true;
  }
  void Fill(uint64_t kind, uint64_t size) {
    while (Add(kind, size)) {
    }
  }
  void Delete(uint64_t size) {
    reserve.OnWrite(WriteKind{0}, bytes, bytes - size, bounds);
    bytes -= size;
  }
  uint64_t left() const { return bounds.end - bytes; }

  ReserveBounds bounds{.begin = 1'000'000, .end = 1'120'000};
  uint64_t bytes = bounds.begin;
  StoreReserve reserve;
};

}  // namespace

TEST_CASE("reserve: producers that run together leave as much as each has taken") {
  for (const uint64_t producers : {1U, 2U, 5U}) {
    ReservedStore store;
    for (int round = 0; round < 10'000; ++round) {
      for (uint64_t kind = 1; kind <= producers; ++kind) store.Add(kind, 10);
    }
    CHECK(store.left() ==
          doctest::Approx(120'000.0 / static_cast<double>(producers + 1)).epsilon(0.01));
  }
}

TEST_CASE("reserve: a worker goes on although a producer takes all that it frees") {
  for (const uint64_t job_bytes : {10U, 300U, 20'000U}) {
    CAPTURE(job_bytes);
    constexpr uint64_t kLockBytes = 300;
    ReservedStore store;
    for (int job = 0; job < 10'000; ++job) {
      store.Fill(1, job_bytes);
      REQUIRE(store.Add(2, kLockBytes));
      store.Delete(job_bytes + kLockBytes);
    }
    CHECK(store.left() > 30'000);
  }
}

TEST_CASE("reserve: expiry and a higher limit end a debt") {
  ReservedStore store;
  store.Fill(1, 100);
  SUBCASE("expiry") { store.bytes = store.bounds.begin; }
  SUBCASE("a higher limit") { store.bounds = {.begin = store.bytes, .end = store.bytes + 120'000}; }
  store.Fill(1, 100);
  CHECK(store.left() == doctest::Approx(60'000).epsilon(0.01));
}

TEST_CASE("reserve: many kinds of small writes do not end a producer's debt") {
  ReservedStore store;
  store.Fill(1, 100);
  for (uint64_t kind = 2; kind < 1000; ++kind) REQUIRE(store.Add(kind, 1));
  CHECK_FALSE(store.Add(1, 100));
}

}  // namespace server
