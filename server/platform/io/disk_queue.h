// Reads small pieces of files without a thread, using Linux's asynchronous I/O. Containers allow
// that, while most of them forbid io_uring.
//
// The files must be open with O_DIRECT. The kernel refuses a read that would block this thread, and
// some file systems refuse all. Use the queue only on its loop's thread.
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/platform/io/event_loop.h"

namespace server {

class DiskQueue {
 public:
  static constexpr size_t kReadBytesMax = 12 << 10;

  struct Read {
    int descriptor = -1;
    uint32_t alignment = 0;  // What the file requires. At most 4,096.
    uint64_t offset = 0;
    size_t size = 0;
    // Gets fewer bytes, or none, if the read has failed. A failure may be reported within Submit.
    std::function<void(std::string_view bytes)> done;
  };

  // `on_woken` runs before each batch of results.
  static std::expected<std::unique_ptr<DiskQueue>, std::string> Open(
      EventLoop& loop, std::function<void()> on_woken);
  ~DiskQueue();  // Waits for the reads in flight, and reports none of them.
  DiskQueue(const DiskQueue&) = delete;
  DiskQueue& operator=(const DiskQueue&) = delete;

  void Add(Read read) { waiting_.push_back(std::move(read)); }
  // Starts the added reads with one system call. Those beyond kSlots start when others end.
  void Submit();

 private:
  static constexpr size_t kSlots = 128;
  static constexpr size_t kPageBytes = 4096;

  struct alignas(kPageBytes) Buffer {
    char bytes[kReadBytesMax + kPageBytes];
  };

  explicit DiskQueue(std::function<void()> on_woken);
  void Collect();
  void Finish(size_t slot, int64_t result);

  const std::function<void()> on_woken_;
  uint64_t context_ = 0;
  int signal_ = -1;  // An eventfd.
  Handle<uv_poll_t> poll_;
  const std::unique_ptr<Buffer[]> buffers_;  // By slot, like running_.
  std::vector<Read> running_;
  std::vector<size_t> free_slots_;  // A stack, so that few buffers become resident.
  std::deque<Read> waiting_;
};

}  // namespace server
