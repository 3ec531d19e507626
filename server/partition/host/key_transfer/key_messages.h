// How a replica gets some keys from a peer, all as of one log position. It asks for one piece at a
// time. A message may be lost.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "raft/core/types.h"

namespace server {

// Either side ends a transfer in which the other has been silent for this long.
inline constexpr uint64_t kKeyTransferSilenceMs = 1000;

struct TransferredKey {
  uint16_t database = 0;
  std::string name = {};

  static auto Fields(auto& self) { return std::tie(self.database, self.name); }
};

struct KeysRequest {
  uint64_t transfer = 0;
  uint64_t sequence = 0;                  // Of the piece. 0 begins the transfer.
  raft::Index index = 0;                  // The keys must reflect at least this entry.
  std::vector<TransferredKey> keys = {};  // Only at the beginning. The peer may send fewer.

  static auto Fields(auto& self) {
    return std::tie(self.transfer, self.sequence, self.index, self.keys);
  }
};

// A part of what storage::EncodeValue writes. An absent key has one part, which is empty.
struct ValuePart {
  TransferredKey key = {};
  uint64_t value_size = 0;  // See storage::ValueBuilder.
  std::string bytes = {};
  bool is_last = false;

  static auto Fields(auto& self) {
    return std::tie(self.key, self.value_size, self.bytes, self.is_last);
  }
};

struct KeysPiece {
  uint64_t transfer = 0;
  uint64_t sequence = 0;
  raft::Term term = 0;  // The position of the keys. Term 0 refuses or ends the transfer.
  raft::Index index = 0;
  std::vector<ValuePart> parts = {};
  bool is_last = false;
  bool is_incomplete = false;  // In a refusal: the peer misses keys itself, for a bounded time.

  static auto Fields(auto& self) {
    return std::tie(self.transfer, self.sequence, self.term, self.index, self.parts, self.is_last,
                    self.is_incomplete);
  }
};

// It travels as EncodeFields writes it, and has one of its members.
struct KeysMessage {
  std::optional<KeysRequest> request = {};
  std::optional<KeysPiece> piece = {};

  static auto Fields(auto& self) { return std::tie(self.request, self.piece); }
};

using SendKeysMessage = std::function<void(raft::NodeId to, const std::string& encoded)>;

}  // namespace server
