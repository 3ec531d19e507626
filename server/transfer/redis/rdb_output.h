// Writes an RDB file through a buffer, and ends it with the CRC-64 of its contents.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "server/transfer/redis/rdb_export.h"
#include "server/transfer/redis/rdb_keys.h"
#include "storage/disk/file.h"
#include "storage/rdb/writer.h"

namespace server {

class RdbOutput final : public storage::rdb::Output {
 public:
  RdbOutput(std::string& bytes, storage::rdb::Compression method, storage::File& file,
            const ExportProgress& progress)
      : Output(bytes, method), file_(file), progress_(progress) {}

  void Drain() override {
    yield_.OnOutput(size());
    if (buffer().size() >= kBufferBytes) Flush();
  }
  uint64_t size() const override { return written_ + Output::size(); }
  void FillIn(uint64_t offset, std::string_view bytes) override;
  bool ok() const override { return status_ && !progress_.cancelled; }
  storage::Error error() const {  // Requires !ok().
    if (!status_) return status_.error();
    return {storage::Code::kIo, "writing the RDB file was cancelled"};
  }
  // The file must begin with kRdbHeaderBytes zeros, and lack only its end.
  storage::Status Finish(uint16_t version);

 private:
  static constexpr size_t kBufferBytes = 256 << 10;
  // Even a file that need not last is synced in steps. Otherwise the kernel writes gigabytes at
  // once, and the log's syncs wait for them.
  static constexpr size_t kSyncBytes = 2 << 20;

  void Flush();

  storage::File& file_;
  const ExportProgress& progress_;
  storage::Status status_;
  uint64_t written_ = 0;
  uint64_t checksum_ = 0;  // Covers the written bytes.
  RegularYield yield_;
};

}  // namespace server
