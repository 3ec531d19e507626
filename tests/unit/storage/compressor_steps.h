// Does for a Compressor what a shard and its workers do, on the calling thread.
#pragma once

#include "storage/keyspace/tiering/compressor.h"

namespace storage {

// Returns false if there was no work.
inline bool StepBackground(Compressor& compressor) {
  const bool has_sampled = compressor.dictionaries().Sample();
  if (const auto training = compressor.dictionaries().TakeTraining()) training->Run();
  compressor.Conclude();
  CompressionBatch batch;
  const bool has_stepped = compressor.Step(batch);
  batch.Run();
  compressor.Install(batch);
  return has_sampled || has_stepped;
}

inline void RunBackground(Compressor& compressor) {
  while (StepBackground(compressor)) continue;
}

}  // namespace storage
