// What samples tell about the keys of a shard, a node or a cluster, as plain values. The reports of
// the parts add up to that of the whole.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace server {

// Each fills its part of a KeyReport.
enum class Topic : uint8_t {
  kMisses,
  kHot,
  kLarge,
  kPrefixes,
  kTracking,
  kMetrics,  // The misses, and the prefixes of report-prefixes with counts that never fall.
  kSpanning,
  kDisk,  // Like kMisses, for the reads that miss memory and hit the disk.
  kCompression,
};

// The sizes for which misses are estimated. They are multiples of each shard's present size, so
// that the curves of shards and nodes add up.
inline constexpr std::array kSizeFactors = {0.125, 0.25, 0.375, 0.5, 0.75, 1.0, 1.25,
                                            1.5,   2.0,  3.0,   4.0, 6.0,  8.0};

// Older reads count less, so the counts are not whole numbers.
struct MissEstimate {
  double lookups = 0;
  double misses = 0;
  double sampled = 0;  // The lookups that the estimate rests on.
  double bytes = 0;    // The present size, as maxmemory counts it.
  std::array<double, kSizeFactors.size()> misses_at = {};

  bool has_curve() const { return sampled > 0 && lookups > 0; }
  double MissesAt(double size) const;  // For any multiple of the present size.

  static auto Fields(auto& self) {
    return std::tie(self.lookups, self.misses, self.sampled, self.bytes, self.misses_at);
  }
};

// The estimates for one key or prefix.
struct Tally {
  static constexpr size_t kNameBytesMax = 1024;

  std::string name;
  int database = 0;
  bool is_cut = false;  // The name is only the beginning of a longer key.
  double rank = 0;      // Requests, bytes or microseconds: what its list is ordered by.
  double per_second = 0;
  double hits = 0;
  double misses = 0;
  double keys = 0;
  double bytes = 0;
  double calls = 0;  // Only a SpanningTally encodes these two.
  double ms = 0;

  static auto Fields(auto& self) {
    return std::tie(self.name, self.database, self.is_cut, self.rank, self.per_second, self.hits,
                    self.misses, self.keys, self.bytes);
  }
};

// The calls of a script that have spanned partitions, or such transactions on keys with a prefix.
// `rank` has their steps.
struct SpanningTally : Tally {
  static auto Fields(auto& self) {
    return std::tie(self.name, self.is_cut, self.rank, self.per_second, self.calls, self.ms);
  }
};

// Older transactions count less, as for the hot keys.
struct SpanningReport {
  double transactions = 0;
  double steps = 0;
  std::vector<SpanningTally> scripts = {};
  std::vector<SpanningTally> prefixes = {};

  static auto Fields(auto& self) {
    return std::tie(self.transactions, self.steps, self.scripts, self.prefixes);
  }
};

// The arguments of HOTKEYS START.
struct TrackingOptions {
  int64_t start_ms = 0;  // Unix time. It identifies the session.
  bool by_cpu = false;
  bool by_net = false;
  uint32_t count = 10;
  int64_t duration_ms = 0;  // 0: until it is stopped.
  uint32_t sample_ratio = 1;
  std::vector<uint16_t> slots = {};  // In ascending order. Empty: all.

  static auto Fields(auto& self) {
    return std::tie(self.start_ms, self.by_cpu, self.by_net, self.count, self.duration_ms,
                    self.sample_ratio, self.slots);
  }
};

struct TrackingResult {
  struct Cost {
    double micros = 0;
    double bytes = 0;

    static auto Fields(auto& self) { return std::tie(self.micros, self.bytes); }
  };

  TrackingOptions options;
  bool active = false;
  int64_t elapsed_ms = 0;
  Cost all = {};       // The commands with keys,
  Cost selected = {};  // those of them in the selected slots,
  Cost sampled = {};   // and the sample of these.
  double user_ms = 0;  // The CPU time of the processes.
  double system_ms = 0;
  std::vector<Tally> by_cpu = {};
  std::vector<Tally> by_net = {};

  static auto Fields(auto& self) {
    return std::tie(self.options, self.active, self.elapsed_ms, self.user_ms, self.system_ms,
                    self.all, self.selected, self.sampled, self.by_cpu, self.by_net);
  }
};

struct KeyReport {
  static constexpr size_t kRowsMax = 64;  // What a client may ask for.

  MissEstimate misses;
  double requests = 0;    // For all keys, counted like those of `hot`.
  double partitions = 0;  // Those whose leaders have counted their keys.
  double keys = 0;
  double sampled_keys = 0;  // Those that were inspected for this report.
  // The highest rank first.
  std::vector<Tally> hot;
  std::vector<Tally> large;
  std::vector<Tally> prefixes;
  std::optional<TrackingResult> tracking;  // Of two sessions, the later one remains.
  // If it is set, it follows `Fields`.
  std::optional<SpanningReport> spanning;
  // Only a report without that has it, at its end. `rank` is a prefix's size without compression.
  std::vector<Tally> compression = {};

  void Add(const KeyReport& other);

  std::string Encode() const;
  static std::optional<KeyReport> Decode(std::string_view bytes);

  static auto Fields(auto& self) {
    return std::tie(self.misses, self.requests, self.partitions, self.keys, self.sampled_keys,
                    self.hot, self.large, self.prefixes, self.tracking);
  }
};

}  // namespace server
