#include "tests/bench/load/generator.h"

#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "discovery/slots.h"
#include "tests/bench/load/link.h"
#include "tests/bench/load/reply_scanner.h"
#include "tests/bench/load/slot_owners.h"

namespace load {
namespace {

using std::chrono::steady_clock;

struct Connection {
  bool idle() const { return replies_due == 0; }

  Link link;
  uint32_t node = 0;
  uint32_t replies_due = 0;
  uint32_t operations = 0;  // Of the batch that is under way.
  uint32_t errors = 0;
  steady_clock::time_point since;
  std::string out;  // What the kernel has not taken yet.
  bool waits_for_room = false;
  std::string in;
  // With keyed values, for each reply that is due: the key of a get, or nothing for a set.
  std::deque<std::string> keys_to_check;
};

class Generator {
 public:
  explicit Generator(const GeneratorOptions& options)
      : options_(options), workload_(options.workload), epoll_(epoll_create1(EPOLL_CLOEXEC)) {}
  ~Generator() { close(epoll_); }
  Generator(const Generator&) = delete;
  Generator& operator=(const Generator&) = delete;

  Report Run() {
    if (options_.cluster) owners_ = FindSlotOwners(options_.nodes);
    if (!Connect()) return Failed("cannot connect");
    if (options_.until_eof && !WatchInput()) return Failed("standard input is no pipe");
    report_.latencies_us.reserve(1 << 20);
    start_ = steady_clock::now();
    for (auto& connection : connections_) FeedIfDue(*connection);
    while (under_way_ > 0 || !Exhausted()) {
      if (!Poll()) return Failed("a connection was lost");
    }
    report_.seconds = Since(start_);
    std::ranges::sort(report_.latencies_us);
    return std::move(report_);
  }

 private:
  static double Since(steady_clock::time_point time) {
    return std::chrono::duration<double>(steady_clock::now() - time).count();
  }

  Report Failed(const std::string& why) {
    ++report_.errors;
    if (report_.first_error.empty()) report_.first_error = why;
    report_.seconds = Since(start_);
    std::ranges::sort(report_.latencies_us);
    return std::move(report_);
  }

  bool Connect() {
    for (uint32_t i = 0; i < options_.connections; ++i) {
      const uint32_t node = i % static_cast<uint32_t>(options_.nodes.size());
      connections_.push_back(std::make_unique<Connection>());
      Link& link = connections_.back()->link;
      if (!link.Connect(options_.nodes[node], tls_.get())) return false;
      connections_.back()->node = node;
      epoll_event event = {.events = EPOLLIN, .data = {.ptr = connections_.back().get()}};
      epoll_ctl(epoll_, EPOLL_CTL_ADD, link.file(), &event);
    }
    return true;
  }

  // The only event without a connection is the end of the input.
  bool WatchInput() const {
    epoll_event event = {.events = EPOLLHUP | EPOLLONESHOT, .data = {.ptr = nullptr}};
    return epoll_ctl(epoll_, EPOLL_CTL_ADD, STDIN_FILENO, &event) == 0;
  }

  // Requests that were due before the input ended are still sent, so that a last stall counts.
  bool Exhausted() const {
    if (options_.until_eof) return input_ended_ && DueAt(*input_ended_) >= *input_ended_;
    if (options_.requests > 0) return sent_ >= options_.requests;
    return Since(start_) >= options_.seconds;
  }

  bool has_timetable() const { return options_.rate > 0 || !options_.phases.empty(); }

  double DueSeconds() const {
    auto left = static_cast<double>(sent_);
    if (options_.phases.empty()) return left / options_.rate;
    const double length = options_.seconds / static_cast<double>(options_.phases.size());
    double begin = 0;
    for (const double rate : options_.phases) {
      if (left < rate * length) return begin + left / rate;
      left -= rate * length;
      begin += length;
    }
    return begin + left;  // After the end.
  }

  void ShedIfBusy() {
    if (options_.phases.empty() || under_way_ < connections_.size()) return;
    for (const double now = Since(start_); DueSeconds() < now;) sent_ += options_.pipeline;
  }

  // The connections rotate, so that all nodes get their share.
  void FeedIdle() {
    const uint64_t sent_before = sent_;
    for (size_t i = 0; i < connections_.size(); ++i) {
      Connection& connection = *connections_[(first_fed_ + i) % connections_.size()];
      if (!connection.idle()) continue;
      FeedIfDue(connection);
      if (connection.idle()) break;
    }
    if (!options_.phases.empty()) first_fed_ += (sent_ - sent_before) / options_.pipeline;
  }

  // When the next operation should be sent: now, or at its place in the timetable.
  steady_clock::time_point DueAt(steady_clock::time_point now) const {
    if (!has_timetable()) return now;
    const std::chrono::duration<double> offset(DueSeconds());
    return start_ + std::chrono::duration_cast<steady_clock::duration>(offset);
  }

  void FeedIfDue(Connection& connection) {
    if (Exhausted()) return;
    const auto now = steady_clock::now();
    const auto due = DueAt(now);
    if (due > now) return;
    // Latency counts from when it should have been sent, so that a stall is not hidden by the load
    // that it holds back ("coordinated omission").
    connection.since = due;
    connection.operations = options_.pipeline;
    if (options_.requests > 0) {
      connection.operations =
          static_cast<uint32_t>(std::min<uint64_t>(options_.pipeline, options_.requests - sent_));
    }
    for (uint32_t i = 0; i < connection.operations; ++i) {
      const std::string& key = KeyFor(connection);
      const bool is_checked = workload_.AppendCommand(key, connection.out);
      if (options_.workload.values == Values::kKeyed) {
        connection.keys_to_check.push_back(is_checked ? key : std::string());
      }
    }
    sent_ += connection.operations;
    connection.replies_due = connection.operations * workload_.replies();
    ++under_way_;
    Flush(connection);
  }

