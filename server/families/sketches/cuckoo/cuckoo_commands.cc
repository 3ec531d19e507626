#include <bit>
#include <optional>

#include "server/call/numbers.h"
#include "server/commands/docs/command_doc.h"
#include "server/families/family_call.h"
#include "server/families/paged_dump.h"
#include "server/families/sketches/cuckoo/family.h"

namespace server::cuckoo {
namespace {

using base::EqualsIgnoreCase;
using commands::ParseInteger;
using Found = Call::Found<CuckooFilter>;
using Items = std::span<const std::string_view>;

constexpr std::string_view kNotFound = "ERR not found";
constexpr std::string_view kExists = "ERR item exists";
constexpr std::string_view kBadCapacity = "Bad capacity";
constexpr std::string_view kInvalidPosition = "Invalid position";
// Each table adds to the error rate, so a filter with this many takes no more items, as in Redis.
constexpr size_t kExpansionsMax = 32;

struct AddMode {
  bool only_new = false;
  bool as_array = false;
};

void ReplyWrongArity(Call& call) {
  call.reply.Error("ERR wrong number of arguments for '" + base::ToLower(call.args[0]) +
                   "' command");
}

// These two return false after replying with an error.
bool SetCapacity(Call& call, int64_t capacity, CuckooFilter::Shape& shape) {
  if (capacity < static_cast<int64_t>(2 * shape.bucket_size) || capacity > 1 << 30) {
    call.reply.Error("Capacity must be in the range [2 * BUCKETSIZE, 1073741824]");
    return false;
  }
  shape.buckets = std::bit_ceil(static_cast<uint64_t>(capacity) / shape.bucket_size);
  return true;
}

bool SetOption(Call& call, std::string_view name, std::string_view text,
               CuckooFilter::Shape& shape) {
  struct Option {
    std::string_view name;
    uint64_t* field;
    int64_t min;
    int64_t max;
  };
  const Option options[] = {{"bucketsize", &shape.bucket_size, 1, CuckooFilter::kBucketSizeMax},
                            {"maxiterations", &shape.iterations, 1, CuckooFilter::kIterationsMax},
                            {"expansion", &shape.expansion, 0, CuckooFilter::kExpansionMax}};
  for (const Option& option : options) {
    if (!EqualsIgnoreCase(name, option.name)) continue;
    const std::optional<int64_t> value = ParseInteger(text);
    if (value && *value >= option.min && *value <= option.max) {
      *option.field = static_cast<uint64_t>(*value);
      return true;
    }
    call.reply.Error(value
                         ? base::ToUpper(name) + ": value must be in the range [" +
                               std::to_string(option.min) + ", " + std::to_string(option.max) + "]"
                         : "Couldn't parse " + base::ToUpper(name));
    return false;
  }
  call.reply.Error(commands::kSyntaxError);
  return false;
}

// Returns null after replying with an error.
std::unique_ptr<CuckooFilter> NewFilter(Call& call, const CuckooFilter::Shape& shape) {
  const std::vector<uint64_t> sizes = shape.TableSizes(1);
  if (!sizes.empty() && !call.MayStore(sizes[0])) return nullptr;
  std::unique_ptr<CuckooFilter> filter = CuckooFilter::Create(shape);
  if (!filter) call.reply.Error("ERR could not create filter: it would be larger than 512 MiB");
  return filter;
}

// `outcome` is 1 for an added item, 0 for one that was present, and -1 if the filter is full.
void ReplyOutcome(resp::Writer& reply, AddMode mode, int outcome) {
  if (outcome < 0 && !mode.as_array) return reply.Error("Filter is full");
  // CF.INSERTNX has all three outcomes, so it cannot use booleans.
  if (reply.version() == 2 || (mode.as_array && mode.only_new)) return reply.Integer(outcome);
  reply.Bool(outcome > 0);
}

// Creates a missing filter, unless `shape` is empty.
void AddItems(Call& call, Items items, const std::optional<CuckooFilter::Shape>& shape,
              AddMode mode) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  Found found = FindValue<CuckooFilter>(call, key);
  if (!found.ok) return;
  const bool creates = found.value == nullptr;
  if (creates && !shape) return call.reply.Error(kNotFound);
  std::unique_ptr<CuckooFilter> created = creates ? NewFilter(call, *shape) : nullptr;
  if (creates && !created) return;
  CuckooFilter& filter = creates ? *created : *found.value;
  // A Redis master may be configured with a higher limit.
  if (filter.table_count() >= kExpansionsMax && !call.applying())
    return call.reply.Error("Maximum expansions reached");

