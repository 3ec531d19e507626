// The load that a connection or a user causes.
#pragma once

#include <cstdint>
#include <functional>
#include <tuple>

namespace server {

struct Usage {
  uint64_t commands = 0;
  uint64_t ns = 0;  // Of running them.
  uint64_t input_bytes = 0;
  uint64_t output_bytes = 0;
  uint64_t errors = 0;

  // Combines each figure with that of `other`.
  Usage With(const Usage& other, const auto& combine) const {
    return {combine(commands, other.commands), combine(ns, other.ns),
            combine(input_bytes, other.input_bytes), combine(output_bytes, other.output_bytes),
            combine(errors, other.errors)};
  }
  Usage operator+(const Usage& other) const { return With(other, std::plus()); }
  Usage operator-(const Usage& other) const { return With(other, std::minus()); }
  bool operator==(const Usage&) const = default;

  static auto Fields(auto& self) {
    return std::tie(self.commands, self.ns, self.input_bytes, self.output_bytes, self.errors);
  }
};

// The usage in an interval that has just ended.
struct RecentUsage {
  Usage usage = {};
  uint64_t interval_ms = 0;

  double PerSecond(uint64_t Usage::*figure) const {
    return interval_ms == 0
               ? 0
               : static_cast<double>(usage.*figure) * 1000 / static_cast<double>(interval_ms);
  }
  static auto Fields(auto& self) { return std::tie(self.usage, self.interval_ms); }
};

}  // namespace server
