#include "server/families/json/cbor.h"

#include <bit>
#include <charconv>
#include <cmath>
#include <iterator>

#include "base/little_endian.h"
#include "server/families/json/node.h"

namespace server::json {
namespace {

uint64_t UnsignedOf(std::string_view bytes, bool little_endian) {
  uint64_t value = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    value = value << 8 | static_cast<uint8_t>(bytes[little_endian ? bytes.size() - 1 - i : i]);
  }
  return value;
}

// RFC 8949, appendix D. `size` is 2, 4 or 8.
double FloatOf(uint64_t bits, size_t size) {
  if (size == 8) return std::bit_cast<double>(bits);
  if (size == 4) return std::bit_cast<float>(static_cast<uint32_t>(bits));
  const auto exponent = static_cast<int>(bits >> 10 & 0x1f);
  const auto fraction = static_cast<double>(bits & 0x3ff);
  if (exponent == 31) return HUGE_VAL;
  const double magnitude =
      exponent == 0 ? std::ldexp(fraction, -24) : std::ldexp(fraction + 1024, exponent - 25);
  return (bits & 0x8000) != 0 ? -magnitude : magnitude;
}

// Returns the double with the float's shortest digits, so that 0.1 is still printed as 0.1.
double WithShortestDigits(float value) {
  char buffer[32];
  double widened = value;
  std::from_chars(buffer, std::to_chars(buffer, std::end(buffer), value).ptr, widened);
  return widened;
}

class CborReader {
 public:
  CborReader(std::string_view bytes, std::string& out) : in_(bytes), out_(out) {}

  bool Read() { return ReadItem(TakeHead(), 0) && in_.AtEnd(); }

 private:
  enum Major { kUnsigned, kNegative, kBytes, kText, kList, kMap, kTagged, kSimple };
  static constexpr int kIndefinite = 31;
  static constexpr uint64_t kBfloat16Tag = 65536;

  struct Head {
    int major;
    int info;
    uint64_t value;
  };

  Head TakeHead() {
    const auto byte = in_.Take<uint8_t>();
    Head head = {.major = byte >> 5, .info = byte & 31, .value = byte & 31u};
    if (head.info >= 24 && head.info <= 27) {
      head.value = UnsignedOf(in_.TakeBytes(size_t{1} << (head.info - 24)), false);
    } else if (head.info > 27) {
      const bool allowed = head.major == kList || head.major == kMap || head.major == kSimple;
      if (head.info != kIndefinite || !allowed) in_.Fail();
    }
    return head;
  }

  bool ReadItem(const Head& head, size_t depth) {
    if (!in_.ok()) return false;
    switch (head.major) {
      case kUnsigned:
        PackUnsigned(head.value, out_);
        return true;
      case kNegative:
        if (head.value > INT64_MAX) {
          PackDouble(-1 - static_cast<double>(head.value), out_);
        } else {
          PackInteger(-1 - static_cast<int64_t>(head.value), out_);
        }
        return true;
      case kText:
        PackString(in_.TakeBytes(head.value), out_);
        return true;
      case kList:
      case kMap:
        return depth < kMaxDepth && ReadContainer(head, depth + 1);
      case kTagged:
        return ReadTypedArray(head.value);
      case kSimple:
        return ReadSimple(head);
      default:
        return false;
    }
  }

  bool ReadSimple(const Head& head) {
    if (head.info == 20 || head.info == 21) {
      PackBoolean(head.info == 21, out_);
    } else if (head.info == 22) {
      PackNull(out_);
    } else if (head.info >= 25 && head.info <= 27) {
      PackDouble(FloatOf(head.value, size_t{1} << (head.info - 24)), out_);
    } else {
      return false;
    }
    return true;
  }

  bool ReadContainer(const Head& head, size_t depth) {
    const size_t begin = BeginContainer(head.major == kMap ? Kind::kObject : Kind::kArray, out_);
    const bool indefinite = head.info == kIndefinite;
    for (uint64_t i = 0; indefinite || i < head.value; ++i) {
      Head child = TakeHead();
      if (indefinite && child.major == kSimple && child.info == kIndefinite) break;
      if (head.major == kMap) {
        if (child.major != kText) return false;
        PackName(in_.TakeBytes(child.value), out_);
        child = TakeHead();
      }
      if (!ReadItem(child, depth)) return false;
    }
    EndContainer(begin, out_);
    return true;
  }

  // The bits of a tag are 010, float, signed, little-endian, and two for the size.
  bool ReadTypedArray(uint64_t tag) {
    const bool is_bfloat = tag == kBfloat16Tag;
    if (!is_bfloat && (tag < 64 || tag > 86 || tag == 76 || tag == 83)) return false;
    const bool is_float = is_bfloat || (tag & 16) != 0;
    const size_t size = size_t{is_float ? 2u : 1u} << (tag & 3);
    const Head head = TakeHead();
    if (head.major != kBytes || head.value % size != 0) return false;
    const std::string_view bytes = in_.TakeBytes(head.value);

    const size_t begin = BeginContainer(Kind::kArray, out_);
    for (size_t at = 0; at < bytes.size(); at += size) {
      const uint64_t bits = UnsignedOf(bytes.substr(at, size), is_bfloat || (tag & 4) != 0);
      if (is_float) {
        const double value = is_bfloat ? FloatOf(bits << 16, 4) : FloatOf(bits, size);
        PackDouble(size == 8 ? value : WithShortestDigits(static_cast<float>(value)), out_);
      } else if ((tag & 8) != 0) {
        const size_t unused = 64 - 8 * size;
        PackInteger(static_cast<int64_t>(bits << unused) >> unused, out_);
      } else {
        PackUnsigned(bits, out_);
      }
    }
    EndContainer(begin, out_);
    return true;
  }

  base::Reader in_;
  std::string& out_;
};

}  // namespace

std::optional<std::string> ParseCbor(std::string_view bytes) {
  std::string flat;
  if (!CborReader(bytes, flat).Read()) return std::nullopt;
  // This finds invalid UTF-8, infinite numbers and duplicate names.
  if (!CheckEntries(flat, 0, nullptr, [](Kind, uint32_t, size_t) { return false; })) {
    return std::nullopt;
  }
  return flat;
}

}  // namespace server::json