  std::string replies;
  resp::Writer reply(replies, call.reply.version());
  if (mode.as_array) reply.Array(items.size());
  base::Reservation memory(call.memory(), base::MemoryUse::kWork);
  CuckooFilter::Batch batch(filter);
  for (const std::string_view item : items) {
    const auto hash = CuckooFilter::Hash::Of(item);
    if (mode.only_new && batch.Contains(hash)) {
      ReplyOutcome(reply, mode, 0);
      continue;
    }
    ReplyOutcome(reply, mode, batch.Add(hash) ? 1 : -1);
    if (!memory.Cover(batch.memory_bytes())) return call.reply.Error(commands::kNoMemoryForCommand);
  }
  if (!call.MayStore(batch.growth_bytes())) return;
  if (creates) found = CreateValue(call, key, std::move(created));
  if (!found.ok) return;
  if (!batch.empty()) {  // A new filter takes at least one item.
    const Change change(call, found.item, key);
    filter.Insert(batch);
    call.LogAsIs();
  }
  call.reply.Raw(replies);
}

void InsertItems(Call& call, bool only_new) {
  CuckooFilter::Shape shape;
  bool may_create = true;
  size_t i = 2;
  for (; i < call.args.size() && !EqualsIgnoreCase(call.args[i], "items"); ++i) {
    if (EqualsIgnoreCase(call.args[i], "nocreate")) {
      may_create = false;
    } else if (EqualsIgnoreCase(call.args[i], "capacity")) {
      if (++i == call.args.size()) return ReplyWrongArity(call);
      const std::optional<int64_t> capacity = ParseInteger(call.args[i]);
      if (!capacity) return call.reply.Error(kBadCapacity);
      if (!SetCapacity(call, *capacity, shape)) return;
    } else {
      return call.reply.Error("Unknown argument received");
    }
  }
  if (i + 1 >= call.args.size()) return ReplyWrongArity(call);
  AddItems(call, call.args.subspan(i + 1), may_create ? std::optional(shape) : std::nullopt,
           {.only_new = only_new, .as_array = true});
}

void TestItems(Call& call, bool as_array) {
  const Found found = FindValue<CuckooFilter>(call, call.Hash(call.args[1]));
  if (!found.ok) return;
  const Items items = call.args.subspan(2);
  if (as_array) call.reply.Array(items.size());
  for (const std::string_view item : items)
    call.reply.Bool(found.value != nullptr && found.value->Find(CuckooFilter::Hash::Of(item)));
}

// The value is null after a reply with an error.
Found FindExisting(Call& call, const storage::HashedKey& key, std::string_view error = kNotFound) {
  const Found found = FindValue<CuckooFilter>(call, key);
  if (found.ok && found.value == nullptr) call.reply.Error(error);
  return found;
}

}  // namespace

void Reserve(Call& call) {
  if (call.args.size() % 2 == 0) return ReplyWrongArity(call);
  const std::optional<int64_t> capacity = ParseInteger(call.args[2]);
  if (!capacity) return call.reply.Error(kBadCapacity);
  CuckooFilter::Shape shape;
  for (size_t i = 3; i < call.args.size(); i += 2) {
    if (!SetOption(call, call.args[i], call.args[i + 1], shape)) return;
  }
  if (!SetCapacity(call, *capacity, shape)) return;
  if (shape.expansion > 0) shape.expansion = std::bit_ceil(shape.expansion);

  const storage::HashedKey key = call.Hash(call.args[1]);
  const Found found = FindValue<CuckooFilter>(call, key);
  if (!found.ok) return;
  if (found.value != nullptr) return call.reply.Error(kExists);
  std::unique_ptr<CuckooFilter> filter = NewFilter(call, shape);
  if (!filter || !CreateValue(call, key, std::move(filter)).ok) return;
  call.LogAsIs();
  call.reply.Ok();
}

void Add(Call& call) { AddItems(call, call.args.subspan(2), CuckooFilter::Shape{}, {}); }
void AddNx(Call& call) {
  AddItems(call, call.args.subspan(2), CuckooFilter::Shape{}, {.only_new = true});
}
void Insert(Call& call) { InsertItems(call, /*only_new=*/false); }
void InsertNx(Call& call) { InsertItems(call, /*only_new=*/true); }
void Exists(Call& call) { TestItems(call, /*as_array=*/false); }
void MExists(Call& call) { TestItems(call, /*as_array=*/true); }

void Count(Call& call) {
  const Found found = FindValue<CuckooFilter>(call, call.Hash(call.args[1]));
  if (!found.ok) return;
  if (found.value == nullptr) return call.reply.Integer(0);
  const uint64_t count = found.value->Count(CuckooFilter::Hash::Of(call.args[2]));
  call.reply.Integer(static_cast<int64_t>(count));
}

void Del(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Found found = FindExisting(call, key, "Not found");
  if (found.value == nullptr) return;
  const auto slot = found.value->Find(CuckooFilter::Hash::Of(call.args[2]));
  if (!slot) return call.reply.Bool(false);
  const Change change(call, found.item, key);
  found.value->Delete(*slot);
  call.LogAsIs();
  call.reply.Bool(true);
}

void Compact(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Found found = FindExisting(call, key, "Cuckoo filter was not found");
  if (found.value == nullptr) return;
  const Change change(call, found.item, key);
  found.value->Compact();
  call.LogAsIs();
  call.reply.Ok();
}

