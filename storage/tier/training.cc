#include "storage/tier/training.h"

#include <algorithm>
#include <bit>

namespace storage {

void Training::Add(std::string_view encoded) {
  constexpr size_t kSampleBytesMax = 32 << 10;
  added_bytes_ += encoded.size();
  encoded = encoded.substr(0, kSampleBytesMax);
  Samples& samples = lessons_.sizes.size() < 3 * trials_.sizes.size() ? lessons_ : trials_;
  samples.bytes += encoded;
  samples.sizes.push_back(encoded.size());
}

double Training::EstimateMemoryWith(const Dictionary& dictionary) const {
  std::string_view rest = trials_.bytes;
  size_t bytes = 0;
  for (const size_t size : trials_.sizes) {
    bytes += std::min(size, dictionary.CompressedBytesOf(rest.substr(0, size)));
    rest.remove_prefix(size);
  }
  const double ratio = static_cast<double>(bytes) / static_cast<double>(trials_.bytes.size());
  return ratio * scale_ * static_cast<double>(sampled_bytes()) +
         static_cast<double>(dictionary.memory_bytes());
}

void Training::Run() {
  constexpr size_t kBytesMin = 4 << 10;
  constexpr double kWorthwhile = 0.95;
  // A dictionary takes four times its size, and each doubling beyond this gains little.
  constexpr size_t kUsualBytes = 64 << 10;
  const size_t paying = std::max(std::min(all_bytes() / 128, kUsualBytes), all_bytes() / 512);
  const size_t wanted = std::bit_floor(std::min(paying, lessons_.bytes.size() / 8));
  DictionaryPtr trained =
      Dictionary::Make(Dictionary::Train(lessons_.bytes, lessons_.sizes,
                                         std::clamp(wanted, kBytesMin, Dictionary::kBytesMax)),
                       present_->family());
  if (!trained->empty() && !trials_.bytes.empty() &&
      EstimateMemoryWith(*trained) < kWorthwhile * EstimateMemoryWith(*present_))
    better_ = std::move(trained);
  done_ = true;
}

}  // namespace storage
