// Collects one shard's KeyReport, in bounded time and memory (docs/internals/observability.md).
//
// It takes two samples. The miss curve sees every use of some keys. The hot keys and the prefixes
// see some commands, which are further apart the more of them run. Only the shard's thread uses it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/call/key_tap.h"
#include "server/sampling/cost_tracker.h"
#include "server/sampling/held_uses.h"
#include "server/sampling/key_survey.h"
#include "server/sampling/miss_curve.h"
#include "server/sampling/prefix_counts.h"
#include "server/sampling/spanning_counts.h"

namespace server {

struct Settings;

// Decides which commands are sampled: all of them on a quiet server, and one in 512 on a busy one.
class CommandGaps {
 public:
  // Returns the number of commands up to and including the next sampled one.
  uint32_t Next(int64_t now_ms);

 private:
  uint32_t mean_ = 1;
  int64_t period_ = 0;
  uint32_t samples_ = 0;  // In this period, since `mean_` has changed.
  uint64_t random_ = 0;
};

class KeySampler final : public KeyTap {
 public:
  static constexpr size_t kCurveBytesOfNode = 1 << 20;
  static constexpr double kHalfLifeMs = 60'000;  // Of all counts but the curve's.

  // `wall_ms` is the shard's clock, and must outlive this. The node has that many `shards`.
  KeySampler(const int64_t& wall_ms, size_t shards);

  void set_keyspaces(LedKeyspaces keyspaces) { survey_.set_keyspaces(std::move(keyspaces)); }
  void SetSettings(const Settings& settings);
  void ResetCounts();  // CONFIG RESETSTAT
  KeyReport Report(Topic topic);
  // They count for the hot keys, the prefixes and HOTKEYS. The miss curve sees only their writes.
  void AddCoordinated(const HeldUses& uses);

  // For transactions across partitions, which are all counted and not sampled.
  // Adds the prefixes of the first keys to the few that `prefixes` may hold.
  void CollectPrefixes(std::span<const std::string> keys, std::vector<std::string>& prefixes) const;
  void AddSpanningTransaction(std::span<const std::string> prefixes, SpanningCounts::Cost cost);
  void AddSpanningScript(std::string_view name, SpanningCounts::Cost cost);

  // HOTKEYS. One shard of a node has `counts_process`.
  void StartTracking(const TrackingOptions& options, bool counts_process);
  void StopTracking();
  void ResetTracking() { tracker_.reset(); }

  // KeyTap
  void BeginCommand() override;
  void EndCommand(const FinishedCommand& finished) override;
  void NoteChange(int database, const storage::HashedKey& key) override;
  void OnClear(int database) override { curve_.OnClear(database); }
  double RecentUses(int database, std::string_view key) const override {
    return hot_.RankOf(database, key);
  }

 private:
  // A key whose state is read when the handler has returned.
  struct Note {
    int database;
    uint64_t hash;
    size_t key_bytes;  // The keys follow each other in noted_keys_.
  };

  void NoteLookup(int database, const storage::HashedKey& key, const storage::ItemHead* item,
                  bool counted, bool leads) override;
  void SettleNotes(const storage::Keyspace& keyspace, bool writes) override;

  void CountCommand(const FinishedCommand& finished, uint64_t ticks, size_t reply_bytes);
  void UpdateThreshold() { threshold_ = weight_ != 0 ? UINT32_MAX : curve_.threshold(); }
  void UpdateHeldBytes();
  void Age();
  double WindowSeconds() const;
  void AddRecentPrefixes(KeyReport& report);
  void AddConfiguredPrefixes(KeyReport& report, const KeySurvey::Totals& totals);

  const int64_t& wall_ms_;
  const size_t sampled_keys_max_;
  MissCurve curve_;
  TopNames hot_{2 * KeyReport::kRowsMax};
  PrefixCounts prefixes_;
  SpanningCounts spanning_;
  KeySurvey survey_;
  std::optional<CostTracker> tracker_;

  CommandGaps gaps_;
  uint32_t gap_ = 1;       // The commands that the next sampled one stands for.
  uint32_t gap_left_ = 0;  // Those of them that follow after `countdown_`.
  uint32_t weight_ = 0;    // `gap_` while the sampled command runs, and otherwise 0.
  uint64_t began_ticks_ = 0;

  std::vector<Note> notes_;
  std::string noted_keys_;
  std::optional<uint64_t> missed_hash_;  // The running handler's last miss.
  size_t events_until_measuring_ = 0;

  int64_t aged_ms_ = 0;
  int64_t walked_ms_ = 0;
  double requests_ = 0;  // These two fade like the hot keys.
  double window_ms_ = 0;
};

}  // namespace server
