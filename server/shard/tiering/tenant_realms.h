// Derives the realms of dictionaries from the users' key patterns.
#pragma once

#include "server/platform/acl/users.h"
#include "storage/keyspace/tiering/realms.h"

namespace server {

storage::Realms RealmsOf(const acl::Users& users);

}  // namespace server
