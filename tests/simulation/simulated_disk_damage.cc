// Power losses and corruption of the simulated disk.
#include <algorithm>

#include "tests/simulation/simulated_disk.h"

namespace sim {
namespace {

constexpr uint64_t kSectorBytes = 512;
constexpr uint64_t kPageBytes = 4096;

}  // namespace

// The kernel writes back in any order, so each piece of an unsynced write survives independently.
// Each crash picks a granularity: whole writes, pages or sectors. Some crashes also tear pieces at
// any byte.
void SimulatedDisk::CrashFile(Content& content, Random& random) {
  constexpr uint64_t kPieces[] = {UINT64_MAX, kPageBytes, kSectorBytes};
  const uint64_t piece_bytes = kPieces[random.Below(3)];
  const uint64_t kept_percent = std::vector<uint64_t>{0, 100, 50, 50, 90}[random.Below(5)];
  const bool tears = kept_percent < 100 && random.Percent(30);

  bool lost_before = false;
  for (const auto& [offset, bytes] : content.unsynced) {
    uint64_t kept = 0;
    for (uint64_t at = 0; at < bytes.size();) {
      uint64_t count = bytes.size() - at;
      if (piece_bytes != UINT64_MAX) {
        count = std::min(count, piece_bytes - (offset + at) % piece_bytes);
      }
      const uint64_t next = at + count;
      if (random.Percent(kept_percent)) {
        if (tears && random.Percent(25)) count = random.Below(count + 1);
        content.platter.Write(offset + at, std::string_view(bytes).substr(at, count));
        kept += count;
      }
      at = next;
    }
    if (kept == 0 && !bytes.empty()) ++counts_.writes_lost;
    if (kept > 0 && kept < bytes.size()) ++counts_.writes_torn;
    if (kept > 0 && lost_before) ++counts_.writes_reordered;
    lost_before = lost_before || kept < bytes.size();
  }
}

void SimulatedDisk::Crash() {
  Random random(random_.Next());
  std::map<uint64_t, std::shared_ptr<Content>> by_inode;  // Hard links share their contents.
  for (auto& [path, content] : files_) {
    std::shared_ptr<Content>& fresh = by_inode[content->inode];
    if (!fresh) {
      CrashFile(*content, random);
      fresh = std::make_shared<Content>(std::exchange(*content, {}));
      content->inode = fresh->inode;
      content->live = std::exchange(fresh->live, fresh->platter);
      fresh->unsynced.clear();
    }
    content = fresh;  // Files that are still open keep the detached contents.
  }
  ++counts_.power_losses;
  fault_ = nullptr;
  faults_ = {};
  power_lasts_ = 0;
  power_is_off_ = false;
}

void SimulatedDisk::Crash(std::mt19937_64& random) {
  random_ = Random(random());
  Crash();
}

void SimulatedDisk::DropCaches() {
  for (auto& [path, content] : files_) {
    content->live = content->platter;
    for (const auto& [offset, bytes] : content->unsynced) content->live.Write(offset, bytes);
  }
}

SimulatedDisk::Files::iterator SimulatedDisk::Choose(
    const std::string& part, const std::function<bool(const Content&)>& fits) {
  std::vector<Files::iterator> found;
  for (auto it = files_.begin(); it != files_.end(); ++it) {
    if (it->first.find(part) != std::string::npos && fits(*it->second)) found.push_back(it);
  }
  return found.empty() ? files_.end() : found[random_.Below(found.size())];
}

// Picks a synced byte that no pending write covers.
std::optional<uint64_t> SimulatedDisk::ChooseByte(const Content& content, bool newest_too) {
  const uint64_t end = std::min<uint64_t>(content.written.end, content.platter.size());
  if (end <= content.written.begin) return std::nullopt;
  constexpr int kTries = 50;
  for (int i = 0; i < kTries; ++i) {
    const uint64_t at = random_.Between(content.written.begin, end - 1);
    const bool is_newest =
        std::any_of(content.newest.begin(), content.newest.end(),
                    [&](const Extent& extent) { return extent.begin <= at && at < extent.end; });
    const bool is_unsynced =
        std::any_of(content.unsynced.begin(), content.unsynced.end(), [&](const auto& write) {
          return write.first <= at && at < write.first + write.second.size();
        });
    if (!is_unsynced && (newest_too || !is_newest)) return at;
  }
  return std::nullopt;
}

std::optional<std::string> SimulatedDisk::FlipBit(const std::string& part, bool newest_too) {
  const auto found = Choose(part, [](const Content& content) { return content.written.end > 0; });
  if (found == files_.end()) return std::nullopt;
  Content& content = *found->second;
  const std::optional<uint64_t> at = ChooseByte(content, newest_too);
  if (!at) return std::nullopt;
  const int bit = 1 << random_.Below(8);
  char byte = 0;
  content.platter.Read(*at, &byte, 1);
  byte = static_cast<char>(byte ^ bit);
  content.platter.Write(*at, {&byte, 1});
  if (*at < content.live.size()) content.live.Write(*at, {&byte, 1});
  ++counts_.bits_flipped;
  return found->first;
}

std::optional<std::string> SimulatedDisk::LoseSector(const std::string& part) {
  const auto found = Choose(part, [](const Content& content) { return content.written.end > 0; });
  if (found == files_.end()) return std::nullopt;
  Content& content = *found->second;
  const std::optional<uint64_t> at = ChooseByte(content, /*newest_too=*/false);
  if (!at) return std::nullopt;
  const Extent sector = {*at / kSectorBytes * kSectorBytes,
                         *at / kSectorBytes * kSectorBytes + kSectorBytes};
  const auto shares = [&](const Extent& extent) {
    return extent.begin < sector.end && sector.begin < extent.end;
  };
  if (std::any_of(content.newest.begin(), content.newest.end(), shares)) return std::nullopt;
  content.unreadable.push_back(sector);
  ++counts_.sectors_lost;
  return found->first;
}

std::optional<std::string> SimulatedDisk::LoseFile(const std::string& part) {
  const auto found = Choose(part, [](const Content&) { return true; });
  if (found == files_.end()) return std::nullopt;
  std::string path = found->first;
  files_.erase(found);
  ++counts_.files_lost;
  return path;
}

std::optional<std::string> SimulatedDisk::TruncateFile(const std::string& part) {
  const auto found =
      Choose(part, [](const Content& content) { return content.platter.size() > 0; });
  if (found == files_.end()) return std::nullopt;
  Content& content = *found->second;
  content.platter.Resize(random_.Below(content.platter.size()));
  content.live = content.platter;
  content.unsynced.clear();
  ++counts_.files_truncated;
  return found->first;
}

std::string SimulatedDisk::Bytes(const std::string& path) const {
  const SparseBytes& live = files_.at(path)->live;
  std::string bytes(live.size(), '\0');
  live.Read(0, bytes.data(), bytes.size());
  return bytes;
}

void SimulatedDisk::SetBytes(const std::string& path, const std::string& bytes) {
  Content& content = *files_.at(path);
  content.live = {};
  content.live.Write(0, bytes);
  content.platter = content.live;
  content.unsynced.clear();
  content.unreadable.clear();
}

std::vector<std::string> SimulatedDisk::Paths() const {
  std::vector<std::string> paths;
  for (const auto& [path, content] : files_) paths.push_back(path);
  return paths;
}

}  // namespace sim
