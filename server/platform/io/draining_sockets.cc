#include "server/platform/io/draining_sockets.h"

#include <utility>

namespace server {

void DrainingSockets::Close(std::unique_ptr<Socket> socket) {
  if (!socket->HasUnsentOutput()) return;
  const auto added = all_.emplace(all_.end());
  added->owner = this;
  added->position = added;
  added->socket = std::move(socket);
  added->deadline_ms = loop_.now_ms() + kDrainMsMax;
  if (!added->socket->Drain(*added, loop_.read_buffer())) all_.erase(added);
}

void DrainingSockets::Sweep() {
  all_.remove_if([this](const Draining& each) {
    return each.IsDrained() || loop_.now_ms() >= each.deadline_ms;
  });
}

void DrainingSockets::Limit(size_t count) {
  while (all_.size() > count) all_.pop_front();
}

void DrainingSockets::Draining::OnEnded(Socket::End end) {
  has_input_ended = true;
  if (end == Socket::End::kBroken || IsDrained()) owner->all_.erase(position);
}

// Once no input can arrive, the kernel delivers its part by itself.
bool DrainingSockets::Draining::IsDrained() const {
  return has_input_ended ? !socket->HasQueuedOutput() : !socket->HasUnsentOutput();
}

}  // namespace server
