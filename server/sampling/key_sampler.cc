#include "server/sampling/key_sampler.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <numbers>

#include "base/parse_number.h"
#include "base/random.h"
#include "server/call/ticks.h"
#include "server/platform/config/settings.h"
#include "server/sampling/compression_estimate.h"

namespace server {
namespace {

constexpr size_t kSampledKeysOfNode = 16'384;  // About a millisecond of work.
constexpr size_t kSampledKeysMin = 2048;

MissCurve::Value CurveValueOf(const storage::ItemHead& item) {
  return {.bytes = item.full_bytes(), .deadline_ms = item.expire_at_ms()};
}

// Of a borrowed value, the reply has only the header (resp::Writer::Borrow).
size_t ReplyBytesOf(std::string_view reply) {
  if (!reply.starts_with('$') || reply.find('\r') + 2 != reply.size()) return reply.size();
  const auto borrowed = base::ParseNumber<size_t>(reply.substr(1, reply.size() - 3));
  return reply.size() + (borrowed ? *borrowed + 2 : 0);
}

}  // namespace

// The gaps vary, so that they cannot fall in step with a client's loop.
uint32_t CommandGaps::Next(int64_t now_ms) {
  constexpr int64_t kPeriodMs = 250;
  constexpr uint32_t kSamplesPerPeriod = 256;
  constexpr uint32_t kMeanMax = 512;
  if (const int64_t period = now_ms / kPeriodMs; period > period_ || period + 4 < period_) {
    const auto periods = static_cast<uint64_t>(std::abs(period - period_));
    const uint64_t commands = uint64_t{mean_} * samples_ / periods;
    mean_ = static_cast<uint32_t>(std::clamp<uint64_t>(commands / kSamplesPerPeriod, 1, kMeanMax));
    period_ = period;
    samples_ = 0;
  }
  if (++samples_ >= 2 * kSamplesPerPeriod && mean_ < kMeanMax) {
    mean_ = std::min(2 * mean_, kMeanMax);
    samples_ /= 2;
  }
  return 1 + static_cast<uint32_t>(base::NextRandom(random_) % (2 * mean_ - 1));
}

KeySampler::KeySampler(const int64_t& wall_ms, size_t shards)
    : wall_ms_(wall_ms),
      sampled_keys_max_(std::max(kSampledKeysOfNode / shards, kSampledKeysMin)),
      curve_(kCurveBytesOfNode / shards) {}

void KeySampler::SetSettings(const Settings& settings) {
  prefixes_.Configure(settings.report_prefixes);
  curve_.set_learns(settings.maxmemory_policy == MaxmemoryPolicy::kAllkeysLhd ||
                    settings.maxmemory_policy == MaxmemoryPolicy::kVolatileLhd);
}

void KeySampler::BeginCommand() {
  if (gap_left_ == 0) {
    Age();
    weight_ = gap_;
    UpdateThreshold();
  }
  if (tracker_) began_ticks_ = ReadTicks();
}

void KeySampler::EndCommand(const FinishedCommand& finished) {
  CountCommand(finished, tracker_ ? ReadTicks() - began_ticks_ : 0, ReplyBytesOf(finished.reply));
}

void KeySampler::AddCoordinated(const HeldUses& uses) {
  for (const HeldUses::Use& use : uses.all()) {
    if (!IsDue()) continue;
    BeginCommand();
    for (const auto& [key, hits, misses] : use.lookups) {
      if (weight_ * hits != 0) prefixes_.AddLookup(key, true, static_cast<double>(weight_ * hits));
      if (weight_ * misses != 0)
        prefixes_.AddLookup(key, false, static_cast<double>(weight_ * misses));
    }
    CountCommand({*use.command, use.args, use.database, 0, {}}, use.ticks, use.reply_bytes);
  }
}

void KeySampler::CollectPrefixes(std::span<const std::string> keys,
                                 std::vector<std::string>& prefixes) const {
  constexpr size_t kKeysMax = 32;
  constexpr size_t kPrefixesMax = 8;
  for (const std::string& key : keys.first(std::min(keys.size(), kKeysMax))) {
    if (prefixes.size() == kPrefixesMax) return;
    const std::string_view prefix = prefixes_.PrefixOf(key);
    if (std::ranges::find(prefixes, prefix) == prefixes.end()) prefixes.emplace_back(prefix);
  }
}

void KeySampler::AddSpanningTransaction(std::span<const std::string> prefixes,
                                        SpanningCounts::Cost cost) {
  Age();
  spanning_.AddTransaction(prefixes, cost);
}

void KeySampler::AddSpanningScript(std::string_view name, SpanningCounts::Cost cost) {
  Age();
  spanning_.AddScript(name, cost);
}

void KeySampler::CountCommand(const FinishedCommand& finished, uint64_t ticks, size_t reply_bytes) {
  const bool tracks = tracker_ && tracker_->IsActive(wall_ms_);
  if (tracks) tracker_->Add(finished, ticks, reply_bytes);
  if (weight_ != 0) {
    ForEachClientKey(finished, [&](std::string_view key) {
      hot_.Add(finished.database, key, weight_);
      requests_ += weight_;
    });
    weight_ = 0;
    UpdateThreshold();
    gap_left_ = gap_ = gaps_.Next(wall_ms_);
  }
  countdown_ = tracks ? 1 : gap_left_;
  gap_left_ -= countdown_;
}

void KeySampler::NoteLookup(int database, const storage::HashedKey& key,
                            const storage::ItemHead* item, bool counted, bool leads) {
  if (!counted) {
    // DEL finds no evicted key, but a larger cache would have lost it.
    if (item == nullptr && leads) NoteChange(database, key);
    return;
  }
  if (weight_ != 0) prefixes_.AddLookup(key.key, item != nullptr, weight_);
  if (!leads || static_cast<uint32_t>(key.hash) > curve_.threshold()) return;
  if (events_until_measuring_-- == 0) UpdateHeldBytes();
  if (item != nullptr) {
    curve_.OnRead({database, key.hash}, CurveValueOf(*item), wall_ms_);
  } else {
    curve_.OnRead({database, key.hash}, std::nullopt, wall_ms_);
    missed_hash_ = key.hash;
    has_notes_ = true;
  }
  UpdateThreshold();
}

void KeySampler::NoteChange(int database, const storage::HashedKey& key) {
  constexpr size_t kNotesMax = 4096;
  constexpr size_t kNotedBytesMax = 128 << 10;
  if (!notes_.empty() && notes_.back().hash == key.hash && notes_.back().database == database)
    return;
  // The curve adopts a key that is skipped here when it is first read.
  if (notes_.size() == kNotesMax || noted_keys_.size() + key.key.size() > kNotedBytesMax) return;
  notes_.push_back({database, key.hash, key.key.size()});
  noted_keys_ += key.key;
  has_notes_ = true;
}

void KeySampler::SettleNotes(const storage::Keyspace& keyspace, bool writes) {
  std::string_view keys = noted_keys_;
  for (const Note& note : notes_) {
    const storage::HashedKey key{keys.substr(0, note.key_bytes), note.hash};
    keys.remove_prefix(note.key_bytes);
    const storage::ItemHead* item = keyspace.database(note.database).Find(key);
    if (item != nullptr && IsVisible(*item, wall_ms_)) {
      if (events_until_measuring_-- == 0) UpdateHeldBytes();
      curve_.OnWrite({note.database, note.hash}, CurveValueOf(*item), wall_ms_);
      survey_.Offer(keyspace, note.database, *item);
    } else if (writes && missed_hash_ != note.hash) {  // A miss that takes a lease deletes nothing.
      curve_.OnDelete({note.database, note.hash});
    }
  }
  notes_.clear();
  noted_keys_.clear();
  missed_hash_.reset();
  has_notes_ = false;
  UpdateThreshold();
}

// Measuring visits every partition, so it waits until the size may have changed by a hundredth.
void KeySampler::UpdateHeldBytes() {
  const KeySurvey::Totals totals = survey_.Measure();
  curve_.SetHeldBytes(totals.item_bytes);
  events_until_measuring_ = std::max(std::min<size_t>(totals.keys / 100, 64), totals.partitions);
}

// Runs only in sampled commands, transactions and reports, so an idle server does nothing.
void KeySampler::Age() {
  constexpr int64_t kWalkEveryMs = 100;
  constexpr size_t kWalkedKeys = 512;
  constexpr int64_t kAgeEveryMs = 1000;
  if (std::abs(wall_ms_ - walked_ms_) >= kWalkEveryMs) {
    walked_ms_ = wall_ms_;
    survey_.Walk(kWalkedKeys);
  }
  const int64_t elapsed_ms = wall_ms_ - aged_ms_;
  if (std::abs(elapsed_ms) < kAgeEveryMs) return;
  const bool is_first = std::exchange(aged_ms_, wall_ms_) == 0;
  if (is_first || elapsed_ms < 0) return;
  curve_.AddLookups(std::exchange(hits_, 0), std::exchange(misses_, 0));
  curve_.PassTime(elapsed_ms);
  UpdateThreshold();
  const double factor = std::exp2(-static_cast<double>(elapsed_ms) / kHalfLifeMs);
  hot_.Fade(factor);
  prefixes_.recent().Fade(factor);
  spanning_.Fade(factor);
  requests_ *= factor;
  window_ms_ = window_ms_ * factor + (1 - factor) * kHalfLifeMs / std::numbers::ln2;
  (void)survey_.Largest(wall_ms_);  // Deleted keys must not keep others out.
}

// The time that the faded counts stand for.
double KeySampler::WindowSeconds() const {
  return std::max((window_ms_ + static_cast<double>(wall_ms_ - aged_ms_)) / 1e3, 1.0);
}

void KeySampler::ResetCounts() {
  hits_ = misses_ = 0;
  curve_.ResetCounts();
  hot_.Clear();
  prefixes_.recent().Clear();
  spanning_.Clear();
  requests_ = window_ms_ = 0;
  aged_ms_ = 0;
  gaps_ = {};
  countdown_ = gap_ = 1;
  gap_left_ = 0;
}

void KeySampler::StartTracking(const TrackingOptions& options, bool counts_process) {
  tracker_.emplace(options, counts_process, wall_ms_);
  // `countdown_` is 0 if a script is running, whose EndCommand then sets it.
  if (countdown_ > 1) gap_left_ += std::exchange(countdown_, 1) - 1;
  began_ticks_ = ReadTicks();
}

void KeySampler::StopTracking() {
  if (tracker_) tracker_->Stop(wall_ms_);
}

void KeySampler::AddRecentPrefixes(KeyReport& report) {
  TopNames stored(2 * KeyReport::kRowsMax);
  const size_t taken = survey_.SampleForSizes(
      sampled_keys_max_, wall_ms_, [&](const storage::ItemHead& item, double weight) {
        const double bytes = weight * static_cast<double>(item.full_bytes());
        Tally& tally = stored.Add(0, prefixes_.PrefixOf(item.key()), bytes);
        tally.keys += weight;
        tally.bytes += bytes;
      });
  report.sampled_keys = static_cast<double>(taken);
  report.prefixes = prefixes_.recent().tallies();
  for (Tally& tally : stored.tallies()) report.prefixes.push_back(std::move(tally));
}

void KeySampler::AddConfiguredPrefixes(KeyReport& report, const KeySurvey::Totals& totals) {
  report.prefixes = prefixes_.totals();
  if (report.prefixes.size() == 1) {
    report.prefixes.front().keys = report.keys;
    report.prefixes.front().bytes = static_cast<double>(totals.item_bytes);
    return;
  }
  survey_.SampleForSizes(sampled_keys_max_, wall_ms_,
                         [&](const storage::ItemHead& item, double weight) {
                           Tally& tally = report.prefixes[prefixes_.TotalOf(item.key())];
                           tally.keys += weight;
                           tally.bytes += weight * static_cast<double>(item.full_bytes());
                         });
}

// KeyReport::Add joins and orders the rows.
KeyReport KeySampler::Report(Topic topic) {
  Age();
  KeyReport report;
  const KeySurvey::Totals totals = survey_.Measure();
  report.partitions = static_cast<double>(totals.partitions);
  report.keys = static_cast<double>(totals.keys - totals.hidden_keys);
  if (topic == Topic::kMisses || topic == Topic::kMetrics || topic == Topic::kDisk) {
    curve_.AddLookups(std::exchange(hits_, 0), std::exchange(misses_, 0));
    curve_.SetHeldBytes(totals.item_bytes);
    const bool is_disk = topic == Topic::kDisk;
    report.misses = is_disk ? curve_.EstimateDiskHits(totals.item_bytes - totals.cold_bytes)
                            : curve_.Estimate();
    report.misses.bytes =
        static_cast<double>(totals.memory_bytes - (is_disk ? totals.cold_bytes : 0));
  }
  if (topic == Topic::kMetrics) {
    AddConfiguredPrefixes(report, totals);
  } else if (topic == Topic::kPrefixes) {
    AddRecentPrefixes(report);
  } else if (topic == Topic::kCompression) {
    report.compression = EstimateCompression(survey_, prefixes_, wall_ms_);
  } else if (topic == Topic::kHot) {
    report.requests = requests_;
    report.hot = hot_.tallies();
    for (Tally& tally : report.hot) tally.per_second = tally.rank / WindowSeconds();
  } else if (topic == Topic::kSpanning) {
    report.spanning = spanning_.Report(WindowSeconds());
  } else if (topic == Topic::kLarge) {
    (void)survey_.Largest(wall_ms_);
    report.sampled_keys = static_cast<double>(
        survey_.Sample(sampled_keys_max_, wall_ms_, [](const storage::ItemHead&, double) {}));
    report.large = survey_.Largest(wall_ms_);
  } else if (topic == Topic::kTracking && tracker_) {
    report.tracking = tracker_->Result(wall_ms_);
  }
  KeyReport ordered;
  ordered.Add(report);
  return ordered;
}

}  // namespace server
