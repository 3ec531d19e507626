// What std::thread, mutexes, condition variables, futures and atomic waits call in libstdc++ and in
// the C library.
#include <linux/futex.h>
#include <pthread.h>
#include <sys/syscall.h>

#include <cassert>
#include <cerrno>
#include <csignal>
#include <mutex>

#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/wrap.h"

namespace sim {

// Has the layout of std::thread::_State, which is private.
struct ThreadBody {
  virtual ~ThreadBody() = default;
  virtual void Run() = 0;
};

namespace {

__attribute__((no_sanitize("vptr"))) void RunAndDelete(ThreadBody* body) {
  body->Run();
  delete body;
}

// Returns false if the machine's monotonic clock has reached `deadline`.
bool WaitOnUntil(const void* address, Time deadline) {
  const SimClock& clock = Machine::current().clock();
  Process::current()->WaitOn(address, clock.TrueTimeAt(deadline));
  return clock.monotonic() < deadline;
}

}  // namespace

// std::thread::_M_start_thread. A std::thread holds only its handle, and a unique_ptr is passed by
// its address.
WRAP(_ZNSt6thread15_M_start_threadESt10unique_ptrINS_6_StateESt14default_deleteIS1_EEPFvvE, void,
     (Thread * &handle, ThreadBody*& body, void* unused), (handle, body, unused)) {
  handle = &Process::current()->Spawn([own = std::exchange(body, nullptr)] { RunAndDelete(own); });
}

WRAP(_ZNSt6thread4joinEv, void, (Thread * &handle), (handle)) {
  while (!handle->ended()) Process::current()->WaitOn(handle);
  handle = nullptr;
}

WRAP(pthread_self, Thread*, (), ()) { return Thread::current(); }
WRAP(pthread_setname_np, int, (pthread_t thread, const char* name), (thread, name)) { return 0; }
WRAP(pthread_sigmask, int, (int how, const sigset_t* set, sigset_t* old), (how, set, old)) {
  return 0;
}

WRAP(pthread_mutex_lock, int, (pthread_mutex_t * mutex), (mutex)) {
  while (pthread_mutex_trylock(mutex) != 0) Process::current()->WaitOn(mutex);
  return 0;
}

WRAP(pthread_mutex_unlock, int, (pthread_mutex_t * mutex), (mutex)) {
  Process::current()->WakeAll(mutex);
  return Realpthread_mutex_unlock(mutex);
}

WRAP(_ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE, void,
     (void* condition, std::unique_lock<std::mutex>& lock), (condition, lock)) {
  lock.unlock();
  Process::current()->WaitOn(condition);
  lock.lock();
}

WRAP(pthread_cond_clockwait, int,
     (void* condition, pthread_mutex_t* mutex, clockid_t clock, const timespec* deadline),
     (condition, mutex, clock, deadline)) {
  pthread_mutex_unlock(mutex);
  const bool in_time = WaitOnUntil(condition, TimeOf(*deadline));
  pthread_mutex_lock(mutex);
  return in_time ? 0 : ETIMEDOUT;
}

WRAP(_ZNSt18condition_variable10notify_oneEv, void, (void* condition), (condition)) {
  Process::current()->WakeAll(condition);
}

WRAP(_ZNSt18condition_variable10notify_allEv, void, (void* condition), (condition)) {
  Process::current()->WakeAll(condition);
}

// The next three serve std::future.
WRAP(
    _ZNSt28__atomic_futex_unsigned_base19_M_futex_wait_untilEPjjbNSt6chrono8durationIlSt5ratioILl1ELl1EEEENS2_IlS3_ILl1ELl1000000000EEEE,
    bool, (void* self, unsigned* word, unsigned value, bool timed, long s, long ns),
    (self, word, value, timed, s, ns)) {
  assert(!timed);  // That would be by the wall clock.
  if (*word == value) Process::current()->WaitOn(word);
  return true;
}

WRAP(
    _ZNSt28__atomic_futex_unsigned_base26_M_futex_wait_until_steadyEPjjbNSt6chrono8durationIlSt5ratioILl1ELl1EEEENS2_IlS3_ILl1ELl1000000000EEEE,
    bool, (void* self, unsigned* word, unsigned value, bool timed, long s, long ns),
    (self, word, value, timed, s, ns)) {
  assert(timed);
  return *word != value || WaitOnUntil(word, TimeOf({s, ns}));
}

WRAP(_ZNSt28__atomic_futex_unsigned_base19_M_futex_notify_allEPj, void, (unsigned* word), (word)) {
  Process::current()->WakeAll(word);
}

// std::atomic's wait and notify.
WRAP(syscall, long, (long number, int* word, long operation, long value, long d, long e, long f),
     (number, word, operation, value, d, e, f)) {
  assert(number == SYS_futex);
  if ((static_cast<int>(operation) & FUTEX_CMD_MASK) == FUTEX_WAKE) {
    Process::current()->WakeAll(word);
  } else if (*word == static_cast<int>(value)) {
    Process::current()->WaitOn(word);
  }
  return 0;
}

WRAP(nanosleep, int, (const timespec* duration, timespec* left), (duration, left)) {
  Thread::current()->Sleep(TimeOf(*duration));
  return 0;
}

WRAP(sched_yield, int, (), ()) {
  Thread::current()->Sleep(Machine::current().SchedulingDelay());
  return 0;
}

}  // namespace sim
