#include "storage/checkpoint/chunk_list.h"

#include <xxhash.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "storage/checkpoint/checkpoint_store.h"
#include "storage/types/varint.h"

namespace storage {
namespace {

// A chunk has 48 KiB on average. Readers do not depend on how a value was cut.
constexpr size_t kChunkBytesMin = 16 << 10;
constexpr size_t kChunkBytesMax = 256 << 10;
constexpr int kChunkBoundaryBits = 15;
// Unused chunks are deleted once they exceed this share of the value, or this count.
constexpr size_t kUnusedChunksDivisor = 8;
constexpr size_t kUnusedChunksMax = 256;

// A random number for each byte, from SplitMix64.
constexpr std::array<uint64_t, 256> kGearTable = [] {
  std::array<uint64_t, 256> table = {};
  uint64_t state = 0;
  for (uint64_t& entry : table) {
    entry = state += 0x9e3779b97f4a7c15;
    entry = (entry ^ (entry >> 30)) * 0xbf58476d1ce4e5b9;
    entry = (entry ^ (entry >> 27)) * 0x94d049bb133111eb;
    entry ^= entry >> 31;
  }
  return table;
}();

// A chunk ends where the top bits of a rolling hash of the last 64 bytes (a gear hash) are zero.
size_t SizeOfFirstChunk(std::string_view value) {
  constexpr size_t kWindowBytes = 64;
  if (value.size() <= kChunkBytesMin) return value.size();
  const size_t end = std::min(value.size(), kChunkBytesMax);
  const auto* bytes = reinterpret_cast<const unsigned char*>(value.data());
  const uint64_t* gear = kGearTable.data();
  uint64_t hash = 0;
  size_t at = kChunkBytesMin - kWindowBytes;
  for (; at < kChunkBytesMin; ++at) hash = (hash << 1) + gear[bytes[at]];
  for (; at < end && hash >> (64 - kChunkBoundaryBits) != 0; ++at)
    hash = (hash << 1) + gear[bytes[at]];
  return at;
}

template <typename Fixed>
void AppendBytesOf(std::string& out, const Fixed& value) {
  out.append(reinterpret_cast<const char*>(&value), sizeof(value));
}

template <typename Fixed>
bool TakeBytesOf(std::string_view& bytes, Fixed& value) {
  if (bytes.size() < sizeof(value)) return false;
  std::memcpy(&value, bytes.data(), sizeof(value));
  bytes.remove_prefix(sizeof(value));
  return true;
}

bool TakeStoredChunks(std::string_view& bytes, std::vector<StoredChunk>& chunks) {
  const std::optional<uint64_t> count = TakeVarint(bytes);
  if (!count) return false;
  for (uint64_t i = 0; i < *count; ++i) {
    const std::optional<uint64_t> number = TakeVarint(bytes);
    const std::optional<uint64_t> size = TakeVarint(bytes);
    ChunkDigest digest;
    if (!number || !size || !TakeBytesOf(bytes, digest)) return false;
    if (*size > kCheckpointPieceBytes) return false;
    chunks.push_back({*number, *size, digest});
  }
  return true;
}

}  // namespace

ChunkDigest DigestOfChunk(std::string_view bytes, uint64_t seed) {
  const XXH128_hash_t hash = XXH3_128bits_withSeed(bytes.data(), bytes.size(), seed);
  return {hash.high64, hash.low64};
}

std::vector<uint64_t> ChunkList::Numbers() const {
  std::vector<uint64_t> numbers;
  for (const auto* chunks : {&used, &unused}) {
    for (const StoredChunk& chunk : *chunks) numbers.push_back(chunk.number);
  }
  std::ranges::sort(numbers);
  numbers.erase(std::unique(numbers.begin(), numbers.end()), numbers.end());
  return numbers;
}

// Little-endian:
//   size varint and key | seed u64 | used chunks | unused chunks
//   chunks: count varint | each: number varint | size varint | XXH3-128, high u64 and low u64
std::string ChunkList::Encode() const {
  std::string out;
  AppendString(out, key);
  AppendBytesOf(out, seed);
  for (const auto* chunks : {&used, &unused}) {
    AppendVarint(out, chunks->size());
    for (const StoredChunk& chunk : *chunks) {
      AppendVarint(out, chunk.number);
      AppendVarint(out, chunk.size);
      AppendBytesOf(out, chunk.digest);
    }
  }
  return out;
}

std::optional<ChunkList> ChunkList::Decode(std::string_view bytes) {
  const std::optional<std::string_view> key = TakeString(bytes);
  if (!key) return std::nullopt;
  ChunkList list{.key = std::string(*key)};
  if (!TakeBytesOf(bytes, list.seed) || !TakeStoredChunks(bytes, list.used) ||
      !TakeStoredChunks(bytes, list.unused) || !bytes.empty()) {
    return std::nullopt;
  }
  return list;
}

Chunker::Chunker(ChunkList earlier) : list_(std::move(earlier)) {
  for (auto* chunks : {&list_.used, &list_.unused}) {
    for (const StoredChunk& chunk : std::exchange(*chunks, {})) {
      known_[chunk.digest].chunk = chunk;
      next_number_ = std::max(next_number_, chunk.number + 1);
    }
  }
}

void Chunker::Add(std::string_view piece, bool is_last, std::vector<Added>& added) {
  size_ += piece.size();
  uncut_ += piece;
  std::string_view rest = uncut_;
  while (rest.size() >= (is_last ? 1 : kChunkBytesMax)) {
    const std::string_view bytes = rest.substr(0, SizeOfFirstChunk(rest));
    rest.remove_prefix(bytes.size());
    const ChunkDigest digest = DigestOfChunk(bytes, list_.seed);
    const auto [found, is_new] = known_.try_emplace(digest);
    if (is_new) {
      found->second.chunk = {next_number_, bytes.size(), digest};
      added.push_back({next_number_++, std::string(bytes)});
    }
    found->second.is_used = true;
    list_.used.push_back(found->second.chunk);
  }
  uncut_.erase(0, uncut_.size() - rest.size());
}

std::vector<uint64_t> Chunker::Finish() {
  uint64_t unused_bytes = 0;
  for (const auto& [digest, each] : std::exchange(known_, {})) {
    if (each.is_used) continue;
    list_.unused.push_back(each.chunk);
    unused_bytes += each.chunk.size;
  }
  std::vector<uint64_t> deleted;
  if (unused_bytes > size_ / kUnusedChunksDivisor || list_.unused.size() > kUnusedChunksMax) {
    for (const StoredChunk& chunk : std::exchange(list_.unused, {}))
      deleted.push_back(chunk.number);
    std::ranges::sort(deleted);
  }
  return deleted;
}

}  // namespace storage
