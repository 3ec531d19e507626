#include "storage/tier/value_reads.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace storage {
namespace {

constexpr uint64_t kGapBytesMax = 8 << 10;  // Skipping this costs less than another read.
constexpr uint64_t kReadBytesMax = 256 << 10;
constexpr size_t kWindowsBytes = 4 << 20;

uint64_t EndOf(const Location& location) { return uint64_t{location.offset} + location.size; }

std::string_view RecordIn(std::string_view bytes, uint64_t offset, const Location& location) {
  return bytes.substr(std::min<uint64_t>(location.offset - offset, bytes.size()), location.size);
}

// They are in one file, in its order.
void ReadTogether(std::span<ValueRead* const> reads) {
  ValueFile& file = *reads.front()->file;
  const uint64_t offset = reads.front()->location.offset;
  const Result<std::string> bytes = file.Read(offset, EndOf(reads.back()->location) - offset);
  for (size_t i = 0; i < reads.size(); ++i) {
    if (bytes) {
      reads[i]->value =
          file.Unpack(RecordIn(*bytes, offset, reads[i]->location), reads[i]->location);
    } else if (reads.size() > 1) {
      ReadTogether(reads.subspan(i, 1));  // A bad block must not cost its neighbours.
    } else {
      reads[i]->value = bytes;
    }
  }
}

}  // namespace

void ReadValues(std::span<const std::shared_ptr<ValueRead>> reads) {
  std::vector<ValueRead*> sorted;
  sorted.reserve(reads.size());
  for (const std::shared_ptr<ValueRead>& read : reads) sorted.push_back(read.get());
  std::ranges::sort(sorted, {}, [](const ValueRead* read) { return read->location.id(); });
  for (size_t first = 0, end = 1; first < sorted.size(); first = end++) {
    const Location& begin = sorted[first]->location;
    for (; end < sorted.size(); ++end) {
      const Location& next = sorted[end]->location;
      if (next.file != begin.file ||
          next.offset > EndOf(sorted[end - 1]->location) + kGapBytesMax ||
          EndOf(next) > begin.offset + kReadBytesMax)
        break;
    }
    ReadTogether(std::span(sorted).subspan(first, end - first));
  }
}

ValueCursor::ValueCursor(size_t files)
    : window_bytes_(std::min<size_t>(kWindowsBytes / std::max<size_t>(files, 1), kReadBytesMax)) {}

Result<std::string_view> ValueCursor::RecordAt(ValueFile& file, const Location& location) {
  Window& window = windows_[location.file];
  if (location.offset >= window.offset && EndOf(location) <= window.offset + window.bytes.size())
    return RecordIn(window.bytes, window.offset, location);
  Result<std::string> bytes =
      file.Read(location.offset, std::max<size_t>(location.size, window_bytes_));
  if (!bytes) return tl::unexpected(bytes.error());
  if (location.size > window_bytes_) return std::string_view(single_ = std::move(*bytes));
  window = {location.offset, std::move(*bytes)};
  return RecordIn(window.bytes, window.offset, location);
}

}  // namespace storage