  const std::string& KeyFor(const Connection& connection) {
    while (true) {
      const std::string& key = workload_.NextKey();
      if (owners_.empty() || owners_[discovery::SlotOf(key)] == connection.node) return key;
    }
  }

  void Flush(Connection& connection) {
    connection.out.erase(0, connection.link.Send(connection.out));
    const bool wants_room = !connection.out.empty();
    if (wants_room == connection.waits_for_room) return;
    connection.waits_for_room = wants_room;
    epoll_event event = {.events = wants_room ? EPOLLIN | EPOLLOUT : EPOLLIN,
                         .data = {.ptr = &connection}};
    epoll_ctl(epoll_, EPOLL_CTL_MOD, connection.link.file(), &event);
  }

  // Until the timetable asks for the next request, if somebody is idle to send it.
  timespec WaitLimit() const {
    constexpr long kPauseNs = 100'000'000;
    if (!has_timetable() || under_way_ == connections_.size()) return {0, kPauseNs};
    const auto now = steady_clock::now();
    const auto left = std::chrono::nanoseconds(DueAt(now) - now).count();
    return {0, std::clamp<long>(left, 0, kPauseNs)};
  }

  bool Poll() {
    epoll_event events[64];
    const timespec wait = WaitLimit();
    const int count = epoll_pwait2(epoll_, events, 64, &wait, nullptr);
    ShedIfBusy();
    for (int i = 0; i < count; ++i) {
      if (events[i].data.ptr == nullptr) {
        input_ended_ = steady_clock::now();
        continue;
      }
      auto& connection = *static_cast<Connection*>(events[i].data.ptr);
      if ((events[i].events & EPOLLOUT) != 0) Flush(connection);
      if ((events[i].events & ~static_cast<uint32_t>(EPOLLOUT)) != 0 && !Receive(connection)) {
        return false;
      }
    }
    if (has_timetable()) FeedIdle();
    return true;
  }

  bool Receive(Connection& connection) {
    if (!connection.link.Receive(connection.in)) return false;

    size_t at = 0;
    const std::string_view all = connection.in;
    while (connection.replies_due > 0) {
      const std::optional<Reply> reply = Scan(all.substr(at));
      if (!reply) break;
      Count(*reply, connection);
      at += reply->size;
      if (--connection.replies_due == connection.operations) SendFollowUps(connection);
    }
    connection.in.erase(0, at);
    if (connection.replies_due == 0 && connection.operations > 0) Finish(connection);
    return true;
  }

  std::optional<Reply> Scan(std::string_view bytes) const {
    if (options_.workload.http) return ScanHttp(bytes);
    return options_.workload.memcached ? ScanMemcached(bytes) : ScanResp(bytes);
  }

  void Count(const Reply& reply, Connection& connection) {
    if (reply.kind == Reply::Kind::kError) {
      ++connection.errors;
      NoteError(reply.text);
    }
    if (reply.kind == Reply::Kind::kMiss) ++report_.misses;
    if (connection.keys_to_check.empty()) return;

    const std::string& key = connection.keys_to_check.front();
    const bool claims_value =
        reply.kind == Reply::Kind::kValue || reply.kind == Reply::Kind::kOther;
    if (!key.empty() && claims_value && !workload_.IsValueOf(key, reply.text)) {
      ++report_.wrong_values;
    }
    connection.keys_to_check.pop_front();
  }

  void SendFollowUps(Connection& connection) {
    if (workload_.FollowUpApart().empty()) return;
    for (uint32_t i = 0; i < connection.operations; ++i) {
      connection.out.append(workload_.FollowUpApart());
    }
    Flush(connection);
  }

  void NoteError(std::string_view error) {
    ++report_.errors;
    if (report_.first_error.empty()) report_.first_error = error;
    if (error.starts_with("-MOVED")) owners_ = FindSlotOwners(options_.nodes);
  }

  void Finish(Connection& connection) {
    const auto taken = steady_clock::now() - connection.since;
    report_.latencies_us.push_back(static_cast<uint32_t>(
        std::chrono::duration_cast<std::chrono::microseconds>(taken).count()));
    if (!options_.phases.empty()) {
      using Seconds = std::chrono::duration<double>;
      report_.samples.push_back({Seconds(connection.since - start_).count(), Seconds(taken).count(),
                                 std::exchange(connection.errors, 0)});
    }
    report_.operations += connection.operations;
    connection.operations = 0;
    --under_way_;
    FeedIfDue(connection);
  }

  const GeneratorOptions options_;
  Workload workload_;
  const int epoll_;
  const TlsContext tls_ = options_.tls ? MakeTlsContext() : nullptr;
  std::vector<uint32_t> owners_;  // By slot, an index into nodes; empty without a cluster.
  std::vector<std::unique_ptr<Connection>> connections_;
  uint64_t sent_ = 0;  // Or shed.
  size_t first_fed_ = 0;
  uint32_t under_way_ = 0;
  steady_clock::time_point start_;
  std::optional<steady_clock::time_point> input_ended_;
  Report report_;
};

}  // namespace

Report Generate(const GeneratorOptions& options) { return Generator(options).Run(); }

}  // namespace load
