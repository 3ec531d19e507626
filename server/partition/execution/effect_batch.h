// Encodes the effects of one event loop iteration as the payload of a log entry.
//
//   entry payload, little-endian:  version u8 | now_ms i64 | effect* | in version 2: stamp u64
//   effect:                        database | size u32 | a RESP array of bulk strings
//
// The database is as in database_field.h, or the byte 255 for a marker (digest_task.h, ledger.h,
// borrowed_arguments.h, log_readers.h, stream_record.h, kPositionMarker).
//
// An effect is most often the command as the client sent it, so logging it is one copy.
//
// The log holds effects, and not the commands that caused them, as in Amazon MemoryDB. A follower
// therefore never runs a script or repeats a decision of its leader. That saves its CPU, and keeps
// different versions in agreement during a rolling upgrade.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/hybrid_clock.h"
#include "resp/parser.h"

namespace server {

inline constexpr int kMarkerDatabase = 0xffff;  // No database has this number.
// Its one argument becomes Keyspace::master_position. Only single servers log it.
inline constexpr std::string_view kPositionMarker = "master-position";

// Returns an upper bound for the size of a command as an effect.
size_t EffectBytesMax(std::span<const std::string_view> args);

class EffectBatch {
 public:
  bool empty() const { return bytes() == 0; }
  size_t bytes() const { return pieces_bytes_ + bytes_.size(); }
  void AddRaw(int database, std::string_view resp_command, int64_t now_ms);
  void AddCommand(int database, std::span<const std::string_view> args, int64_t now_ms);
  void Truncate(size_t bytes);      // To an earlier result of bytes().
  void EndWith(base::Stamp stamp);  // Only Take may follow. The batch must not be empty.
  std::string Take();               // The payload; the batch is empty afterwards.

  // Makes space for that many more bytes, so that adding them copies nothing. It lasts until
  // EndReservation, Truncate or Take.
  void Reserve(size_t bytes);
  bool HasReserved(size_t bytes) const { return this->bytes() + bytes <= reserved_end_; }
  void EndReservation();

 private:
  void BeginEffect(int database, size_t size, int64_t now_ms);
  void Grow(size_t size);

  // A large batch grows in pieces, because a string would double beside its old copy.
  std::vector<std::string> pieces_;
  size_t pieces_bytes_ = 0;
  std::string bytes_;  // The last piece.
  size_t last_taken_bytes_ = 0;
  size_t reserved_end_ = 0;
};

// Iterates over the effects of a payload. The bytes have passed the log's checksums but may come
// from a newer version. Unknown data is reported, never skipped.
class EffectBatchReader {
 public:
  explicit EffectBatchReader(std::string_view payload);
  bool valid() const { return valid_; }
  int64_t now_ms() const { return now_ms_; }
  base::Stamp stamp() const { return stamp_; }  // 0 if it has none.
  // False at the end, or when the payload is malformed (valid() is false then).
  bool Next(int& database, resp::Parser::Command& command);

 private:
  std::string_view rest_;
  resp::Parser parser_;
  int64_t now_ms_ = 0;
  base::Stamp stamp_ = 0;
  bool valid_ = false;
};

}  // namespace server
