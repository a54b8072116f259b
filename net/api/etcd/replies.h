// The service's replies as etcd's messages, in protobuf or JSON.
#pragma once

#include "core/service/replies.h"
#include "net/api/etcd/event_list.h"
#include "net/api/etcd/fields.h"
#include "net/http/long_reply.h"

namespace vesper::net::etcd {

// Clients choose their ways by it. kubeadm needs 3.5.24, and the Go client of 3.7 may ask for 3.6.
inline constexpr std::string_view kEtcdVersion = "3.6.5";
// Of the cluster, and of its storage.
inline constexpr std::string_view kEtcdMinorVersion = "3.6.0";

using service::member_id;

struct ReplyFormat {
  Encoding encoding = Encoding::kProtobuf;
  bool is_in_stream = false;
  Responder responder;
};

// Nullptr: `text` is now the whole message. A long one is written as fast as the client reads.
std::unique_ptr<LongReply> encode(const service::Reply& reply, const ReplyFormat& format,
                                  std::string& text, const std::shared_ptr<EventTexts>& texts = {});

}  // namespace vesper::net::etcd
