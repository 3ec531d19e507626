// Describes the command table to the ACL rules.
#pragma once

#include "server/platform/acl/catalogue.h"

namespace server {

acl::CataloguePtr MakeCatalogue();

}  // namespace server
