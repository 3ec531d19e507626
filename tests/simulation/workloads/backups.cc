// An operator takes backups through any node, while a client makes numbered writes, each after the
// last was acknowledged. Write n sets byte n of one key, or of two keys in a transaction. A file of
// one instant holds the writes up to some number in full, and nothing of the later ones.
#include <algorithm>

#include "server/transfer/redis/rdb_walker.h"
#include "tests/simulation/simulated_disk.h"
#include "tests/simulation/workloads/operator_tools.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

// By database and name. Only strings have a value here.
using BackedUpKeys = std::map<std::pair<int, std::string>, std::string>;

std::expected<BackedUpKeys, std::string> ReadBackup(const std::string& bytes) {
  using Record = server::RdbWalker::Record;
  SimulatedDisk disk;
  const auto file = disk.CreatePreallocated("/backup", bytes.size());
  (void)(*file)->WriteAt(0, bytes);
  server::LoadProgress progress;
  server::FileInput input(**file, progress);
  const server::LoadOptions options{.memory = base::kUnlimitedMemory};
  std::vector<std::string> warnings;
  server::RdbWalker walker(input, options, warnings);
  if (const auto header = walker.ReadHeader(); !header) return std::unexpected(header.error().what);
  BackedUpKeys keys;
  while (true) {
    const auto record = walker.Next();
    if (!record) return std::unexpected(record.error().what);
    if (*record == Record::kEnd) return keys;
    if (*record == Record::kAux && walker.aux_name() == "loomcache-slots")
      return std::unexpected("it has only the slots " + std::string(walker.text()));
    if (*record != Record::kKey) continue;
    const auto [key, is_new] = keys.try_emplace({walker.key().database, walker.key().name});
    if (!is_new) return std::unexpected("it repeats the key " + walker.key().name);
    const auto item = walker.TakeItem();
    if (!item) return std::unexpected(item.error().what);
    if ((*item)->type() == storage::Type::kString) key->second = (*item)->string();
  }
}

class BackupOperator {
 public:
  explicit BackupOperator(Stage& stage) : stage_(stage) {}

  void Run() {
    for (stage_.Think(3 * kSecond); !stage_.calm(); stage_.Think(5 * kSecond)) {
      bool ended = false;
      const auto back_up = [&] {
        BackUp(stage_.AnySeat());
        ended = true;
      };
      const auto write = [&] {
        // Most backups take their instant at once. The others must not cost many writes.
        int count = 0;
        while (!ended) {
          Write();
          stage_.Think(++count < 15 ? kMillisecond : kSecond / 2);
        }
      };
      stage_.Together({back_up, write});
    }
    Seat seat = stage_.AnySeat();
    stage_.Await(Stage::kSettlesWithin, "no backup succeeds", [&] {
      if (!AnswersAsMember(stage_, seat)) seat = stage_.AnySeat();
      return BackUp(seat);
    });
  }

 private:
  std::string AnyKey() { return "backup:" + std::to_string(stage_.random.Below(12)); }

  // Repeats the last write unless that was acknowledged.
  void Write() {
    if (writes_.size() == acknowledged_) {
      const std::string key = AnyKey();
      writes_.emplace_back(key,
                           stage_.plan.forwards() && stage_.random.Percent(50) ? AnyKey() : key);
    }
    const auto& [one, other] = writes_.back();
    const std::string number = std::to_string(acknowledged_);
    const Words first = {"SETRANGE", one, number, "x"};
    const Words second = {"SETRANGE", other, number, "x"};
    const Reply reply = one == other
                            ? writer_.Call(first)
                            : writer_.Pipeline({{"MULTI"}, first, second, {"EXEC"}}).back();
    if (IsError(reply) || std::ranges::any_of(reply.elements, IsError)) return writer_.Disconnect();
    ++acknowledged_;
  }

  // Returns the error, if any.
  std::string BackUp(Seat seat) {
    const size_t required = acknowledged_;
    const Reply file = FetchBackup(stage_, seat);
    stage_.machine(seat).Note("backup: " + (IsError(file) ? file.text : "done"));
    stage_.Count(IsError(file) ? "backups: failed" : "backups: files read");
    if (IsError(file)) return file.text;
    auto keys = ReadBackup(file.text);
    const std::string fault = keys ? WhatIsTorn(*keys, required) : keys.error();
    if (!fault.empty()) stage_.Violation("a backup is bad: " + fault, seat);
    Client(stage_, seat).Call({"OVERVIEW", "BACKEDUP", std::to_string(file.text.size())});
    return "";
  }

  std::string WhatIsTorn(BackedUpKeys& keys, size_t required) {
    if (!stage_.plan.keeps_data) return "";
    size_t held = 0;
    for (size_t number = 0; number < writes_.size(); ++number) {
      const auto is_in = [&](const std::string& key) {
        return keys[{0, key}].find('x', number) == number;
      };
      const auto& [one, other] = writes_[number];
      if (is_in(one) != is_in(other)) return "it has half of write " + std::to_string(number);
      if (!is_in(one)) continue;
      if (held != number) return "it lacks write " + std::to_string(held) + ", but has a later one";
      ++held;
    }
    if (held < required) return "it lacks the acknowledged write " + std::to_string(held);
    if (held > required && held < acknowledged_) stage_.Count("backups: instants amid writes");
    return "";
  }

  Stage& stage_;
  Client writer_{stage_};
  std::vector<std::pair<std::string, std::string>> writes_;  // Their keys, which may be the same.
  size_t acknowledged_ = 0;
};

}  // namespace

const Workload kBackups = {"backups", 15, NeedsNothing,
                           [](Stage& stage) { BackupOperator(stage).Run(); }};

}  // namespace sim
