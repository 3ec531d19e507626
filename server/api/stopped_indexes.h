// The indexes that a node has stopped for lack of memory. A query needs all partitions, so the
// node's replicas stop and resume an index together. Any thread may use it. Times are monotonic.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace server {

class StoppedIndexes {
 public:
  using Id = std::pair<std::string, uint64_t>;  // The name and the revision.

  uint64_t version() const { return version_; }  // It rises with each stop and resumption.
  bool Has(const Id& id) const;
  // Both return false if another replica has done it already.
  bool Stop(const Id& id, uint64_t now_ms);
  bool Resume(const Id& id);
  // Each replica repeats what it needs for a stopped index several times a second. Returns the sum,
  // unless it is too early to try again. The delay doubles with each stop.
  std::optional<uint64_t> Need(const Id& id, uint32_t partition, uint64_t bytes, uint64_t now_ms);

  // What unfinished indexing has taken from a full cache. An index may outlive the node's counters.
  const std::shared_ptr<std::atomic<int64_t>> displaced_bytes =
      std::make_shared<std::atomic<int64_t>>(0);

 private:
  struct Share {
    uint64_t bytes = 0;
    uint64_t told_ms = 0;
  };
  struct Entry {
    bool is_stopped = false;
    uint64_t delay_ms = 1000;
    uint64_t stopped_ms = 0;
    uint64_t told_ms = 0;
    std::map<uint32_t, Share> shares;  // By partition.
  };

  mutable std::mutex mutex_;
  std::map<Id, Entry> all_;
  std::atomic<uint64_t> version_ = 0;
};

}  // namespace server
