#include "storage/disk/data_directory.h"

#include <xxhash.h>

#include <algorithm>
#include <array>
#include <cassert>
#include <charconv>
#include <cstdio>
#include <optional>

#include "base/parse_number.h"
#include "base/system_random.h"
#include "base/text.h"

namespace storage {
namespace {

constexpr std::string_view kFirstLine = "loomcache-node-meta 2\n";
constexpr std::string_view kFirstLineOfOld = "loomcache-node-meta 1\n";  // Had no replicas.
constexpr std::string_view kFirstWord = "loomcache-node-meta ";
constexpr size_t kNodeIdDigits = 40;
// Indexed by ReplicaRecord::State.
constexpr std::array<std::string_view, 3> kStates = {"live", "wiping", "lost"};
// Indexed by Keeps.
constexpr std::array<std::string_view, 3> kKeeps = {"always", "later", "nothing"};
constexpr uint64_t kReserveBytesMax = 4 << 20;
constexpr uint64_t kReserveBytesMin = 512 << 10;

std::unexpected<Error> Invalid(std::string what) {
  return std::unexpected(Error{Code::kInvalid, std::move(what)});
}

std::optional<std::string> FromHex(std::string_view digits) {
  if (digits.size() % 2 != 0) return std::nullopt;
  std::string out;
  for (size_t i = 0; i < digits.size(); i += 2) {
    const auto value = base::ParseNumber<unsigned>(digits.substr(i, 2), 16);
    if (!value) return std::nullopt;
    out.push_back(static_cast<char>(*value));
  }
  return out;
}

std::string Checksum(std::string_view text) {
  char digits[17];
  std::snprintf(digits, sizeof(digits), "%016llx",
                static_cast<unsigned long long>(XXH3_64bits(text.data(), text.size())));
  return digits;
}

std::string JoinNumbers(const std::set<uint32_t>& numbers) {
  std::string out;
  for (const uint32_t number : numbers) out += (out.empty() ? "" : ",") + std::to_string(number);
  return out;
}

std::optional<std::set<uint32_t>> SplitNumbers(const std::optional<std::string>& text) {
  std::set<uint32_t> numbers;
  if (!text) return std::nullopt;
  const char* at = text->data();
  const char* end = at + text->size();
  while (at != end) {
    uint32_t number = 0;
    const auto [after, error] = std::from_chars(at, end, number);
    if (error != std::errc() || (after != end && *after != ',')) return std::nullopt;
    numbers.insert(number);
    at = after == end ? end : after + 1;
  }
  return numbers;
}

std::string DrawNodeId() {
  std::string bytes(kNodeIdDigits / 2, '\0');
  for (char& byte : bytes) byte = static_cast<char>(base::RandomBits());
  return base::ToHex(bytes);
}

// Takes `name=value\n` off the front.
std::optional<std::string> TakeLine(std::string_view& text, std::string_view name) {
  const size_t end = text.find('\n');
  if (end == std::string_view::npos) return std::nullopt;
  std::string_view line = text.substr(0, end);
  if (!line.starts_with(name) || line.substr(name.size(), 1) != "=") return std::nullopt;
  text.remove_prefix(end + 1);
  return std::string(line.substr(name.size() + 1));
}

template <typename T>
bool ParseInto(std::optional<std::string_view> text, T& out, int radix = 10) {
  const std::optional<T> number = text ? base::ParseNumber<T>(*text, radix) : std::nullopt;
  if (number) out = *number;
  return number.has_value();
}

// <partition>.<generation> live|wiping|lost <founder>,<founder>,... in hexadecimal
std::string EncodeReplica(const ReplicaRecord& replica) {
  std::string out = std::to_string(replica.partition) + "." + std::to_string(replica.generation) +
                    " " + std::string(WordOf(replica.state)) + " ";
  for (const uint64_t founder : replica.founders) {
    char digits[18];
    std::snprintf(digits, sizeof(digits), "%llx,", static_cast<unsigned long long>(founder));
    out += digits;
  }
  return out;
}

// Takes the text up to `end` off the front.
std::optional<std::string_view> TakeUpTo(std::string_view& text, char end) {
  const size_t at = text.find(end);
  if (at == std::string_view::npos) return std::nullopt;
  const std::string_view taken = text.substr(0, at);
  text.remove_prefix(at + 1);
  return taken;
}

std::optional<ReplicaRecord> DecodeReplica(std::string_view text) {
  ReplicaRecord replica;
  if (!ParseInto(TakeUpTo(text, '.'), replica.partition)) return std::nullopt;
  if (!ParseInto(TakeUpTo(text, ' '), replica.generation)) return std::nullopt;
  const auto state = std::find(kStates.begin(), kStates.end(), TakeUpTo(text, ' '));
  if (state == kStates.end()) return std::nullopt;
  replica.state = static_cast<ReplicaRecord::State>(state - kStates.begin());
  while (!text.empty()) {
    uint64_t founder = 0;
    if (!ParseInto(TakeUpTo(text, ','), founder, 16)) return std::nullopt;
    replica.founders.push_back(founder);
  }
  return replica;
}

}  // namespace

std::string_view WordOf(ReplicaRecord::State state) { return kStates[static_cast<size_t>(state)]; }

// The format is readable text with the lines in this order. The checksum covers all lines before
// it. The membership document is opaque, so it is written in hexadecimal.
std::string EncodeNodeMeta(const NodeMeta& meta) {
  std::string out(kFirstLine);
  out += "node_id=" + meta.node_id + "\n";
  out += "cluster_id=" + meta.cluster_id + "\n";
  out += "logs=" + std::to_string(meta.logs) + "\n";
  out += "starts=" + std::to_string(meta.starts) + "\n";
  out += "boot_id=" + meta.boot_id + "\n";
  out += std::string("clean_shutdown=") + (meta.clean_shutdown ? "1" : "0") + "\n";
  out += "keeps=" + std::string(kKeeps[static_cast<size_t>(meta.keeps)]) + "\n";
  out += std::string("may_have_lost=") + (meta.may_have_lost ? "1" : "0") + "\n";
  out += "cluster=" + base::ToHex(meta.cluster) + "\n";
  for (const ReplicaRecord& replica : meta.replicas) {
    out += "replica=" + EncodeReplica(replica) + "\n";
  }
  out += "made_logs=" + JoinNumbers(meta.made_logs) + "\n";
  out += "failed_logs=" + JoinNumbers(meta.failed_logs) + "\n";
  out += "election_timeout_ms=" + std::to_string(meta.election_timeout_ms) + "\n";
  return out + "checksum=" + Checksum(out) + "\n";
}

Result<NodeMeta> DecodeNodeMeta(std::string_view text) {
  if (!text.starts_with(kFirstWord)) return Invalid("is not a node's meta file");
  const bool is_old = text.starts_with(kFirstLineOfOld);
  if (!is_old && !text.starts_with(kFirstLine)) {
    return Invalid("has a format that this version does not know (" +
                   std::string(text.substr(0, text.find('\n'))) + ")");
  }
  const size_t checksum_at = text.rfind("checksum=");
  const std::string_view body = text.substr(0, checksum_at);
  if (checksum_at == std::string_view::npos ||
      text.substr(checksum_at) != "checksum=" + Checksum(body) + "\n") {
    return std::unexpected(Error{Code::kCorrupt, "is damaged (its checksum does not match)"});
  }
  std::string_view rest = body.substr(kFirstLine.size());
  NodeMeta meta;
  const std::optional<std::string> node_id = TakeLine(rest, "node_id");
  const std::optional<std::string> cluster_id = TakeLine(rest, "cluster_id");
  bool ok = node_id && cluster_id && node_id->size() == kNodeIdDigits;
  ok = ok && ParseInto(TakeLine(rest, "logs"), meta.logs) && meta.logs > 0;
  ok = ok && ParseInto(TakeLine(rest, "starts"), meta.starts);
  const std::optional<std::string> boot_id = TakeLine(rest, "boot_id");
  int clean = 0;
  ok = ok && boot_id && ParseInto(TakeLine(rest, "clean_shutdown"), clean);
  if (!is_old && ok) {
    const auto keeps = std::find(kKeeps.begin(), kKeeps.end(), TakeLine(rest, "keeps"));
    ok = keeps != kKeeps.end();
    if (ok) meta.keeps = static_cast<Keeps>(keeps - kKeeps.begin());
  }
  int lost = 0;
  ok = ok && ParseInto(TakeLine(rest, "may_have_lost"), lost);
  const std::optional<std::string> hex = TakeLine(rest, "cluster");
  const std::optional<std::string> cluster = hex ? FromHex(*hex) : std::nullopt;
  while (ok && !is_old && rest.starts_with("replica=")) {
    const std::optional<std::string> line = TakeLine(rest, "replica");
    const std::optional<ReplicaRecord> replica = line ? DecodeReplica(*line) : std::nullopt;
    ok = replica.has_value();
    if (ok) meta.replicas.push_back(*replica);
  }
  // These lines are optional, because older versions did not write them.
  std::optional<std::set<uint32_t>> made_logs = std::set<uint32_t>();
  std::optional<std::set<uint32_t>> failed_logs = made_logs;
  if (!rest.empty()) {
    made_logs = SplitNumbers(TakeLine(rest, "made_logs"));
    failed_logs = SplitNumbers(TakeLine(rest, "failed_logs"));
  }
  if (!rest.empty()) {
    ok = ok && ParseInto(TakeLine(rest, "election_timeout_ms"), meta.election_timeout_ms);
  }
  if (!ok || !cluster || !made_logs || !failed_logs || !rest.empty()) {
    return std::unexpected(Error{Code::kCorrupt, "lacks a line that belongs there"});
  }
  meta.node_id = *node_id;
  meta.cluster_id = *cluster_id;
  meta.boot_id = *boot_id;
  meta.clean_shutdown = clean != 0;
  meta.may_have_lost = lost != 0;
  meta.cluster = *cluster;
  meta.made_logs = std::move(*made_logs);
  meta.failed_logs = std::move(*failed_logs);
  return meta;
}

Result<std::unique_ptr<DataDirectory>> DataDirectory::Open(Disk& disk, const Options& options) {
  std::unique_ptr<DataDirectory> directory(new DataDirectory(disk, options.path));
  if (Status status = disk.MakeDirectory(options.path); !status) {
    return std::unexpected(status.error());
  }
  if (Status status = directory->Lock(); !status) return std::unexpected(status.error());
  if (Status status = directory->Load(options); !status) return std::unexpected(status.error());
  directory->KeepReserve();
  return directory;
}

std::string DataDirectory::WalDirectory(uint32_t log) const {
  char name[32];
  std::snprintf(name, sizeof(name), "/wal/shard-%03u", log);
  return path_ + name;
}

Status DataDirectory::Lock() {
  Result<std::unique_ptr<File>> lock = disk_.Lock(path_ + "/LOCK");
  if (lock) {
    lock_ = std::move(*lock);
    return {};
  }
  if (lock.error().code == Code::kInvalid) {
    return Invalid("the data directory " + path_ + " is in use by another process");
  }
  // A process that cannot write to the directory needs no lock. One that can (the lock file may
  // belong to another user) must not run alongside the server that holds the lock.
  if (!disk_.IsWritable(path_)) return {};
  return std::unexpected(lock.error());
}

Status DataDirectory::Load(const Options& options) {
  const std::string path = path_ + "/node.meta";
  const Result<std::string> text = disk_.ReadAll(path);
  NodeMeta meta;
  if (text) {
    Result<NodeMeta> decoded = DecodeNodeMeta(*text);
    if (!decoded) {
      return std::unexpected(Error{decoded.error().code, path + " " + decoded.error().what});
    }
    meta = std::move(*decoded);
    const bool same_boot = !meta.boot_id.empty() && meta.boot_id == options.boot_id;
    const bool power_lost = !meta.clean_shutdown && !same_boot;
    if (meta.keeps == Keeps::kNothing || (meta.keeps == Keeps::kLater && power_lost)) {
      meta.may_have_lost = true;
    }
  } else if (text.error().code == Code::kNotFound) {
    // A node that lost its id must not start as a new node: its logs belong to the old id.
    const Result<std::vector<std::string>> wal = disk_.List(path_ + "/wal");
    if (wal && !wal->empty()) return Invalid(path + " is missing, but there are logs in " + path_);
    meta.node_id = DrawNodeId();
    meta.logs = options.logs;
    is_new_ = true;
  } else {
    return std::unexpected(text.error());
  }
  meta_.node_id = meta.node_id;
  meta.boot_id = options.boot_id;
  meta.keeps = options.keeps;
  meta.clean_shutdown = false;
  ++meta.starts;
  return Save(meta);
}

Status DataDirectory::Save(const NodeMeta& meta) {
  assert(meta.node_id == meta_.node_id);
  assert(meta.logs > 0);
  const std::string text = EncodeNodeMeta(meta);
  Status status = Write(text);
  if (!status && status.error().code == Code::kNoSpace) {
    ReleaseReserve();
    status = Write(text);
    KeepReserve();
  }
  if (status) meta_ = meta;
  return status;
}

Status DataDirectory::Write(const std::string& text) {
  const std::string path = path_ + "/node.meta";
  Result<std::unique_ptr<File>> file = disk_.CreatePreallocated(path + ".tmp", text.size());
  if (!file) return std::unexpected(file.error());
  if (Status status = (*file)->WriteAt(0, text); !status) return status;
  if (Status status = (*file)->SyncData(); !status) return status;
  return disk_.Rename(path + ".tmp", path);
}

Status DataDirectory::MarkLogFailed(uint32_t log) {
  NodeMeta meta = meta_;
  if (!meta.failed_logs.insert(log).second) return {};
  return Save(meta);
}

Status DataDirectory::MarkLogReplaced(uint32_t log) {
  NodeMeta meta = meta_;
  if (meta.failed_logs.erase(log) == 0) return {};
  return Save(meta);
}

Status DataDirectory::MarkLogsMade(const std::set<uint32_t>& logs) {
  NodeMeta meta = meta_;
  meta.made_logs.insert(logs.begin(), logs.end());
  return meta == meta_ ? Status() : Save(meta);
}

void DataDirectory::ReleaseReserve() { (void)disk_.Remove(path_ + "/reserve"); }

// Writes the whole file, because only written bytes are sure to have allocated blocks.
void DataDirectory::KeepReserve() {
  const std::string path = path_ + "/reserve";
  if (disk_.Open(path)) return;
  for (uint64_t bytes = kReserveBytesMax; bytes >= kReserveBytesMin; bytes -= kReserveBytesMin) {
    if (disk_.CreatePreallocated(path, bytes)) return;
  }
}

Status DataDirectory::MarkComplete() {
  if (!meta_.may_have_lost) return {};
  NodeMeta meta = meta_;
  meta.may_have_lost = false;
  return Save(meta);
}

Status DataDirectory::MarkCleanShutdown() {
  NodeMeta meta = meta_;
  meta.clean_shutdown = true;
  return Save(meta);
}

}  // namespace storage
