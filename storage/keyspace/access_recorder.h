// Keeps the access bits of one keyspace's items up to date, in the way that the eviction policy
// needs. Without a clock it records nothing.
//
// Followers see no reads. A leader therefore collects hints about the keys that were read, and its
// followers apply them. Hints are no part of the data, and may be lost.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/keyspace/access_clock.h"
#include "storage/keyspace/hit_density.h"
#include "storage/keyspace/item.h"

namespace storage {

class Keyspace;

class AccessRecorder {
 public:
  // Both must outlive their use here. Only a partition's own keyspace has a HitDensity.
  void set_clock(const AccessClock* clock) { clock_ = clock; }
  void set_density(HitDensity* density) { density_ = density; }
  const AccessClock* clock() const { return clock_; }
  HitDensity* density() const { return density_; }

  void OnAdded(ItemHead& item, uint64_t hash) {
    if (learns()) {
      item.set_access(density_->OnGrown(density_->OnAdded(hash), item.memory_bytes()).bits);
    } else {
      OnLoaded(item);
    }
  }
  void OnLoaded(ItemHead& item) const {
    if (clock_ != nullptr) item.set_access(clock_->OfNew());
  }
  // A command has looked the item up.
  void OnFound(ItemHead& item, int database) {
    if (clock_ == nullptr || clock_->kind == AccessClock::Kind::kModification) return;
    const uint32_t before = item.access();
    const uint32_t after = Used(item);
    if (after == before) return;  // Avoid memory writes on reads.
    item.set_access(after);
    if (hints_.size() < hint_bytes_max_) AddHint(item, database, before);
  }
  void OnOverwritten(ItemHead& item) {
    if (clock_ != nullptr) item.set_access(Used(item));
  }
  // The item changes in place, after a lookup.
  void OnModified(ItemHead& item) const {
    if (clock_ != nullptr && clock_->kind == AccessClock::Kind::kModification)
      item.set_access(clock_->OfNew());
  }
  // A change in place reports the item's size before and after it. Two changes may overlap.
  void BeforeResize(size_t bytes) {
    if (learns()) growth_bytes_ -= static_cast<int64_t>(bytes);
  }
  void AfterResize(ItemHead& item, size_t bytes) {
    if (!learns()) return;
    growth_bytes_ += static_cast<int64_t>(bytes);
    if (growth_bytes_ <= 0) return;
    item.set_access(density_->OnGrown({item.access()}, static_cast<size_t>(growth_bytes_)).bits);
    growth_bytes_ = 0;
  }
  // Gives a key that has just been added the history of the hidden item that it replaces.
  void Inherit(ItemHead& item, uint32_t access) const {
    if (learns()) {
      item.set_access(UseMark::Of(UseMark{access}.key_class(), density_->now()).bits);
    } else if (clock_ != nullptr && clock_->counts()) {
      item.set_access(access);
    }
  }

  // Eviction takes a sample of all keys, or of those with a deadline. Returns the ticks that the
  // sample stands for. Requires a HitDensity.
  float OnSample(bool only_expiring) {
    observes_all_ = !only_expiring;
    return observation_.OnSample(density_->now());
  }

  // Returns the hints since the last call, and collects about `bytes_max` until the next.
  std::string TakeHints(size_t bytes_max);

 private:
  bool learns() const {
    return clock_ != nullptr && clock_->kind == AccessClock::Kind::kDensity && density_ != nullptr;
  }
  uint32_t Used(const ItemHead& item) {
    if (!learns()) return clock_->Used(item.access(), random_);
    const bool observed = observation_.active(density_->now()) && (observes_all_ || item.expires());
    return density_->OnHit({item.access()}, observed).bits;
  }
  void AddHint(const ItemHead& item, int database, uint32_t before);

  const AccessClock* clock_ = nullptr;
  HitDensity* density_ = nullptr;
  uint64_t random_ = 1;
  HitDensity::Observation observation_;
  bool observes_all_ = true;
  int64_t growth_bytes_ = 0;
  size_t hint_bytes_max_ = 0;
  std::string hints_;
};

// Applies the result of another replica's TakeHints. The bytes are untrusted.
void ApplyAccessHints(std::string_view hints, Keyspace& keyspace);

}  // namespace storage
