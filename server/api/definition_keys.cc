#include "server/api/definition_keys.h"

#include <algorithm>
#include <set>

#include "base/field_codec.h"
#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"

namespace server::commands {
namespace {

constexpr std::string_view kNewest;  // The field of the newest revision: no definition is named "".

uint64_t NewestRevision(const storage::Hash* hash) {
  storage::IntegerBuffer digits;
  const auto text = hash != nullptr ? hash->Get(kNewest, digits) : std::nullopt;
  return static_cast<uint64_t>(text ? ParseInteger(*text).value_or(0) : 0);
}

struct Wanted {
  std::string_view name;
  std::optional<std::string_view> bytes;  // Nullopt deletes the definition.
};

// Returns nullopt for malformed arguments.
std::optional<std::vector<Wanted>> ParseChanges(std::span<const std::string_view> args) {
  std::vector<Wanted> changes;
  while (!args.empty()) {
    const bool puts = args[0] == "put";
    const size_t count = puts ? 3 : 2;
    if ((!puts && args[0] != "delete") || args.size() < count || args[1].empty()) {
      return std::nullopt;
    }
    changes.push_back({args[1], puts ? std::optional(args[2]) : std::nullopt});
    args = args.subspan(count);
  }
  return changes;
}

}  // namespace

void DefinitionsRead(Call& call) {
  const auto since = ParseInteger(call.args[2]);
  if (!since || *since < 0) return call.reply.Error(kNotAnInteger);
  const auto found = call.FindHash(call.Hash(call.args[1]));
  if (!found.ok) return;
  DefinitionRows definitions{.revision = NewestRevision(found.value), .rows = {}};
  if (definitions.revision == static_cast<uint64_t>(*since)) return call.reply.Null();
  if (definitions.revision < static_cast<uint64_t>(*since)) {
    return call.reply.Integer(static_cast<int64_t>(definitions.revision));
  }
  found.value->ForEach([&](std::string_view name, std::string_view value) {
    if (name == kNewest) return;
    const size_t space = value.find(' ');
    const auto revision = static_cast<uint64_t>(ParseInteger(value.substr(0, space)).value_or(0));
    DefinitionRow row{std::string(name), revision, std::nullopt};
    if (revision > static_cast<uint64_t>(*since)) row.bytes = value.substr(space + 1);
    definitions.rows.push_back(std::move(row));
  });
  call.reply.Bulk(EncodeDefinitions(definitions));
}

void DefinitionsChange(Call& call) {
  const auto expected = ParseInteger(call.args[2]);
  const auto changes = ParseChanges(call.args.subspan(3));
  if (!expected || !changes) return call.reply.Error(kSyntaxError);
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindHash(key);
  if (!found.ok) return;
  if (NewestRevision(found.value) != static_cast<uint64_t>(*expected)) return call.reply.Integer(0);

  const Decimal revision(*expected + 1);
  storage::Item* item =
      found.item != nullptr ? found.item : call.db().Create(key, storage::Type::kHash);
  const Change change(call, item, key);
  const auto set = [&](std::string_view name, std::string_view value) {
    item->hash().Set(name, value, call.thresholds());
    call.LogEffect({"hset", key.key, name, value});
  };
  for (const auto& [name, bytes] : *changes) {
    if (bytes) {
      set(name, std::string(revision.view()) + " " + std::string(*bytes));
    } else if (item->hash().Delete(name)) {
      call.LogEffect({"hdel", key.key, name});
    }
  }
  set(kNewest, revision.view());
  call.reply.Integer(*expected + 1);
}

void DefinitionsRestore(Call& call) {
  const std::optional<DefinitionRows> copy = DecodeDefinitions(call.args[2]);
  const auto is_whole = [](const DefinitionRow& row) { return row.bytes && !row.name.empty(); };
  if (!copy || !std::ranges::all_of(copy->rows, is_whole)) return call.reply.Error(kSyntaxError);
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindHash(key);
  if (!found.ok) return;
  if (NewestRevision(found.value) >= copy->revision) return call.reply.Integer(0);

  storage::Item* item =
      found.item != nullptr ? found.item : call.db().Create(key, storage::Type::kHash);
  const Change change(call, item, key);
  std::set<std::string> deleted;
  item->hash().ForEach([&](std::string_view name, std::string_view) { deleted.emplace(name); });
  const auto set = [&](const std::string& name, const std::string& value) {
    item->hash().Set(name, value, call.thresholds());
    call.LogEffect({"hset", key.key, name, value});
    deleted.erase(name);
  };
  set(std::string(kNewest), std::to_string(copy->revision));
  for (const DefinitionRow& row : copy->rows) {
    set(row.name, std::to_string(row.revision) + " " + *row.bytes);
  }
  for (const std::string& name : deleted) {
    item->hash().Delete(name);
    call.LogEffect({"hdel", key.key, name});
  }
  call.reply.Integer(1);
}

// Little-endian: newest revision u64 | count u32 | definitions
// Each definition: name size u32 | name | revision u64 | has bytes u8 | if 1: size u32 | bytes
std::string EncodeDefinitions(const DefinitionRows& definitions) {
  return base::EncodeFields(definitions);
}

std::optional<DefinitionRows> DecodeDefinitions(std::string_view bytes) {
  return base::DecodeFields<DefinitionRows>(bytes);
}

}  // namespace server::commands
