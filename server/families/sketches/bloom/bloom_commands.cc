#include <algorithm>
#include <optional>

#include "server/call/numbers.h"
#include "server/commands/docs/command_doc.h"
#include "server/families/family_call.h"
#include "server/families/paged_dump.h"
#include "server/families/sketches/bloom/family.h"

namespace server::bloom {
namespace {

using base::EqualsIgnoreCase;
using commands::ParseInteger;
using Found = Call::Found<BloomFilter>;
using Items = std::span<const std::string_view>;

constexpr std::string_view kNotFound = "ERR not found";
constexpr std::string_view kExists = "ERR item exists";
constexpr std::string_view kBadData = "ERR received bad data";
constexpr std::string_view kCannotExpand = "Nonscaling filters cannot expand";
constexpr std::string_view kUnknownArgument = "Unknown argument received";

// These three return an error, which is empty on success.
std::string_view ParseErrorRate(std::string_view text, BloomFilter::Options& options) {
  const std::optional<double> rate = commands::ParseDouble(text);
  if (!rate) return "ERR bad error rate";
  if (*rate <= 0 || *rate >= 1) return "ERR error rate must be in the range (0.000000, 1.000000)";
  options.error_rate = std::min(*rate, 0.25);  // As in Redis 8.
  return {};
}

std::string_view ParseCapacity(std::string_view text, BloomFilter::Options& options) {
  const std::optional<int64_t> capacity = ParseInteger(text);
  if (!capacity) return "ERR bad capacity";
  if (*capacity < 1 || *capacity > 1 << 30)
    return "ERR capacity must be in the range [1, 1073741824]";
  options.capacity = static_cast<uint64_t>(*capacity);
  return {};
}

std::string_view ParseExpansion(std::string_view text, BloomFilter::Options& options) {
  const std::optional<int64_t> expansion = ParseInteger(text);
  if (!expansion) return "ERR bad expansion";
  if (*expansion < 0 || *expansion > 32768) return "ERR expansion must be in the range [0, 32768]";
  options.expansion = static_cast<uint32_t>(*expansion);
  if (*expansion == 0) options.scales = false;
  return {};
}

Found Create(Call& call, const storage::HashedKey& key, const BloomFilter::Options& options,
             size_t items = 0) {
  if (!call.MayStore(BloomFilter::BytesFor(options, items))) return {.ok = false};
  std::unique_ptr<BloomFilter> filter = BloomFilter::Create(options);
  if (filter != nullptr) return CreateValue(call, key, std::move(filter));
  call.reply.Error("ERR could not create filter: it would be larger than 512 MiB");
  return {.ok = false};
}

// Returns false after replying with an error.
bool MayGrow(Call& call, const BloomFilter& filter, Items items) {
  if (filter.GrowthFor(items.size()) == 0) return true;
  const auto count = std::ranges::count_if(
      items, [&](std::string_view item) { return !filter.Contains(BloomFilter::Hash(item)); });
  return call.MayStore(filter.GrowthFor(static_cast<uint64_t>(count)));
}

// Creates a missing filter, unless `options` is empty. As in Redis, the first item that does not
// fit gets an error, which ends the reply.
void AddItems(Call& call, Items items, const std::optional<BloomFilter::Options>& options,
              bool as_array) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  Found found = FindValue<BloomFilter>(call, key);
  if (!found.ok) return;
  const bool creates = found.value == nullptr;
  if (creates && !options) return call.reply.Error(kNotFound);
  if (!creates && !MayGrow(call, *found.value, items)) return;
  if (creates) found = Create(call, key, *options, items.size());
  if (found.value == nullptr) return;

  BloomFilter& filter = *found.value;
  std::optional<Change> change;  // Items that are present already cost no log entry.
  std::string replies;
  resp::Writer reply(replies, call.reply.version());
  size_t count = 0;
  for (const std::string_view item : items) {
    ++count;
    const BloomFilter::Hash hash(item);
    const bool is_new = !filter.Contains(hash);
    if (is_new && !filter.CanAdd()) {
      // A Redis master may send what its own filter has refused. An error would stop replication.
      if (call.applying() && !filter.scales()) {
        reply.Bool(false);
        break;
      }
      reply.Error(filter.scales() ? "ERR filter is full: it has reached the maximum size"
                                  : "ERR non scaling filter is full");
      break;
    }
    if (is_new && !change) change.emplace(call, found.item, key);
    if (is_new) filter.Add(hash);
    reply.Bool(is_new);
  }
  if (creates || change) call.LogAsIs();
  if (as_array) call.reply.Array(count);
  call.reply.Raw(replies);
}

void TestItems(Call& call, bool as_array) {
  const Found found = FindValue<BloomFilter>(call, call.Hash(call.args[1]));
  if (!found.ok) return;
  const Items items = call.args.subspan(2);
  if (as_array) call.reply.Array(items.size());
  for (const std::string_view item : items)
    call.reply.Bool(found.value != nullptr && found.value->Contains(BloomFilter::Hash(item)));
}

// Returns null after replying with an error.
const BloomFilter* FindExisting(Call& call) {
  const Found found = FindValue<BloomFilter>(call, call.Hash(call.args[1]));
  if (found.ok && found.value == nullptr) call.reply.Error(kNotFound);
  return found.value;
}

}  // namespace

