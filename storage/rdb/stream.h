// Streams in RDB's format:
//
//   nodes: how many | each: id of 16 bytes, as a string | listpack, see stream.cc
//   entries: how many | last id | with kStreamListpacks2: first id | greatest deleted id | entries
//   ever added
//   groups: how many | each: name | last id delivered | with kStreamListpacks2: entries read
//     pending: how many | each: id of 16 bytes | last delivery, Unix time in ms, u64 | deliveries
//     consumers: how many | each: name | last seen, u64 | with kStreamListpacks3: last active, u64
//       pending: how many | each: id of 16 bytes
//     with kStreamListpacks5: released: how many | each: id of 16 bytes
//   with kStreamListpacks4: duration | messages at most
//     producers: how many | each: name | messages: how many | each: name | id
//     messages added | duplicates
//
// Ids of 16 bytes are big-endian. All other ids are written as two lengths.
#pragma once

#include <string>

#include "storage/rdb/format.h"
#include "storage/rdb/reader.h"
#include "storage/rdb/stream_nodes.h"
#include "storage/rdb/writer.h"
#include "storage/types/stream.h"

namespace storage::rdb {

std::string KeyOf(StreamId id);  // The id in 16 bytes.
void AppendId(std::string& out, StreamId id);
void AppendPending(std::string& out, const PendingEntry& entry);

// Writes the nodes without their count, and the counters that follow them.
class StreamEntriesWriter {
 public:
  struct Counters {
    StreamId last_id;
    StreamId max_deleted_id;
    uint64_t entries_added = 0;
  };

  explicit StreamEntriesWriter(Output& out) : out_(out) {}

  void Add(const StreamEntry& entry);
  uint64_t Finish(const Counters& counters);  // Returns the number of nodes.

 private:
  void WriteNode();

  Output& out_;
  StreamNodeWriter node_;
  uint64_t nodes_ = 0;
  uint64_t entries_ = 0;
  StreamId first_id_;
};

// Writes all but the type, which is kStreamListpacks2, or kStreamListpacks4 if the stream tracks
// producers. Released entries are written as those of kNoOwner.
void EncodeStream(ValueType type, const Stream& stream, std::string& out, Compression compression);
// Fills an empty stream; false if the data is malformed.
bool DecodeStream(ValueType type, Reader& in, Stream& stream);

}  // namespace storage::rdb
