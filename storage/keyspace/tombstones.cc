#include "storage/keyspace/tombstones.h"

#include <algorithm>
#include <cstring>

namespace storage {

namespace {

template <typename Visit>
void ForEachIn(std::string_view bin, const Visit& visit) {
  for (size_t at = 0; at < bin.size();) {
    uint64_t hash;
    uint32_t size;
    std::memcpy(&hash, bin.data() + at, sizeof(hash));
    std::memcpy(&size, bin.data() + at + sizeof(hash), sizeof(size));
    at += sizeof(hash) + sizeof(size);
    visit(hash, bin.substr(at, size));
    at += size;
  }
}

}  // namespace

void Tombstones::Add(uint64_t hash, std::string_view key) {
  constexpr size_t kSharedBinBytes = 16 << 10;
  if (bins_.empty()) bins_.resize(1);
  if (bins_.size() == 1 && bins_[0].size() > kSharedBinBytes) {
    const Tombstones first = std::exchange(*this, {});
    bins_.resize(size_t{1} << kBinBits);
    AddAll(first);
  }
  std::string& bin = bins_[bins_.size() == 1 ? 0 : hash >> (64 - kBinBits)];
  const auto size = static_cast<uint32_t>(key.size());
  bin.append(reinterpret_cast<const char*>(&hash), sizeof(hash));
  bin.append(reinterpret_cast<const char*>(&size), sizeof(size));
  bin.append(key);
  bytes_ += sizeof hash + sizeof size + key.size();
}

void Tombstones::AddAll(const Tombstones& other) {
  if (bins_.size() <= 1 && other.bins_.size() > 1) {  // Bins are copied faster than keys.
    const Tombstones few = std::exchange(*this, other);
    return AddAll(few);
  }
  if (bins_.size() == other.bins_.size()) {
    for (size_t i = 0; i < bins_.size(); ++i) bins_[i].append(other.bins_[i]);
    bytes_ += other.bytes_;
  } else if (!other.empty()) {
    ForEachIn(other.bins_[0], [this](uint64_t hash, std::string_view key) { Add(hash, key); });
  }
}

void TombstoneReader::Advance() {
  ++next_;
  Settle();
}

void TombstoneReader::Settle() {
  while (next_ == sorted_.size()) {
    sorted_.clear();
    next_ = 0;
    if (next_bin_ == tombstones_.bins_.size()) {
      done_ = true;
      return;
    }
    ForEachIn(tombstones_.bins_[next_bin_++],
              [this](uint64_t hash, std::string_view key) { sorted_.emplace_back(hash, key); });
    std::sort(sorted_.begin(), sorted_.end());
    sorted_.erase(std::unique(sorted_.begin(), sorted_.end()), sorted_.end());
  }
}

}  // namespace storage
