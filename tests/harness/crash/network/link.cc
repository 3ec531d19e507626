#include "tests/harness/crash/network/link.h"

#include <algorithm>
#include <cstdlib>
#include <sstream>

namespace crash {
namespace {

constexpr int64_t kSecondUs = 1'000'000;
constexpr int64_t kQueueUsMax = kSecondUs / 4;

// Parses the whole text as an integer or decimal fraction.
std::optional<double> ParseNumber(const std::string& text) {
  char* end = nullptr;
  const double number = std::strtod(text.c_str(), &end);
  if (text.empty() || *end != '\0' || number < 0) return std::nullopt;
  return number;
}

bool SetField(Conditions& conditions, std::string_view name, double value) {
  if (name == "cut")
    conditions.cut = value != 0;
  else if (name == "loss")
    conditions.loss = value;
  else if (name == "duplicate")
    conditions.duplicate = value;
  else if (name == "reorder")
    conditions.reorder = value;
  else if (name == "reorder_us")
    conditions.reorder_us = static_cast<int64_t>(value);
  else if (name == "delay_us")
    conditions.delay_us = static_cast<int64_t>(value);
  else if (name == "jitter_us")
    conditions.jitter_us = static_cast<int64_t>(value);
  else if (name == "bytes_per_s_max")
    conditions.bytes_per_s_max = static_cast<uint64_t>(value);
  else if (name == "packet_bytes_max")
    conditions.packet_bytes_max = static_cast<size_t>(value);
  else
    return false;
  return true;
}

}  // namespace

bool Conditions::IsPerfect() const {
  return !cut && loss == 0 && duplicate == 0 && reorder == 0 && delay_us == 0 && jitter_us == 0 &&
         bytes_per_s_max == 0 && packet_bytes_max == 0;
}

std::optional<Conditions> ParseConditions(std::string_view text) {
  Conditions conditions;
  std::istringstream words{std::string(text)};
  for (std::string word; words >> word;) {
    const size_t equals = word.find('=');
    if (equals == std::string::npos) return std::nullopt;
    const std::optional<double> value = ParseNumber(word.substr(equals + 1));
    if (!value || !SetField(conditions, std::string_view(word).substr(0, equals), *value)) {
      return std::nullopt;
    }
  }
  return conditions;
}

bool Link::Happens(double probability) {
  if (probability <= 0) return false;
  return std::uniform_real_distribution<double>(0, 1)(random_) < probability;
}

std::vector<int64_t> Link::Send(size_t bytes, int64_t now_us) {
  const Conditions& c = conditions_;
  if (c.cut || Happens(c.loss)) return {};
  if (c.packet_bytes_max != 0 && bytes > c.packet_bytes_max) return {};

  int64_t leaves_us = now_us;
  if (c.bytes_per_s_max != 0) {
    leaves_us = std::max(now_us, free_at_us_);
    if (leaves_us - now_us > kQueueUsMax) return {};
    leaves_us += static_cast<int64_t>(bytes * kSecondUs / c.bytes_per_s_max);
    free_at_us_ = leaves_us;
  }
  int64_t delay_us = c.delay_us;
  if (c.jitter_us > 0) {
    delay_us += std::uniform_int_distribution<int64_t>(-c.jitter_us, c.jitter_us)(random_);
  }
  int64_t arrives_us = leaves_us + std::max<int64_t>(delay_us, 0);
  if (Happens(c.reorder)) {
    arrives_us += c.reorder_us;
  } else {
    arrives_us = std::max(arrives_us, last_arrival_us_);
    last_arrival_us_ = arrives_us;
  }
  if (!Happens(c.duplicate)) return {arrives_us};
  return {arrives_us, arrives_us + std::max<int64_t>(c.reorder_us, 1)};
}

}  // namespace crash
