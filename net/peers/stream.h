// The answering side of a connection between two nodes, after it was upgraded (net/peers/link.h is
// the calling side). Checks the seals, splits the bytes into frames and passes them to the node.
// Only frames from the caller to this node are accepted. The node checks their checksums when it
// decodes them.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "net/http/message.h"
#include "net/peers/handshake.h"

namespace vesper::net {

// The node that answers.
struct CalledNode {
  // Called once, when the caller has proved that it knows the secret.
  std::function<void(const PeerCall&)> meet;
  std::function<void(const SharedBytes&)> deliver;
  std::function<void(node::AddressRecord)> learn = [](const node::AddressRecord&) {};
};

// The reply to GET /peer. Unless it is an error, it has a PeerStream.
HttpReply answer_call(const OwnIdentity& own, const HttpRequest& request, CalledNode node);

class PeerStream : public ByteStream {
 public:
  // `seals`: those that the caller may use.
  PeerStream(PeerCall call, std::vector<FrameSeal> seals, CalledNode node)
      : call_(std::move(call)), seals_(std::move(seals)), node_(std::move(node)) {}

  Result<std::size_t> take(std::string_view bytes) override;
  bool is_trusted() const override { return is_proven_; }

 private:
  Status take_proof(ByteView piece);
  Status take_frames(ByteView frames);
  bool is_ours(ByteView frame) const;

  const PeerCall call_;
  std::vector<FrameSeal> seals_;  // one, when the caller has used it
  const CalledNode node_;
  bool is_proven_ = false;
};

}  // namespace vesper::net
