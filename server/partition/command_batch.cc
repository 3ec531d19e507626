#include "server/partition/command_batch.h"

#include <cstring>

#include "storage/keyspace/keyspace.h"

namespace server {
namespace {

constexpr uint8_t kCallerTag = 255;

struct [[gnu::packed]] ResultHead {
  BatchResult::Status status;
  raft::Index written;
  uint32_t age_ms;
  uint32_t size;
};

}  // namespace

void PutBatchCaller(const BatchCaller& caller, std::string& batch) {
  base::PutInteger(kCallerTag, batch);
  base::PutInteger(caller.client, batch);
  batch.push_back(static_cast<char>(caller.resp_version));
  batch.push_back(static_cast<char>(caller.touches));
  batch.push_back(static_cast<char>(caller.wants));
}

void PutBatchCommand(int database, std::string_view resp_command, std::string& batch) {
  batch.push_back(static_cast<char>(database));
  base::PutInteger(static_cast<uint32_t>(resp_command.size()), batch);
  batch += resp_command;
}

bool BatchCommandReader::Next(std::optional<BatchCaller>& caller, int& database,
                              std::string_view& resp_command) {
  caller.reset();
  if (!in_.ok() || in_.AtEnd()) return false;
  database = in_.Take<uint8_t>();
  if (database == kCallerTag) {
    caller = {.client = in_.Take<uint64_t>(),
              .resp_version = in_.Take<uint8_t>(),
              .touches = in_.TakeBool(),
              .wants = in_.Take<BatchCaller::Wants>()};
    if (caller->resp_version != 2 && caller->resp_version != 3) in_.Fail();
    if (caller->wants > BatchCaller::Wants::kAges) in_.Fail();
    database = in_.Take<uint8_t>();
  }
  if (database >= storage::kDatabases) in_.Fail();
  resp_command = in_.TakeBytes(in_.Take<uint32_t>());
  return in_.ok();
}

void BeginBatchResults(raft::Term term, std::string& out) {
  out.push_back('+');
  base::PutInteger(term, out);
}

size_t BeginBatchResult(std::string& out) {
  out.append(sizeof(ResultHead), '\0');
  return out.size() - sizeof(ResultHead);
}

void EndBatchResult(const BatchResult& result, size_t offset, std::string& out) {
  const ResultHead head{result.status, result.written, result.age_ms,
                        static_cast<uint32_t>(out.size() - offset - sizeof(ResultHead))};
  std::memcpy(&out[offset], &head, sizeof head);
}

BatchResultReader::BatchResultReader(std::string_view results) : in_(results) {
  if (in_.Take<char>() != '+') in_.Fail();
  term_ = in_.Take<raft::Term>();
}

std::optional<BatchResult> BatchResultReader::Next() {
  const auto head = in_.Take<ResultHead>();
  const BatchResult result{head.status, head.written, head.age_ms, in_.TakeBytes(head.size)};
  if (!in_.ok() || result.status > BatchResult::Status::kSkipped) return std::nullopt;
  return result;
}

}  // namespace server
