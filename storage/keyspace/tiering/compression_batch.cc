#include "storage/keyspace/tiering/compression_batch.h"

namespace storage {

void CompressionBatch::Run() {
  std::string expanded;
  frames_.reserve(plain_bytes_ / 2);
  for (Job& job : jobs_) {
    expanded.clear();
    if (job.old) job.old->AppendTo(expanded);
    const std::string_view frame =
        job.dictionary->FrameOf(job.old ? std::string_view(expanded) : job.payload.In(payloads_));
    job.frame = {frames_.size(), frame.size()};
    frames_ += frame;
  }
}

}  // namespace storage
