#include "net/websocket/handshake.h"

#include <openssl/sha.h>

#include <array>

#include "net/json/base64.h"

namespace vesper::net {

HttpReply websocket_reply(const HttpRequest& request, std::shared_ptr<ServerStream> stream) {
  const std::string key = request.websocket_key.value_or("");
  if (from_base64(key).value_or("").size() != 16) {
    HttpReply reply = error_reply(
        400, "a WebSocket needs Sec-WebSocket-Version: 13, and 16 bytes in Sec-WebSocket-Key");
    reply.headers.emplace_back("Sec-WebSocket-Version", "13");
    return reply;
  }
  const std::string text = key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  std::array<unsigned char, SHA_DIGEST_LENGTH> hash{};
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), hash.data());
  std::string proof;
  append_base64(as_text(std::as_bytes(std::span(hash))), proof);
  HttpReply reply{.status = 101,
                  .headers = {{"Upgrade", "websocket"},
                              {"Connection", "Upgrade"},
                              {"Sec-WebSocket-Accept", proof}},
                  .websocket = std::move(stream)};
  if (request.offers_bearer) reply.headers.emplace_back("Sec-WebSocket-Protocol", "Bearer");
  return reply;
}

}  // namespace vesper::net
