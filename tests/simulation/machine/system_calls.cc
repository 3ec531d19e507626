// The C library's clocks, randomness and control of the process.
#include <sys/resource.h>
#include <sys/timerfd.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <ctime>
#include <filesystem>

#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/wrap.h"

namespace sim {
namespace {

Time CpuTimeOfProcess() {
  Time sum = 0;
  for (const Thread& thread : Process::current()->threads()) sum += thread.cpu_time();
  return sum;
}

Time ReadClock(clockid_t clock) {
  Machine& machine = Machine::current();
  if (clock == CLOCK_THREAD_CPUTIME_ID) return Thread::current()->cpu_time();
  if (clock == CLOCK_PROCESS_CPUTIME_ID) return CpuTimeOfProcess();
  const bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  return is_wall ? machine.clock().wall() : machine.clock().monotonic();
}

class TimerDescriptor final : public Descriptor,
                              public std::enable_shared_from_this<TimerDescriptor> {
 public:
  void Set(Time delay, Time interval) {
    expirations = 0;
    interval_ = interval;
    due_ = delay == 0 ? kNever : world_.now() + delay;
    Arm();
  }
  void Close() override { due_ = kNever; }

  uint64_t expirations = 0;

 private:
  void Arm() {
    if (due_ >= armed_) return;
    armed_ = due_;
    world_.queue.At(due_, [self = shared_from_this(), at = due_] {
      if (self->armed_ == at) self->OnAlarm();
    });
  }
  void OnAlarm() {
    armed_ = kNever;
    if (due_ <= world_.now()) {
      due_ = interval_ == 0 ? kNever : due_ + interval_;
      ++expirations;
      Notify();
    }
    Arm();
  }

  World& world_ = Machine::current().world();
  Time due_ = kNever;
  Time armed_ = kNever;
  Time interval_ = 0;
};

}  // namespace

// The thread may lose the processor with the time already in its hand.
WRAP(clock_gettime, int, (clockid_t clock, timespec* out), (clock, out)) {
  const Time time = ReadClock(clock);
  *out = {.tv_sec = time / kSecond, .tv_nsec = time % kSecond * 1000};
  Machine::current().OnClockRead();
  return 0;
}

// std::chrono::steady_clock::now, for the timed waits of the standard library.
WRAP(_ZNSt6chrono3_V212steady_clock3nowEv, int64_t, (), ()) {
  Machine::current().OnClockRead();
  return ReadClock(CLOCK_MONOTONIC) * 1000;
}

WRAP(getrusage, int, (int who, rusage* out), (who, out)) {
  const Time time = who == RUSAGE_THREAD ? Thread::current()->cpu_time() : CpuTimeOfProcess();
  *out = {};
  out->ru_utime = {.tv_sec = time / kSecond, .tv_usec = time % kSecond};
  return 0;
}

WRAP(timerfd_create, int, (int clock, int flags), (clock, flags)) {
  return Process::current()->Open(std::make_shared<TimerDescriptor>());
}

WRAP(timerfd_settime, int, (int file, int flags, const itimerspec* times, itimerspec* old),
     (file, flags, times, old)) {
  Process::current()->Get<TimerDescriptor>(file).Set(TimeOf(times->it_value),
                                                     TimeOf(times->it_interval));
  return 0;
}

// Sockets use recv, so the descriptor is a timer.
WRAP(read, ssize_t, (int file, uint64_t* out, size_t size), (file, out, size)) {
  if (file < Process::kFirstDescriptor) return Realread(file, out, size);
  *out = std::exchange(Process::current()->Get<TimerDescriptor>(file).expirations, 0);
  errno = EAGAIN;
  return *out == 0 ? -1 : static_cast<ssize_t>(size);
}

WRAP(close, int, (int file), (file)) {
  if (file < Process::kFirstDescriptor) return Realclose(file);
  Process::current()->Close(file);
  return 0;
}

WRAP(getrandom, ssize_t, (char* out, size_t size, unsigned flags), (out, size, flags)) {
  Random& random = Machine::current().world().random;
  for (size_t i = 0; i < size; ++i) out[i] = static_cast<char>(random.Next());
  return static_cast<ssize_t>(size);
}

WRAP(getrlimit, int, (int resource, rlimit* out), (resource, out)) {
  *out = {.rlim_cur = 1 << 20, .rlim_max = 1 << 20};
  return 0;
}

WRAP(getpid, pid_t, (), ()) { return 1; }
WRAP(_Exit, void, (int code), (code)) { Process::current()->Exit(code); }

// INFO shows these, and a reply's length must not depend on the real machine.
WRAP(uname, int, (utsname * out), (out)) {
  *out = {};
  return 0;
}

WRAP(sysconf, long, (int name), (name)) {
  if (name != _SC_PHYS_PAGES) return Realsysconf(name);
  return static_cast<long>(Machine::current().hardware.memory_bytes) / Realsysconf(_SC_PAGESIZE);
}

WRAP(_ZNSt10filesystem12read_symlinkERKNS_7__cxx114pathERSt10error_code, std::filesystem::path,
     (const std::filesystem::path& link, std::error_code& error), (link, error)) {
  return "/usr/bin/loomcache";
}

// These would change the simulator's own process.
WRAP(signal, sighandler_t, (int number, sighandler_t handler), (number, handler)) {
  return nullptr;
}
WRAP(setpriority, int, (int which, id_t who, int value), (which, who, value)) { return 0; }
WRAP(prctl, int, (int option, long a, long b, long c, long d), (option, a, b, c, d)) { return 0; }

}  // namespace sim
