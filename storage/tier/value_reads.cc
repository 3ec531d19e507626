#include "storage/tier/value_reads.h"

#include <algorithm>
#include <cassert>
#include <utility>
#include <vector>

namespace storage {
namespace {

constexpr uint64_t kGapBytesMax = 8 << 10;  // Skipping this costs less than another read.
constexpr uint64_t kReadBytesMax = 256 << 10;
constexpr size_t kWindowsBytes = 4 << 20;

uint64_t EndOf(const Location& location) { return uint64_t{location.offset} + location.size(); }

std::string_view RecordIn(std::string_view bytes, uint64_t offset, const Location& location) {
  return bytes.substr(std::min<uint64_t>(location.offset - offset, bytes.size()), location.size());
}

void ReadAlone(ValueRead& read) {
  std::string value;
  if (!read.sink) value.reserve(read.location.value_bytes());
  Status status = read.file->ReadValue(read.location, [&](std::string_view piece) {
    if (read.sink) return read.sink->Add(piece);
    value += piece;
    return Status();
  });
  if (status && read.sink) status = read.sink->Finish();
  read.value = status ? Result<std::string>(std::move(value)) : std::unexpected(status.error());
}

// They are in one file, in its order.
void ReadTogether(std::span<ValueRead* const> reads) {
  if (reads.front()->location.has_blocks) return ReadAlone(*reads.front());
  ValueFile& file = *reads.front()->file;
  const uint64_t offset = reads.front()->location.offset;
  const Result<std::string> bytes = file.Read(offset, EndOf(reads.back()->location) - offset);
  for (ValueRead* read : reads) {
    assert(!read->sink);
    if (bytes) read->value = file.Unpack(RecordIn(*bytes, offset, read->location), read->location);
    // The error may pass, or come from a neighbour's bad block.
    if (!bytes || !read->value) ReadAlone(*read);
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
      if (next.file != begin.file || begin.has_blocks || next.has_blocks ||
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
  if (location.size() <= window_bytes_) {
    Window& window = windows_[location.file];
    if (location.offset < window.offset || EndOf(location) > window.offset + window.bytes.size())
      window = {location.offset, file.Read(location.offset, window_bytes_).value_or("")};
    const std::string_view record = RecordIn(window.bytes, window.offset, location);
    if (IsRecordAt(location, record)) return record;
  }
  Result<std::string> bytes = file.Read(location.offset, location.size());
  if (!bytes) return file.Fail(location, bytes.error());
  if (!IsRecordAt(location, *bytes))
    return file.Fail(location, file.Unpack(*bytes, location).error());
  single_ = std::move(*bytes);
  return std::string_view(single_);
}

}  // namespace storage
