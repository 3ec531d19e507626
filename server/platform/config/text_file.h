// Reads text files in UTF-8, or in UTF-16 with a byte-order mark, with LF, CRLF or CR line breaks.
// Misreading a file could silently drop a password.
#pragma once

#include <expected>
#include <string>
#include <string_view>

namespace server {

// Returns UTF-8 without a byte-order mark. A lone CR becomes LF, and CRLF is kept. Invalid UTF-8 is
// kept too, because older files contain Latin-1. The error completes the sentence "the file ...".
std::expected<std::string, std::string> DecodeText(std::string_view bytes);

// Reads and decodes a file. The error comes from the system or from DecodeText.
std::expected<std::string, std::string> ReadTextFile(const std::string& path);

}  // namespace server
