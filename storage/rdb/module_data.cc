#include "storage/rdb/module_data.h"

#include <cassert>

#include "storage/rdb/module_format.h"

namespace storage::rdb {
namespace {

constexpr size_t kFamilyCopies = 3;  // What a family may allocate for each byte that it reads.

Reader& ExpectTag(Reader& in, ModuleTag tag) {
  if (in.TakeLength() != tag) in.Fail();
  in.Reserve(0);
  return in;
}

}  // namespace

void ModuleWriter::Unsigned(uint64_t value) {
  AppendLength(out_.buffer(), kUnsignedTag);
  AppendLength(out_.buffer(), value);
  out_.Drain();
}

// Redis tags signed numbers as unsigned ones too.
void ModuleWriter::Signed(int64_t value) { Unsigned(static_cast<uint64_t>(value)); }

void ModuleWriter::Double(double value) {
  AppendLength(out_.buffer(), kDoubleTag);
  AppendFixed(out_.buffer(), value);
  out_.Drain();
}

void ModuleWriter::String(std::string_view bytes) {
  AppendLength(out_.buffer(), kStringTag);
  out_.String(bytes);
}

void ModuleWriter::StringOfPieces(std::span<const std::string_view> pieces) {
  uint64_t size = 0;
  for (const std::string_view piece : pieces) size += piece.size();
  BeginString(size);
  for (const std::string_view piece : pieces) StringBytes(piece);
}

void ModuleWriter::BeginString(uint64_t size) {
  AppendLength(out_.buffer(), kStringTag);
  string_.emplace(out_, size);
}

// After an error of the disk, a caller may supply too many bytes before it fails.
void ModuleWriter::StringBytes(std::string_view bytes) {
  assert(string_);
  string_->Add(bytes.substr(0, string_->missing_bytes()));
}

uint64_t ModuleReader::Unsigned() {
  const uint64_t tag = in_.TakeLength();
  if (tag != kUnsignedTag && tag != kSignedTag) in_.Fail();
  in_.Reserve(0);
  return in_.TakeLength();
}

int64_t ModuleReader::Signed() { return static_cast<int64_t>(Unsigned()); }
double ModuleReader::Double() { return ExpectTag(in_, kDoubleTag).Take<double>(); }
uint64_t ModuleReader::BeginString() { return ExpectTag(in_, kStringTag).BeginString(); }

std::string_view ModuleReader::String() {
  const std::string_view bytes = ExpectTag(in_, kStringTag).TakeStringView();
  return in_.Reserve(kFamilyCopies * bytes.size()) ? bytes : std::string_view();
}

std::string_view ModuleReader::StringBytes() {
  const std::string_view piece = in_.StringBytes();
  return in_.Reserve(kFamilyCopies * piece.size()) ? piece : std::string_view();
}

std::string ModuleName(uint64_t id) {
  std::string name;
  for (int shift = 58; shift >= kModuleVersionBits; shift -= 6)
    name += kModuleAlphabet[id >> shift & 63];
  return name;
}

void AppendModuleValue(const FamilyValue& value, Output& out) {
  AppendLength(out.buffer(), ModuleId(value.type().name, value.type().rdb_version));
  ModuleWriter writer(out);
  value.WriteRdb(writer);
  AppendLength(out.buffer(), kEndTag);
}

bool AppendStoredModuleValue(const FamilyType& type, std::string_view head, StoredChunks& chunks,
                             Output& out) {
  AppendLength(out.buffer(), ModuleId(type.name, type.rdb_version));
  ModuleWriter writer(out);
  if (!type.stored_to_rdb(head, chunks, writer)) return false;
  AppendLength(out.buffer(), kEndTag);
  return true;
}

FamilyValuePtr TakeModuleValue(uint64_t id, Reader& in) {
  const FamilyType* type = FindFamilyType(ModuleName(id));
  if (type == nullptr) return nullptr;
  ModuleReader reader(in);
  FamilyValuePtr value = type->read_rdb(reader, ModuleVersion(id));
  if (value == nullptr || !ExpectTag(in, kEndTag).ok()) return nullptr;
  return value;
}

void SkipModuleData(Reader& in) {
  for (uint64_t tag = in.TakeLength(); tag != kEndTag; tag = in.TakeLength())
    SkipModuleItem(tag, in);
}

}  // namespace storage::rdb
