// Encodes the heartbeats of all groups between two nodes as one frame, and likewise the replies.
// The next row of an idle group is predictable: only its round grows by one. Both ends of a
// connection therefore keep the last rows, and a frame can list only the differences:
//
//   0 u8 | row*                                      delivers and keeps these rows
//   1 u8 | removed count u32 | removed row numbers u32* | row* | rows kept u32
//        repeats all kept rows, except the removed ones, with the next round. Listed rows replace
//        or join them. The final count checks that both ends agree.
//   row: partition u32 | from u16 | to u16 | term u64 | value u64 | round u64
//
// Idle traffic therefore grows with the number of nodes, not of partitions. A connection delivers
// frames in order or not at all, and a new connection starts without remembered rows.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/function_ref.h"
#include "server/partition/replica/replica_id.h"

namespace server {

struct HeartbeatRow {
  uint32_t partition = 0;
  Generation from = 0;
  Generation to = 0;
  uint64_t term = 0;
  uint64_t value = 0;  // Heartbeat::commit, or HeartbeatReply::last.
  uint64_t round = 0;
  bool operator==(const HeartbeatRow&) const = default;
  static auto Fields(auto& self) {
    return std::tie(self.partition, self.from, self.to, self.term, self.value, self.round);
  }
};

class HeartbeatWriter {
 public:
  // Appends the payload of a frame for `rows`, and clears `rows`.
  void Write(std::vector<HeartbeatRow>& rows, std::string& out);
  void Clear() { kept_.clear(); }

 private:
  std::vector<HeartbeatRow> kept_;  // One row per partition, sorted.
  std::vector<HeartbeatRow> changed_;
  std::vector<uint32_t> missing_;  // Indexes into kept_.
};

class HeartbeatReader {
 public:
  using Visit = base::FunctionRef<void(const HeartbeatRow&)>;

  // Visits each row of the frame. `visit` must not use this reader. Returns false if the frame is
  // malformed or the two ends disagree. The connection must then be closed.
  [[nodiscard]] bool Read(std::string_view payload, Visit visit);

 private:
  bool ReadAgain(std::string_view payload, Visit visit);

  std::vector<HeartbeatRow> kept_;
  // These are members, so that their memory is reused.
  std::vector<uint32_t> removed_;
  std::vector<HeartbeatRow> listed_;
  std::vector<uint32_t> listed_partitions_;
};

}  // namespace server
