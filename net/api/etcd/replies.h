// Encodes the service's replies as etcd's messages, in protobuf or JSON.
#pragma once

#include "core/service/replies.h"
#include "net/api/etcd/event_list.h"
#include "net/etcd_messages/fields.h"
#include "net/http/long_reply.h"

namespace vesper::net::etcd {

// The etcd version that vesper reports. Clients enable features by this version. kubeadm requires
// at least 3.5.24, and the Go client of etcd 3.7 may require 3.6.
inline constexpr std::string_view kEtcdVersion = "3.6.5";
// Reported as etcd's cluster version and storage version.
inline constexpr std::string_view kEtcdMinorVersion = "3.6.0";

using service::member_id;

struct ReplyFormat {
  Encoding encoding = Encoding::kProtobuf;
  bool is_in_stream = false;
  Responder responder;
};

// Encodes a short reply into `text`, and returns nullptr. For a long reply, returns a LongReply,
// which encodes the message as fast as the client reads it.
std::unique_ptr<LongReply> encode(const service::Reply& reply, const ReplyFormat& format,
                                  std::string& text, const std::shared_ptr<EventTexts>& texts);

}  // namespace vesper::net::etcd
