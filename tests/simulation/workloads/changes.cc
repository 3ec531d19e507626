// A continuous backup reads the changes of all workloads, crashes now and then, and takes bases.
//
// - A moment is the same from every base before it. A base is a true snapshot, so this compares the
//   changes with the cluster's own keys, of all types.
// - Clients make numbered writes. Write n sets byte n of one key, or of two in a transaction. A
//   moment has no half of one, and lacks none that preceded another on its connection.
// - The time of a flush in the audit trail gives the keys from before that flush.
// - A standby follows too. Whatever it shows passes the same checks, and equals the restored
// moment.
#include <algorithm>
#include <array>

#include "tests/simulation/workloads/continuous_backup.h"
#include "tests/simulation/workloads/operator_tools.h"
#include "tests/simulation/workloads/standby.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

class NumberedWriter {
 public:
  NumberedWriter(Stage& stage, int number)
      : stage_(stage), prefix_("changes:" + std::to_string(number) + ":") {}

  void Run() {
    for (; !stage_.calm(); stage_.Think(stage_.random.Percent(70) ? kMillisecond : kSecond / 2))
      Write();
  }

  std::string WhatIsTorn(const RestoredKeys& keys) const {
    bool had_previous = true;
    for (size_t number = 0; number < writes_.size(); ++number) {
      const auto is_in = [&](const std::string& name) {
        const auto key = keys.find({0, name});
        return key != keys.end() && key->second.text.find('x', number) == number;
      };
      const NumberedWrite& write = writes_[number];
      const std::string title = "write " + std::to_string(number) + " of " + write.one;
      const bool has = is_in(write.one);
      if (has != is_in(write.other)) return "it has half of " + title;
      if (has && write.follows && !had_previous)
        return "it has " + title + ", but not the one before";
      had_previous = has;
    }
    return "";
  }

 private:
  struct NumberedWrite {
    std::string one;
    std::string other;
    bool follows = false;  // The one before was acknowledged on the same connection.
  };

  void Write() {
    const auto any_key = [this] { return prefix_ + std::to_string(stage_.random.Below(8)); };
    const std::string number = std::to_string(writes_.size());
    const std::string one = any_key();
    const std::string other = stage_.plan.forwards() && stage_.random.Percent(60) ? any_key() : one;
    writes_.push_back({one, other, is_connected_ && stage_.plan.forwards()});
    const Words first = {"SETRANGE", one, number, "x"};
    const Words second = {"SETRANGE", other, number, "x"};
    const Reply reply = stage_.plan.forwards()
                            ? client_.Pipeline({{"MULTI"}, first, second, {"EXEC"}}).back()
                            : client_.Call(first);
    is_connected_ =
        !IsError(reply) && std::ranges::none_of(reply.elements, IsError) && client_.link() == link_;
    if (IsError(reply)) client_.Disconnect();
    link_ = client_.link();
    writes_.back().follows = writes_.back().follows && is_connected_;
  }

  Stage& stage_;
  const std::string prefix_;
  Client client_{stage_};
  ClientLink* link_ = nullptr;
  bool is_connected_ = false;
  std::vector<NumberedWrite> writes_;
};

class ChangesWorkload {
 public:
  explicit ChangesWorkload(Stage& stage) : stage_(stage) {}

  void Run() {
    stage_.Together({[this] { writers_[0].Run(); }, [this] { writers_[1].Run(); },
                     [this] { FlushOften(); }, [this] { CombineKeys(); }, [this] { Follow(); },
                     [this] { TakeBases(); }});
    for (const SimStandby::Sample& sample : standby_.samples()) CheckStandby(sample);
    for (const ContinuousBackup::History& history : backup_.histories()) Check(history);
    Seat seat = stage_.AnySeat();
    stage_.Await(Stage::kSettlesWithin, "the reader is not forgotten", [&] {
      if (!AnswersAsMember(stage_, seat)) seat = stage_.AnySeat();
      const Reply reply = Client(stage_, seat).Call({"CHANGES", "FORGET", "backup"});
      return IsError(reply) ? reply.text : "";
    });
  }

 private:
  static constexpr int kFlushedDatabase = 10;
  struct Flush {
    std::string value;  // That the key had.
    base::Stamp moment = 0;
  };

  void Follow() {
    while (!has_ended_) {
      if (const std::string gap = backup_.Read(); !gap.empty()) OnGap(gap);
      if (stage_.random.Percent(25)) backup_.Store();
      if (!stage_.calm() && stage_.random.Percent(2)) {
        stage_.Count("changes: crashes of the reader");
        backup_.Crash();
        stage_.Think(2 * kSecond);
      }
      stage_.Think(backup_.is_behind() ? 10 * kMillisecond : 300 * kMillisecond);
    }
  }

