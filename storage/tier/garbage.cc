#include "storage/tier/garbage.h"

#include <algorithm>

namespace storage {
namespace {

constexpr uint64_t kGarbageBytesMin = 256 << 10;
// Shares of the data. A checkpoint writes before it removes, so the files peak about a fifth of the
// data higher. Less garbage means that each value is written more often.
constexpr uint64_t kGarbagePercentMax = 26;
constexpr uint64_t kGarbagePercentLeft = 23;
constexpr size_t kSmallFilesMax = 48;

struct FileSums {
  explicit FileSums(const std::vector<FileUse>& files) {
    for (const FileUse& file : files) {
      live_bytes += file.live_bytes;
      (file.live_bytes == 0 ? empty_bytes : garbage_bytes) += file.size - file.live_bytes;
    }
  }

  uint64_t live_bytes = 0;
  uint64_t garbage_bytes = 0;  // In files that have live records.
  uint64_t empty_bytes = 0;    // The other files.
};

uint64_t GarbageBytesMax(uint64_t data_bytes) {
  return kGarbageBytesMin + data_bytes / 100 * kGarbagePercentMax;
}

// Returns nothing unless there are too many.
std::set<uint32_t> SmallFilesOf(const std::vector<FileUse>& files, uint64_t live_bytes) {
  const uint64_t small_bytes =
      std::min<uint64_t>(live_bytes / (8 * kSmallFilesMax), 4 << 20) + (64 << 10);
  std::set<uint32_t> small;
  for (const FileUse& file : files) {
    if (file.live_bytes != 0 && file.size <= small_bytes) small.insert(file.number);
  }
  if (small.size() <= kSmallFilesMax) small.clear();
  return small;
}

}  // namespace

// A round visits all keys, so it frees a fixed share of the data, and keeps up with the new values.
std::set<uint32_t> ChooseEmptied(std::vector<FileUse> files, uint64_t unplaced_bytes,
                                 uint64_t room_bytes) {
  FileSums sums(files);
  const uint64_t data_bytes = sums.live_bytes + unplaced_bytes;
  std::set<uint32_t> emptied = SmallFilesOf(files, sums.live_bytes);
  if (sums.garbage_bytes <= GarbageBytesMax(data_bytes)) return emptied;
  std::erase_if(files, [](const FileUse& file) { return file.live_bytes == 0; });
  std::ranges::sort(files, {}, [](const FileUse& file) {
    return static_cast<double>(file.live_bytes) / static_cast<double>(file.size);
  });
  const uint64_t moved_bytes_max = sums.live_bytes / 24 + 3 * unplaced_bytes;
  uint64_t moved_bytes = 0;
  for (const FileUse& file : files) {
    if (sums.garbage_bytes <= data_bytes / 100 * kGarbagePercentLeft) break;
    if (moved_bytes > moved_bytes_max) break;
    if (moved_bytes != 0 && moved_bytes + file.live_bytes > room_bytes) break;
    emptied.insert(file.number);
    sums.garbage_bytes -= file.size - file.live_bytes;
    moved_bytes += file.live_bytes;
  }
  return emptied;
}

// Hot values that are overwritten leave empty files behind. A checkpoint for those alone would only
// write the same values again, and so would each following one.
bool IsCollectionDue(const std::vector<FileUse>& files, uint64_t unplaced_bytes) {
  const FileSums sums(files);
  const uint64_t dead_bytes = sums.garbage_bytes + sums.empty_bytes;
  return sums.empty_bytes > kGarbageBytesMin + sums.live_bytes / 64 + 2 * unplaced_bytes ||
         dead_bytes > unplaced_bytes + GarbageBytesMax(sums.live_bytes + unplaced_bytes) ||
         !SmallFilesOf(files, sums.live_bytes).empty();
}

}  // namespace storage
