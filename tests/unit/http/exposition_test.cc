#include "server/http/protocol/exposition.h"

#include <doctest/doctest.h>

namespace {

using server::http::Exposition;

TEST_CASE("metrics: a family has its help and type before its samples") {
  Exposition text;
  text.Counter("commands_total", "Commands\nand \\ more.", 12345678901234567890ULL);
  text.Gauge("process_cpu", "CPU.", 0.25);
  CHECK(text.text() ==
        "# HELP loomcache_commands_total Commands\\nand \\\\ more.\n"
        "# TYPE loomcache_commands_total counter\n"
        "loomcache_commands_total 12345678901234567890\n"
        "# HELP process_cpu CPU.\n"
        "# TYPE process_cpu gauge\n"
        "process_cpu 0.25\n");
}

TEST_CASE("metrics: labels hold any value") {
  Exposition text;
  text.Begin(Exposition::Type::kGauge, "x", "X.");
  text.Sample(uint64_t{1}, {{"a", "q\"b\\c\nd\xff"}, {"b", ""}});
  CHECK(text.text().ends_with("loomcache_x{a=\"q\\\"b\\\\c\\nd?\",b=\"\"} 1\n"));
}

TEST_CASE("metrics: a histogram's buckets count up to all of it") {
  Exposition text;
  text.Begin(Exposition::Type::kHistogram, "t_seconds", "T.");
  const uint64_t counts[] = {1, 0, 5, 2};
  const double bounds[] = {0.001, 0.5, 2};
  text.Buckets(counts, bounds, 7.5, {{"command", "get"}});
  CHECK(
      text.text().ends_with("loomcache_t_seconds_bucket{command=\"get\",le=\"0.001\"} 1\n"
                            "loomcache_t_seconds_bucket{command=\"get\",le=\"0.5\"} 1\n"
                            "loomcache_t_seconds_bucket{command=\"get\",le=\"2\"} 6\n"
                            "loomcache_t_seconds_bucket{command=\"get\",le=\"+Inf\"} 8\n"
                            "loomcache_t_seconds_sum{command=\"get\"} 7.5\n"
                            "loomcache_t_seconds_count{command=\"get\"} 8\n"));
}

}  // namespace