  void OnGap(const std::string& why) {
    stage_.Note("changes: a gap, because " + why);
    stage_.Count("changes: gaps, because a partition" + why.substr(why.find(' ', 10)));
    const Plan& plan = stage_.plan;
    if (plan.undisturbed() && !plan.Has("moves"))
      stage_.Violation("the changes have a gap without any fault: " + why);
  }

  // The last base follows the standby's last sample, so that the segments reach that.
  void TakeBases() {
    const auto take = [this] {
      for (stage_.Think(kSecond); !stage_.calm(); stage_.Think(4 * kSecond))
        stage_.Note("changes: base: " + backup_.TakeBase(stage_.AnySeat()));
    };
    stage_.Together({take, [this] { standby_.Run(); }});
    Seat seat = stage_.AnySeat();
    stage_.Await(Stage::kSettlesWithin, "no base succeeds", [&] {
      if (!AnswersAsMember(stage_, seat)) seat = stage_.AnySeat();
      return backup_.TakeBase(seat);
    });
    has_ended_ = true;
  }

  // The standby has other partitions, so these keys may be together only at the source.
  void CombineKeys() {
    Client client(stage_);
    for (int number = 0; !stage_.calm(); stage_.Think(100 * kMillisecond), ++number) {
      const auto any = [this](const std::string& type) {
        return "combined:" + type + std::to_string(stage_.random.Below(4));
      };
      const std::string value = std::to_string(number) + std::string(stage_.random.Below(600), 'v');
      const std::vector<Words> commands = {{"RPUSH", any("list"), value, value},
                                           {"LTRIM", any("list"), "-20", "-1"},
                                           {"LMOVE", any("list"), any("list"), "LEFT", "RIGHT"},
                                           {"RENAME", any("list"), any("list")},
                                           {"SET", any("text"), value, "PX", "300"},
                                           {"MSET", any("text"), value, any("text"), "short"},
                                           {"COPY", any("text"), any("text"), "REPLACE"},
                                           {"SADD", any("set"), std::to_string(number % 20)},
                                           {"SDIFFSTORE", any("set"), any("set"), any("set")},
                                           {"SUNIONSTORE", any("set"), any("set"), any("set")}};
      std::vector<Words> pipeline;
      for (uint64_t count = stage_.random.Between(1, 6); count > 0; --count)
        pipeline.push_back(commands[stage_.random.Below(commands.size())]);
      client.Pipeline(pipeline);
    }
  }

  // Each flush has a client name of its own, so that the trail does not count it as a repetition.
  void FlushOften() {
    if (!stage_.plan.forwards()) return;
    const std::vector<std::vector<Words>> forms = {{{"FLUSHDB"}},
                                                   {{"MULTI"}, {"FLUSHDB"}, {"EXEC"}},
                                                   {{"EVAL", "redis.call('FLUSHDB')", "0"}}};
    for (int number = 0; !stage_.calm(); stage_.Think(6 * kSecond), ++number) {
      const std::string name = "flusher-" + std::to_string(number) + ".";
      Client client(stage_);
      const auto succeeds = [&client](const std::vector<Words>& commands) {
        return std::ranges::none_of(client.Pipeline(commands), IsError);
      };
      if (!succeeds({{"CLIENT", "SETNAME", name},
                     {"SELECT", std::to_string(kFlushedDatabase)},
                     {"SET", name, name}}))
        continue;
      // After an unknown outcome, the flush could still come before the next one.
      if (!succeeds(forms[stage_.random.Below(forms.size())])) return;
      stage_.Sleep(100 * kMillisecond);
      const Reply trail = client.Call({"OVERVIEW", "AUDIT", "MATCH", name});
      for (const Reply& entry : FieldOf(trail, "entries").elements)
        flushes_.push_back({name, std::stoull(FieldOf(entry, "moment-us").text)});
    }
  }

  void Check(const ContinuousBackup::History& history) {
    for (size_t index = 0; index < history.bases.size(); ++index) {
      const ContinuousBackup::Base& base = history.bases[index];
      CheckMoment(history, index, base.moment);
      const base::Stamp end =
          index + 1 < history.bases.size() ? history.bases[index + 1].moment : history.stored.until;
      for (const base::Stamp moment : DrawMoments(history, base.moment, end))
        CheckMoment(history, index, moment);
      for (const Flush& flush : flushes_) {
        if (base.moment <= flush.moment && flush.moment <= end) CheckFlush(history, base, flush);
      }
    }
  }