void Reserve(Call& call) {
  BloomFilter::Options options;
  std::string_view error = ParseErrorRate(call.args[2], options);
  if (error.empty()) error = ParseCapacity(call.args[3], options);
  bool has_expansion = false;
  for (size_t i = 4; i < call.args.size() && error.empty(); ++i) {
    if (EqualsIgnoreCase(call.args[i], "nonscaling")) {
      options.scales = false;
    } else if (EqualsIgnoreCase(call.args[i], "expansion")) {
      has_expansion = true;
      error = ++i < call.args.size() ? ParseExpansion(call.args[i], options) : "ERR no expansion";
    } else {
      error = commands::kSyntaxError;
    }
  }
  if (!error.empty()) return call.reply.Error(error);
  if (has_expansion && options.expansion > 0 && !options.scales)
    return call.reply.Error(kCannotExpand);

  const storage::HashedKey key = call.Hash(call.args[1]);
  const Found found = FindValue<BloomFilter>(call, key);
  if (!found.ok) return;
  if (found.value != nullptr) return call.reply.Error(kExists);
  if (!Create(call, key, options).ok) return;
  call.LogAsIs();
  call.reply.Ok();
}

void Add(Call& call) {
  AddItems(call, call.args.subspan(2), BloomFilter::Options{}, /*as_array=*/false);
}

void MAdd(Call& call) {
  AddItems(call, call.args.subspan(2), BloomFilter::Options{}, /*as_array=*/true);
}

void Insert(Call& call) {
  BloomFilter::Options options;
  bool may_create = true;
  size_t i = 2;
  for (; i < call.args.size() && !EqualsIgnoreCase(call.args[i], "items"); ++i) {
    const std::string_view option = call.args[i];
    const bool has_value = i + 1 < call.args.size();
    std::string_view error;
    if (EqualsIgnoreCase(option, "nocreate")) {
      may_create = false;
    } else if (EqualsIgnoreCase(option, "nonscaling")) {
      options.scales = false;
    } else if (EqualsIgnoreCase(option, "error") && has_value) {
      if (!ParseErrorRate(call.args[++i], options).empty()) error = "Bad error rate";
    } else if (EqualsIgnoreCase(option, "capacity") && has_value) {
      if (!ParseCapacity(call.args[++i], options).empty()) error = "Bad capacity";
    } else if (EqualsIgnoreCase(option, "expansion") && has_value) {
      if (!ParseExpansion(call.args[++i], options).empty()) error = "Bad expansion";
    } else {
      error = kUnknownArgument;
    }
    if (!error.empty()) return call.reply.Error(error);
  }
  if (i + 1 >= call.args.size())
    return call.reply.Error("ERR wrong number of arguments for 'bf.insert' command");
  AddItems(call, call.args.subspan(i + 1), may_create ? std::optional(options) : std::nullopt,
           /*as_array=*/true);
}

void Exists(Call& call) { TestItems(call, /*as_array=*/false); }
void MExists(Call& call) { TestItems(call, /*as_array=*/true); }

void Card(Call& call) {
  const Found found = FindValue<BloomFilter>(call, call.Hash(call.args[1]));
  if (!found.ok) return;
  call.reply.Integer(found.value != nullptr ? static_cast<int64_t>(found.value->size()) : 0);
}

