#include "storage/rdb/stream_nodes.h"

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "storage/rdb/blobs.h"
#include "storage/types/number.h"

namespace storage::rdb {
namespace {

constexpr int64_t kDeleted = 1;
constexpr int64_t kSameFields = 2;

// Takes the elements of a node one after another.
class NodeReader {
 public:
  NodeReader(StreamId node, Stream& stream, Reader& in) : node_(node), stream_(stream), in_(in) {}

  bool Take(std::string_view element) {
    if (expects_ != Expects::kName && expects_ != Expects::kOwnName &&
        expects_ != Expects::kValue) {
      const std::optional<int64_t> number = ParseInteger(element);
      return number && TakeNumber(*number);
    }
    return in_.Reserve(element.size()) && TakeText(element);
  }
  // Whether the node may end here.
  bool is_whole() const { return expects_ == Expects::kFlags && entries_ == entries_expected_; }

 private:
  enum class Expects {
    kEntries,
    kDeletedEntries,
    kNames,
    kName,
    kZero,
    kFlags,
    kMs,
    kSeq,
    kPairs,
    kOwnName,
    kValue,
    kElements
  };

  bool TakeNumber(int64_t number) {
    switch (expects_) {
      case Expects::kEntries:
        entries_expected_ = number;
        return Next(Expects::kDeletedEntries);
      case Expects::kDeletedEntries:
        return Next(Expects::kNames);
      case Expects::kNames:
        missing_ = number;
        return number > 0 && Next(Expects::kName);
      case Expects::kZero:
        return number == 0 && Next(Expects::kFlags);
      case Expects::kFlags:
        flags_ = number;
        texts_.clear();
        return Next(Expects::kMs);
      case Expects::kMs:
        id_.ms = node_.ms + static_cast<uint64_t>(number);
        return Next(Expects::kSeq);
      case Expects::kSeq:
        id_.seq = node_.seq + static_cast<uint64_t>(number);
        missing_ = static_cast<int64_t>(names_.size());
        return Next(has_names() ? Expects::kPairs : Expects::kValue);
      case Expects::kPairs:
        missing_ = number;
        return number > 0 && Next(Expects::kOwnName);
      case Expects::kElements:
        return FinishEntry() && Next(Expects::kFlags);
      default:
        return false;
    }
  }

  bool TakeText(std::string_view text) {
    switch (expects_) {
      case Expects::kName:
        names_.emplace_back(text);
        return Next(--missing_ > 0 ? Expects::kName : Expects::kZero);
      case Expects::kOwnName:
        texts_.emplace_back(text);
        return Next(Expects::kValue);
      case Expects::kValue:
        texts_.emplace_back(text);
        if (--missing_ == 0) return Next(Expects::kElements);
        return Next(has_names() ? Expects::kOwnName : Expects::kValue);
      default:
        return false;
    }
  }

  bool FinishEntry() {
    if ((flags_ & kDeleted) != 0) return true;
    if (id_ <= stream_.last_id()) return false;
    if (!in_.Reserve(2 * texts_.size() * sizeof(std::string_view))) return false;
    std::vector<std::string_view> pairs;
    pairs.reserve(2 * texts_.size());
    size_t bytes = 0;
    for (size_t i = 0; i < texts_.size(); ++i) {
      if (!has_names()) bytes += pairs.emplace_back(names_[i]).size();
      bytes += pairs.emplace_back(texts_[i]).size();
    }
    if (!in_.Reserve(bytes + pairs.size())) return false;
    stream_.Append(id_, pairs);
    ++entries_;
    return true;
  }

  bool has_names() const { return (flags_ & kSameFields) == 0; }
  bool Next(Expects expects) {
    expects_ = expects;
    return true;
  }

  const StreamId node_;
  Stream& stream_;
  Reader& in_;
  Expects expects_ = Expects::kEntries;
  int64_t entries_expected_ = 0;
  int64_t entries_ = 0;
  int64_t missing_ = 0;  // Names or pairs.
  std::deque<std::string> names_;

  int64_t flags_ = 0;
  StreamId id_;
  std::deque<std::string> texts_;  // The values, each after its own name if it has one.
};

void AppendNumber(ListpackWriter& out, uint64_t number) {
  out.Append(static_cast<int64_t>(number));
}

}  // namespace

bool StreamNodeWriter::HasCapacity() const {
  constexpr size_t kBytes = 4096;   // stream-node-max-bytes
  constexpr size_t kEntries = 100;  // stream-node-max-entries
  return entries_ == 0 || (entries_ < kEntries && listed_.size() - head_bytes_ < kBytes);
}

void StreamNodeWriter::Append(const StreamEntry& entry) {
  if (entries_++ == 0) {
    id_ = entry.id;
    entry.ForEach([&](std::string_view field, std::string_view) { names_.emplace_back(field); });
    AppendNumber(listed_, 0);  // Finish fills in the number of entries.
    AppendNumber(listed_, 0);
    AppendNumber(listed_, names_.size());
    for (const std::string& name : names_) listed_.Append(name);
    AppendNumber(listed_, 0);
    head_bytes_ = listed_.size() - ListpackWriter().size();
  }
  const bool same = HasOurNames(entry);
  AppendNumber(listed_, static_cast<uint64_t>(same ? kSameFields : 0));
  AppendNumber(listed_, entry.id.ms - id_.ms);
  AppendNumber(listed_, entry.id.seq - id_.seq);
  if (!same) AppendNumber(listed_, entry.pairs);
  entry.ForEach([&](std::string_view field, std::string_view value) {
    if (!same) listed_.Append(field);
    listed_.Append(value);
  });
  AppendNumber(listed_, same ? 3 + entry.pairs : 4 + 2 * entry.pairs);
}

bool StreamNodeWriter::HasOurNames(const StreamEntry& entry) const {
  if (entry.pairs != names_.size()) return false;
  auto name = names_.begin();
  bool same = true;
  entry.ForEach([&](std::string_view field, std::string_view) { same = same && *name++ == field; });
  return same;
}

std::string StreamNodeWriter::Finish() {
  listed_.ReplaceFirst(static_cast<int64_t>(entries_));
  return std::exchange(*this, {}).listed_.Finish();
}

bool ReadStreamNode(std::string_view listpack, StreamId node, Stream& stream, Reader& in) {
  NodeReader reader(node, stream, in);
  const auto take = [&reader](std::string_view element) { return reader.Take(element); };
  return ForEachInListpack(listpack, take) && reader.is_whole();
}

}  // namespace storage::rdb
