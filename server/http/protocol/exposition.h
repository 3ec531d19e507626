// Writes metrics in the Prometheus text format, version 0.0.4.
//
// Call Begin once for each family, then write all its samples.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace server::http {

struct Label {
  std::string_view name;
  std::string_view value;  // Any bytes; escaped as needed.
};
using Labels = std::span<const Label>;

class Exposition {
 public:
  static constexpr std::string_view kContentType = "text/plain; version=0.0.4; charset=utf-8";

  enum class Type { kCounter, kGauge, kHistogram };

  // Prefixes `name` with "loomcache_", unless it begins with "process_". A counter's name must end
  // in "_total".
  void Begin(Type type, std::string_view name, std::string_view help);
  void Sample(double value, std::initializer_list<Label> labels = {});
  void Sample(uint64_t value, std::initializer_list<Label> labels = {});

  // `counts` are per bucket, not cumulative. `bounds` holds the upper bounds of all buckets but the
  // last.
  void Buckets(std::span<const uint64_t> counts, std::span<const double> bounds, double sum,
               std::initializer_list<Label> labels = {});

  // A family of one sample.
  void Counter(std::string_view name, std::string_view help, uint64_t value);
  void Gauge(std::string_view name, std::string_view help, double value);

  const std::string& text() const { return text_; }

 private:
  void Line(std::string_view suffix, Labels labels, std::string_view le, std::string_view value);

  std::string text_;
  std::string name_;  // The current family.
};

}  // namespace server::http
