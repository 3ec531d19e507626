// The lines of the cluster document that describe slots. A cluster that has the partitions with
// which it formed, and is to keep them, has none.
//   sizing=<partitions> <automatic> <nodes> <serial> <isolated slots>
//   map=<last epoch> <retired generation>
//   share=<epoch> <slots>                      one a partition, in order, also for retired ones
//   move=<epoch> <from> <to> <slots>
//   founded=<partition> <revision> <generation> <epoch>
//   home=<home epoch> <HomeKeys>
//   regroup=<epoch> <from> <to> <HomeKeys>
#pragma once

#include <string>
#include <string_view>

#include "server/cluster/membership/registry.h"

namespace server {

std::string EncodeSlotLines(const Registry& registry);
// Completes a valid registry that has all other fields. Returns false if the lines are invalid.
bool DecodeSlotLines(std::string_view text, Registry& registry);

}  // namespace server
