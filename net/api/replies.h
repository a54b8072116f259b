// Parts of replies that several routes share.
#pragma once

#include <string>
#include <string_view>

#include "core/node/api/requests.h"
#include "net/grpc/call.h"
#include "net/json/json.h"
#include "net/peers/address_book.h"

namespace vesper::net::api {

// Up to this size, copying a value into its reply is cheaper than sharing it.
inline constexpr std::size_t kCopiedBytes = 16 * 1024;
// Appends a value of any length. Write the text after it to the returned string.
std::string& append_value(const SharedBytes& value, HttpReply& reply);

// Nothing was done, and the client may retry.
HttpReply rejected_reply();
// The request may still take effect.
HttpReply unknown_reply();
// Redirects to the leader's address. If it is empty: rejected_reply(). The payload repeats
// the key and the value, which is JSON, unless they are empty.
HttpReply elsewhere_reply(std::string_view leader, std::string_view key = {},
                          std::string_view value = {});
// Adds the header Vesper-Outcome.
HttpReply with_outcome(HttpReply reply, bool may_take_effect);
// Puts `cause`, unless it is empty, into a refusal. A refusal with status 200 keeps its body, which
// clients of /request may compare, and gets the header Vesper-Cause.
HttpReply with_cause(HttpReply refusal, const std::string& cause);
inline constexpr const char* kDiskIsFull =
    "this node's disk is full: it refuses writes until there is free space";
HttpReply store_full_reply();
HttpReply corrupt_reply();
// 409, with the reason and whether the request may still take effect.
HttpReply conflict_reply(std::string_view why, bool may_take_effect);

// For a call that has ended without an effect, and without an answer of the node.
HttpReply not_admitted_reply(const GrpcError& error);
// The reply to any request that was not done.
HttpReply not_done_reply(const node::Answer& answer, const AddressBook& addresses);

// nullopt: it is not a whole number of 32 bits.
std::optional<NodeId> node_id_of(std::string_view text);

}  // namespace vesper::net::api
