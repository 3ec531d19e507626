// A tmpfs is usually larger than the container that pays for its files. It then counts as full once
// that container is, because the kernel would kill the process instead of failing the write.
//
// Eviction cannot prevent that, because a log segment or a checkpoint grows faster than keys can be
// evicted.
#pragma once

#include <cstdint>

namespace storage {

// `spare_bytes` returns what the container has left, and any thread may call it. Call this before
// other threads use SystemDisk.
void LimitMemoryDisks(uint64_t (*spare_bytes)());

}  // namespace storage
