#include <doctest/doctest.h>

#include <thread>
#include <vector>

#include "server/partition/replica/node_limits.h"

using server::Bandwidth;

TEST_CASE("bandwidth: over a while no more is spent than the rate and one bucket") {
  for (const uint64_t piece : {1'000ULL, 100'000ULL, 256ULL << 10, 900'000ULL}) {
    CAPTURE(piece);
    Bandwidth bandwidth;
    bandwidth.set_bytes_per_second(1'000'000);
    uint64_t spent = 0;
    for (uint64_t ms = 5'000; ms < 25'000; ms += 10) {
      while (bandwidth.Take(piece, ms)) spent += piece;
    }
    CHECK(spent <= 20'000'000 + 100'000 + piece);
    CHECK(spent >= 19'000'000);
  }
}

TEST_CASE("bandwidth: a rest saves up no more than one bucket") {
  Bandwidth bandwidth;
  bandwidth.set_bytes_per_second(1'000'000);
  uint64_t spent = 0;
  while (bandwidth.Take(10'000, 3'600'000)) spent += 10'000;
  CHECK(spent == 100'000);
}

TEST_CASE("bandwidth: without a limit everything passes, and a limit can be set and lifted") {
  Bandwidth bandwidth;
  for (int i = 0; i < 100; ++i) CHECK(bandwidth.Take(1 << 30, 1));
  bandwidth.set_bytes_per_second(1000);
  CHECK(bandwidth.Take(1 << 20, 1));
  CHECK_FALSE(bandwidth.Take(1, 60'000));
  bandwidth.set_bytes_per_second(0);
  CHECK(bandwidth.Take(1 << 30, 60'000));
}

TEST_CASE("bandwidth: threads share it") {
  Bandwidth bandwidth;
  bandwidth.set_bytes_per_second(1'000'000);
  std::atomic<uint64_t> spent = 0;
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&] {
      for (uint64_t ms = 1'000; ms < 2'000; ++ms) {
        if (bandwidth.Take(1'000, ms)) spent += 1'000;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  CHECK(spent <= 1'100'000 + 1'000);
  CHECK(spent >= 900'000);
}
