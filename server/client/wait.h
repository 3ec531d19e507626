// WAIT: polls the leaders until enough replicas hold a client's writes.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/client/client_writes.h"
#include "server/commands/api/services.h"

namespace server {

struct WaitRequest {
  std::vector<ClientWrites::Write> writes;  // Not empty.
  int64_t replicas = 0;
  int64_t timeout_ms = 0;                 // 0 for none.
  std::shared_ptr<const KeyWait> client;  // Ends the wait early.
};

void WaitForReplicas(Services& services, WaitRequest request,
                     std::function<void(std::string reply)> answer);

}  // namespace server
