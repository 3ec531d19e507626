#include "server/transfer/redis/transcoding/transcoder.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/transfer/redis/transcoding/stream_groups.h"
#include "storage/keyspace/key_hash.h"
#include "storage/rdb/encode.h"
#include "storage/rdb/module_data.h"
#include "storage/rdb/stream.h"
#include "storage/types/field_deadlines.h"

namespace server {
namespace {

namespace rdb = storage::rdb;

// A checkpoint has all deadlines before the fields, in any order. Sorting both by the hash of the
// name brings them together. A filter lets most fields without a deadline bypass that.
class SpooledHash {
 public:
  SpooledHash(rdb::Output& out, Spool& spool, const Transcoder::Options& options, uint64_t count)
      : out_(out), records_(spool), options_(options) {
    if (!options.for_valkey) earliest_at_ = out.Zeros(sizeof earliest_ms_);
    rdb::AppendLength(out.buffer(), count);
  }

  void AddDeadline(std::string_view name, int64_t at_ms) {
    const uint64_t hash = storage::KeyHash(name, options_.hash_seed);
    may_expire_[hash % kFilterBits] = true;
    earliest_ms_ = std::min(earliest_ms_, at_ms);
    records_.Add({hash, kDeadline, static_cast<uint64_t>(at_ms)}, {name});
  }

  void AddField(std::string_view name, std::string_view value) {
    const uint64_t hash = storage::KeyHash(name, options_.hash_seed);
    if (!may_expire_[hash % kFilterBits]) return Write({name, value, std::nullopt});
    records_.Add({hash, kField, name.size()}, {name, value});
  }

  bool Finish() {
    std::string earliest;
    rdb::AppendFixed(earliest, earliest_ms_);
    if (!options_.for_valkey) out_.FillIn(earliest_at_, earliest);
    std::map<std::string, int64_t, std::less<>> deadlines;  // Their names have the same hash.
    const bool merged = records_.Merge([&](const SortedRecords::Key& key, std::string_view record) {
      if (key[1] == kDeadline)
        return deadlines.emplace(record, static_cast<int64_t>(key[2])).second;
      rdb::ExpiringField field{record.substr(0, key[2]), record.substr(key[2]), std::nullopt};
      if (const auto found = deadlines.find(field.name); found != deadlines.end())
        field.at_ms = deadlines.extract(found).mapped();
      Write(field);
      return out_.ok();
    });
    return merged && deadlines.empty();
  }

 private:
  enum Kind : uint64_t { kDeadline, kField };
  static constexpr size_t kFilterBits = 1 << 20;

  void Write(const rdb::ExpiringField& field) {
    options_.for_valkey ? rdb::WriteFieldForValkey(out_, field)
                        : rdb::WriteField(out_, field, earliest_ms_);
  }

  rdb::Output& out_;
  SortedRecords records_;
  const Transcoder::Options& options_;
  std::vector<bool> may_expire_ = std::vector<bool>(kFilterBits);
  int64_t earliest_ms_ = storage::FieldDeadlines::kMaxMs;
  uint64_t earliest_at_ = 0;
};

// A family reads its chunks in the order of its module's format, which is not the checkpoint's
// order. So all chunks are collected first.
class SpooledFamily final : private storage::StoredChunks {
 public:
  SpooledFamily(rdb::Output& out, Spool& spool, const storage::ValueHead& head)
      : out_(out),
        spool_(spool),
        type_(storage::FindFamilyType(head.family_name)),
        head_(head.family_head) {}

  bool builds_value() const { return type_ == nullptr || type_->stored_to_rdb == nullptr; }

  void Add(std::string_view chunk) {
    spool_.Append(chunk);
    offsets_.push_back(spool_.size());
  }

