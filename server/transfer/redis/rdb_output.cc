#include "server/transfer/redis/rdb_output.h"

#include <cassert>

#include "server/transfer/redis/rdb_format.h"
#include "storage/rdb/crc64.h"
#include "storage/rdb/format.h"

namespace server {

void RdbOutput::Flush() {
  checksum_ = storage::rdb::Crc64(buffer(), checksum_);
  for (std::string_view rest = buffer(); !rest.empty();) {
    const std::string_view piece = rest.substr(0, kSyncBytes - written_ % kSyncBytes);
    if (status_) status_ = file_.WriteAt(written_, piece);
    written_ += piece.size();
    rest.remove_prefix(piece.size());
    if (status_ && written_ % kSyncBytes == 0) status_ = file_.SyncData();
  }
  buffer().clear();
}

// The CRC is linear: it changes by the CRC of a file that has these bytes and otherwise zeros.
void RdbOutput::FillIn(uint64_t offset, std::string_view bytes) {
  if (offset >= written_) return Output::FillIn(offset - written_, bytes);
  assert(offset + bytes.size() <= written_);
  checksum_ ^=
      storage::rdb::Crc64OfZeros(written_ - offset - bytes.size(), storage::rdb::Crc64(bytes));
  if (status_) status_ = file_.WriteAt(offset, bytes);
}

storage::Status RdbOutput::Finish(uint16_t version) {
  storage::rdb::AppendFixed(buffer(), RdbOpcode::kEnd);
  const char* const magic = version < storage::rdb::kFirstOfValkey ? "REDIS00" : "VALKEY0";
  FillIn(0, magic + std::to_string(version));
  Flush();
  storage::rdb::AppendFixed(buffer(), checksum_);
  Flush();
  return status_ ? file_.SyncData() : status_;
}

}  // namespace server
