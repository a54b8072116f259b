// The service's replies as etcd's messages, in protobuf or JSON.
#pragma once

#include "core/service/replies.h"
#include "net/api/etcd/fields.h"
#include "net/http/long_reply.h"

namespace vesper::net::etcd {

// Clients choose their ways by it. Kubernetes asks for progress only from 3.5.13 on.
inline constexpr std::string_view kEtcdVersion = "3.5.13";

// To etcd's clients, the member id 0 means none.
inline std::uint64_t member_id(NodeId node) {
  return node.value() + 1;
}

struct ReplyFormat {
  Encoding encoding = Encoding::kProtobuf;
  bool is_in_stream = false;
  Responder responder;
};

// Nullptr: `text` is now the whole message. A long one is written as fast as the client reads.
std::unique_ptr<LongReply> encode(const service::Reply& reply, const ReplyFormat& format,
                                  std::string& text);

}  // namespace vesper::net::etcd
