// What a Roster (core/node/members/roster.h) tells its peers, and what it keeps for the next start.
#pragma once

#include "core/node/members/roster.h"
#include "net/disk/posix_disk.h"

namespace vesper::net {

// The content of a piece (seal.h) in place of frames, only for a peer that names its process:
// "VSPA", u64 cluster, u64 term, u64 index, u8 is_committed, and the configuration.
std::vector<std::byte> encode_address_record(const node::AddressRecord& record);
bool is_address_record(ByteView piece);
// Errors: kInvalid.
Result<node::AddressRecord> decode_address_record(ByteView piece);

// Compares the ip list with that of the last start, which the sealed file `addresses` has, and
// replaces that file. Blocking. Errors: the disk's; a file that cannot be read counts as missing.
Status date_ip_list(NodeId own, node::Roster& roster, PosixDisk& disk);

}  // namespace vesper::net
