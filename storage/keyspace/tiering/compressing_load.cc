#include "storage/keyspace/tiering/compressing_load.h"

#include <algorithm>
#include <utility>

namespace storage {

CompressingLoad::CompressingLoad(const Compressor::Terms& terms)
    : terms_{.is_auto = terms.is_auto,
             .is_loading = true,
             .realms = terms.realms,
             .loaded_plain_bytes = terms.loaded_plain_bytes} {}

// A load cannot defragment. So it does not wait until the memory is full, but compresses as many of
// the arriving values as keep it on a straight line to its allowance.
void CompressingLoad::CatchUp(Keyspace& keyspace, double progress) {
  constexpr double kTolerance = 1.0 / 32;
  constexpr size_t kWorkBytesPerKey = 32;
  Compressor& compressor = Compressor::Start(keyspace);
  if (!compressor.terms_.is_loading) {
    compressor.SetTerms(terms_);
    if (keyspace.size() == 0) compressor.wanted_sweep_ = Compressor::Scope::kNone;
    worked_bytes_at_sweep_ = 0;
  }
  const auto exceeds = [&](double share) {
    return static_cast<double>(keyspace.memory_bytes()) >=
           static_cast<double>(terms_.loaded_plain_bytes) * share;
  };
  using enum Compressor::Room;
  compressor.SetRoom(exceeds(progress + kTolerance) ? kShort : kAmple);
  compressor.added_bytes_ = 0;
  if (compressor.terms_.room == kAmple && compressor.queue_.empty()) return;

  const auto add = [&](Compressor::Entry entry, Item& item) {
    compressor.AddTo(open_, entry, item);
  };
  // The newest values stay, because the next commands of a log may change them again.
  const auto is_behind = [&] {
    return keyspace.tally().queued_bytes > Compressor::kRoomBytesMin || compressor.Exceeds(0);
  };
  for (size_t left = compressor.queue_.size(); left != 0 && is_behind(); --left) {
    compressor.TakeOldest(/*is_idle=*/false, add);
    SubmitIfFull(compressor);
  }
  Train(compressor, progress);
  // A sweep visits all keys. To keep the load linear, it waits for that much work of compressing,
  // unless the later values have shrunk too little for the earlier ones to stay plain.
  const bool has_worked =
      compressor.worked_bytes_ - worked_bytes_at_sweep_ >= kWorkBytesPerKey * keyspace.size();
  if (!has_worked && !compressor.sweep_ && !compressor.has_unswept_) return;
  while (exceeds(progress + 2 * kTolerance) && compressor.Sweep(add, /*is_short=*/true))
    SubmitIfFull(compressor);
  worked_bytes_at_sweep_ = compressor.worked_bytes_;
}

void CompressingLoad::SubmitIfFull(Compressor& compressor) {
  if (!open_.is_full()) return;
  const auto batch = std::make_shared<CompressionBatch>(std::exchange(open_, {}));
  running_.push_back({batch, threads_.Run([raw = batch.get()] { raw->Run(); })});
  if (running_.size() < 2 * kThreads) return;
  running_.front().done.get();
  compressor.Install(*running_.front().batch);
  running_.pop_front();
}

// The dictionaries get the size that all data will need. Otherwise each doubling of the data would
// compress the values again.
void CompressingLoad::Train(Compressor& compressor, double progress) {
  constexpr double kProgressMin = 1.0 / 64;
  Dictionaries& dictionaries = compressor.dictionaries();
  while (dictionaries.Sample(std::clamp(progress, kProgressMin, 1.0))) continue;
  const std::shared_ptr<Training> training = dictionaries.TakeTraining();
  if (!training) return;
  training->Run();
  compressor.Conclude();
}

}  // namespace storage
