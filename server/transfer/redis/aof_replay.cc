#include "server/transfer/redis/aof_replay.h"

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "server/call/cold_values.h"
#include "server/transfer/redis/load_errors.h"
#include "server/transfer/redis/replay_budget.h"

namespace server {
namespace {

constexpr uint64_t kAofArgumentBytesMax = 512 << 20;  // proto-max-bulk-len

void ExpectAofByte(storage::rdb::Reader& in, char byte) {
  if (in.Take<char>() != byte) in.Fail();
}

// Reads digits and the line break after them.
uint64_t TakeAofNumber(storage::rdb::Reader& in, uint64_t max) {
  uint64_t number = 0;
  char byte = in.Take<char>();
  do {
    number = number * 10 + static_cast<uint64_t>(byte - '0');
    if (byte < '0' || byte > '9' || number > max) in.Fail();
    byte = in.Take<char>();
  } while (in.ok() && byte != '\r');
  ExpectAofByte(in, '\n');
  return in.ok() ? number : 0;
}

void AppendAofBytes(storage::rdb::Reader& in, size_t size, std::string& out) {
  constexpr size_t kPieceBytes = storage::rdb::Reader::kPieceBytes;
  const size_t end = out.size() + size;
  const bool moves = end > out.capacity();
  if (!in.Expect(size) || !in.Reserve(moves ? end : size)) return;
  if (moves) out.reserve(end + end / 16);  // Options after a large value must not cause a copy.
  while (in.ok() && out.size() < end) out += in.TakeBytes(std::min(end - out.size(), kPieceBytes));
}

bool TakeAofArguments(storage::rdb::Reader& in, AofCommand& command) {
  const uint64_t count = TakeAofNumber(in, INT32_MAX);
  if (count == 0) in.Fail();
  if (command.bytes.size() > storage::rdb::Reader::kPieceBytes) std::string().swap(command.bytes);
  command.bytes.clear();
  command.sizes.clear();
  while (in.ok() && command.sizes.size() < count) {
    ExpectAofByte(in, '$');
    command.sizes.push_back(TakeAofNumber(in, kAofArgumentBytesMax));
    AppendAofBytes(in, command.sizes.back(), command.bytes);
    ExpectAofByte(in, '\r');
    ExpectAofByte(in, '\n');
  }
  return in.ok();
}

Verb VerbOf(std::string_view name) {
  const Command* row = FindCommand(name);
  return row != nullptr ? row->verb() : Verb::kPlain;
}

storage::Status DamagedAof(uint64_t offset, const std::string& what) {
  return LoadErrorAt(storage::Code::kCorrupt, offset,
                     what +
                         "; restore the file from a backup, or cut off the rest of a copy with "
                         "redis-check-aof --fix");
}

std::string FailsWith(std::string_view error) {
  return error.empty() ? "" : "fails with " + QuotedExcerpt(error, 200);
}

}  // namespace

bool ReadAofCommand(FileInput& input, AofCommand& command) {
  storage::rdb::Reader& in = input.reader();
  while (in.ok()) {
    command.offset = input.offset();
    if (input.at_end()) break;
    char byte = in.Take<char>();
    if (byte == '*') return TakeAofArguments(in, command);
    if (byte != '#') in.Fail();
    while (in.ok() && byte != '\n') byte = in.Take<char>();
  }
  return false;
}

AofReplay::AofReplay(const LoadOptions& options, LoadProgress& progress, RedisData& data)
    : options_(options), progress_(progress), data_(data), random_(options.hash_seed) {}

storage::Status AofReplay::Replay(FileInput& input, bool is_last) {
  input.reader().set_budget(options_.memory, base::MemoryUse::kUpkeep);
  AofCommand command;
  while (ReadAofCommand(input, command)) {
    if (storage::Status status = Dispatch(command, input.reader()); !status) return status;
    progress_.keys.store(data_.keyspace->size(), std::memory_order_relaxed);
    if (!options_.spill) continue;
    if (storage::Status status = options_.spill(*data_.keyspace); !status) return status;
  }
  if (input.error()) return std::unexpected(*input.error());
  if (input.reader().lacks_memory()) return NoMemoryToLoad(command.offset, "a command");
  if (!input.reader().ok() && !input.truncated())
    return DropCorruptTail(command.offset, input.size() - command.offset, is_last);
  const uint64_t end = multi_offset_.value_or(command.offset);
  if (end == input.size()) return {};
  const std::string part = multi_offset_ ? "a transaction" : "a command";
  if (!is_last)
    return DamagedAof(end, "the file is truncated in " + part + ", and is not the last one");
  if (!options_.accepts_truncated)
    return DamagedAof(end, "the file is truncated in " + part + ", and aof-load-truncated is no");
  data_.warnings.push_back("the append-only file is truncated in " + part + " at offset " +
                           std::to_string(end) + "; its last " +
                           std::to_string(input.size() - end) + " bytes were dropped");
  return {};
}

storage::Status AofReplay::DropCorruptTail(uint64_t offset, uint64_t tail_bytes, bool is_last) {
  const std::string what = "the file is damaged: expected a RESP command with CRLF line ends";
  if (!is_last) return DamagedAof(offset, what);
  const std::string tail = "its last " + std::to_string(tail_bytes) + " bytes";
  if (tail_bytes > options_.corrupt_tail_bytes_max)
    return DamagedAof(offset, what + ", and " + tail + " exceed aof-load-corrupt-tail-max-size");
  data_.warnings.push_back("the append-only file is damaged at offset " + std::to_string(offset) +
                           "; " + tail + " were dropped" +
                           (multi_offset_ ? ", with the transaction that they interrupt" : ""));
  return {};
}

storage::Status AofReplay::Dispatch(AofCommand& command, storage::rdb::Reader& in) {
  const Verb verb = VerbOf(command.name());
  if (verb == Verb::kMulti) {
    // Old versions nested MULTI for scripts in transactions. Redis ignores the inner MULTI, and the
    // surplus EXEC.
    if (!multi_offset_) multi_offset_ = command.offset;
  } else if (verb == Verb::kExec) {
    for (; !queued_.empty(); queued_.pop_front()) {
      if (storage::Status status = Run(queued_.front(), in); !status) return status;
    }
    multi_offset_.reset();
  } else if (multi_offset_) {
    queued_.push_back(std::exchange(command, {}));
  } else {
    return Run(command, in);
  }
  return {};
}

storage::Status AofReplay::Run(const AofCommand& command, storage::rdb::Reader& in) {
  constexpr size_t kBytesPerArgument = 64;
  if (!in.Reserve(command.bytes.size() + command.sizes.size() * kBytesPerArgument))
    return NoMemoryToLoad(command.offset, "the command " + QuotedExcerpt(command.name()));
  args_.clear();
  const char* next = command.bytes.data();
  for (const size_t size : command.sizes)
    args_.emplace_back(std::exchange(next, next + size), size);
  if (VerbOf(args_[0]) == Verb::kSelect) return Select(command.offset);
  ReplayBudget memory(options_.memory);
  const std::string failure = Execute(memory.get());
  if (memory.refused())
    return NoMemoryToLoad(command.offset, "the command " + QuotedExcerpt(command.name()));
  if (failure.empty()) return {};
  const std::string key = args_.size() > 1 ? " " + QuotedExcerpt(args_[1]) : "";
  return LoadErrorAt(
      storage::Code::kInvalid, command.offset,
      "the command " + QuotedExcerpt(args_[0]) + key + " " + failure +
          "; load the file in Redis, run SAVE there, and import that RDB file instead");
}

storage::Status AofReplay::Select(uint64_t offset) {
  const auto index = base::ParseNumber<uint64_t>(args_.back());
  if (args_.size() != 2 || !index) return DamagedAof(offset, "SELECT names no database");
  if (std::cmp_greater_equal(*index, options_.databases)) {
    return LoadErrorAt(storage::Code::kInvalid, offset,
                       DescribeMissingDatabase(*index, options_.databases));
  }
  database_ = static_cast<int>(*index);
  return {};
}

std::string AofReplay::Execute(base::BudgetRef memory) {
  if (ChangesIndexes(args_[0])) {
    data_.indexes.Apply({args_.begin(), args_.end()});
    return "";
  }
  const Command* command = options_.names.ResolveReplicated(args_);
  if (command == nullptr) return "is unknown";
  if (!ArityFits(*command, args_.size())) return "has the wrong number of arguments";
  if (FlushesIndexes(*command, database_)) data_.indexes.Flush();
  const Verb verb = command->verb();
  // Redis logs PFCOUNT because it updates the cached cardinality.
  const bool writes = command->Has(kWrite) || (command->Has(kRead) && command->Has(kMayReplicate));
  // A lease is no data, and no Redis logs one.
  if (writes && command->handler != nullptr && verb != Verb::kLeaseKey)
    return CallHandler(*command, memory);
  if (verb == Verb::kManageFunctions)
    return FailsWith(ApplyFunctionCommand(args_, data_.libraries));
  if ((verb == Verb::kRunSource || verb == Verb::kRunDigest) && command->Has(kMayWrite)) {
    return "is a script instead of its effects, as Redis 4 and older log it";
  }
  const bool manages_scripts = command->Has(kScripting) && command->handler == nullptr;
  const bool changes_no_key =
      command->Has(kRead | kPubSub) || verb == Verb::kPing || manages_scripts;
  return changes_no_key ? "" : "cannot be replayed";
}

std::string AofReplay::CallHandler(const Command& command, base::BudgetRef memory) {
  const storage::Status loaded = LoadValuesOf({command, args_, database_}, *data_.keyspace,
                                              {memory, base::MemoryUse::kUpkeep});
  if (!loaded) return FailsWith(loaded.error().what);
  const Call::Environment environment{.applying = true,
                                      .random = &random_,
                                      .thresholds = &options_.thresholds,
                                      .databases = options_.databases,
                                      .memory = memory};
  reply_.clear();
  resp::Writer writer(reply_, 2);
  Call call(args_, writer, environment,
            {.keyspace = *data_.keyspace,
             .now_ms = options_.now_ms,
             .database = database_,
             .may_expire = true});
  command.handler(call);
  data_.keyspace->TakeGarbage();
  if (writer.FailureAt(0).empty()) return {};
  return FailsWith(std::string_view(reply_).substr(1, reply_.find('\r') - 1));
}

}  // namespace server
