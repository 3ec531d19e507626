// The listpacks in which Redis keeps a stream's entries, and so does RDB:
//
//   entries | deleted ones | fields: how many | names | 0
//   each entry: flags | ms and seq, less those of the node's id
//     | without kSameFields: fields: how many | (name, unless it has kSameFields | value) each
//     | how many elements of the listpack the entry has, less this one
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "storage/rdb/listpack.h"
#include "storage/rdb/reader.h"
#include "storage/types/stream.h"

namespace storage::rdb {

// Gathers entries into a node.
class StreamNodeWriter {
 public:
  bool HasCapacity() const;  // True for an empty node.
  void Append(const StreamEntry& entry);
  size_t entries() const { return entries_; }
  StreamId id() const { return id_; }  // The node's id is that of its first entry.
  std::string Finish();                // Also resets the writer.

 private:
  bool HasOurNames(const StreamEntry& entry) const;

  StreamId id_;
  size_t entries_ = 0;
  std::vector<std::string> names_;
  ListpackWriter listed_;
  size_t head_bytes_ = 0;  // Of the counts and names that precede the entries.
};

// Appends the entries of a node to `stream`. False if they are malformed or out of order, or if
// `in` cannot reserve their memory.
bool ReadStreamNode(std::string_view listpack, StreamId node, Stream& stream, Reader& in);

}  // namespace storage::rdb
