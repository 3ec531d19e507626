// WAIT and WAITAOF: polls until enough replicas hold a client's writes, in memory or on disk.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "server/api/services.h"
#include "server/client/client_writes.h"

namespace server {

struct WaitRequest {
  ClientWrites writes;  // Not empty.
  WaitGoal goal;
  std::shared_ptr<const KeyWait> client;  // Ends the wait early.
};

void WaitForReplicas(Services& services, WaitRequest request,
                     std::function<void(std::string reply)> answer);

}  // namespace server
