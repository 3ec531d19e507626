// Writes rising keys into a sequence of SST files, and removes the files when it is destroyed.
#pragma once

#include <rocksdb/sst_file_writer.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/result.h"

namespace storage {

// When a checkpoint deletes a range, each file deletes only its own part of it. The file's own keys
// survive: they share the deletion's sequence number, and a deletion affects only lower ones. The
// files therefore never overlap and can go to the lowest free level.
class SstFiles {
 public:
  // `stem` is the path that the files' names begin with.
  SstFiles(const rocksdb::Options& options, std::string stem, uint64_t file_bytes)
      : options_(options), stem_(std::move(stem)), file_bytes_(file_bytes) {}
  ~SstFiles();
  SstFiles(const SstFiles&) = delete;
  SstFiles& operator=(const SstFiles&) = delete;

  // Both refuse a key that is out of order.
  Status Put(std::string_view key, std::string_view value);
  Status Delete(std::string_view key);
  // Call it before writing any key from `from` on.
  void DeleteRange(std::string from, std::string to);
  void StartNewFile() { is_file_ended_ = true; }  // With the next key.
  Status Finish();                                // Closes and syncs the last file.
  void Adopt(SstFiles& finished);                 // Takes over its files.

  uint64_t bytes() const { return closed_bytes_ + (file_ ? file_->FileSize() : 0); }
  const std::vector<std::string>& paths() const { return paths_; }

 private:
  Status MoveTo(std::string_view key);
  Status OpenFile();
  Status CloseFile(std::string_view end);
  Status Check(const rocksdb::Status& status) const;

  const rocksdb::Options& options_;
  const std::string stem_;
  const uint64_t file_bytes_;
  std::unique_ptr<rocksdb::SstFileWriter> file_;  // Null between files.
  bool is_file_ended_ = false;
  std::string begin_;               // The start of the open file's key range.
  std::vector<std::string> paths_;  // The open one is the last.
  uint64_t closed_bytes_ = 0;
  std::vector<std::pair<std::string, std::string>> deleted_ranges_;
};

}  // namespace storage
