// Commands that run inside another one: a script's.
#include <cassert>
#include <utility>

#include "server/call/errors.h"
#include "server/call/ticks.h"
#include "server/partition/errors.h"
#include "server/partition/partition.h"

namespace server {

void Partition::RunNested(const Command& command, std::span<const std::string_view> args,
                          int database, resp::Writer& reply) {
  Request request = *running_;  // For the same client.
  request.command = &command;
  request.args = args;
  request.raw = {};
  request.database = database;
  request.first_key.reset();
  request.block = nullptr;
  const Request* outer = std::exchange(running_, &request);
  const size_t begin = reply.out().size();
  const uint64_t began = ReadTicks();
  Call call(args, reply, ContextFor(request));
  command.handler(call);
  running_ = outer;
  OnNested(command, ReadTicks() - began, std::string_view(reply.out()).substr(begin));
  if (request.tracker != nullptr) TrackReads(request);
}

std::string_view Partition::RefusalOf(const Command& command) {
  assert(running_ != nullptr);
  switch (Admit(command, running_->stale, monotonic_ms())) {
    case Admission::kYes:
      return {};
    case Admission::kOutOfMemory:
      return kOutOfMemoryError;
    case Admission::kDiskError:
      return kDiskFullError;
    case Admission::kCheckpointFailed:
      return kCheckpointFailedError;
    case Admission::kFewReplicas:
      return kFewReplicasError;
    case Admission::kMoved:
    case Admission::kNoLeader:
    case Admission::kLoading:
      break;
  }
  return kReadOnlyReplicaError;  // Who asks was admitted: it reads from a follower.
}

std::string_view Partition::WhyTooLarge(std::span<const std::string_view> args) const {
  return EffectBytesMax(args) <= Room() ? "" : commands::kTooMuchAtOnce;
}

}  // namespace server
