// Detects an outdated copy of a data directory. A WAL that was copied while its node ran can have
// gaps before its end, so LastWrites keeps checksums of all that the process has written to the
// WAL. Inventory updates the checksums. If a node's files vanish and an outdated copy appears in
// their place, the node saves the checksums there in a file (the "note"), and a start on that copy
// then fails. The functions that take a path are blocking.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/types.h"
#include "core/storage/disk.h"
#include "core/storage/identity.h"

namespace vesper::net {

struct LastWrites {
  // A range of a file that consecutive writes have filled, with the checksum of the written bytes.
  struct Extent {
    storage::FileRange range;
    std::uint32_t checksum = 0;
  };
  struct File {
    std::uint64_t size = 0;
    std::vector<Extent> extents = {};

    // Forgets the extents that the write overlaps.
    void before_write(const storage::WriteFile& write);
    void after_write(const storage::WriteFile& write);
  };

  std::optional<Incarnation> incarnation;
  std::map<std::string, File> files;

  // The newest file that is missing, is unreadable or lacks a write. Empty: the copy is complete.
  std::string outdated_file_in(const std::string& directory) const;
  // The content of the note.
  std::string text() const;
  // Errors: kIo, kNoSpace.
  Status leave_note_in(const std::string& directory) const;
};

// The directory's identity. If the file cannot be read, the identity belongs to no cluster.
storage::Identity identity_in(const std::string& directory);
// The incarnation (the random id of a data directory) in the directory's identity file. Nullopt:
// that file cannot be read.
std::optional<Incarnation> incarnation_in(const std::string& directory);
// Fails if the directory has a note, and its files lack a write that the note lists. Ignores a note
// about another incarnation. Changes nothing on disk. Errors: kMismatch, kIo.
Status check_last_writes_note(const std::string& directory);
// Deletes the note, if there is one. Call this function before a node changes the directory's
// files. Errors: kIo.
Status remove_last_writes_note(const std::string& directory);

}  // namespace vesper::net
