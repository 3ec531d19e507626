#include "server/commands/modules.h"

#include <algorithm>

namespace server::commands {

std::vector<const Family*> OneFamilyOfEachModule() {
  std::vector<const Family*> families;
  for (const Family* family : AllFamilies()) {
    if (std::ranges::count(families, family->module, &Family::module) == 0)
      families.push_back(family);
  }
  return families;
}

void ReplyModules(resp::Writer& reply) {
  const std::vector<const Family*> families = OneFamilyOfEachModule();
  reply.Array(families.size());
  for (const Family* family : families) {
    reply.Map(4);
    reply.Bulk("name");
    reply.Bulk(family->module);
    reply.Bulk("ver");
    reply.Integer(family->module_version);
    reply.Bulk("path");
    reply.Bulk("");
    reply.Bulk("args");
    reply.Array(0);
  }
}

}  // namespace server::commands
