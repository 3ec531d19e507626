// Tracks the availability of partitions: the times of acknowledged writes, and the pauses between.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

namespace crash {

// A time for which a partition acknowledged nothing.
struct Gap {
  std::chrono::steady_clock::time_point since;
  std::chrono::steady_clock::duration length{};
};

// Thread-safe.
class Service {
 public:
  using Time = std::chrono::steady_clock::time_point;

  Service(size_t partitions, Time begin);

  void OnAcknowledged(size_t partition, Time now);
  void End(Time now);

  Gap Longest(size_t partition) const;
  // Returns the pauses of 50 ms or more, oldest first.
  std::vector<Gap> Pauses(size_t partition) const;
  size_t partitions() const { return all_.size(); }

 private:
  struct Partition {
    mutable std::mutex mutex;
    Time last;
    Gap longest;
    std::vector<Gap> pauses;
  };
  std::vector<std::unique_ptr<Partition>> all_;
};

}  // namespace crash
