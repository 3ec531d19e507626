#include "tools/backup/fingerprint.h"

#include <xxhash.h>

#include <bit>
#include <optional>
#include <string>

#include "storage/rdb/decode.h"
#include "storage/rdb/encode.h"
#include "storage/rdb/payload.h"
#include "storage/types/collections.h"
#include "storage/types/family_value.h"

namespace backup {
namespace {

struct Fingerprint {
  storage::Type type;
  uint64_t elements = 0;
  uint64_t sum = 0;  // Of the elements' hashes, so their order does not matter.

  void Add(std::string_view bytes, uint64_t seed) {
    ++elements;
    sum += XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
  }
  bool operator==(const Fingerprint&) const = default;
};

std::optional<Fingerprint> FingerprintOf(std::string_view sealed, int64_t now_ms) {
  const auto payload = storage::rdb::OpenPayload(sealed);
  if (!payload) return std::nullopt;
  storage::rdb::Reader in(payload->value);
  storage::rdb::DecodeOptions options{.thresholds = {}, .memory = base::kUnlimitedMemory};
  options.version = payload->version;
  const storage::ItemPtr item = storage::rdb::DecodeItem("", in, options);
  if (!item) return std::nullopt;

  Fingerprint print{item->type()};
  switch (item->type()) {
    case storage::Type::kString:
      print.Add(item->string(), 0);
      break;
    case storage::Type::kSet:
      item->set().ForEach([&](std::string_view member) { print.Add(member, 0); });
      break;
    case storage::Type::kHash:
      item->hash().ForEach([&](std::string_view field, std::string_view value) {
        const int64_t at_ms = item->hash().Deadline(field).value_or(INT64_MAX);
        if (at_ms <= now_ms) return;
        print.Add(value, XXH3_64bits_withSeed(field.data(), field.size(), at_ms));
      });
      break;
    case storage::Type::kSortedSet:
      item->sorted_set().ForRange(0, item->sorted_set().size() - 1, /*reverse=*/false,
                                  [&](std::string_view member, double score) {
                                    print.Add(member,
                                              score == 0 ? 0 : std::bit_cast<uint64_t>(score));
                                    return true;
                                  });
      break;
    case storage::Type::kFamily: {
      uint64_t index = 0;
      print.Add(item->family().type().name, index);
      item->family().Digest([&](std::string_view piece) { print.Add(piece, ++index); });
      break;
    }
    case storage::Type::kList:
    case storage::Type::kStream: {
      // Decoding has cut both values into blocks by the same thresholds. A stream's producers
      // expire.
      std::string bytes;
      constexpr auto kPlain = storage::rdb::Compression::kNone;
      item->type() == storage::Type::kList
          ? storage::rdb::EncodeItem(*item, bytes, kPlain)
          : storage::rdb::EncodeStreamWithoutProducers(item->stream(), bytes, kPlain);
      print.Add(bytes, 0);
    }
  }
  return print;
}

}  // namespace

bool HoldSameValue(std::string_view left, std::string_view right, int64_t now_ms) {
  if (left == right) return true;
  const std::optional<Fingerprint> print = FingerprintOf(left, now_ms);
  return print && print == FingerprintOf(right, now_ms);
}

bool HasOnlyExpiredFields(std::string_view payload, int64_t now_ms) {
  const std::optional<Fingerprint> print = FingerprintOf(payload, now_ms);
  return print && print->elements == 0;
}

}  // namespace backup