void Info(Call& call) {
  if (call.args.size() > 3)
    return call.reply.Error("ERR wrong number of arguments for 'bf.info' command");
  const BloomFilter* filter = FindExisting(call);
  if (filter == nullptr) return;

  struct Field {
    std::string_view option;
    std::string_view name;
    std::optional<uint64_t> value;
  };
  const Field fields[] = {
      {"capacity", "Capacity", filter->capacity()},
      // The size that Redis reports. Unlike MEMORY USAGE, it is equal on all replicas.
      {"size", "Size", 32 + 64 * filter->tables().table_count() + filter->tables().total_bytes()},
      {"filters", "Number of filters", filter->tables().table_count()},
      {"items", "Number of items inserted", filter->size()},
      {"expansion", "Expansion rate",
       filter->scales() ? std::optional<uint64_t>(filter->expansion()) : std::nullopt}};
  std::span<const Field> wanted = fields;
  if (call.args.size() == 3) {
    const auto field = std::find_if(wanted.begin(), wanted.end(), [&](const Field& candidate) {
      return EqualsIgnoreCase(call.args[2], candidate.option);
    });
    if (field == wanted.end()) return call.reply.Error("Invalid information value");
    wanted = {field, 1};
  }

  const bool has_names = wanted.size() > 1 || call.reply.version() == 3;
  has_names ? call.reply.Map(wanted.size()) : call.reply.Array(1);
  for (const Field& field : wanted) {
    if (has_names) call.reply.Simple(field.name);
    field.value ? call.reply.Integer(static_cast<int64_t>(*field.value)) : call.reply.Null();
  }
}

void ScanDump(Call& call) {
  const BloomFilter* filter = FindExisting(call);
  if (filter == nullptr) return;
  const std::optional<int64_t> iterator = ParseInteger(call.args[2]);
  if (!iterator) return call.reply.Error("Second argument must be numeric");
  if (*iterator == 0) return ReplyDumpPiece(call, kDumpHeaderIterator, filter->DumpHeader());
  if (!ReplyNextDumpPiece(call, *filter, *iterator)) ReplyDumpPiece(call, 0, "");
}

void LoadChunk(Call& call) {
  const std::optional<int64_t> iterator = ParseInteger(call.args[2]);
  if (!iterator) return call.reply.Error("ERR Second argument must be numeric");
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Found found = FindValue<BloomFilter>(call, key);
  if (!found.ok) return;
  if (found.value != nullptr) {
    if (*iterator == kDumpHeaderIterator) return call.reply.Error(kBadData);
    if (!LoadDumpPiece(call, found.item, key, *iterator, call.args[3]))
      return call.reply.Error("ERR invalid offset - no link found");
    return call.reply.Ok();
  }
  if (*iterator != kDumpHeaderIterator) return call.reply.Error(kNotFound);
  std::unique_ptr<BloomFilter> filter = BloomFilter::FromDumpHeader(call.args[3]);
  if (filter == nullptr) return call.reply.Error(kBadData);
  if (!call.MayStore(filter->tables().total_bytes())) return;
  filter->tables().AllocatePages();
  if (!CreateValue(call, key, std::move(filter)).ok) return;
  call.LogAsIs();
  call.reply.Ok();
}

std::span<const commands::CommandDoc> Docs() {
  constexpr commands::KeyDoc kReads = commands::OneKey(1, "RO access");
  constexpr commands::KeyDoc kAdds = commands::OneKey(1, "RW access insert");
  // clang-format off
  static constexpr commands::CommandDoc kDocs[] = {
      {.name = "bf.reserve", .complexity = "O(capacity)",
       .arguments = "key error_rate:double capacity:integer [EXPANSION=expansion:integer] "
                    "[NONSCALING]",
       .keys = {commands::OneKey(1, "RW insert")}},
      {.name = "bf.add", .complexity = "O(hashes)", .arguments = "key item", .keys = {kAdds}},
      {.name = "bf.madd", .complexity = "O(items * hashes)", .arguments = "key item...",
       .keys = {kAdds}},
      {.name = "bf.insert", .complexity = "O(items * hashes)",
       .arguments = "key [CAPACITY=capacity:integer] [ERROR=error:double] "
                    "[EXPANSION=expansion:integer] [NOCREATE] [NONSCALING] ITEMS item...",
       .keys = {kAdds}},
      {.name = "bf.exists", .complexity = "O(hashes)", .arguments = "key item", .keys = {kReads}},
      {.name = "bf.mexists", .complexity = "O(items * hashes)", .arguments = "key item...",
       .keys = {kReads}},
      {.name = "bf.card", .arguments = "key", .keys = {kReads}},
      {.name = "bf.info", .arguments = "key [single_value(CAPACITY|SIZE|FILTERS|ITEMS|EXPANSION)]",
       .keys = {kReads}},
      {.name = "bf.scandump", .complexity = "O(bytes returned)",
       .arguments = "key iterator:integer", .keys = {kReads}},
      {.name = "bf.loadchunk", .complexity = "O(bytes loaded)",
       .arguments = "key iterator:integer data", .keys = {commands::OneKey(1, "RW update")}},
  };
  // clang-format on
  return kDocs;
}

}  // namespace server::bloom
