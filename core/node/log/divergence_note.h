// A node leaves this note in its data directory when it must not start there again. Either it was
// outvoted in a comparison of states (consistency.cc), so its snapshots may be wrong; or a leader
// contradicted what it had committed (replication.cc). No cluster can be recovered from it.
#pragma once

#include <string>
#include <vector>

#include "core/storage/disk.h"

namespace vesper::node {

// `why` also tells the operator what to do.
std::vector<storage::DiskOp> write_divergence_note(const std::string& why);

// Blocking; start-up only. Errors: kDiverged (with the note's text), kMismatch (its version), kIo.
Status refuse_divergence_note(storage::Disk& disk);

}  // namespace vesper::node
