// State shared by a blocked client (BLPOP, XREAD BLOCK ...) and the partition that it waits on.
// They may be on different shards.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace server {

// The ids of waits that were ended from outside. Any thread may use it.
class EndedWaits {
 public:
  void Add(uint64_t id) {
    const std::lock_guard lock(mutex_);
    ids_.push_back(id);
    any_.store(true);
  }
  bool any() const { return any_.load(); }
  std::vector<uint64_t> Take() {
    if (!any()) return {};
    const std::lock_guard lock(mutex_);
    any_.store(false);
    return std::exchange(ids_, {});
  }

 private:
  std::mutex mutex_;
  std::vector<uint64_t> ids_;
  std::atomic<bool> any_ = false;
};

class KeyWait {
 public:
  enum class End : int {
    kNone,
    kGone,      // The client disconnected.
    kTimeout,   // CLIENT UNBLOCK
    kError,     // CLIENT UNBLOCK ... ERROR
    kLinkLost,  // The node that forwarded the command cannot be reached.
  };

  std::atomic<End> end = End::kNone;  // Only Stop may set it.
  // The first reason stays, unless the client disconnects. Returns false if nothing has changed.
  bool Stop(End reason) {
    const std::lock_guard lock(mutex_);
    if (end.load() != End::kNone && reason != End::kGone) return false;
    end.store(reason);
    if (holder_) holder_->Add(id_);
    return true;
  }
  // Makes Stop add `id` to the list of the command's current holder, which then need not poll.
  void ReportTo(std::shared_ptr<EndedWaits> holder, uint64_t id) {
    const std::lock_guard lock(mutex_);
    holder_ = std::move(holder);
    id_ = id;
    if (end.load() != End::kNone) holder_->Add(id_);
  }

  std::atomic<bool> waits = false;    // Set by the partition when the command blocks.
  std::atomic<uint64_t> call_id = 0;  // Set by the Forwarder.
  // Set by the session in a cluster, whose leader may serve a command before it hears of Stop.
  enum class Result : uint8_t { kNothing, kPending, kServed };
  std::atomic<Result> result = Result::kNothing;

  // INFO counts a blocked client at the partition that holds its command. The session counts those
  // that wait on another node, or for replicas.
  void CountAtSession(bool with_timeout) {
    has_timeout = with_timeout;
    counts_at_session = true;
  }
  std::atomic<bool> counts_at_session = false;
  std::atomic<bool> has_timeout = false;

  // Only the partition's shard uses these. `resolved` holds the arguments with XREAD's "$" replaced
  // by an id, because a new leader would resolve "$" to a later entry.
  std::vector<std::string> resolved;
  std::function<void(const std::vector<std::string>& args)> on_resolved;

 private:
  std::mutex mutex_;
  std::shared_ptr<EndedWaits> holder_;
  uint64_t id_ = 0;
};

}  // namespace server
