// Serves one connection to the control URL, at which a test requests faults and reports its results
// (apps/manual/simulate/serve-control.md). Each HTTP request becomes an input of the run.
#pragma once

#include <string_view>

#include "apps/vesper-sim/serve/served_socket.h"

namespace vesper::app {

// Follows the number of bytes that were cut out of a long message to /fail.
inline constexpr std::string_view kMarkOfCut = " bytes are left out]";

class ControlSocket final : public ServedSocket, net::HttpHandler {
 public:
  ControlSocket(const Accepted& accepted, net::Channel channel) : ServedSocket(accepted) {
    start(*this, std::move(channel));
  }
  ~ControlSocket() override {
    hang_up();
    server_.reset();
  }

  void on_end(std::uint64_t call, const service::Ending& ending) override;

 private:
  bool is_from_peer(std::string_view /*path*/) const override { return false; }
  std::size_t body_bytes_max(std::string_view target) const override {
    return target == "/fail" ? std::size_t{64} << 20 : 65'536;
  }
  std::optional<net::HttpReply> refusal(const net::HttpHead& head) override {
    return shared_.names.refusal(head);
  }
  std::optional<net::HttpReply> handle(net::HttpTicket ticket, net::HttpRequest request) override;

  std::map<std::uint64_t, net::HttpTicket> waiting_;
  std::uint64_t requests_ = 0;
};

}  // namespace vesper::app
