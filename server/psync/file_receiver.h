// Collects the RDB file of a full synchronisation on disk. The old data keeps serving until the
// file is complete.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/lifetime.h"
#include "server/psync/rdb_worker.h"

namespace server {

class FileReceiver {
 public:
  // `on_ready` reports that pending_bytes() or error() has changed.
  FileReceiver(RdbWorker& worker, std::function<void()> on_ready)
      : worker_(worker), on_ready_(std::move(on_ready)) {}

  void Append(std::string_view bytes);

  uint64_t size() const { return size_; }
  uint64_t pending_bytes() const { return size_ - written_bytes_; }
  const std::string& error() const { return error_; }
  const RdbWorker::FilePtr& file() const { return file_; }

 private:
  void Write();

  RdbWorker& worker_;
  const std::function<void()> on_ready_;
  const RdbWorker::FilePtr file_ = worker_.NewFile();
  std::string buffer_;
  uint64_t size_ = 0;
  uint64_t written_bytes_ = 0;
  bool writing_ = false;
  std::string error_;
  base::Lifetime lifetime_;
};

}  // namespace server
