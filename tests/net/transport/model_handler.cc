#include "tests/net/transport/model_handler.h"

namespace vesper::transport_test {

namespace {

// Like the store's replies, this one lends its values, and may write a few bytes too many.
class TextInPieces final : public net::LongReply {
 public:
  enum class Owner : std::uint8_t { kReply, kStore };
  TextInPieces(SharedBytes text, Owner owner, int steps)
      : text_(std::move(text)), owner_(owner), steps_(steps) {}
  bool measure() override { return --steps_ <= 0; }
  std::size_t left() const override { return text_.size(); }
  void write(std::size_t bytes, net::io::Output out) override {
    for (const std::size_t size : {bytes / 2, std::size_t{3}, bytes - bytes / 2, bytes % 2}) {
      const SharedBytes part = text_.slice(0, std::min(size, text_.size()));
      text_ = text_.slice(part.size(), text_.size() - part.size());
      out.takes_loan(part.size()) ? out.lend(part) : void(out.text() += part.text());
    }
  }
  std::size_t memory() const override { return owner_ == Owner::kReply ? text_.size() : 0; }

 private:
  SharedBytes text_;
  const Owner owner_;
  int steps_;
};

// Answers each message of an open body. The messages are numbered from 0.
class OpenBodyStream final : public net::ServerStream {
  void on_begin() override {}
  void on_request(std::string_view message) override {
    require(std::stoul(std::string(message.substr(message.find(':') + 1))) == next_++,
            "the messages of an open body arrive whole, once and in order");
    send(kOpenBodyReply);
  }
  void on_requests_end() override { finish(); }
  net::HttpReply error_as_reply() const override { return {}; }
  std::string error_as_message() const override { return "(error)"; }

