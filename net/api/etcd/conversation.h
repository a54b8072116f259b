// The methods of etcd's API that are more than one operation on the store: streams, and calls with
// several steps. Each is a Conversation, the same for gRPC and JSON. It asks the node, and goes on
// when the answer comes.
#pragma once

#include <fmt/core.h>

#include <list>

#include "net/api/etcd/calls.h"
#include "net/api/etcd/fields.h"
#include "net/http/dialog.h"

namespace vesper::net::etcd {

struct Opening {
  Calls& calls;
  Shape shape;
  Encoding encoding;
  bool needs_leader = false;
  auth::Need need = auth::Need::kUser;
  Credentials credentials;
  std::optional<std::chrono::nanoseconds> timeout;  // of JSON; GrpcSession keeps those of gRPC
};

class Conversation : public Dialog, public std::enable_shared_from_this<Conversation> {
 public:
  explicit Conversation(const Opening& opening) : opening_(opening) {}
  ~Conversation() override;

  void on_request(std::string_view message) final;
  void on_requests_end() final;
  HttpReply error_as_reply() const final;
  std::string error_as_message() const final;

 protected:
  using Fields = std::function<void(const FieldOutput&)>;
  // The last field of a reply. Its elements are written as fast as the client reads.
  struct List {
    const Field& field;
    std::size_t size = 0;
    std::function<void(std::size_t, const FieldOutput&)> element;  // owns what it writes
    std::uint64_t memory = 0;  // of the records, which the store usually holds too
  };

  // The client wants an error when the node loses its leader. Called before any request is taken.
  virtual void follow_leader() {}
  // A request. It may throw as FieldReader does.
  virtual void take(std::string_view protobuf) = 0;
  virtual void on_last_request();
  // The gate has not admitted the client.
  virtual void on_refused(GrpcError error) { finish(std::move(error)); }
  auth::Gate& gate() const { return opening_.calls.gate(); }
  kv::Caller caller() const { return caller_.view(); }
  // For a further request of a stream: why this node's rules refuse it, or its token has expired.
  std::optional<kv::Failure> refusal_of(const kv::Operation& operation);
  // From now on only the user's rights count, and a new password does not end the conversation.
  void outlive_password() { caller_.password = 0; }
  const Runtime& runtime() const { return opening_.calls.runtime(); }
  // The node's own; it may be old.
  kv::Revision revision() const;

  // Any answer except a Wanted ends the conversation with an error. `then` is called only while the
  // conversation lasts.
  template <class Wanted, class Then>
  RequestId ask(const node::Request& request, Then then) {
    return ask_any(request, [this, then = std::move(then)](const node::Answer& answer) {
      const auto* wanted = std::get_if<Wanted>(&answer);
      wanted != nullptr ? then(*wanted) : fail(answer);
    });
  }
  RequestId ask_any(const node::Request& request, Calls::Then then, Calls::Then if_over = {});
  // Call it before a write begins, and give the write's answer to the result instead of to `then`.
  Calls::Then begin_write(Calls::Then then);
  void fail(const node::Answer& answer);
  using Outcome = std::shared_ptr<kv::Outcome>;
  void call(const kv::Operation& operation, std::function<void(const Outcome&)> then,
            Calls::Then if_over = {});
  // Goes on when the node has all that was committed before, if the caller still has the method's
  // Need then.
  void when_current(std::function<void()> then);
  // From within take: takes this request again at such a moment. Later ones wait until then.
  void take_again_when_current(std::string_view protobuf);
  bool is_taken_again() const { return is_taken_again_; }
  // For the gate: `then` gets a result while the conversation lasts, and an error ends it.
  auth::Then<std::string> from_gate(std::size_t bytes,
                                    std::function<void(const std::string&)> then);
  // Goes on in a later round of the loop, if the conversation lasts that long. One at a time.
  void after(std::chrono::milliseconds pause, std::function<void()> then);
  // Ignores the answer.
  void tell(const node::Request& request);
  // The conversation's stream of watchers; the first use opens it.
  RequestId stream();

  // With kOneReply, these end the conversation.
  void reply(kv::Revision revision, const Fields& fields = {});
  void reply(kv::Revision revision, const Fields& fields, List list);

  const Opening opening_;

 private:
  class LongList;
  struct Held {
    std::string protobuf;
    std::shared_ptr<void> counted;
  };
  void on_begin() final;
  void start();
  void admit();
  std::optional<Held> hold_request(std::string_view protobuf);
  void take_now(std::string_view protobuf);
  void take_held();
  FieldOutput begin_reply(kv::Revision revision, const Fields& fields, std::string& text) const;
  std::string_view json_end() const { return opening_.shape == Shape::kOneReply ? "}" : "}}\n"; }

  kv::KeptCaller caller_;
  std::list<Held> held_;  // requests that wait while is_paused_
  Timers::Timer next_step_{opening_.calls.timers()};
  Timers::Timer deadline_{opening_.calls.timers()};
  bool has_started_ = false;
  bool is_paused_ = true;
  bool is_taken_again_ = false;
  bool has_request_ = false;
  bool has_last_request_ = false;
  std::optional<RequestId> stream_;
};

template <class Kind, auto... kArguments>
std::shared_ptr<Conversation> open_conversation(const Opening& opening) {
  return std::make_shared<Kind>(opening, kArguments...);
}

// Each in the file of this name.
std::span<const Method> auth_methods();
std::span<const Method> watch_methods();
std::span<const Method> lease_methods();
std::span<const Method> election_methods();
std::span<const Method> cluster_methods();
std::span<const Method> maintenance_methods();
std::span<const Method> saved_snapshot_methods();

}  // namespace vesper::net::etcd