void Info(Call& call) {
  const CuckooFilter* filter = FindExisting(call, call.Hash(call.args[1])).value;
  if (filter == nullptr) return;
  const std::pair<std::string_view, uint64_t> fields[] = {
      // The size that Redis reports. Unlike MEMORY USAGE, it is equal on all replicas.
      {"Size", 40 + 16 * filter->table_count() + filter->tables().total_bytes()},
      {"Number of buckets", filter->shape().buckets},
      {"Number of filters", filter->table_count()},
      {"Number of items inserted", filter->size()},
      {"Number of items deleted", filter->deletions()},
      {"Bucket size", filter->shape().bucket_size},
      {"Expansion rate", filter->shape().expansion},
      {"Max iterations", filter->shape().iterations}};
  call.reply.Map(std::size(fields));
  for (const auto& [name, value] : fields) {
    call.reply.Simple(name);
    call.reply.Integer(static_cast<int64_t>(value));
  }
}

void ScanDump(Call& call) {
  const std::optional<int64_t> iterator = ParseInteger(call.args[2]);
  if (!iterator || *iterator < 0) return call.reply.Error(kInvalidPosition);
  const CuckooFilter* filter = FindExisting(call, call.Hash(call.args[1])).value;
  if (filter == nullptr) return;
  if (*iterator == 0) {
    std::string header;
    filter->EncodeHead(header);
    return ReplyDumpPiece(call, kDumpHeaderIterator, header);
  }
  if (ReplyNextDumpPiece(call, *filter, *iterator)) return;
  call.reply.Array(2);
  call.reply.Integer(0);
  call.reply.Null();
}

void LoadChunk(Call& call) {
  const std::optional<int64_t> iterator = ParseInteger(call.args[2]);
  if (!iterator || *iterator <= 0) return call.reply.Error(kInvalidPosition);
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Found found = FindValue<CuckooFilter>(call, key);
  if (!found.ok) return;
  if (found.value != nullptr) {
    if (*iterator == kDumpHeaderIterator) return call.reply.Error(kExists);
    if (!LoadDumpPiece(call, found.item, key, *iterator, call.args[3]))
      return call.reply.Error("Couldn't load chunk!");
    return call.reply.Ok();
  }
  if (*iterator != kDumpHeaderIterator) return call.reply.Error(kNotFound);
  std::unique_ptr<CuckooFilter> filter = CuckooFilter::FromDumpHeader(call.args[3]);
  if (filter == nullptr) return call.reply.Error("Invalid header");
  if (!call.MayStore(filter->tables().total_bytes())) return;
  filter->tables().AllocatePages();
  if (!CreateValue(call, key, std::move(filter)).ok) return;
  call.LogAsIs();
  call.reply.Ok();
}

std::span<const commands::CommandDoc> Docs() {
  constexpr commands::KeyDoc kReads = commands::OneKey(1, "RO access");
  constexpr commands::KeyDoc kAdds = commands::OneKey(1, "RW insert");
  constexpr commands::KeyDoc kAddsIfNew = commands::OneKey(1, "RW access insert");
  constexpr commands::KeyDoc kUpdates = commands::OneKey(1, "RW update");
  constexpr std::string_view kInsertion =
      "key [CAPACITY=capacity:integer] [NOCREATE] ITEMS item...";
  // clang-format off
  static constexpr commands::CommandDoc kDocs[] = {
      {.name = "cf.reserve", .complexity = "O(capacity)",
       .arguments = "key capacity:integer [BUCKETSIZE=bucketsize:integer] "
                    "[MAXITERATIONS=maxiterations:integer] [EXPANSION=expansion:integer]",
       .keys = {kAdds}},
      {.name = "cf.add", .complexity = "O(tables + iterations)", .arguments = "key item",
       .keys = {kAdds}},
      {.name = "cf.addnx", .complexity = "O(tables + iterations)", .arguments = "key item",
       .keys = {kAddsIfNew}},
      {.name = "cf.insert", .complexity = "O(items * (tables + iterations))",
       .arguments = kInsertion, .keys = {kAdds}},
      {.name = "cf.insertnx", .complexity = "O(items * (tables + iterations))",
       .arguments = kInsertion, .keys = {kAddsIfNew}},
      {.name = "cf.exists", .complexity = "O(tables)", .arguments = "key item", .keys = {kReads}},
      {.name = "cf.mexists", .complexity = "O(items * tables)", .arguments = "key item...",
       .keys = {kReads}},
      {.name = "cf.count", .complexity = "O(tables)", .arguments = "key item", .keys = {kReads}},
      {.name = "cf.del", .complexity = "O(tables), amortised", .arguments = "key item",
       .keys = {commands::OneKey(1, "RW delete")}},
      {.name = "cf.compact", .complexity = "O(capacity)", .arguments = "key", .keys = {kUpdates}},
      {.name = "cf.info", .arguments = "key", .keys = {kReads}},
      {.name = "cf.scandump", .complexity = "O(bytes returned)",
       .arguments = "key iterator:integer", .keys = {kReads}},
      {.name = "cf.loadchunk", .complexity = "O(bytes loaded)",
       .arguments = "key iterator:integer data", .keys = {kUpdates}},
  };
  // clang-format on
  return kDocs;
}

}  // namespace server::cuckoo
