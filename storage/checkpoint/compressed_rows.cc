#include "storage/checkpoint/compressed_rows.h"

#include <xxhash.h>

#include <algorithm>
#include <utility>

#include "base/little_endian.h"
#include "storage/keyspace/value_codec.h"
#include "storage/keyspace/value_parser.h"
#include "storage/types/varint.h"

namespace storage {
namespace {

uint32_t RowChecksum(std::string_view bytes) {
  return static_cast<uint32_t>(XXH3_64bits(bytes.data(), bytes.size()));
}

class ExpandingReader final : public CheckpointReader {
 public:
  explicit ExpandingReader(std::unique_ptr<CheckpointReader> rows)
      : rows_(std::move(rows)), info_(rows_->info()), expander_(info_.dictionaries) {
    info_.dictionaries.clear();
  }

  const CheckpointInfo& info() const override { return info_; }

  Result<std::optional<CheckpointRow>> Next() override {
    Result<std::optional<CheckpointRow>> row = rows_->Next();
    if (!row || !*row) return row;
    if (Status status = expander_.MakePlain(**row); !status) return std::unexpected(status.error());
    return row;
  }

  // It serves only for the ledger, whose values stay plain.
  Result<std::optional<std::string>> Find(int database, uint64_t hash,
                                          std::string_view key) override {
    return rows_->Find(database, hash, key);
  }

 private:
  const std::unique_ptr<CheckpointReader> rows_;
  CheckpointInfo info_;
  RowExpander expander_;
};

}  // namespace

// mark u8 | dictionary's id u64 | varints: size of the payload, memory of the plain value | head |
// zstd frame of the payload | low half of the XXH3 of all before u32
void EncodeCompressedRow(const Item& item, uint64_t dictionary_id, std::string& out) {
  const size_t begin = out.size();
  out.push_back(kCompressedMark);
  base::PutInteger(dictionary_id, out);
  AppendVarint(out, item.compressed().encoded_bytes());
  AppendVarint(out, item.compressed().plain_bytes());
  EncodeValueHead(item, out);
  out += item.compressed().frame();
  base::PutInteger(RowChecksum(std::string_view(out).substr(begin)), out);
}

std::optional<CompressedRow> CompressedRow::Decode(std::string_view row) {
  if (row.size() < 1 + sizeof(uint64_t) + sizeof(uint32_t)) return std::nullopt;
  row.remove_suffix(sizeof(uint32_t));
  if (base::GetInteger<uint32_t>(row.data() + row.size()) != RowChecksum(row)) return std::nullopt;
  const auto id = base::GetInteger<uint64_t>(row.data() + 1);
  row.remove_prefix(1 + sizeof(uint64_t));
  const uint64_t encoded_bytes = TakeVarint(row).value_or(UINT64_MAX);
  const uint64_t plain_bytes = TakeVarint(row).value_or(UINT64_MAX);
  std::string_view frame = row;
  if (std::max(encoded_bytes, plain_bytes) > CompressedValue::kPlainBytesMax ||
      !TakeValuePrefix(frame))
    return std::nullopt;
  row.remove_suffix(frame.size());
  return CompressedRow{id, encoded_bytes, plain_bytes, row, frame};
}

RowExpander::RowExpander(std::span<const StoredDictionary> dictionaries) {
  for (const StoredDictionary& each : dictionaries) known_.emplace(each.id, Known{each.content});
}

Result<std::string_view> RowExpander::Expand(std::string_view row) {
  const std::optional<CompressedRow> parts = CompressedRow::Decode(row);
  if (!parts) return std::unexpected(MalformedValue());
  const auto found = known_.find(parts->dictionary_id);
  if (found == known_.end())
    return std::unexpected(Error{Code::kCorrupt, "checkpoint row: its dictionary is not listed"});
  Known& dictionary = found->second;
  if (!dictionary.decoder) dictionary.decoder = std::make_unique<FrameDecoder>(*dictionary.content);
  plain_ = parts->head;
  if (!dictionary.decoder->AppendTo(plain_, parts->frame, parts->encoded_bytes))
    return std::unexpected(MalformedValue());
  return std::string_view(plain_);
}

Status RowExpander::MakePlain(CheckpointRow& row) {
  if (!IsCompressedRow(row)) return {};
  const Result<std::string_view> expanded = Expand(row.value);
  if (!expanded) return std::unexpected(expanded.error());
  row.value = *expanded;
  row.size = row.value.size();
  return {};
}

std::unique_ptr<CheckpointReader> ExpandRows(std::unique_ptr<CheckpointReader> rows) {
  if (rows->info().dictionaries.empty()) return rows;
  return std::make_unique<ExpandingReader>(std::move(rows));
}

}  // namespace storage
