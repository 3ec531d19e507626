// The values of Redis's modules, which are the families' values here:
//   id, as a length: nine letters of 6 bits and a version of 10 | tagged items | end tag
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "storage/rdb/reader.h"
#include "storage/rdb/writer.h"
#include "storage/types/family_value.h"

namespace storage::rdb {

class ModuleWriter {
 public:
  ModuleWriter(std::string& out, Compression compression)
      : own_(std::in_place, out, compression), out_(*own_) {}
  explicit ModuleWriter(Output& out) : out_(out) {}
  ModuleWriter(const ModuleWriter&) = delete;

  void Unsigned(uint64_t value);
  void Signed(int64_t value);
  void Double(double value);
  void String(std::string_view bytes);
  void StringOfPieces(std::span<const std::string_view> pieces);
  // Writes a string that is not in memory at once. Calls of StringBytes must supply all its bytes.
  void BeginString(uint64_t size);
  void StringBytes(std::string_view bytes);

 private:
  std::optional<Output> own_;
  Output& out_;
  std::optional<StringWriter> string_;
};

// An item of another kind makes ok() false permanently, and all later reads return empty or 0.
class ModuleReader {
 public:
  explicit ModuleReader(Reader& in) : in_(in) {}

  bool ok() const { return in_.ok(); }
  uint64_t Unsigned();
  int64_t Signed();
  double Double();
  std::string_view String();  // The view is valid until the next read.
  // Reads a string without holding it whole. BeginString returns its size, and StringBytes returns
  // its next piece, which is empty at the end and valid until the next read.
  uint64_t BeginString();
  std::string_view StringBytes();
  // The reads reserve a small multiple of their size. Call this before any larger allocation.
  bool Reserve(uint64_t bytes) { return in_.Reserve(bytes); }

 private:
  Reader& in_;
};

std::string ModuleName(uint64_t id);
void AppendModuleValue(const FamilyValue& value, Output& out);
// The same for a type with `stored_to_rdb`. Returns false if the value is malformed.
bool AppendStoredModuleValue(const FamilyType& type, std::string_view head, StoredChunks& chunks,
                             Output& out);
// Takes what follows the id. Returns null if the value is malformed or no family knows it.
FamilyValuePtr TakeModuleValue(uint64_t id, Reader& in);
void SkipModuleData(Reader& in);  // The items and the end tag.

}  // namespace storage::rdb
