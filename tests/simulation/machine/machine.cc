#include "tests/simulation/machine/machine.h"

#include <spdlog/details/null_mutex.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>

#include <cassert>
#include <csignal>

#include "tests/simulation/memory_store.h"
#include "tests/simulation/simulated_disk.h"
#include "tests/simulation/uncounted.h"

// Killed processes leak by design.
// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" int __lsan_is_turned_off() { return 1; }

namespace sim {
namespace {

class MachineSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
  void sink_it_(const spdlog::details::log_msg& message) override {
    const Uncounted uncounted;
    if (Process::current() == nullptr || Machine::current().disk().power_is_off()) return;
    Machine::current().OnLogged(message.level >= spdlog::level::err,
                                {message.payload.data(), message.payload.size()});
  }
  void flush_() override {}
};

}  // namespace

Machine::Machine(World& world, Seat seat, const Hardware& given)
    : hardware(given),
      world_(world),
      seat_(seat),
      clock_(world.queue, world.Between(10 * kSecond, 1000 * kSecond)) {
  spdlog::default_logger_raw()->sinks() = {std::make_shared<MachineSink>()};
  InstallDisk();
  world_.network.PowerOn(ip());
}

Machine::~Machine() = default;

void Machine::DelayDisk() {
  disk_->set_fault([this](std::string_view operation, const std::string& path) {
    if (operation == "read" && path.find("/values/") != std::string::npos)
      WaitForDisk(/*syncs=*/true);
    if (operation == "write") WaitForDisk(/*syncs=*/false);
    if (operation == "sync" || operation == "create" || operation == "rename")
      WaitForDisk(/*syncs=*/true);
    return std::optional<storage::Error>();
  });
}

void Machine::InstallDisk() {
  disk_ = std::make_unique<SimulatedDisk>(world_.random.Next());
  DelayDisk();
  store_ = std::make_unique<MemoryStore>();
  store_->fault = [this](std::string_view operation) -> storage::Status {
    if (operation == "read") return {};
    if (operation != "put") WaitForDisk(/*syncs=*/operation != "open");
    if (disk_->faults().no_space_to_create)
      return std::unexpected(storage::Error{storage::Code::kNoSpace, "no space left (simulated)"});
    if (!world_.random.Percent(faults.store_error_percent)) return {};
    return std::unexpected(storage::Error{storage::Code::kIo, "EIO (simulated)"});
  };
}

void Machine::WaitForDisk(bool syncs) {
  if (Process::current() == nullptr) return;
  Time duration = faults.disk_stuck_until - world_.now();
  if (syncs && duration <= 0)
    duration = world_.Between(hardware.sync_min, hardware.sync_max + faults.disk_delay_max);
  if (duration > hardware.sync_max)
    disk_slow_until_ = std::max(disk_slow_until_, world_.now() + duration);
  Thread::current()->Sleep(duration);
}

bool Machine::has_disk_fault() const {
  return faults.disk_delay_max > 0 || faults.store_error_percent > 0 ||
         world_.now() < disk_slow_until_ || disk_->faults().no_space_to_create;
}

void Machine::Start() {
  assert(!running());
  stopping_ = false;
  Process& process = processes_.emplace_back(*this);
  world_.network.PowerOn(ip());
  Note("starts at " + Address{ip()}.host());
  process.Spawn([this, &process] { process.Exit(Main()); });
}

void Machine::End(const std::string& how) {
  assert(Process::current() == nullptr);
  if (!running()) return;
  Note(how);
  processes_.back().End();
  OnEnded(disk_->power_is_off() ? std::nullopt : processes_.back().exit_code());
}

void Machine::Kill() { End("is killed"); }

void Machine::LosePower() {
  world_.network.PowerOff(seat_);
  End("loses power");
  disk_->Crash();
  DelayDisk();  // The crash has removed the hook.
  ++boots_;
}

void Machine::Shutdown() {
  if (!running() || std::exchange(stopping_, true)) return;
  const auto& handlers = processes_.back().signal_handlers;
  handlers.contains(SIGTERM) ? handlers.at(SIGTERM)() : Kill();
}

void Machine::Pause(Time duration) {
  if (!running()) return;
  Note("pauses for " + std::to_string(duration / kMillisecond) + " ms");
  Time& until = processes_.back().paused_until;
  until = std::max(until, world_.now() + duration);
}

void Machine::ReplaceDisk() {
  LosePower();
  Note("gets an empty disk");
  InstallDisk();
  disk_damaged = false;
}

void Machine::Repair() {
  faults = {};
  disk_->faults() = {};
  disk_->LosePowerAfter(0);
}

// Mostly short, so that an iteration of a loop handles one event, and sometimes several.
Time Machine::SchedulingDelay() {
  const uint64_t kind = world_.random.Below(100);
  return world_.Between(1, kind == 0 ? 2000 : kind < 15 ? 300 : 20);
}

// Code takes no virtual time, but a thread that watches the clock must see it move.
void Machine::OnClockRead() {
  constexpr uint64_t kReadsOfLongWork = 1000;
  Thread& thread = *Thread::current();
  if (++thread.clock_reads % 8 == 0) world_.queue.JumpTo(world_.now() + 1);
  if (thread.clock_reads > kReadsOfLongWork) thread.Compute(100);
  if (faults.cpu_delay_max > 0 && world_.random.Percent(2))
    thread.Compute(world_.Between(1, faults.cpu_delay_max));
}

// Whatever the thread has sent since a power failure is still in its sockets, and is lost.
void Machine::AfterRunning() {
  if (disk_->power_is_off()) return LosePower();
  const uint64_t limit =
      hardware.container_bytes != 0 ? hardware.container_bytes : hardware.memory_bytes;
  if (peak_bytes() > limit) {
    world_.Violation("out of memory: the process takes " + std::to_string(peak_bytes()) + " of " +
                         std::to_string(limit) + " bytes",
                     seat_);
    return Kill();
  }
  if (const std::optional<int>& code = processes_.back().exit_code())
    End("exits with " + std::to_string(*code));
}

}  // namespace sim
