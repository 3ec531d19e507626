// The ids and tags in the data of Redis's modules. module_data.h has the layout.
#pragma once

#include <cassert>
#include <cstdint>
#include <string_view>

#include "storage/rdb/reader.h"

namespace storage::rdb {

enum ModuleTag : uint64_t { kEndTag, kSignedTag, kUnsignedTag, kFloatTag, kDoubleTag, kStringTag };

inline constexpr std::string_view kModuleAlphabet =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
inline constexpr int kModuleVersionBits = 10;

inline uint64_t ModuleId(std::string_view name, uint16_t version) {
  assert(name.size() == 9);
  uint64_t id = 0;
  for (const char letter : name) id = id << 6 | kModuleAlphabet.find(letter);
  return id << kModuleVersionBits | version;
}

inline uint16_t ModuleVersion(uint64_t id) {
  return static_cast<uint16_t>(id % (1 << kModuleVersionBits));
}

// Skips what follows the tag.
inline void SkipModuleItem(uint64_t tag, Reader& in) {
  if (tag == kSignedTag || tag == kUnsignedTag) in.TakeLength();
  if (tag == kFloatTag) in.Take<float>();
  if (tag == kDoubleTag) in.Take<double>();
  if (tag == kStringTag) {
    for (uint64_t left = in.BeginString(); left > 0 && in.ok();) left -= in.StringBytes().size();
  }
  if (tag > kStringTag) in.Fail();
}

}  // namespace storage::rdb
