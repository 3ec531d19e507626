#include "tools/backup/piece_files.h"

#include <cstdlib>
#include <filesystem>
#include <utility>
#include <vector>

#include "tools/inspector/read_only_disk.h"

namespace backup {

PieceFiles::~PieceFiles() {
  std::error_code ignored;
  if (!scratch_.empty()) std::filesystem::remove_all(scratch_, ignored);
}

Status PieceFiles::Fetch(std::span<const Piece> pieces) {
  if (archive_.is_remote() && scratch_.empty()) {
    std::string path = ScratchFolder() + "/loomcache-pieces-XXXXXX";
    if (mkdtemp(path.data()) == nullptr)
      return SystemFailure("create a folder in", ScratchFolder());
    scratch_ = path;
  }
  std::vector<std::string> names;
  for (const Piece& piece : pieces) {
    if (!fetched_.contains(piece)) names.push_back(catalogue_.NameOf(piece));
  }
  const Result<std::string> folder = archive_.FetchAll(names, scratch_);
  if (!folder) return std::unexpected(folder.error());
  folder_ = *folder;
  fetched_.insert(pieces.begin(), pieces.end());
  return {};
}

std::expected<std::unique_ptr<storage::File>, std::string> PieceFiles::Open(const Piece& piece) {
  if (const Status status = Fetch({&piece, 1}); !status)
    return std::unexpected(PathOf(piece) + " cannot be fetched: " + status.error().message);
  auto file = inspector::MakeReadOnlyDisk()->Open(folder_ + "/" + catalogue_.NameOf(piece));
  if (!file) return std::unexpected(PathOf(piece) + " cannot be read: " + file.error().what);
  return std::move(*file);
}

std::expected<server::Segment, std::string> PieceFiles::LoadSegment(const Piece& piece) {
  const auto file = Open(piece);
  if (!file) return std::unexpected(file.error());
  std::string bytes((*file)->Size().value_or(0), '\0');
  if (const auto read = (*file)->ReadAt(0, bytes.data(), bytes.size()); !read)
    return std::unexpected(PathOf(piece) + " cannot be read: " + read.error().what);
  std::expected<server::Segment, std::string> segment = server::DecodeSegment(bytes);
  if (!segment) return std::unexpected(PathOf(piece) + " " + segment.error());
  if (segment->from != piece.from || segment->end.until != piece.until)
    return std::unexpected(PathOf(piece) + " holds other changes than its name says");
  return segment;
}

}  // namespace backup
