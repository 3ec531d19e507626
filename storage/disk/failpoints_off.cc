// Failpoints of programs that users run: nothing can trigger them.
#include "storage/disk/failpoint.h"

namespace storage {

bool Failpoint(std::string_view) { return false; }

bool HasFailpoints() { return false; }

}  // namespace storage
