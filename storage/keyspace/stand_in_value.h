// Holds the place of a family's value that another partition has, for commands that need no value.
#pragma once

#include <cstdlib>
#include <string>

#include "storage/keyspace/allocation.h"
#include "storage/types/family_value.h"

namespace storage {

class StandInValue final : public FamilyValue {
 public:
  const FamilyType& type() const override { return kType; }
  size_t memory_bytes() const override { return AllocationBytes(sizeof *this); }
  size_t size() const override { return 0; }
  void EncodeHead(std::string& /*out*/) const override { std::abort(); }
  void WriteRdb(rdb::ModuleWriter& /*out*/) const override { std::abort(); }
  bool uses_journal() const override { return true; }  // It never changes, and cannot be cloned.

 private:
  static constexpr FamilyType kType = {
      .name = "stand-in-", .rdb_version = 0, .build = nullptr, .read_rdb = nullptr};
};

}  // namespace storage
