// Heartbeats, and their answers, of all groups between two nodes in one frame each. When nothing
// has happened in a group its next row is known beforehand: the round after the last one. So both
// ends of a connection keep the rows that were last sent, and a frame says only what is different:
//
//   0 u8 | row*                                      these rows are to be kept
//   1 u8 | removed count u32 | removed row numbers u32* | row* | rows kept u32
//        all rows that are kept come again, each with its next round, but those that were removed
//        before; the rows listed replace or join them. The count tells whether both ends agree.
//   row: partition u32 | from u16 | to u16 | term u64 | value u64 | round u64
//
// Idle traffic therefore grows with the number of nodes, not of partitions. A connection delivers
// frames in order or not at all, and a new connection starts without remembered rows.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "server/partition/replica_id.h"

namespace server {

struct HeartbeatRow {
  uint32_t partition = 0;
  Generation from = 0;
  Generation to = 0;
  uint64_t term = 0;
  uint64_t value = 0;  // Heartbeat::commit, or HeartbeatReply::last.
  uint64_t round = 0;
  bool operator==(const HeartbeatRow&) const = default;
};

class HeartbeatWriter {
 public:
  // Appends the payload of a frame that says these rows, and empties them.
  void Write(std::vector<HeartbeatRow>& rows, std::string& out);
  void Clear() { kept_.clear(); }

 private:
  void Keep(const HeartbeatRow& row);

  std::vector<HeartbeatRow> kept_;  // By partition, one each.
  std::vector<HeartbeatRow> changed_;
  std::vector<uint32_t> missing_;  // Places in kept_.
};

class HeartbeatReader {
 public:
  // Shows each row of the frame. False if it is malformed, or the two ends do not agree: the
  // connection is to be closed.
  [[nodiscard]] bool Read(std::string_view payload,
                          const std::function<void(const HeartbeatRow&)>& visit);

 private:
  bool ReadAgain(std::string_view payload, const std::function<void(const HeartbeatRow&)>& visit);

  std::vector<HeartbeatRow> kept_;
  std::vector<HeartbeatRow> read_;
};

}  // namespace server
