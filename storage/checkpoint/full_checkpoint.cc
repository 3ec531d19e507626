#include "storage/checkpoint/full_checkpoint.h"

#include <deque>
#include <future>
#include <memory>
#include <utility>

#include "storage/checkpoint/capture.h"
#include "storage/checkpoint/tiering/placing_writer.h"

namespace storage {
namespace {

// Together these bound the memory. Threads also wait for the disk, so two cores
// keep four busy.
constexpr size_t kSlicesPerPart = 10;
constexpr size_t kPartThreads = 4;
constexpr size_t kPartsBytesMax = (kPartThreads + 1) * kSlicesPerPart * Capture::kBulkBytes;

Status CheckCancelled(const std::atomic<bool>& cancelled) {
  if (!cancelled) return {};
  return std::unexpected(Error{Code::kIo, "the checkpoint was cancelled"});
}

Status DrainSlices(std::deque<CaptureSlice>& slices, CheckpointWriter& part) {
  Status status;
  for (; status && !slices.empty(); slices.pop_front()) status = slices.front().WriteTo(part);
  return status;
}

Status WriteSlices(CheckpointWriter& writer, std::deque<CaptureSlice> slices) {
  return writer.WritePart([&slices](CheckpointWriter& part) { return DrainSlices(slices, part); });
}

// Writes `slices`, and captures the rest of their part as fast as it is written.
Status StreamPart(Capture& capture, CheckpointWriter& writer, std::deque<CaptureSlice> slices,
                  const std::atomic<bool>& cancelled) {
  return writer.WritePart([&](CheckpointWriter& part) {
    size_t count = slices.size();
    Status status = DrainSlices(slices, part);
    while (status && !capture.done() && (count++ < kSlicesPerPart || capture.continues())) {
      status = CheckCancelled(cancelled);
      if (status) status = capture.Next(Capture::kBulkBytes).WriteTo(part);
    }
    return status;
  });
}

// Other threads compress and write the parts while this one captures the next.
Status WriteAllSlices(Capture& capture, CheckpointWriter& writer,
                      const std::atomic<bool>& cancelled, base::BudgetRef memory) {
  std::deque<std::future<Status>> parts;
  while (!capture.done()) {
    if (Status status = CheckCancelled(cancelled); !status) return status;
    const bool has_memory = base::MayAllocate(memory, base::MemoryUse::kUpkeep, kPartsBytesMax);
    std::deque<CaptureSlice> slices;
    while (has_memory && !capture.done() && slices.size() < kSlicesPerPart)
      slices.push_back(capture.Next(Capture::kBulkBytes));
    if (has_memory && !capture.continues()) {
      // The default policy runs the task in get() if no thread can be started.
      parts.push_back(std::async(WriteSlices, std::ref(writer), std::move(slices)));
    } else if (Status status = StreamPart(capture, writer, std::move(slices), cancelled); !status) {
      return status;
    }
    for (; parts.size() > (capture.done() ? 0 : kPartThreads); parts.pop_front()) {
      if (Status status = parts.front().get(); !status) return status;
    }
  }
  return {};
}

// Some values may be in value files already; see SpillValues.
Result<std::unique_ptr<CheckpointWriter>> NewWriterFor(const TierPlan& plan, CheckpointStore& store,
                                                       PartitionId partition) {
  constexpr CheckpointStore::Kind kKind = CheckpointStore::Kind::kFull;
  if (store.tiered() == nullptr) return store.NewWriter(partition, kKind);
  auto writer = store.tiered()->NewWriter(partition, kKind, plan);
  if (!writer) return std::unexpected(writer.error());
  return std::move(*writer);
}

}  // namespace

Status WriteFullCheckpoint(Keyspace& keyspace, CheckpointStore& store, PartitionId partition,
                           const CheckpointInfo& info, const std::atomic<bool>& cancelled,
                           base::BudgetRef memory) {
  const TierPlan plan = store.tiered() != nullptr ? keyspace.tier().Plan({}) : TierPlan();
  const std::unique_ptr<Capture> capture = Capture::Begin(keyspace, /*everything=*/true, &plan);
  const auto writer = NewWriterFor(plan, store, partition);
  if (!writer) return std::unexpected(writer.error());
  if (Status status = WriteAllSlices(*capture, **writer, cancelled, memory); !status) return status;
  if (Status status = (*writer)->Finish(info); !status) return status;
  if (Status status = (*writer)->Ingest(); !status) return status;
  capture->Succeed();
  keyspace.tier().set_stored_dictionary_bytes(BytesOf(plan.dictionaries));
  return {};
}

}  // namespace storage
