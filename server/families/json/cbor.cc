#include "server/families/json/cbor.h"

#include <bit>
#include <charconv>
#include <cmath>
#include <iterator>
#include <utility>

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

  base::Reader& in() { return in_; }

 private:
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

// Adds the children of a large container to the document in batches. A child that is itself a large
// container is added empty, and then filled in the same way.
class CborPieceReader {
 public:
  CborPieceReader(base::FunctionRef<std::string_view()> next_piece, size_t batch_bytes)
      : next_piece_(next_piece), batch_bytes_(batch_bytes) {}

  std::unique_ptr<Document> Read() {
    std::string root;
    std::optional<Head> large;
    if (!TakeEntry(false, root, large) || !CheckEntries(root, 0, nullptr, kFlat)) return nullptr;
    document_ = std::make_unique<Document>(Node(root.data()));
    if ((large && !ReadChildren(*large)) || !Peek(1).empty()) return nullptr;
    return std::move(document_);
  }

 private:
  using Head = CborReader::Head;
  static constexpr auto kFlat = [](Kind, uint32_t, size_t) { return false; };

  std::string_view Peek(size_t size) {  // Returns fewer bytes only at the end.
    if (offset_ > batch_bytes_) buffer_.erase(0, std::exchange(offset_, 0));
    while (buffer_.size() - offset_ < size && !ended_) {
      if (piece_.empty()) piece_ = next_piece_();
      ended_ = piece_.empty();
      const std::string_view taken = piece_.substr(0, size);
      buffer_ += taken;
      piece_.remove_prefix(taken.size());
    }
    return std::string_view(buffer_).substr(offset_, size);
  }

  // Of a container that does not fit into a batch, it takes only the head, and sets `large`.
  bool TakeEntry(bool named, std::string& out, std::optional<Head>& large) {
    const size_t begin = out.size();
    for (size_t size = batch_bytes_ + 1;; size *= 2) {
      const std::string_view bytes = Peek(size);
      CborReader reader(bytes, out);
      Head head = reader.TakeHead();
      if (named) {
        if (head.major != CborReader::kText) return false;
        PackName(reader.in().TakeBytes(head.value), out);
        head = reader.TakeHead();
      }
      const base::Reader after_head = reader.in();
      const size_t value_begin = out.size();
      if (reader.ReadItem(head, 0) && reader.in().ok()) {
        offset_ += bytes.size() - reader.in().rest();
        return true;
      }
      if (reader.in().ok() || bytes.size() < size) return false;
      if (after_head.ok() && (head.major == CborReader::kList || head.major == CborReader::kMap)) {
        out.resize(value_begin);
        EndContainer(
            BeginContainer(head.major == CborReader::kMap ? Kind::kObject : Kind::kArray, out),
            out);
        offset_ += bytes.size() - after_head.rest();
        large = head;
        return true;
      }
      out.resize(begin);
    }
  }

  // Fills the container at address_.
  bool ReadChildren(const Head& head) {
    const bool named = head.major == CborReader::kMap;
    const bool indefinite = head.info == CborReader::kIndefinite;
    std::string batch;
    for (uint64_t i = 0; indefinite ? Peek(1) != "\xff" : i < head.value; ++i) {
      std::optional<Head> large;
      if (!TakeEntry(named, batch, large)) return false;
      if ((large || batch.size() > batch_bytes_) && !Append(named, std::exchange(batch, {})))
        return false;
      if (!large) continue;
      address_.push_back(static_cast<uint32_t>(i));
      if (!ReadChildren(*large)) return false;
      address_.pop_back();
    }
    if (indefinite) ++offset_;
    return batch.empty() || Append(named, std::move(batch));
  }

  bool Append(bool named, std::string batch) {
    Node container = document_->root();
    for (const uint32_t position : address_) container = container.At(position);
    std::vector<std::string_view> names;
    // This finds invalid UTF-8, infinite numbers and duplicate names.
    if (!CheckEntries(batch, address_.size() + 1, named ? &names : nullptr, kFlat) ||
        HasDuplicates(names))
      return false;
    for (const std::string_view name : names) {
      if (container.Find(name)) return false;
    }
    Edit edit = {.address = address_, .splices = true, .bytes = std::move(batch)};
    edit.address.push_back(container.CountChildren());
    document_->Apply(edit);
    return true;
  }

  base::FunctionRef<std::string_view()> next_piece_;
  size_t batch_bytes_;
  std::string_view piece_;
  bool ended_ = false;
  std::string buffer_;
  size_t offset_ = 0;
  Address address_;
  std::unique_ptr<Document> document_;
};

}  // namespace

std::unique_ptr<Document> ParseCborPieces(base::FunctionRef<std::string_view()> next_piece,
                                          size_t batch_bytes) {
  return CborPieceReader(next_piece, batch_bytes).Read();
}

}  // namespace server::json
