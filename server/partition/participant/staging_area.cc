#include "server/partition/participant/staging_area.h"

#include <utility>

#include "discovery/slots.h"
#include "server/call/staged_names.h"
#include "storage/keyspace/staged_value.h"

namespace server {

std::string_view StagingArea::Add(const StagedPiece& piece) {
  storage::StagedValue value(partition_.keyspace(), piece.name);
  const bool begins = piece.offset == 0;
  if (begins && value.exists()) Drop(piece.name);  // An earlier attempt has left it.
  const uint64_t room =
      partition_.services().RoomOnReplicas(partition_.id(), partition_.keyspace().charged_bytes());
  // The first piece asks for the whole value, so that a value that cannot fit is refused before it
  // has been sent.
  const uint64_t needed = begins ? piece.memory_bytes : piece.bytes.size();
  if (needed > room || !base::MayAllocate(partition_.options().memory, base::MemoryUse::kWork,
                                          needed + value.BytesToEndRecord()))
    return "OOM The destination's nodes lack the memory for a second copy of this value";
  if (begins && piece.size <= UINT32_MAX) value.Begin(piece.size);
  if (!value.exists() || value.added_bytes() != piece.offset || !value.Add(piece.bytes)) {
    Drop(piece.name);
    return "ERR The value was damaged on its way to another partition";
  }
  const std::string offset = std::to_string(piece.offset);
  const std::string size = std::to_string(piece.size);
  const std::string_view effect[] = {"staged.add", piece.name, offset, size, piece.bytes};
  partition_.entry().Add(0, effect);
  return {};
}

void StagingArea::Drop(std::string_view name) {
  storage::StagedValue(partition_.keyspace(), name).Drop();
  const std::string_view effect[] = {"staged.drop", name};
  partition_.entry().Add(0, effect);
}

void StagingArea::DropAbandoned() {
  constexpr uint64_t kCheckEveryMs = 500;
  constexpr uint64_t kIdleMsMax = 30'000;
  const uint64_t now_ms = partition_.state().slow_ms();
  if (now_ms < next_check_ms_ || !partition_.CanPropose() || partition_.admission().disk_full())
    return;
  next_check_ms_ = now_ms + kCheckEveryMs;
  std::map<std::string, Progress> before = std::exchange(of_clients_, {});
  for (const std::string& name : storage::StagedValue::Names(partition_.keyspace())) {
    if (partition_.state().is_standby() && commands::IsStagedBySource(name)) continue;
    const std::string_view key = commands::KeyOfStaged(name);
    if (name.starts_with(commands::kStagedByTransaction)) {
      // A transaction holds the key's lock from its first piece until it has published the value.
      if (!partition_.locked().Covers(key)) Drop(name);
    } else if (name.starts_with(commands::kStagedByClient)) {
      const uint64_t bytes = storage::StagedValue(partition_.keyspace(), name).added_bytes();
      const Progress progress =
          before[name].bytes == bytes ? before[name] : Progress{bytes, now_ms};
      // After a move, the client starts again at the new owner, which may be on this node too.
      const bool has_moved =
          partition_.state().in_step() && partition_.state().map().OwnerOf(key) != partition_.id();
      if (!has_moved && now_ms < progress.since_ms + kIdleMsMax) {
        of_clients_[name] = progress;
      } else {
        Drop(name);
      }
    }
  }
}

}  // namespace server
