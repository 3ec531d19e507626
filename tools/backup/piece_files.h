// Reads the files of a continuous backup. Those of a remote are copied into a temporary folder.
#pragma once

#include <expected>
#include <memory>
#include <set>
#include <span>
#include <string>

#include "server/transfer/changes/segment.h"
#include "storage/disk/file.h"
#include "tools/backup/archive.h"
#include "tools/backup/catalogue.h"

namespace backup {

class PieceFiles {
 public:
  PieceFiles(const Archive& archive, const Catalogue& catalogue)
      : archive_(archive), catalogue_(catalogue) {}
  PieceFiles(const PieceFiles&) = delete;
  PieceFiles& operator=(const PieceFiles&) = delete;
  ~PieceFiles();

  // Reading would fetch them too, but one by one.
  Status Fetch(std::span<const Piece> pieces);
  // The errors of these two name the file.
  std::expected<std::unique_ptr<storage::File>, std::string> Open(const Piece& piece);
  std::expected<server::Segment, std::string> LoadSegment(const Piece& piece);
  std::string PathOf(const Piece& piece) const { return archive_.PathOf(catalogue_.NameOf(piece)); }

 private:
  const Archive& archive_;
  const Catalogue& catalogue_;
  std::string scratch_;  // Empty until it exists.
  std::string folder_;
  std::set<Piece> fetched_;
};

}  // namespace backup
