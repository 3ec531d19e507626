// How a node finds the others: `discovery static`, `env` or `dns`, behind one interface.
//
// A strategy only supplies endpoints to dial. The registry defines membership, and peers identify
// themselves. An empty, late or wrong result therefore does not harm a formed cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "discovery/endpoint.h"

namespace discovery {

// A log message. Each is returned once.
struct Notice {
  bool warning = false;
  std::string text;
};

class Strategy {
 public:
  virtual ~Strategy() = default;

  // Runs any due work. `now_ms` is monotonic. `hurry` means that this node has no cluster yet, so
  // fresh results matter more than the query load.
  virtual void Tick(uint64_t now_ms, bool hurry) = 0;
  // The endpoints to dial, which may include this node.
  virtual const std::vector<Endpoint>& endpoints() const = 0;
  // Whether discovery has produced a result. A node must not found a cluster before that, because
  // its peers may exist undiscovered.
  virtual bool has_answer() const = 0;
  virtual std::optional<Notice> TakeNotice() = 0;
};

// A list that does not change: `static`, and `env`.
class FixedStrategy final : public Strategy {
 public:
  explicit FixedStrategy(std::vector<Endpoint> endpoints) : endpoints_(std::move(endpoints)) {}
  void Tick(uint64_t, bool) override {}
  const std::vector<Endpoint>& endpoints() const override { return endpoints_; }
  bool has_answer() const override { return true; }
  std::optional<Notice> TakeNotice() override { return std::nullopt; }

 private:
  const std::vector<Endpoint> endpoints_;
};

}  // namespace discovery
