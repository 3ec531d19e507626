#include "server/platform/io/disk_queue.h"

#include <linux/aio_abi.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cassert>
#include <cerrno>
#include <cstring>
#include <utility>

namespace server {

DiskQueue::DiskQueue(std::function<void()> on_woken)
    : on_woken_(std::move(on_woken)),
      buffers_(std::make_unique_for_overwrite<Buffer[]>(kSlots)),
      running_(kSlots) {
  for (size_t slot = kSlots; slot > 0; --slot) free_slots_.push_back(slot - 1);
}

std::expected<std::unique_ptr<DiskQueue>, std::string> DiskQueue::Open(
    EventLoop& loop, std::function<void()> on_woken) {
  std::unique_ptr<DiskQueue> queue(new DiskQueue(std::move(on_woken)));
  aio_context_t context = 0;
  if (syscall(SYS_io_setup, kSlots, &context) < 0) return std::unexpected(std::strerror(errno));
  queue->context_ = context;
  queue->signal_ = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  if (queue->signal_ < 0) return std::unexpected(std::strerror(errno));
  queue->poll_ = MakeHandle<uv_poll_t>(
      [&](uv_poll_t* raw) { return uv_poll_init(loop.raw(), raw, queue->signal_); }, queue.get());
  if (!queue->poll_) return std::unexpected(std::string("its descriptor cannot be polled"));
  uv_poll_start(queue->poll_.get(), UV_READABLE,
                [](uv_poll_t* raw, int, int) { static_cast<DiskQueue*>(raw->data)->Collect(); });
  return queue;
}

DiskQueue::~DiskQueue() {
  poll_.reset();
  if (context_ != 0) syscall(SYS_io_destroy, context_);
  if (signal_ >= 0) close(signal_);
}

void DiskQueue::Submit() {
  while (!waiting_.empty() && !free_slots_.empty()) {
    std::array<iocb, kSlots> requests;
    std::array<iocb*, kSlots> pointers;
    size_t count = 0;
    for (; !waiting_.empty() && !free_slots_.empty(); ++count) {
      const size_t slot = free_slots_.back();
      free_slots_.pop_back();
      const Read& read = running_[slot] = std::move(waiting_.front());
      waiting_.pop_front();
      const uint64_t skipped = read.offset % read.alignment;
      iocb& request = requests[count] = {};
      request.aio_data = slot;
      request.aio_lio_opcode = IOCB_CMD_PREAD;
      request.aio_rw_flags = RWF_NOWAIT;
      request.aio_fildes = static_cast<uint32_t>(read.descriptor);
      request.aio_buf = reinterpret_cast<uintptr_t>(buffers_[slot].bytes);
      request.aio_offset = static_cast<int64_t>(read.offset - skipped);
      request.aio_nbytes =
          (skipped + read.size + read.alignment - 1) / read.alignment * read.alignment;
      request.aio_flags = IOCB_FLAG_RESFD;
      request.aio_resfd = static_cast<uint32_t>(signal_);
      assert(request.aio_nbytes <= sizeof(Buffer));
      pointers[count] = &request;
    }
    const int64_t started = syscall(SYS_io_submit, context_, count, pointers.data());
    for (auto i = static_cast<size_t>(std::max<int64_t>(started, 0)); i < count; ++i)
      Finish(requests[i].aio_data, -EAGAIN);
  }
}

void DiskQueue::Collect() {
  eventfd_t signals = 0;
  (void)eventfd_read(signal_, &signals);  // First, so that a later result signals again.
  std::array<io_event, kSlots> events;
  timespec no_wait = {};
  const int64_t count = syscall(SYS_io_getevents, context_, 0, kSlots, events.data(), &no_wait);
  if (count <= 0) return;
  on_woken_();
  for (const io_event& event : std::span(events).first(static_cast<size_t>(count)))
    Finish(event.data, event.res);
  Submit();
}

void DiskQueue::Finish(size_t slot, int64_t result) {
  const Read read = std::move(running_[slot]);
  const std::string_view blocks(buffers_[slot].bytes,
                                static_cast<size_t>(std::max<int64_t>(result, 0)));
  const size_t skipped = std::min<size_t>(read.offset % read.alignment, blocks.size());
  read.done(blocks.substr(skipped, read.size));
  free_slots_.push_back(slot);
}

}  // namespace server
