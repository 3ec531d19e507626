#include "storage/checkpoint/compressed_rows.h"

#include <optional>
#include <utility>

#include "base/little_endian.h"
#include "storage/keyspace/value_codec.h"
#include "storage/keyspace/value_parser.h"
#include "storage/types/varint.h"

namespace storage {
namespace {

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

// mark u8 | dictionary's id u64 | size of the payload varint | head | zstd frame of the payload
void EncodeCompressedRow(const Item& item, uint64_t dictionary_id, std::string& out) {
  out.push_back(kCompressedMark);
  base::PutInteger(dictionary_id, out);
  AppendVarint(out, item.compressed().encoded_bytes());
  EncodeValueHead(item, out);
  out += item.compressed().frame();
}

RowExpander::RowExpander(std::span<const StoredDictionary> dictionaries) {
  for (const StoredDictionary& each : dictionaries) known_.emplace(each.id, Known{each.content});
}

Result<RowExpander::Expanded> RowExpander::Expand(std::string_view row) {
  if (row.size() < 1 + sizeof(uint64_t)) return std::unexpected(MalformedValue());
  const auto found = known_.find(base::GetInteger<uint64_t>(row.data() + 1));
  if (found == known_.end())
    return std::unexpected(Error{Code::kCorrupt, "checkpoint row: its dictionary is not listed"});
  row.remove_prefix(1 + sizeof(uint64_t));
  const std::optional<uint64_t> size = TakeVarint(row);
  std::string_view frame = row;
  if (!size || *size > CompressedValue::kPlainBytesMax || !TakeValuePrefix(frame))
    return std::unexpected(MalformedValue());
  Known& dictionary = found->second;
  if (!dictionary.decoder) dictionary.decoder = std::make_unique<FrameDecoder>(*dictionary.content);
  plain_ = row.substr(0, row.size() - frame.size());
  if (!dictionary.decoder->AppendTo(plain_, frame, *size)) return std::unexpected(MalformedValue());
  return Expanded{plain_, found->first, frame, *size};
}

Status RowExpander::MakePlain(CheckpointRow& row) {
  if (!IsCompressedRow(row)) return {};
  const Result<Expanded> expanded = Expand(row.value);
  if (!expanded) return std::unexpected(expanded.error());
  row.value = expanded->plain;
  row.size = row.value.size();
  return {};
}

std::unique_ptr<CheckpointReader> ExpandRows(std::unique_ptr<CheckpointReader> rows) {
  if (rows->info().dictionaries.empty()) return rows;
  return std::make_unique<ExpandingReader>(std::move(rows));
}

}  // namespace storage
