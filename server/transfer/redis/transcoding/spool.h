// Temporary storage for the parts of a value that an RDB file needs later, or in another order.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "storage/disk/file.h"

namespace server {

// Bytes that are appended, and read in any order. All but the last megabytes are in a file.
class Spool {
 public:
  using NewFile = std::function<std::unique_ptr<storage::File>()>;

  // Without `new_file`, all bytes stay in memory.
  explicit Spool(NewFile new_file) : new_file_(std::move(new_file)) {}

  void Append(std::string_view bytes);
  // The view is valid until the next call. It is empty after an error.
  std::string_view Read(uint64_t offset, size_t count);

  uint64_t size() const { return file_bytes_ + tail_.size(); }
  const storage::Status& status() const { return status_; }  // An error is permanent.

 private:
  static constexpr size_t kTailBytes = 2 << 20;
  static constexpr size_t kPageBytes = 4 << 10;
  static constexpr size_t kCachedPages = 1021;  // A prime, so that evenly spaced reads spread.
  static_assert(kTailBytes % kPageBytes == 0);

  struct Page {
    uint64_t number = UINT64_MAX;
    std::string bytes;
  };

  std::string_view BytesFrom(uint64_t offset);  // At least one.

  const NewFile new_file_;
  std::unique_ptr<storage::File> file_;
  uint64_t file_bytes_ = 0;
  std::string tail_;
  std::vector<Page> cache_;
  std::string joined_;
  storage::Status status_;
};

// An external merge sort. It writes sorted runs to a spool, and merges them in one pass.
class SortedRecords {
 public:
  using Key = std::array<uint64_t, 5>;

  explicit SortedRecords(Spool& spool) : spool_(spool) {}

  void Add(const Key& key, std::initializer_list<std::string_view> parts);  // It joins the parts.
  // Visits all records in the order of their keys, once. False if `visit` or the spool has failed.
  bool Merge(base::FunctionRef<bool(const Key& key, std::string_view record)> visit);

 private:
  static constexpr size_t kRunBytes = 2 << 20;

  struct Record {
    Key key;
    size_t offset;  // In bytes_.
    size_t size;
  };
  struct Run {
    uint64_t next;
    uint64_t end;
    Key key = {};  // Of the record at `next`, like the size.
    uint64_t size = 0;
  };

  void WriteHead(const Key& key, uint64_t size);
  bool ReadHead(Run& run);
  void WriteRun();

  Spool& spool_;
  std::vector<Record> records_;
  std::string bytes_;
  std::vector<Run> runs_;
};

}  // namespace server
