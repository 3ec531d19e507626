#include "storage/keyspace/string_buffer.h"

#include <sys/mman.h>

#include <cstdlib>

#include "base/mapped_bytes.h"

namespace storage {
namespace {

char* CountMapping(void* buffer, size_t added_bytes) {
  if (buffer == MAP_FAILED) std::abort();  // No correct reply is possible without memory.
  base::MappedDataBytes() += added_bytes;
  return static_cast<char*>(buffer);
}

}  // namespace

char* MapBuffer(size_t capacity) {
  return CountMapping(
      mmap(nullptr, capacity, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0),
      capacity);
}

char* RemapBuffer(char* buffer, size_t capacity, size_t new_capacity) {
  return CountMapping(mremap(buffer, capacity, new_capacity, MREMAP_MAYMOVE),
                      new_capacity - capacity);
}

void UnmapBuffer(char* buffer, size_t capacity) {
  munmap(buffer, capacity);
  base::MappedDataBytes() -= capacity;
}

}  // namespace storage
