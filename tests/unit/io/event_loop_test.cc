#include "server/platform/io/event_loop.h"

#include <doctest/doctest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "server/platform/io/mailbox.h"
#include "server/platform/io/timer.h"

namespace server {
namespace {

// Its thread has no timers, so only a wake-up ends its wait.
struct LendingLoop {
  ~LendingLoop() {
    mailbox.Post([this] { loop.Stop(); });
    thread.join();
  }

  // Returns the result of the first Borrow that finds the loop waiting.
  bool BorrowOnce(base::FunctionRef<bool()> work) {
    for (bool ran = false;; std::this_thread::yield()) {
      const bool done = loop.Borrow([&] {
        ran = true;
        return work();
      });
      if (ran) return done;
    }
  }

  EventLoop loop;
  Mailbox mailbox{loop, [] {}};
  std::thread thread{[this] { loop.RunLending([] { return false; }); }};
};

TEST_CASE("event loop: a borrower must wake the loop for leftover work or a new timer") {
  LendingLoop lending;
  CHECK(lending.BorrowOnce([] { return false; }));
  CHECK_FALSE(lending.BorrowOnce([] { return true; }));

  std::atomic<bool> fired = false;
  std::unique_ptr<Timer> timer;
  CHECK_FALSE(lending.BorrowOnce([&] {
    timer = std::make_unique<Timer>(lending.loop, [&] { fired = true; });
    timer->After(1);
    return false;
  }));
  lending.mailbox.Wake();
  while (!fired) std::this_thread::yield();
  lending.BorrowOnce([&] {
    timer.reset();
    return false;
  });
}

TEST_CASE("event loop: a lending one ends if it is stopped early, or twice") {
  for (const bool early : {true, false}) {
    EventLoop loop;
    const Mailbox keeps_alive(loop, [] {});
    if (early) loop.Stop();
    int iterations = 0;
    loop.RunLending([&] {
      for (int stops = early ? 0 : 2; stops > 0; --stops) loop.Stop();
      return ++iterations > 1;
    });
    CHECK(iterations == 1);
  }
}

TEST_CASE("event loop: one that does not lend cannot be borrowed") {
  EventLoop loop;
  bool ran = false;
  CHECK_FALSE(loop.Borrow([&] { return ran = true; }));
  CHECK_FALSE(ran);
}

TEST_CASE("event loop: borrowers and its thread deliver each sender's messages once, in order") {
  constexpr int kMessages = 5000;
  std::vector<int> delivered(3);
  int out_of_order = 0;
  {
    LendingLoop lending;
    const auto send = [&](size_t sender) {
      for (int i = 0; i < kMessages; ++i) {
        auto message = Mailbox::MessageOf([&, sender, i] {
          if (delivered[sender]++ != i) ++out_of_order;
        });
        message->portable = i % 100 != 0;
        lending.mailbox.PostWithoutWaking(std::move(message));
        if (!lending.loop.Borrow([&] { return lending.mailbox.DeliverPortable(); }))
          lending.mailbox.Wake();
      }
    };
    std::vector<std::jthread> senders;
    for (size_t sender = 0; sender < delivered.size(); ++sender) senders.emplace_back(send, sender);
  }
  CHECK(delivered == std::vector<int>(3, kMessages));
  CHECK(out_of_order == 0);
}

TEST_CASE("mailbox: a portable message does not overtake one that is not") {
  EventLoop loop;
  Mailbox mailbox(loop, [] {});
  std::string delivered;
  for (const char name : {'a', 'B', 'c'}) {
    auto message = Mailbox::MessageOf([&delivered, name] { delivered += name; });
    message->portable = name != 'B';
    mailbox.PostWithoutWaking(std::move(message));
  }
  CHECK(mailbox.DeliverPortable());
  CHECK(delivered == "a");

  mailbox.Post([&loop] { loop.Stop(); });
  loop.Run([] { return false; });
  CHECK(delivered == "aBc");
}

}  // namespace
}  // namespace server
