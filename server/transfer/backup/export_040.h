// Export frames in the form of 0.4.0, whose parts have one field for the hash seed and the term.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/transfer/backup/export_messages.h"

namespace server {

inline constexpr ExportForm kExportRequestOf040{0};
inline constexpr ExportForm kExportReplyOf040{1};

// These return the whole payload.
std::string EncodeExportFor040(uint64_t id, const ExportRequest& request);
std::string EncodeExportFor040(uint64_t id, const ExportReply& reply);

// These read what follows the id. The bytes are untrusted.
std::optional<ExportRequest> DecodeExportRequestOf040(std::string_view bytes);
std::optional<ExportReply> DecodeExportReplyOf040(std::string_view bytes);

}  // namespace server
