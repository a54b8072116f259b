// Answers GET /top with the load on all members, and with the memory that this member's key
// prefixes take. Router owns Top, and checks that the caller is allowed to ask. Only the loop's
// thread calls Top.
#pragma once

#include "net/api/monitor/survey.h"
#include "net/api/top/load.h"
#include "net/api/top/room.h"
#include "net/http/message.h"

namespace vesper::net::top {

// The path at which one member asks another for its report.
inline constexpr std::string_view kMemberPath = "/top/member";

class Top : public CallObserver, private Reactor::User {
 public:
  // Construct Top before the event loop starts.
  Top(Runtime& runtime, PeerClient& client);

  bool wants_request(const service::Request& request, bool is_write) const override;
  void on_streamed(const FinishedCall& call, const service::Reply& reply) override;
  void on_finished(const FinishedCall& call) override;

  HttpReply member_reply();
  void ask_cluster(std::function<void(const HttpReply&)> then);

 private:
  Report own_report();
  HttpReply cluster_reply(const std::vector<api::Survey::Member>& members);
  void end_round() override;
  LoopTime next_deadline() const override { return room_.next_slice(); }
  void on_stop() override {}

  Runtime& runtime_;
  LoadMeter load_;
  RoomMeter room_;
  api::Survey survey_;
};

}  // namespace vesper::net::top