  std::size_t next_ = 0;
};

net::Effect effect_if(bool is_possible) {
  return is_possible ? net::Effect::kPossible : net::Effect::kNone;
}

}  // namespace

// Serves a Watch call, which has any number of replies, or a Lock call, which waits and then has at
// most one reply.
class ModelHandler::Stream final : public net::ServerStream,
                                   public std::enable_shared_from_this<Stream> {
 public:
  Stream(ModelHandler& handler, Metadata metadata)
      : handler_(handler), metadata_(std::move(metadata)) {}

  void advance() { call_->method->writes || handler_.trial_.one_in(8) ? end() : reply(); }
  void end() {
    if (is_finished()) return;
    handler_.decide(*call_, metadata_.deadline);
    set_effect(effect_if(call_->takes_effect));
    if (!call_->error) reply();
    finish(call_->error);
  }

 private:
  void reply() {
    if (is_finished()) return;
    auto pieces = handler_.make_reply(*call_);
    pieces ? send(std::move(pieces)) : send(call_->replies.back());
  }
  void on_request(std::string_view message) override {
    call_ = &handler_.on_arrival(message, metadata_);
    set_effect(effect_if(call_->method->writes));
    set_long_lived();
    handler_.streams_.push_back(weak_from_this());
    if (handler_.trial_.one_in(8)) advance();
    if (metadata_.deadline == net::kNever) return;
    handler_.tasks_.emplace(metadata_.deadline, [weak = weak_from_this()] {
      if (const auto stream = weak.lock()) stream->end();
    });
  }
  void on_begin() override {}
  void on_requests_end() override {}
  net::HttpReply error_as_reply() const override { return {}; }
  std::string error_as_message() const override { return {}; }

  ModelHandler& handler_;
  const Metadata metadata_;
  Call* call_ = nullptr;
};

ModelHandler::Metadata ModelHandler::metadata_of(const net::GrpcCall& call) const {
  const auto left = call.time_left();
  return {call.credentials().authorization, call.needs_leader(),
          left ? trial_.clock + *left : net::kNever};
}

Call& ModelHandler::on_arrival(std::string_view request, const Metadata& metadata) {
  Call& call = trial_.calls.at(std::stoul(std::string(request.substr(0, request.find(' ')))));
  require(request == call.request && !std::exchange(call.has_arrived, true),
          "a request arrives whole and once");
  require(metadata.authorization == (call.token.empty() ? call.authorization : call.token) &&
              metadata.needs_leader == call.needs_leader &&
              (!call.timeout || metadata.deadline <= trial_.clock + *call.timeout),
          "a request's metadata reach the handler");
  require(metadata.deadline >= call.deadline, "no deadline is earlier than the client's");
  call.takes_effect = call.method->writes && !trial_.one_in(8);
  call.check_once();
  return call;
}

void ModelHandler::soon(LoopTime deadline, std::function<void()> task) {
  if (trial_.one_in(4)) return task();
  const Span delay = trial_.up_to(trial_.pick<Span>({2ms, 200ms}));
  tasks_.emplace(std::min<LoopTime>(deadline, trial_.clock + delay), std::move(task));
}

void ModelHandler::decide(Call& call, LoopTime deadline) {
  call.is_finished = true;
  if (trial_.clock >= deadline) {
    call.error = service::deadline_exceeded();
  } else if (call.method->writes != call.takes_effect ||
             (call.list_bytes == 0 && trial_.one_in(trial_.is_sick ? 2 : 6))) {
    call.error = trial_.pick<RpcError>(
        {service::timed_out(),
         service::no_leader(),
         service::too_many_requests(),
         {Code::kCancelled, "context canceled"},
         {Code::kUnauthenticated, "etcdserver: invalid auth token"},
         {Code::kInvalidArgument, "etcdserver: user name is empty"},
         {Code::kInvalidArgument, "etcdserver: revision of auth store is old"}});
  }
}

// Appends a random reply to call.replies. Returns a LongReply that writes the reply in pieces, or
// nullptr if the caller should send the reply in one piece.
std::unique_ptr<net::LongReply> ModelHandler::make_reply(Call& call) {
  using enum TextInPieces::Owner;
  if (call.list_bytes > 0) {
    if (list_.empty()) list_ = SharedBytes::copy_of(as_bytes(trial_.text(call.list_bytes)));
    call.replies.emplace_back(list_.text());
    call.has_long_reply = true;
    return std::make_unique<TextInPieces>(list_, kStore, 1);
  }
  const std::string& text = call.replies.emplace_back(trial_.text());
  call.has_long_reply = trial_.one_in(text.size() > 1000 ? 2 : 20);
  if (!call.has_long_reply) return nullptr;
  return std::make_unique<TextInPieces>(SharedBytes::copy_of(as_bytes(text)), kReply,
                                        trial_.pick({1, 3}));
}

std::optional<net::HttpReply> ModelHandler::handle(net::HttpTicket ticket,
                                                   net::HttpRequest request) {
  if (request.is_body_open) {
    server_->begin_stream(ticket, std::make_shared<OpenBodyStream>());
    return std::nullopt;
  }
  const LoopTime deadline = request.timeout ? trial_.clock + *request.timeout : net::kNever;
  Call& call =
      on_arrival(request.body, {request.credentials.authorization, request.needs_leader, deadline});
  require(server_->may_wait(ticket), "a request may wait for its reply");
  soon(deadline, [this, ticket, &call] {
    net::HttpReply reply{.long_body = make_reply(call)};
    const std::string& text = call.replies.back();
    if (!reply.long_body) reply.body = text;
    // Under TLS, each slow reader of a shared value keeps an encrypted part, even without threads.
    if (text.size() > 20 && !(call.list_bytes > 0 && trial_.has_tls) && trial_.one_in(3)) {
      const SharedBytes whole = call.list_bytes > 0 ? list_ : SharedBytes::copy_of(as_bytes(text));
      reply = {.body = text.substr(0, 5),
               .value = whole.slice(5, text.size() - 10),
               .rest = text.substr(text.size() - 5)};
    }
    server_->answer(ticket, reply);
  });
  return std::nullopt;
}

std::shared_ptr<net::ServerStream> ModelHandler::open_stream(const net::GrpcCall& call) {
  if (trial_.is_draining) ++begun_while_draining_;
  if (call.method() != kWatch.path && call.method() != kLock.path) return nullptr;
  return std::make_shared<Stream>(*this, metadata_of(call));
}

void ModelHandler::on_call(const std::shared_ptr<net::GrpcCall>& rpc) {
  const Metadata metadata = metadata_of(*rpc);
  Call& call = on_arrival(rpc->request(), metadata);
  rpc->set_effect(effect_if(call.method->writes));
  soon(metadata.deadline, [this, rpc, &call, deadline = metadata.deadline] {
    decide(call, deadline);
    rpc->set_effect(effect_if(call.takes_effect));
    if (call.error) return rpc->fail(*call.error);
    auto pieces = make_reply(call);
    pieces ? rpc->reply(std::move(pieces)) : rpc->reply(call.replies.back());
  });
}

void ModelHandler::advance_stream() {
  if (streams_.empty()) return;
  if (const auto stream = streams_[trial_.random.below(streams_.size())].lock()) stream->advance();
}

void ModelHandler::finish_streams() {
  for (const auto& weak : std::exchange(streams_, {})) {
    if (const auto stream = weak.lock()) stream->end();
  }
}

void ModelHandler::end_round() {
  while (next_deadline() <= trial_.clock) tasks_.extract(tasks_.begin()).mapped()();
}

}  // namespace vesper::transport_test
