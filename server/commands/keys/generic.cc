#include "server/commands/keys/generic.h"

#include <cassert>
#include <string>
#include <utility>
#include <vector>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/count_as.h"
#include "server/commands/type_name.h"
#include "storage/keyspace/note_index.h"
#include "storage/types/field_deadlines.h"
#include "storage/types/stream.h"

namespace server::commands {
namespace {

int64_t CountPresent(Call& call) {
  int64_t present = 0;
  for (const std::string_view name : call.args.subspan(1)) {
    if (call.Find(name) != nullptr) ++present;
  }
  return present;
}

// A copy of an item's value, expiry and note. COPY needs it, because any change of a database
// invalidates the source item.
struct Contents {
  Contents(Call& call, storage::Item& from)
      : type(from.type()), expire_at_ms(from.expire_at_ms()), limits(call.thresholds()) {
    note = storage::Note{.stale_ms = from.note().stale_ms, .tags = from.note().tags}.Encode();
    // As in Redis, a copy keeps the original's encoding, even if its members would fit a smaller
    // one.
    const std::string_view encoding = from.encoding();
    grown = encoding == "raw";
    if (encoding == "hashtable" || encoding == "skiplist") {
      limits.hash_entries_max = limits.zset_entries_max = limits.set_packed_entries = 0;
    }
    if (encoding != "intset") limits.set_intset_max = 0;
    switch (type) {
      case storage::Type::kString:
        first.emplace_back(from.string());
        break;
      case storage::Type::kList:
        list = from.list().Clone();
        break;
      case storage::Type::kSet:
        from.set().ForEach([&](std::string_view member) { first.emplace_back(member); });
        break;
      case storage::Type::kHash:
        from.hash().ForEach([&](std::string_view field, std::string_view value) {
          first.emplace_back(field);
          second.emplace_back(value);
        });
        if (const storage::FieldDeadlines* of_fields = from.hash().deadlines()) {
          of_fields->ForEach(
              [&](std::string_view field, int64_t at_ms) { deadlines.emplace_back(field, at_ms); });
        }
        break;
      case storage::Type::kFamily:
        family = from.family().Clone();
        break;
      case storage::Type::kStream:
        from.stream().EncodeTo(first.emplace_back());
        break;
      case storage::Type::kSortedSet:
        from.sorted_set().ForRange(0, from.sorted_set().size() - 1, /*reverse=*/false,
                                   [&](std::string_view member, double score) {
                                     first.emplace_back(member);
                                     scores.push_back(score);
                                     return true;
                                   });
        break;
    }
  }