  bool Finish() {
    if (type_ == nullptr) return false;
    if (!builds_value()) return rdb::AppendStoredModuleValue(*type_, head_, *this, out_);
    const std::unique_ptr<storage::FamilyBuilder> builder = type_->build(head_);
    if (builder == nullptr) return false;
    for (size_t i = 0; i < count(); ++i) {
      if (!builder->Add(Read(i, 0, SIZE_MAX))) return false;
    }
    const storage::FamilyValuePtr value = builder->Finish();
    if (value != nullptr) rdb::AppendModuleValue(*value, out_);
    return value != nullptr;
  }

 private:
  size_t count() const override { return offsets_.size() - 1; }
  std::string_view Read(size_t index, size_t offset, size_t size) override {
    if (index >= count() || !out_.ok()) return {};
    const uint64_t chunk_size = offsets_[index + 1] - offsets_[index];
    if (offset > chunk_size) return {};
    return spool_.Read(offsets_[index] + offset, std::min(size, chunk_size - offset));
  }

  rdb::Output& out_;
  Spool& spool_;
  const storage::FamilyType* const type_;
  const std::string head_;
  std::vector<uint64_t> offsets_ = {0};
};

class TranscodingVisitor final : public Transcoder, private storage::ValueVisitor {
 public:
  TranscodingVisitor(rdb::Output& out, Options options) : out_(out), options_(std::move(options)) {}

  storage::Status Add(std::string_view piece) override {
    constexpr size_t kStepBytes = 256 << 10;
    for (size_t at = 0; at < piece.size(); at += kStepBytes) {
      const std::string_view step = piece.substr(at, kStepBytes);
      element_bytes_ += step.size();
      if (element_bytes_ > 4 * kStepBytes &&
          !options_.await_memory(
              static_cast<size_t>(copies_ * static_cast<double>(element_bytes_)) + kStepBytes)) {
        return std::unexpected(
            storage::Error{storage::Code::kInvalid,
                           "the server lacks the memory to convert an element of more than " +
                               std::to_string(element_bytes_ - step.size()) + " bytes"});
      }
      if (storage::Status status = parser_.Add(step); !status) return status;
    }
    return spool_.status();
  }

  storage::Result<rdb::ValueType> Finish() override {
    if (storage::Status status = parser_.Finish(); !status) return std::unexpected(status.error());
    const bool is_whole = WriteRest();
    if (!spool_.status()) return std::unexpected(spool_.status().error());
    if (is_whole) return type_;
    return std::unexpected(storage::Error{storage::Code::kCorrupt, "checkpoint value: malformed"});
  }

 private:
  bool OnHead(const storage::ValueHead& head) override {
    if (!options_.on_head(head)) return false;
    copies_ = 0;
    switch (head.type) {
      case storage::Type::kString:
        string_ = std::make_unique<rdb::StringWriter>(out_, head.count);
        break;
      case storage::Type::kList:
        copies_ = 1;
        return BeginElements(rdb::ValueType::kListQuicklist2, head.count);
      case storage::Type::kSet:
        return BeginElements(rdb::ValueType::kSet, head.count);
      case storage::Type::kSortedSet:
        return BeginElements(rdb::ValueType::kSortedSet2, head.count);
      case storage::Type::kHash:
        if (!head.has_deadlines) return BeginElements(rdb::ValueType::kHash, head.count);
        type_ = options_.for_valkey ? rdb::ValueType::kHashOfValkey : rdb::ValueType::kHashMetadata;
        copies_ = 1;
        hash_ = std::make_unique<SpooledHash>(out_, spool_, options_, head.count);
        break;
      case storage::Type::kFamily:
        type_ = rdb::ValueType::kModule;
        family_ = std::make_unique<SpooledFamily>(out_, spool_, head);
        copies_ = family_->builds_value() ? 2 : 1.5;  // A vector set takes 1.3.
        break;
      case storage::Type::kStream:
        type_ = rdb::ValueType::kStreamListpacks2;
        copies_ = 2;
        counters_ = {head.last_id, head.max_deleted_id, head.entries_added};
        nodes_at_ = out_.Zeros(rdb::WideLength(0).size());
        break;
    }
    return EndElement();
  }

