#include "server/cluster/forwarding/protocol_040.h"

#include <string_view>
#include <variant>

#include "base/field_codec.h"
#include "base/parse_number.h"
#include "server/partition/execution/database_field.h"

namespace server {
namespace {

// What follows a step's kind, with texts as in call_codec.cc:
//   2:  database | key | ":<token>\r\n", or "+" for a new watch that is owned, or ""
//   3:  has a source u8 | source
//   4:  "<index> <goal>", or "<index>"
enum class StepKindOf040 : uint8_t { kWatch = 2, kScript, kReplicas };

constexpr uint64_t kEvictableScriptId = UINT64_MAX;
// A SnapshotReply for this transfer is a SnapshotRequest. Its sequence is the free bytes.
constexpr uint64_t kNoTransfer = UINT64_MAX;
// This sequence asks for a snapshot in place of unreadable values. The follower also asks for each
// value, so it needs none.
constexpr uint64_t kRepairSequence = UINT64_MAX;

std::string WatchTextOf(const WatchTerms& terms) {
  if (terms.token != 0) return std::string(":").append(std::to_string(terms.token)).append("\r\n");
  return terms.is_owned ? "+" : "";
}

std::string_view TakeTextOf040(base::Reader& in) { return in.TakeBytes(in.Take<uint32_t>()); }

}  // namespace

void PutStepFor040(const PartitionCall::Step& step, std::string& out) {
  if (const auto* watch = std::get_if<WatchTerms>(&step.terms)) {
    base::PutFields(StepKindOf040::kWatch, out);
    PutDatabase(step.database, out);
    base::PutFields(step.args[1], out);
    base::PutFields(WatchTextOf(*watch), out);
  } else if (const auto* replicas = std::get_if<ReplicasTerms>(&step.terms)) {
    base::PutFields(StepKindOf040::kReplicas, out);
    base::PutFields(std::to_string(replicas->index) + " " + std::to_string(replicas->goal), out);
  } else {
    base::PutFields(StepKindOf040::kScript, out);
    base::PutFields(!step.args.empty(), out);
    if (!step.args.empty()) base::PutFields(step.args[0], out);
  }
}

bool TakeStepOf040(uint8_t kind, base::Reader& in, PartitionCall::Step& step) {
  switch (static_cast<StepKindOf040>(kind)) {
    case StepKindOf040::kWatch: {
      const int database = TakeDatabase(in);
      const std::string_view key = TakeTextOf040(in);
      const std::string_view text = TakeTextOf040(in);
      step = WatchStep(database, key, {.token = WatchTokenIn(text), .is_owned = text == "+"});
      return in.ok();
    }
    case StepKindOf040::kScript:
      step = ScriptCall(std::nullopt).steps.front();
      if (in.TakeBool()) step.args = {TakeTextOf040(in)};
      return in.ok();
    case StepKindOf040::kReplicas: {
      const std::string_view text = TakeTextOf040(in);
      const size_t space = text.find(' ');
      const auto index = base::ParseNumber<uint64_t>(text.substr(0, space));
      const auto goal = base::ParseNumber<int64_t>(
          space == std::string_view::npos ? "0" : text.substr(space + 1));
      if (!index || !goal) return false;
      step = ReplicasCall(*index, *goal).steps.front();
      return in.ok();
    }
  }
  return false;
}

CallHeader HeaderFor040(CallHeader header, const PartitionCall& call) {
  const auto* script = std::get_if<ScriptTerms>(&call.steps.front().terms);
  if (script != nullptr && script->is_evictable) header.id = kEvictableScriptId;
  return header;
}

void ReadHeaderOf040(const CallHeader& header, PartitionCall& call) {
  auto* script = std::get_if<ScriptTerms>(&call.steps.front().terms);
  if (script != nullptr && header.id == kEvictableScriptId) script->is_evictable = true;
}

void ConvertFor040(raft::Message& message) {
  const auto* request = std::get_if<raft::SnapshotRequest>(&message);
  if (request == nullptr) return;
  message = raft::SnapshotReply{
      .term = request->term, .transfer = kNoTransfer, .sequence = request->free_bytes};
}

void ConvertFrom040(raft::Message& message) {
  const auto* reply = std::get_if<raft::SnapshotReply>(&message);
  if (reply == nullptr || reply->transfer != kNoTransfer) return;
  const uint64_t free_bytes = reply->sequence == kRepairSequence ? 0 : reply->sequence;
  message = raft::SnapshotRequest{.term = reply->term, .free_bytes = free_bytes};
}

}  // namespace server
