#include "server/shard/tiering/shard_readers.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/platform/logging/logging.h"

namespace server {

void ShardReaders::Read(Reads reads, storage::Urgency urgency, std::function<void(Reads)> done) {
  // A job's reads follow each other, so few reads get a thread each.
  constexpr size_t kJobsMax = 16;
  constexpr size_t kReadsPerJobMax = 32;
  const auto shared = std::make_shared<const std::function<void(Reads)>>(std::move(done));
  if (urgency == storage::Urgency::kScan) return ReadOnThread(reads, shared);
  std::vector<std::shared_ptr<storage::ValueRead>> rest;
  for (const std::shared_ptr<storage::ValueRead>& read : reads) {
    if (!AddToQueue(read, shared)) rest.push_back(read);
  }
  if (queue_) queue_->Submit();
  const size_t per_job = std::min((rest.size() + kJobsMax - 1) / kJobsMax, kReadsPerJobMax);
  for (size_t first = 0; first < rest.size(); first += per_job)
    ReadOnThread(Reads(rest).subspan(first, std::min(per_job, rest.size() - first)), shared);
}

// The event loop checks and decompresses these values, so they must be small.
bool ShardReaders::AddToQueue(const std::shared_ptr<storage::ValueRead>& read, const Done& done) {
  const storage::Location& location = read->location;
  if (lacks_queue_ || location.has_blocks || location.size() > DiskQueue::kReadBytesMax ||
      location.value_bytes() > 4 * DiskQueue::kReadBytesMax)
    return false;
  const std::optional<storage::DirectFile> file = read->file->BeginDirectRead();
  if (!file) return false;
  if (!queue_) {
    auto opened = DiskQueue::Open(loop_, on_woken_);
    lacks_queue_ = !opened;
    if (!opened) {
      logging::Warn("threads read all cold values, asynchronous I/O has failed: {}",
                    opened.error());
      return false;
    }
    queue_ = std::move(*opened);
  }
  queue_->Add({.descriptor = file->descriptor,
               .alignment = file->alignment,
               .offset = location.offset,
               .size = location.size(),
               .done = [this, read, done](std::string_view record) {
                 read->value = read->file->Unpack(record, read->location);
                 if (!read->value) return ReadOnThread({&read, 1}, done);
                 (*done)({&read, 1});
               }});
  return true;
}

void ShardReaders::ReadOnThread(Reads reads, const Done& done) {
  const auto job = std::make_shared<const std::vector<std::shared_ptr<storage::ValueRead>>>(
      reads.begin(), reads.end());
  threads_.Run([job] { storage::ReadValues(*job); }, [job, done] { (*done)(*job); });
}

}  // namespace server
