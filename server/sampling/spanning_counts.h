// What the transactions that a shard has coordinated across partitions have cost, by script and by
// key prefix. It keeps the names with the most steps, in bounded memory.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "server/sampling/top_names.h"

namespace server {

class SpanningCounts {
 public:
  struct Cost {
    double steps = 0;  // The requests to partitions: to lock, read, prepare, commit and finish.
    double ms = 0;
  };

  // The transaction counts in full for each prefix.
  void AddTransaction(std::span<const std::string> prefixes, Cost cost);
  void AddScript(std::string_view name, Cost cost);

  void Fade(double factor);
  void Clear();
  // The counts stand for the last `seconds`. The rows are in no order.
  SpanningReport Report(double seconds) const;

 private:
  TopNames scripts_{KeyReport::kRowsMax};
  TopNames prefixes_{KeyReport::kRowsMax};
  double transactions_ = 0;
  double steps_ = 0;
};

}  // namespace server
