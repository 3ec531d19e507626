#include "server/partition/execution/command_batch.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "base/field_codec.h"
#include "server/partition/execution/database_field.h"

namespace server {
namespace {

constexpr uint8_t kCallerTag = 255;

struct [[gnu::packed]] CommandHead {
  uint16_t partition;
  uint32_t slot_epoch;
  uint32_t index;
  uint32_t size;
};

struct [[gnu::packed]] ResultHead {
  uint32_t index;
  BatchResult::Status status;
  uint32_t term;
  raft::Index written;
  uint32_t age_ms;
  uint32_t size;
};

}  // namespace

void PutBatchHeader(const CommandBatchHeader& header, std::string& out) {
  base::PutInteger(header.sender.node, out);
  base::PutInteger(static_cast<uint16_t>(header.sender.shard), out);
  base::PutInteger(header.slot, out);
  base::PutInteger(header.serial, out);
}

CommandBatchHeader TakeBatchHeader(base::Reader& in) {
  return {{in.Take<raft::NodeId>(), in.Take<uint16_t>()}, in.Take<uint32_t>(), in.Take<uint64_t>()};
}

void PutBatchCaller(const Caller& caller, const BatchService& service, std::string& out) {
  out.push_back(static_cast<char>(kCallerTag));
  base::PutInteger(caller.client, out);
  out.append({static_cast<char>(caller.resp_version), static_cast<char>(caller.stale),
              static_cast<char>(caller.touches), static_cast<char>(caller.any_slot),
              static_cast<char>(static_cast<int>(service.replica_use) << 4 |
                                static_cast<int>(service.downloads) << 3 |
                                static_cast<int>(service.wants))});
  if (service.wants == BatchWants::kRepeatedReplies) base::PutFields(service.voucher, out);
}

void PutBatchCommand(const BatchCommand& command, std::string& out) {
  PutDatabase(command.database, out);
  base::PutInteger(CommandHead{static_cast<uint16_t>(command.partition), command.slot_epoch,
                               command.index, static_cast<uint32_t>(command.raw.size())},
                   out);
  out += command.raw;
}

bool IsAtBatchCaller(base::Reader in) { return in.Take<uint8_t>() == kCallerTag; }

BatchService TakeBatchCaller(base::Reader& in, Caller& caller) {
  if (in.Take<uint8_t>() != kCallerTag) in.Fail();
  caller.client = in.Take<uint64_t>();
  caller.resp_version = in.Take<uint8_t>();
  caller.stale = in.TakeBool();
  caller.touches = in.TakeBool();
  caller.any_slot = in.TakeBool();
  const auto bits = in.Take<uint8_t>();
  caller.downloads = (bits & 8) != 0;
  BatchService service{static_cast<BatchWants>(bits & 7), static_cast<ReplicaUse>(bits >> 4),
                       caller.downloads};
  if ((caller.resp_version != 2 && caller.resp_version != 3) ||
      service.wants > BatchWants::kRepeatedReplies || service.replica_use > ReplicaUse::kAlways)
    in.Fail();
  if (service.wants == BatchWants::kRepeatedReplies) base::TakeFields(in, service.voucher);
  return service;
}

BatchCommand TakeBatchCommand(base::Reader& in) {
  const int database = TakeDatabase(in);
  const auto head = in.Take<CommandHead>();
  return {head.index, head.partition, database, in.TakeBytes(head.size), head.slot_epoch};
}

size_t BeginBatchResult(std::string& out) {
  static constexpr std::array<char, sizeof(ResultHead)> kEmpty = {};
  out.append(kEmpty.data(), kEmpty.size());
  return out.size() - sizeof(ResultHead);
}

void EndBatchResult(const BatchResult& result, size_t offset, std::string& out) {
  const size_t size = std::min(out.size() - offset - sizeof(ResultHead), kUnsizedResultBytes);
  const ResultHead head{result.index,   result.status, result.term,
                        result.written, result.age_ms, static_cast<uint32_t>(size)};
  std::memcpy(&out[offset], &head, sizeof head);
}

void PutBatchResult(const BatchResult& result, std::string& out) {
  const size_t offset = BeginBatchResult(out);
  out += result.reply;
  EndBatchResult(result, offset, out);
}

std::optional<BatchResult> TakeBatchResult(base::Reader& in) {
  const auto head = in.Take<ResultHead>();
  const size_t size = head.size == kUnsizedResultBytes ? in.rest() : head.size;
  const BatchResult result{head.index,   head.status, head.term,
                           head.written, head.age_ms, in.TakeBytes(size)};
  if (!in.ok() || result.status > BatchResult::Status::kVouched) return std::nullopt;
  return result;
}

}  // namespace server
