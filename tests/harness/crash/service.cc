#include "tests/harness/crash/service.h"

namespace crash {

namespace {
constexpr std::chrono::milliseconds kWorthNoting(50);
}  // namespace

Service::Service(size_t partitions, Time begin) {
  for (size_t i = 0; i < partitions; ++i) {
    all_.push_back(std::make_unique<Partition>());
    all_.back()->last = begin;
  }
}

void Service::OnAcknowledged(size_t partition, Time now) {
  Partition& one = *all_[partition];
  const std::lock_guard lock(one.mutex);
  if (now <= one.last) return;  // Threads report their times in any order.
  const Gap gap = {.since = one.last, .length = now - one.last};
  if (gap.length > one.longest.length) one.longest = gap;
  if (gap.length >= kWorthNoting) one.pauses.push_back(gap);
  one.last = now;
}

void Service::End(Time now) {
  for (size_t i = 0; i < all_.size(); ++i) OnAcknowledged(i, now);
}

Gap Service::Longest(size_t partition) const {
  const std::lock_guard lock(all_[partition]->mutex);
  return all_[partition]->longest;
}

std::vector<Gap> Service::Pauses(size_t partition) const {
  const std::lock_guard lock(all_[partition]->mutex);
  return all_[partition]->pauses;
}

}  // namespace crash
