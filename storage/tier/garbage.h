// Decides when a partition's value files hold too many dead records, and which files to empty
// (docs/internals/tiering.md). The functions are pure.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

namespace storage {

struct FileUse {
  uint32_t number;
  uint64_t size;
  uint64_t live_bytes;
};

// Returns the files whose live records the next checkpoint should move into a new file.
// `unplaced_bytes` are the values that it writes in any case. Beyond the first file, it moves at
// most `room_bytes`.
std::set<uint32_t> ChooseEmptied(std::vector<FileUse> files, uint64_t unplaced_bytes,
                                 uint64_t room_bytes);
// Whether the space that a checkpoint would free is worth what it would write.
bool IsCollectionDue(const std::vector<FileUse>& files, uint64_t unplaced_bytes);

}  // namespace storage
