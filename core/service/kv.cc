// Handles the calls that consist of a single request to the node.
#include "core/service/handlers.h"

namespace vesper::service {

namespace {

class ExecuteHandler final : public HandlerOf<Execute> {
  using HandlerOf::HandlerOf;

  void run() override {
    const Execute operation = std::move(request_);  // the node keeps a copy
    may_read_ = may_read_result(operation);
    execute(operation, [this](const Outcome& done) {
      reply(done->revision, Executed{done, may_read_});
    });
  }

  bool may_read_ = true;
};

class AskNodeHandler final : public HandlerOf<node::Request> {
  using HandlerOf::HandlerOf;

  // A local snapshot must work without a quorum. So its caller is checked against this node's copy
  // of the access rules, which is also the copy in the snapshot.
  void on_node_ready() override {
    const auto* const snapshot = std::get_if<node::MakeSnapshot>(&request_);
    const auto* const backup = std::get_if<node::OpenBackup>(&request_);
    if (backup && !backup->is_local) return after_read_index([this] { authenticate(); });
    const bool is_local = backup || (snapshot && snapshot->is_local);
    if (!is_local || !view().is_current) return authenticate();
    authenticate_locally();
  }

  void run() override {
    if (auto* get = std::get_if<node::Get>(&request_)) get->caller = caller();
    auto* const put = std::get_if<node::Put>(&request_);
    if (put != nullptr) {
      put->caller = caller();
      put->requester = requester();
    }
    auto* const session = std::get_if<node::Register>(&request_);
    if (session != nullptr && !caller().user.empty()) session->owner = kv::owner_of(caller().user);
    if (!is_any_of<node::Get, node::ListMembers, node::ReadSnapshot>(request_))
      set_effect(Effect::kPossible);
    // If this node has applied no access rule yet, the put goes into the log without its user.
    // Should RBAC be enabled before the put is applied, the put is wrongly denied. The client then
    // gets Rejected, so that it retries.
    const bool lacks_user = put && authenticator().users().for_log(caller()).user != caller().user;
    const RequestId id = ask_any(request_, [this, lacks_user](const node::Answer& answer) {
      if (effect_of(answer) == Effect::kNone) set_effect(Effect::kNone);
      const auto* failed = std::get_if<node::Failed>(&answer);
      const bool is_misjudged = lacks_user && failed && failed->why == kv::Failure::kDenied;
      reply(0, is_misjudged ? node::Rejected() : answer);
    });
    if (put != nullptr) put_ = id;
  }

  // The node drops a put that it has not yet proposed or forwarded.
  void on_abandoned() override {
    if (put_) context_.node.ask(node::Cancel{*put_});
  }

  std::optional<RequestId> put_;
};

}  // namespace

SharedHandler handler_for(Opening&& opening, Execute request) {
  const Need need = kv::changes_rules(request.operation) ? Need::kRoot : Need::kUser;
  if (need == Need::kUser && concerns_expiry(request, opening.context.replica))
    return expiring_write_handler(std::move(opening), std::move(request));
  return std::make_shared<ExecuteHandler>(std::move(opening), std::move(request), need);
}

SharedHandler handler_for(Opening&& opening, AskNode request) {
  Need need = Need::kRoot;
  if (is_any_of<node::Get, node::Put, node::Register>(request.request)) need = Need::kUser;
  // The sender of ReplaceMember is a node and not a user. Membership refuses the request if the
  // sender lacks a member's credentials.
  if (is_any_of<node::ListMembers, node::ReplaceMember>(request.request)) need = Need::kNothing;
  return std::make_shared<AskNodeHandler>(std::move(opening), std::move(request.request), need,
                                          Wait::kBriefly);
}

}  // namespace vesper::service
