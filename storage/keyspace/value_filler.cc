#include "storage/keyspace/value_filler.h"

#include <utility>

#include "storage/types/collections.h"
#include "storage/types/unfinished_family.h"

namespace storage {
namespace {

std::unique_ptr<List> DecodeOneBlockList(std::string_view payload) {
  std::optional<Packed> block = DecodeListBlock(payload.substr(1));
  if (!block) return nullptr;
  auto list = std::make_unique<List>();
  list->AppendBlock(*std::move(block), /*is_only=*/true);
  return list;
}

// Groups and consumers arrive in the order of their names, so the last one is the current one.
template <typename Value>
bool SortsLast(const StreamNames<Value>& names, std::string_view name) {
  return names.empty() || names.rbegin()->first < name;
}

}  // namespace

bool IsCompact(Type type, std::string_view payload) {
  if (payload.empty() || type == Type::kString || type >= Type::kFamily) return false;
  const int first = static_cast<uint8_t>(payload.front());
  return type == Type::kList ? first == 1 : first < UnpackedKindOf(type);
}

ItemPtr DecodeCompact(std::string_view key, const ValuePrefix& prefix, std::string_view payload,
                      uint64_t hash_seed) {
  const auto adopt = [&](auto collection) -> ItemPtr {
    if (!collection || collection->size() == 0) return nullptr;
    return ItemPtr(
        ItemFactory::AdoptCollection(key, prefix.type, collection.release(), prefix.expire_at_ms));
  };
  if (prefix.type == Type::kList) return adopt(DecodeOneBlockList(payload));
  if (prefix.type == Type::kSet) return adopt(Set::DecodePacked(payload, hash_seed));
  if (prefix.type == Type::kHash) return adopt(Hash::DecodePacked(payload, hash_seed));
  return adopt(SortedSet::DecodePacked(payload, hash_seed));
}

bool ValueFiller::Finish(std::string_view key) {
  const PartialValue::Head& head = value_.head;
  if (key.size() > UINT32_MAX || (value_.deadlines && value_.deadlines->value_size() > 0))
    return false;
  if (head.type == Type::kFamily && !head.stays_unfinished) {
    FamilyValuePtr family = static_cast<UnfinishedFamily&>(value_.item->family()).Finish();
    if (!family) return false;
    value_.item.reset(ItemFactory::NewFamily({}, family.release(), kNoExpiry));
  }
  Item* item = ItemFactory::Rekey(value_.item.release(), key);
  value_.item.reset(
      ItemFactory::WithNote(ItemFactory::WithExpiry(item, head.expire_at_ms), head.note));
  return true;
}

Item& ValueFiller::Collection() {
  if (value_.item) return *value_.item;
  value_.item.reset(ItemFactory::NewCollection({}, value_.head.type, hash_seed_));
  Item& item = *value_.item;
  if (item.type() == Type::kSet) item.set().ConvertToTable();
  if (item.type() == Type::kHash) item.hash().ConvertToTable();
  if (item.type() == Type::kSortedSet) item.sorted_set().ConvertToFull();
  return item;
}

bool ValueFiller::OnHead(const ValueHead& head) {
  value_.head = {.type = head.type,
                 .expire_at_ms = head.expire_at_ms,
                 .note = std::string(head.note),
                 .count = head.count,
                 .stays_unfinished = head.family_name == UnfinishedFamily::kType.name};
  if (head.type == Type::kString) {
    value_.item.reset(ItemFactory::NewString({}, {}, kNoExpiry));
  } else if (head.type == Type::kStream) {
    Stream& stream = Collection().stream();
    stream.set_last_id(head.last_id);
    stream.set_max_deleted_id(head.max_deleted_id);
    stream.set_entries_added(head.entries_added);
  } else if (head.type == Type::kFamily) {
    auto family = UnfinishedFamily::Begin(head.family_name, head.family_head);
    if (!family) return false;
    value_.item.reset(ItemFactory::NewFamily({}, family.release(), kNoExpiry));
  }
  return true;
}

bool ValueFiller::OnCompact(Type type, std::string_view payload) {
  value_.item = DecodeCompact({}, {.type = type}, payload, hash_seed_);
  return value_.item != nullptr;
}

bool ValueFiller::OnStringBytes(std::string_view bytes) {
  if (value_.item->value_size() + bytes.size() > UINT32_MAX) return false;
  value_.item.reset(ItemFactory::AppendPiece(value_.item.release(), bytes, value_.head.count));
  return true;
}

bool ValueFiller::OnListBlock(Packed&& block) {
  Collection().list().AppendBlock(std::move(block), /*is_only=*/value_.head.count == 1);
  return true;
}

bool ValueFiller::OnMember(std::string_view member) { return Collection().set().Add(member); }

bool ValueFiller::OnScoredMember(std::string_view member, double score) {
  return Collection().sorted_set().Set(member, score);
}

bool ValueFiller::OnFieldDeadline(std::string_view field, int64_t at_ms) {
  if (!value_.deadlines)
    value_.deadlines.reset(ItemFactory::NewCollection({}, Type::kSortedSet, hash_seed_));
  return value_.deadlines->sorted_set().Set(field, static_cast<double>(at_ms));
}

bool ValueFiller::OnField(std::string_view field, std::string_view value) {
  Hash& hash = Collection().hash();
  if (!hash.Set(field, value)) return false;
  if (!value_.deadlines) return true;
  SortedSet& deadlines = value_.deadlines->sorted_set();
  if (const std::optional<double> at_ms = deadlines.Score(field)) {
    deadlines.Remove(field);
    hash.SetDeadline(field, static_cast<int64_t>(*at_ms));
  }
  return true;
}

bool ValueFiller::OnFamilyChunk(std::string_view chunk) {
  return static_cast<UnfinishedFamily&>(value_.item->family()).Add(chunk);
}

bool ValueFiller::OnStreamBlock(StreamBlock&& block) {
  Stream& stream = value_.item->stream();
  if (block.last_id() > stream.last_id()) return false;
  if (stream.size() > 0 && block.base() <= stream.blocks().back().last_id()) return false;
  stream.InsertBlock(stream.blocks().size(), std::move(block));
  return true;
}

bool ValueFiller::OnGroup(std::string_view name, StreamId last_id, int64_t entries_read) {
  Stream& stream = value_.item->stream();
  if (!SortsLast(stream.groups(), name)) return false;
  stream.AddGroup(name)->SetProgress(last_id, entries_read);
  consumers_.clear();
  return true;
}

StreamGroup& ValueFiller::LastGroup() {
  Stream& stream = value_.item->stream();
  return *stream.FindGroup(stream.groups().rbegin()->first);
}

bool ValueFiller::OnConsumer(std::string_view name, int64_t seen_ms) {
  StreamGroup& group = LastGroup();
  if (!SortsLast(group.consumers(), name)) return false;
  group.SetTimes(group.FindOrAddConsumer(name), {.seen_ms = seen_ms, .active_ms = seen_ms});
  return true;
}

bool ValueFiller::OnPending(const PendingEntry& entry, uint64_t consumer) {
  StreamGroup& group = LastGroup();
  if (group.FindPending(entry.id) != nullptr) return false;
  if (consumers_.empty()) {
    for (const NamedConsumer& each : group.consumers())
      consumers_.push_back(const_cast<NamedConsumer*>(&each));
  }
  PendingEntry owned = entry;
  owned.consumer = consumers_[consumer];
  group.SetPending(owned);
  return true;
}

bool ValueFiller::OnProducers(StreamProducers::Limits limits, StreamProducers::Totals totals) {
  StreamProducers& producers = value_.item->stream().TrackProducers();
  producers.SetLimits(limits);
  producers.SetTotals(totals);
  return true;
}

bool ValueFiller::OnMessage(std::string_view producer, std::string_view name, StreamId id) {
  value_.item->stream().TrackProducers().Add({producer, name}, id);
  return true;
}

}  // namespace storage
