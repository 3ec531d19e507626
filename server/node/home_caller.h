// Runs the requests of one shard on the home shard, and brings the results back.
#pragma once

#include <functional>
#include <utility>

#include "server/shard/shard.h"
#include "server/shard/shard_group.h"

namespace server {

class HomeCaller {
 public:
  HomeCaller(ShardGroup& shards, size_t caller) : shards_(shards), caller_(caller) {}

  // Returns a callback for the home shard that runs `done` on the calling shard. The result arrives
  // after everything that the home shard has published before.
  template <typename Result>
  std::function<void(Result)> ReplyTo(std::function<void(Result)> done) const {
    return [this, done = std::move(done)](Result result) {
      shards_.On(caller_, [done, result](Shard&) { done(result); });
    };
  }

  template <typename Work>
  void Run(Work work) const {
    shards_.On(0, [work = std::move(work)](Shard&) { work(); });
  }

  // Never runs `work` at once, even on the home shard.
  void Post(std::function<void()> work) const { shards_[0].Post(std::move(work)); }

  // `done` gets the return value of `work`.
  template <typename Work, typename Result>
  void Call(Work work, std::function<void(Result)> done) const {
    Run([work = std::move(work), reply = ReplyTo(std::move(done))] { reply(work()); });
  }

 private:
  ShardGroup& shards_;
  const size_t caller_;
};

}  // namespace server
