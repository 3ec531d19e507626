// A staged value has up to four keys in the ledger, each  kStagedPrefix | letter | name:
//   s  a string: the fields of ParserState and of PartialValue::Head
//   r  a string: the bytes of a record that is cut
//   v  PartialValue::item
//   d  PartialValue::deadlines
#include "storage/keyspace/staged_value.h"

#include <algorithm>
#include <utility>

#include "base/field_codec.h"
#include "storage/keyspace/value_filler.h"
#include "storage/keyspace/value_pins.h"

namespace storage {
namespace {

// With the letter, it is longer than the key of a transaction's record, which has random bytes.
constexpr std::string_view kStagedPrefix = "staged-value-part.";

struct StagedState {
  ParserState parser;
  PartialValue::Head head;

  static auto Fields(auto& self) { return std::tie(self.parser, self.head); }
};

class StagedKey {
 public:
  enum Part : char { kState = 's', kRest = 'r', kItem = 'v', kDeadlines = 'd' };

  StagedKey(Keyspace& keyspace, Part part, std::string_view name)
      : keyspace_(keyspace), key_(std::string(kStagedPrefix).append(1, part).append(name)) {}

  std::string_view string() const {
    const Item* item = ledger().FindLoaded(hashed());
    return item != nullptr ? item->string() : std::string_view();
  }
  void PutString(std::string_view bytes) {
    if (bytes.empty()) return Delete();
    ledger().PutString(hashed(), bytes);
  }
  std::string_view Append(std::string_view bytes) {
    return ledger().WriteString(hashed(), string().size(), bytes)->string();
  }
  void Delete() { ledger().Delete(hashed()); }

  // The item leaves the ledger while a filler changes it. It may be frozen, so the caller must pass
  // it to OnChanged or PutBack.
  ItemPtr TakeOut() {
    ItemPtr item(ledger().Take(hashed()));
    address_ = item ? item->value_address() : nullptr;
    return item;
  }
  void OnChanged(const Item& item) { ValuePins::OnMoved(keyspace_, address_, item); }
  void PutBack(ItemPtr item) {
    if (!item) return;
    OnChanged(*item);
    if (ledger().Insert(hashed(), ItemFactory::Rekey(item.release(), key_))->is_empty_collection())
      Delete();
  }

 private:
  Database& ledger() const { return keyspace_.database(kLedgerDatabase); }
  HashedKey hashed() const { return keyspace_.Hash(key_); }

  Keyspace& keyspace_;
  const std::string key_;
  const void* address_ = nullptr;
};

std::optional<StagedState> FindStagedState(Keyspace& keyspace, std::string_view name) {
  const std::string_view bytes = StagedKey(keyspace, StagedKey::kState, name).string();
  return bytes.empty() ? std::nullopt : base::DecodeFields<StagedState>(bytes);
}

Error NotStaged() { return {.code = Code::kNotFound, .what = "no such staged value"}; }

}  // namespace

StagedValue::StagedValue(Keyspace& keyspace, std::string_view name)
    : keyspace_(keyspace), name_(name) {}

bool StagedValue::OwnsKey(std::string_view key) {
  return key.size() > kStagedPrefix.size() && key.starts_with(kStagedPrefix);
}

bool StagedValue::MayBeRow(const Item& item) {
  if (!OwnsKey(item.key())) return false;
  const char part = item.key()[kStagedPrefix.size()];
  return item.type() == Type::kString || part == StagedKey::kItem || part == StagedKey::kDeadlines;
}

std::vector<std::string> StagedValue::Names(const Keyspace& keyspace) {
  std::vector<std::string> names;
  keyspace.database(kLedgerDatabase).Scan(0, SIZE_MAX, [&names](const ItemHead& item) {
    if (OwnsKey(item.key()) && item.key()[kStagedPrefix.size()] == StagedKey::kState)
      names.emplace_back(item.key().substr(kStagedPrefix.size() + 1));
  });
  std::ranges::sort(names);
  return names;
}

bool StagedValue::exists() const { return FindStagedState(keyspace_, name_).has_value(); }

uint64_t StagedValue::added_bytes() const {
  const std::optional<StagedState> state = FindStagedState(keyspace_, name_);
  if (!state) return 0;
  return state->parser.parsed_bytes + StagedKey(keyspace_, StagedKey::kRest, name_).string().size();
}

uint64_t StagedValue::BytesToEndRecord() const {
  const std::optional<StagedState> state = FindStagedState(keyspace_, name_);
  if (!state) return 0;
  return state->parser.BytesToStore(StagedKey(keyspace_, StagedKey::kRest, name_).string().size());
}

void StagedValue::Begin(uint64_t size) {
  Drop();
  StagedState state;
  state.parser.size = size;
  StagedKey(keyspace_, StagedKey::kState, name_).PutString(base::EncodeFields(state));
}

Status StagedValue::Add(std::string_view bytes) {
  std::optional<StagedState> state = FindStagedState(keyspace_, name_);
  if (!state) return std::unexpected(NotStaged());
  StagedKey rest(keyspace_, StagedKey::kRest, name_);
  StagedKey item(keyspace_, StagedKey::kItem, name_);
  StagedKey deadlines(keyspace_, StagedKey::kDeadlines, name_);
  PartialValue value{state->head, item.TakeOut(), deadlines.TakeOut()};
  ValueFiller filler(value, keyspace_.hash_seed());
  if (!rest.string().empty()) bytes = rest.Append(bytes);
  const bool is_valid = state->parser.Parse(bytes, filler).has_value();
  if (is_valid && bytes.size() != rest.string().size()) rest.PutString(bytes);
  item.PutBack(std::move(value.item));
  deadlines.PutBack(std::move(value.deadlines));
  if (!is_valid || value.head.stays_unfinished) {
    Drop();
    return std::unexpected(MalformedValue());
  }
  state->head = value.head;
  StagedKey(keyspace_, StagedKey::kState, name_).PutString(base::EncodeFields(*state));
  return {};
}

Result<ItemPtr> StagedValue::Take(std::string_view key) {
  const std::optional<StagedState> state = FindStagedState(keyspace_, name_);
  if (!state) return std::unexpected(NotStaged());
  const StagedKey rest(keyspace_, StagedKey::kRest, name_);
  StagedKey item(keyspace_, StagedKey::kItem, name_);
  StagedKey deadlines(keyspace_, StagedKey::kDeadlines, name_);
  PartialValue value{state->head, item.TakeOut(), deadlines.TakeOut()};
  ValueFiller filler(value, keyspace_.hash_seed());
  ItemPtr taken;
  if (state->parser.Finish(rest.string(), filler) && filler.Finish(key)) {
    taken.swap(value.item);
    item.OnChanged(*taken);
  }
  item.PutBack(std::move(value.item));
  deadlines.PutBack(std::move(value.deadlines));
  Drop();
  if (!taken) return std::unexpected(MalformedValue());
  return taken;
}

void StagedValue::Discard(ItemPtr taken) {
  StagedKey(keyspace_, StagedKey::kItem, name_).PutBack(std::move(taken));
  Drop();
}

void StagedValue::Drop() {
  for (const auto part :
       {StagedKey::kState, StagedKey::kRest, StagedKey::kItem, StagedKey::kDeadlines})
    StagedKey(keyspace_, part, name_).Delete();
}

}  // namespace storage