  storage::Type type;
  int64_t expire_at_ms;
  storage::Thresholds limits;  // The encoding thresholds for the copy.
  bool grown = false;          // The string was modified in place.
  std::string note;            // Without a lease.
  storage::List list;
  storage::FamilyValuePtr family;
  std::vector<std::string> first;   // The string, members or fields; a stream, encoded.
  std::vector<std::string> second;  // Values of a hash.
  std::vector<double> scores;
  std::vector<std::pair<std::string, int64_t>> deadlines;  // For hash fields.
};

void Fill(storage::Item& item, Contents contents) {
  const storage::Thresholds& limits = contents.limits;
  if (contents.type == storage::Type::kStream) {
    const bool copied = item.stream().DecodeFrom(contents.first[0]);
    assert(copied);
    return;
  }
  if (contents.type == storage::Type::kList) item.list() = std::move(contents.list);
  if (contents.type == storage::Type::kSet)
    item.set().Expect(contents.first[0], contents.first.size(), limits);
  for (size_t i = 0; i < contents.first.size(); ++i) {
    const std::string& element = contents.first[i];
    if (contents.type == storage::Type::kSet) item.set().Add(element, limits);
    if (contents.type == storage::Type::kHash) item.hash().Set(element, contents.second[i], limits);
    if (contents.type == storage::Type::kSortedSet) {
      item.sorted_set().Set(element, contents.scores[i], limits);
    }
  }
  for (const auto& [field, at_ms] : contents.deadlines) item.hash().SetDeadline(field, at_ms);
}

void Put(storage::Database& database, const storage::HashedKey& key, Contents contents) {
  const int64_t expire_at_ms = contents.expire_at_ms;
  const std::string note = std::move(contents.note);
  storage::Item* item = nullptr;
  if (contents.type == storage::Type::kString) {
    item = contents.grown ? database.WriteString(key, 0, contents.first[0])
                          : database.PutString(key, contents.first[0]);
  } else if (contents.family != nullptr) {
    item = database.Insert(key, storage::ItemFactory::NewFamily(key.key, contents.family.release(),
                                                                storage::kNoExpiry));
  } else {
    item = database.Create(key, contents.type);
    database.BeginChange(item, key);
    Fill(*item, std::move(contents));
    database.EndChange(item, key);
  }
  if (expire_at_ms != storage::kNoExpiry) item = database.SetExpiry(item, key, expire_at_ms);
  if (note.empty()) return;
  database.notes().CountMove(
      database.Annotate(item, key, storage::Note::Unpack(note))->note().tags);
}

void RenameKey(Call& call, const storage::HashedKey& from, const storage::HashedKey& to) {
  call.db().Rename(from, to);
  call.LogAsIs();
  call.Notify(KeyEvent::kGeneric, "rename_from", from.key);
  call.Notify(KeyEvent::kGeneric, "rename_to", to.key);
}

}  // namespace

void Del(Call& call) {
  int64_t deleted = 0;
  for (const std::string_view name : call.args.subspan(1)) {
    const storage::HashedKey key = call.Hash(name);
    if (call.Find(key) == nullptr) continue;
    call.db().Delete(key);
    call.Notify(KeyEvent::kGeneric, "del", name);
    ++deleted;
  }
  if (deleted > 0) {
    call.LogAsIs();
    CountAs(call, static_cast<size_t>(deleted));
  }
  call.reply.Integer(deleted);
}

void Unlink(Call& call) { Del(call); }

void Exists(Call& call) { call.reply.Integer(CountPresent(call)); }

void Touch(Call& call) { call.reply.Integer(CountPresent(call)); }

void Type(Call& call) {
  const storage::Item* item = call.Find(call.args[1]);
  call.reply.Simple(item == nullptr ? "none" : TypeName(*item));
}

void Rename(Call& call) {
  const storage::HashedKey from = call.Hash(call.args[1]);
  if (call.Find(from) == nullptr) return call.reply.Error(kNoSuchKey);
  const storage::HashedKey to = call.Hash(call.args[2]);
  if (from.key != to.key) {
    // Delete the target first, so that notifications report a new key.
    if (call.Find(to) != nullptr) call.db().Delete(to);
    RenameKey(call, from, to);
  }
  call.reply.Ok();
}

void RenameNx(Call& call) {
  const storage::HashedKey from = call.Hash(call.args[1]);
  if (call.Find(from) == nullptr) return call.reply.Error(kNoSuchKey);
  const storage::HashedKey to = call.Hash(call.args[2]);
  if (from.key == to.key || call.Find(to) != nullptr) return call.reply.Integer(0);
  RenameKey(call, from, to);
  call.reply.Integer(1);
}

void Copy(Call& call) {
  bool replace = false;
  int64_t to_database = call.database();
  for (size_t i = 3; i < call.args.size(); ++i) {
    if (EqualsIgnoreCase(call.args[i], "replace")) {
      replace = true;
    } else if (EqualsIgnoreCase(call.args[i], "db") && i + 1 < call.args.size()) {
      const std::optional<int64_t> index = ParseInteger(call.args[++i]);
      if (!index) return call.reply.Error(kNotAnInteger);
      if (!FitsInt32(*index)) return call.reply.Error(kNotA32BitInteger);
      if (!call.has_database(*index)) return call.reply.Error(kNoSuchDatabase);
      to_database = *index;
    } else {
      return call.reply.Error(kSyntaxError);
    }
  }

  const storage::HashedKey from = call.Hash(call.args[1]);
  const storage::HashedKey to = call.Hash(call.args[2]);
  const auto target = static_cast<int>(to_database);
  if (from.key == to.key && target == call.database()) return call.reply.Error(kSameObject);
  call.set_reads(true);
  storage::Item* source = call.Find(from);
  if (source == nullptr) return call.reply.Integer(0);
  Contents contents(call, *source);
  call.set_reads(false);
  if (call.FindIn(target, to) != nullptr) {
    if (!replace) return call.reply.Integer(0);
    call.db(target).Delete(to);
  }
  if (!contents.note.empty())
    call.db().notes().CountMove(storage::Note::Unpack(contents.note).tags);
  Put(call.db(target), to, std::move(contents));
  call.LogAsIs();
  call.Notify(KeyEvent::kGeneric, "copy_to", to.key, target);
  call.reply.Integer(1);
}

// OBJECT does not read the value, so it reports no key miss.
void ObjectEncoding(Call& call) {
  call.set_reads(false);
  const storage::Item* item = call.Find(call.args[2]);
  if (item == nullptr) return call.reply.Null();
  call.reply.Bulk(item->encoding());
}

// Values are never shared, so the count is always 1.
void ObjectRefCount(Call& call) {
  call.set_reads(false);
  if (call.Find(call.args[2]) == nullptr) return call.reply.Null();
  call.reply.Integer(1);
}

void ObjectFreq(Call& call) {
  call.set_reads(false);
  const storage::Item* item = call.Find(call.args[2]);
  if (item == nullptr) return call.reply.Null();
  const storage::AccessClock* clock = call.keyspace().access_clock();
  if (clock == nullptr || !clock->counts()) {
    return call.reply.Error(
        "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note "
        "that when switching between policies at runtime LRU and LFU data will take some time to "
        "adjust.");
  }
  call.reply.Integer(clock->Frequency(item->access()));
}

void ObjectIdleTime(Call& call) {
  call.set_reads(false);
  const storage::Item* item = call.Find(call.args[2]);
  if (item == nullptr) return call.reply.Null();
  const storage::AccessClock* clock = call.keyspace().access_clock();
  if (clock != nullptr && clock->kind == storage::AccessClock::Kind::kDensity) {
    return call.reply.Error(
        "ERR An LHD maxmemory policy is selected, idle time not tracked. Use OBJECT FREQ.");
  }
  if (clock != nullptr && clock->counts()) {
    return call.reply.Error(
        "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when "
        "switching between policies at runtime LRU and LFU data will take some time to adjust.");
  }
  call.reply.Integer(clock == nullptr ? 0 : clock->IdleSeconds(item->access()));
}

}  // namespace server::commands
