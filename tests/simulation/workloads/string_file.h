// A file in memory.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "storage/disk/file.h"

namespace sim {

class StringFile final : public storage::File {
 public:
  explicit StringFile(std::string bytes = {}) : bytes_(std::move(bytes)) {}

  storage::Status WriteAt(uint64_t offset, std::string_view bytes) override {
    bytes_.replace(offset, bytes.size(), bytes);
    return {};
  }
  storage::Status SyncData() override { return {}; }
  storage::Result<size_t> ReadAt(uint64_t offset, char* out, size_t size) const override {
    return bytes_.copy(out, size, offset);
  }
  storage::Result<uint64_t> Size() const override { return bytes_.size(); }

 private:
  std::string bytes_;
};

}  // namespace sim