  // Most of the time nothing happens, so it takes the stamps of changes.
  std::vector<base::Stamp> DrawMoments(const ContinuousBackup::History& history, base::Stamp from,
                                       base::Stamp until) {
    constexpr int kMoments = 4;
    std::vector<base::Stamp> stamps;
    for (const std::string& bytes : history.segments) {
      const server::Segment segment = server::DecodeSegment(bytes).value();
      for (const server::LoggedChange& change : segment.changes) {
        if (change.kind == server::LoggedChange::Kind::kEffects && from < change.stamp &&
            change.stamp <= until)
          stamps.push_back(change.stamp);
      }
    }
    std::vector<base::Stamp> drawn;
    for (int count = 0; count < kMoments && !stamps.empty(); ++count)
      drawn.push_back(stamps[stage_.random.Below(stamps.size())]);
    return drawn;
  }

  // The segments may end within a transaction.
  std::optional<RestoredKeys> RestoreAt(const ContinuousBackup::History& history,
                                        const ContinuousBackup::Base& base, base::Stamp moment) {
    auto keys = Restore(history, base, moment);
    if (keys) return std::move(*keys);
    const server::MomentFailure& failure = keys.error();
    if (failure.cause != server::MomentFailure::Cause::kSegments || !failure.what.empty())
      stage_.Violation("moment " + std::to_string(moment) + " is not restored: " + failure.what);
    stage_.Count("changes: moments in an unfinished transaction");
    return std::nullopt;
  }

  void CheckMoment(const ContinuousBackup::History& history, size_t index, base::Stamp moment) {
    const std::optional<RestoredKeys> keys = RestoreAt(history, history.bases[index], moment);
    if (!keys) return;
    stage_.Count("changes: moments restored");
    std::string fault;
    for (const NumberedWriter& writer : writers_) {
      if (stage_.plan.keeps_data) fault += writer.WhatIsTorn(*keys);
    }
    if (index > 0 && fault.empty()) {
      const auto& older = history.bases[stage_.random.Below(index)];
      const std::optional<RestoredKeys> replayed = RestoreAt(history, older, moment);
      if (replayed) fault = FirstDifference(*keys, *replayed);
      stage_.Count("changes: keys compared with an older base", keys->size());
    }
    if (!fault.empty()) stage_.Violation("moment " + std::to_string(moment) + " is bad: " + fault);
  }

  void CheckFlush(const ContinuousBackup::History& history, const ContinuousBackup::Base& base,
                  const Flush& flush) {
    const std::optional<RestoredKeys> keys = RestoreAt(history, base, flush.moment);
    if (!keys || !stage_.plan.keeps_data) return;
    stage_.Count("changes: flushes undone");
    if (!keys->contains({kFlushedDatabase, flush.value}))
      stage_.Violation("the moment before the flush of " + flush.value + " lacks its key");
  }

  // A cluster that loses writes may have given them to only one of the two readers.
  void CheckStandby(const SimStandby::Sample& sample) {
    if (!stage_.plan.keeps_data) return;
    stage_.Count("standby: states checked");
    std::string fault;
    for (const NumberedWriter& writer : writers_) fault += writer.WhatIsTorn(sample.keys);
    for (const ContinuousBackup::History& history : backup_.histories()) {
      if (!sample.moment || history.bases.empty() || *sample.moment < history.bases[0].moment ||
          *sample.moment > history.stored.until)
        continue;
      const std::optional<RestoredKeys> keys = RestoreAt(history, history.bases[0], *sample.moment);
      if (!keys) continue;
      fault += FirstDifference(sample.keys, *keys);
      stage_.Count("standby: keys compared with a restore", keys->size());
    }
    if (fault.empty()) return;
    stage_.Violation("the standby at " + std::to_string(sample.moment.value_or(0)) +
                     " is bad: " + fault);
  }

  Stage& stage_;
  ContinuousBackup backup_{stage_};
  SimStandby standby_{stage_};
  std::array<NumberedWriter, 2> writers_ = {NumberedWriter(stage_, 0), NumberedWriter(stage_, 1)};
  std::vector<Flush> flushes_;
  bool has_ended_ = false;
};

bool PrepareChanges(Plan& plan, Random& /*random*/) {
  if (plan.logged) plan.limits.held_log_bytes = Limits::kNone;
  return plan.logged;
}

}  // namespace

const Workload kChanges = {"changes", 20, PrepareChanges,
                           [](Stage& stage) { ChangesWorkload(stage).Run(); }};

}  // namespace sim
