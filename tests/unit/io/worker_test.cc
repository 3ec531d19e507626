#include "server/platform/io/worker.h"

#include <doctest/doctest.h>

#include <future>
#include <memory>

namespace server {
namespace {

TEST_CASE("worker: it accepts work while it destroys the captures of a job") {
  std::promise<int> answer;
  Worker worker("test", /*background=*/false);
  const auto submit = [&](void*) { worker.Submit([&answer] { answer.set_value(1); }); };
  worker.Submit([capture = std::shared_ptr<void>(nullptr, submit)] {});
  CHECK(answer.get_future().get() == 1);
}

}  // namespace
}  // namespace server
