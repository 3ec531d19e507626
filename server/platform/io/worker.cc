#include "server/platform/io/worker.h"

#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <csignal>
#include <system_error>

#include "server/platform/io/process_memory.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

// A nice value leaves the thread some time on a busy machine. SCHED_IDLE could starve a backup.
constexpr int kBackgroundNice = 10;

}  // namespace

Worker::Worker(const std::string& thread_name, bool background)
    : name_(thread_name), background_(background) {
  StartThread();
}

Worker::Worker(std::string thread_name, OnDemand on_demand)
    : name_(std::move(thread_name)),
      background_(on_demand.background),
      threads_max_(on_demand.threads_max) {}

void Worker::StartThread() {
  std::thread& thread = threads_.emplace_back([this] { Work(); });
  pthread_setname_np(thread.native_handle(), name_.substr(0, 15).c_str());
}

Worker::~Worker() { Stop(); }

void Worker::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  ready_.notify_all();
  for (std::thread& thread : threads_) {
    if (thread.joinable()) thread.join();
  }
}

void Worker::Submit(std::function<void()> work) {
  {
    const std::lock_guard lock(mutex_);
    if (stopping_) return;
    queue_.push_back(std::move(work));
    try {
      if (queue_.size() > waiting_threads_ && threads_.size() < threads_max_) StartThread();
    } catch (const std::system_error& error) {
      // A container may limit its threads. The work waits for a running one, or the next attempt.
      logging::Debug("a thread for {} cannot start: {}", name_, error.what());
    }
  }
  ready_.notify_one();
}

void Worker::Work() {
  // Leave signals to the event loops, because an interrupted sync counts as failed.
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, nullptr);
  if (background_) {
    // Linux keeps a nice value for each thread. A failure to set it is harmless.
    (void)setpriority(PRIO_PROCESS, static_cast<id_t>(gettid()), kBackgroundNice);
  }
  // Each thread of a pool would keep about half a megabyte, however long it is idle.
  if (threads_max_ > 1) DropThreadCache();
  std::unique_lock lock(mutex_);
  while (true) {
    ++waiting_threads_;
    ready_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
    --waiting_threads_;
    if (queue_.empty()) return;
    std::function<void()> work = std::move(queue_.front());
    queue_.pop_front();
    lock.unlock();
    work();
    work = nullptr;  // Its captures may take long to destroy, and Submit must not wait for that.
    lock.lock();
  }
}

}  // namespace server
