// Converts a database of etcd (database.h) into a vesper backup, ready to be restored. Blocking.
#pragma once

#include "core/offline/restoration.h"
#include "net/bolt/reader.h"

namespace vesper::net::etcd::database {

using Warn = std::function<void(const std::string& what)>;
// Called for each record that is loaded.
using OnRecord = std::function<void(std::uint64_t records_in_all)>;

// Errors: those of read_all(); kInvalid if the database's records contradict each other.
Result<node::Backup> load(bolt::Reader& file, const Warn& warn, const OnRecord& on_record = {});

// Warns about each user whose password vesper cannot check.
// Errors: kMismatch if root would be locked out; the message says what to do.
Status check_passwords(const kv::Users& users, const Warn& warn);

// Adds the file's name to an error from reading a backup.
Error about_file(const std::string& path, const Error& why);

}  // namespace vesper::net::etcd::database