  bool OnStringBytes(std::string_view bytes) override {
    if (bytes.size() > string_->missing_bytes()) return false;
    string_->Add(bytes);
    return EndElement();
  }
  bool OnListBlock(storage::Packed&& block) override {
    rdb::WriteListNode(out_, block);
    return EndElement();
  }
  bool OnMember(std::string_view member) override {
    out_.String(member);
    return EndElement();
  }
  bool OnScoredMember(std::string_view member, double score) override {
    rdb::WriteScoredMember(out_, member, score);
    return EndElement();
  }
  bool OnFieldDeadline(std::string_view field, int64_t at_ms) override {
    hash_->AddDeadline(field, at_ms);
    return EndElement();
  }
  bool OnField(std::string_view field, std::string_view value) override {
    if (hash_) {
      hash_->AddField(field, value);
    } else {
      out_.String(field);
      out_.String(value);
    }
    return EndElement();
  }
  bool OnFamilyChunk(std::string_view chunk) override {
    family_->Add(chunk);
    return EndElement();
  }
  bool OnStreamBlock(storage::StreamBlock&& block) override {
    for (size_t at = block.begin(); at != block.end(); at = block.Next(at))
      entries_.Add(block.At(at));
    return EndElement();
  }
  bool OnGroup(std::string_view name, storage::StreamId last_id, int64_t entries_read) override {
    groups_.AddGroup(name, last_id, entries_read);
    return EndElement();
  }
  bool OnConsumer(std::string_view name, int64_t seen_ms) override {
    groups_.AddConsumer(name, seen_ms);
    return EndElement();
  }
  bool OnPending(const storage::PendingEntry& entry, uint64_t consumer) override {
    if (!groups_.AddPending(entry, consumer)) return false;
    return EndElement();
  }
  bool OnProducers(storage::StreamProducers::Limits limits,
                   storage::StreamProducers::Totals totals) override {
    groups_.AddProducers(limits, totals);
    return EndElement();
  }
  bool OnMessage(std::string_view producer, std::string_view name, storage::StreamId id) override {
    groups_.AddMessage(producer, name, id);
    return EndElement();
  }

  bool BeginElements(rdb::ValueType type, uint64_t count) {
    type_ = type;
    rdb::AppendLength(out_.buffer(), count);
    return EndElement();
  }
  bool EndElement() {
    element_bytes_ = 0;
    return out_.ok();
  }

  bool WriteRest() {
    if (string_) return string_->missing_bytes() == 0;
    if (hash_) return hash_->Finish();
    if (family_) return family_->Finish();
    if (type_ != rdb::ValueType::kStreamListpacks2) return true;
    out_.FillIn(nodes_at_, rdb::WideLength(entries_.Finish(counters_)));
    const bool with_producers = groups_.producers_matter() && !options_.for_valkey;
    if (with_producers) type_ = rdb::ValueType::kStreamListpacks4;
    return groups_.Write(out_, with_producers);
  }

  rdb::Output& out_;
  const Options options_;
  Spool spool_{options_.new_file};
  rdb::ValueType type_ = rdb::ValueType::kString;
  size_t element_bytes_ = 0;  // What the parser holds of an incomplete element.
  double copies_ = 2;         // Further ones, once it is complete; see storage::RecordMemoryOf.

  std::unique_ptr<rdb::StringWriter> string_;
  std::unique_ptr<SpooledHash> hash_;
  std::unique_ptr<SpooledFamily> family_;
  rdb::StreamEntriesWriter entries_{out_};
  rdb::StreamEntriesWriter::Counters counters_;
  uint64_t nodes_at_ = 0;
  SpooledGroups groups_{spool_, options_.now_ms};

  storage::ValueParser parser_{*this, options_.size};
};

}  // namespace

std::unique_ptr<Transcoder> Transcoder::Create(rdb::Output& out, Options options) {
  return std::make_unique<TranscodingVisitor>(out, std::move(options));
}

}  // namespace server
