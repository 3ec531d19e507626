#include "storage/checkpoint/capture.h"

#include <cassert>
#include <cstddef>
#include <cstring>
#include <utility>

#include "storage/checkpoint/capture_walk.h"

namespace storage {
namespace {

// A row of a slice; native byte order, since it never leaves the process.
struct RowHeader {
  uint64_t hash;
  uint64_t value_size;
  uint32_t key_size;
  uint8_t kind;
  uint16_t database;
};

}  // namespace

std::string& CaptureSlice::BeginRow(Kind kind, int database, uint64_t hash, std::string_view key) {
  RowHeader header = {};
  header.hash = hash;
  header.key_size = static_cast<uint32_t>(key.size());
  header.kind = static_cast<uint8_t>(kind);
  header.database = static_cast<uint16_t>(database);
  row_at_ = rows_.size();
  rows_.append(reinterpret_cast<const char*>(&header), sizeof(header));
  rows_.append(key);
  ++count_;
  return rows_;
}

void CaptureSlice::EndRow() {
  RowHeader header;
  std::memcpy(&header, rows_.data() + row_at_, sizeof(header));
  header.value_size = rows_.size() - row_at_ - sizeof(header) - header.key_size;
  std::memcpy(rows_.data() + row_at_, &header, sizeof(header));
}

size_t CaptureSlice::EndPiece(uint64_t offset, bool continues) {
  assert(offset == 0 || row_at_ == 0);
  EndRow();
  if (offset != 0) first_offset_ = offset;
  RowHeader header;
  std::memcpy(&header, rows_.data() + row_at_, sizeof(header));
  if (!continues) return header.value_size;
  --count_;
  rows_[row_at_ + offsetof(RowHeader, kind)] = static_cast<char>(Kind::kPutContinued);
  if (header.value_size == 0) rows_.resize(row_at_);  // Only one piece may have the offset 0.
  return header.value_size;
}

Status CaptureSlice::WriteTo(CheckpointWriter& writer) const {
  const std::string_view rows = rows_;
  uint64_t offset = first_offset_;
  for (size_t at = 0; at < rows.size();) {
    RowHeader header;
    std::memcpy(&header, rows.data() + at, sizeof(header));
    const std::string_view key = rows.substr(at + sizeof(header), header.key_size);
    at += sizeof(header) + header.key_size;
    const std::string_view value = rows.substr(at, header.value_size);
    at += header.value_size;
    Status status;
    switch (const auto kind = static_cast<Kind>(header.kind)) {
      case Kind::kPut:
      case Kind::kPutContinued:
        status = writer.Put({.hash = header.hash,
                             .database = header.database,
                             .key = key,
                             .value = value,
                             .offset = std::exchange(offset, 0),
                             .continues = kind == Kind::kPutContinued});
        break;
      case Kind::kDelete:
        status = writer.Delete(header.database, header.hash, key);
        break;
      case Kind::kDeleteDatabase:
        status = writer.DeleteDatabase(header.database);
        break;
    }
    if (!status) return status;
  }
  return {};
}

size_t CaptureSlice::bytes() const { return rows_.size(); }
size_t CaptureSlice::rows() const { return count_; }

std::unique_ptr<Capture> Capture::Begin(Keyspace& keyspace, bool everything, const TierPlan* plan) {
  return std::make_unique<CaptureWalk>(keyspace, everything, plan != nullptr ? *plan : TierPlan());
}

}  // namespace storage
