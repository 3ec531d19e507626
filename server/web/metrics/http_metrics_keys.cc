#include "server/web/metrics/http_metrics_keys.h"

#include <cmath>

#include "resp/double_text.h"

namespace server {

void WriteKeyMetrics(const KeyReport& report, http::Exposition& out) {
  using Kind = http::Exposition::Type;
  const MissEstimate& estimate = report.misses;
  out.Gauge("miss_curve_lookups", "Recent lookups; older ones count less.", estimate.lookups);
  out.Gauge("miss_curve_bytes", "Memory of the partitions that this node leads: the size 1.",
            estimate.bytes);
  out.Begin(Kind::kGauge, "miss_curve_misses",
            "Those of the recent lookups that would miss at this multiple of the memory.");
  for (size_t i = 0; i < kSizeFactors.size(); ++i)
    out.Sample(estimate.misses_at[i], {{"size", resp::DoubleText(kSizeFactors[i]).view()}});

  const auto family = [&](Kind kind, std::string_view name, std::string_view help,
                          double Tally::*figure) {
    out.Begin(kind, name, help);
    for (const Tally& row : report.prefixes)
      out.Sample(std::round(row.*figure), {{"prefix", row.name}});
  };
  family(Kind::kCounter, "prefix_hits_total",
         "Estimated hits of a prefix of report-prefixes; the empty one is all other keys.",
         &Tally::hits);
  family(Kind::kCounter, "prefix_misses_total", "Its estimated misses.", &Tally::misses);
  family(Kind::kGauge, "prefix_keys", "Its estimated keys in the partitions that this node leads.",
         &Tally::keys);
  family(Kind::kGauge, "prefix_bytes", "Their estimated memory.", &Tally::bytes);
}

}  // namespace server
