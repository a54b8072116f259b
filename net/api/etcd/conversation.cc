#include "net/api/etcd/conversation.h"

#include "core/store/rights.h"
#include "net/runtime.h"

namespace vesper::net::etcd {

// So much of a list is written in one go.
constexpr std::size_t kListBytesAtOnce = 32 * 1024;
// What a request counts while it is held, in addition to its bytes.
constexpr std::size_t kHeldBytes = 256;
constexpr std::chrono::milliseconds kStartPause{20};

// --- Requests ---

Conversation::~Conversation() {
  if (stream_) tell(node::CloseStream{*stream_});
}

void Conversation::on_begin() {
  if (opening_.shape != Shape::kOneReply) set_long_lived();
  if (opening_.timeout) deadline_.set(*opening_.timeout, [this] { finish(deadline_exceeded()); });
  start();
}

// A starting node has not lost its leader, and a watcher there would take its replayed log as news.
void Conversation::start() {
  const bool waits = opening_.needs_leader || opening_.shape == Shape::kManyBothWays;
  if (waits && opening_.calls.is_starting()) return after(kStartPause, [this] { start(); });
  if (opening_.needs_leader) {
    if (!runtime().view().leader) return finish(no_leader());
    follow_leader();
  }
  has_started_ = true;
  is_paused_ = false;
  if (has_request_) admit();
  if (!is_paused_) take_held();
}

void Conversation::after(std::chrono::milliseconds pause, std::function<void()> then) {
  next_step_.set(pause, [this, next = std::move(then)] {
    if (!is_finished()) next();
  });
}

std::optional<kv::Failure> Conversation::refusal_of(const kv::Operation& operation) {
  if (!gate().users().is_enabled()) return std::nullopt;
  if (!gate().keep_alive(opening_.credentials.authorization)) return kv::Failure::kOldPassword;
  return kv::refusal_of(operation, caller(), *runtime().store());
}

void Conversation::on_request(std::string_view message) {
  if (is_finished()) return;
  const bool is_first = !std::exchange(has_request_, true);
  if (!is_first && opening_.shape != Shape::kManyBothWays) return finish(not_one_message());
  if (is_first && has_started_) admit();
  if (!is_paused_) return take_now(message);
  if (auto held = hold_request(message)) held_.push_back(std::move(*held));
}

void Conversation::admit() {
  if (auto known = gate().admit_now(opening_.credentials, opening_.need)) {
    caller_ = std::move(*known);
    return;
  }
  const auto counted = charge(1, 0);
  if (!counted) return finish(too_many_requests());
  is_paused_ = true;
  gate().admit(opening_.credentials, opening_.need, auth::Patience::kLong,
               [this, weak = weak_from_this(), counted](auth::Or<kv::KeptCaller> result) {
                 const auto lasts = weak.lock();
                 if (!lasts) return;
                 auto* known = std::get_if<kv::KeptCaller>(&result);
                 known ? void(caller_ = std::move(*known))
                       : on_refused(std::get<GrpcError>(result));
                 take_held();
               });
}

std::optional<Conversation::Held> Conversation::hold_request(std::string_view protobuf) {
  if (auto counted = charge(0, kHeldBytes + protobuf.size()))
    return Held{std::string(protobuf), std::move(counted)};
  finish(too_many_requests());
  return std::nullopt;
}

void Conversation::take_held() {
  for (is_paused_ = false; !is_paused_ && !held_.empty();) {
    const Held next = std::move(held_.front());
    held_.pop_front();
    take_now(next.protobuf);
    is_taken_again_ = false;
  }
  if (!is_paused_ && has_last_request_) on_last_request();
}

void Conversation::take_again_when_current(std::string_view protobuf) {
  auto held = hold_request(protobuf);
  if (!held) return;
  held_.push_front(std::move(*held));
  is_paused_ = true;
  ask_any(node::Call{opening_.calls.encoded({kv::Transaction()})}, [this](const auto& answer) {
    if (!is_read(answer)) return fail(answer);
    // Not now: other answers of this turn belong to the time before the held requests.
    after({}, [this] {
      is_taken_again_ = true;
      take_held();
    });
  });
}

void Conversation::take_now(std::string_view protobuf) {
  if (is_finished()) return;
  try {
    take(protobuf);
  } catch (const protozero::exception& error) {
    finish(not_protobuf(error));
  }
}

void Conversation::on_requests_end() {
  has_last_request_ = true;
  if (!is_paused_) on_last_request();
}

void Conversation::on_last_request() {
  if (!has_request_) finish(not_one_message());
}

// --- The node ---

kv::Revision Conversation::revision() const {
  return runtime().store() == nullptr ? 0 : runtime().store()->keys().revision();
}

RequestId Conversation::ask_any(const node::Request& request, Calls::Then then,
                                Calls::Then if_over) {
  if (const auto* call = std::get_if<node::Call>(&request)) {
    const auto counted = charge(1, call->operation.size());
    if (!counted) {
      finish(too_many_requests());
      return {};
    }
    then = [counted, next = std::move(then)](const node::Answer& answer) { next(answer); };
  }
  return opening_.calls.ask_for(*this, request, std::move(then), std::move(if_over));
}

Calls::Then Conversation::begin_write(Calls::Then then) {
  const Effect before = effect();
  set_effect(Effect::kPossible);
  return [this, before, next = std::move(then)](const node::Answer& answer) {
    if (effect_of(answer) == Effect::kNone) set_effect(before);
    next(answer);
  };
}

void Conversation::fail(const node::Answer& answer) {
  finish(why_not(answer, runtime().view().leader.has_value()));
}

void Conversation::call(const kv::Operation& operation, std::function<void(const Outcome&)> then,
                        Calls::Then if_over) {
  const auto go_on = [this, then = std::move(then)](const node::Answer& answer) {
    const auto* done = std::get_if<node::Called>(&answer);
    done != nullptr ? then(done->outcome) : fail(answer);
  };
  const bool writes = kv::access_of(operation) == kv::Access::kWrite;
  ask_any(node::Call{opening_.calls.encoded(operation), caller()},
          writes ? begin_write(go_on) : go_on, std::move(if_over));
}

void Conversation::when_current(std::function<void()> then) {
  const auto go_on = [this, then = std::move(then)](const node::Answer& answer) {
    if (!is_read(answer)) return fail(answer);
    const auto refusal = gate().refusal(caller(), opening_.need);
    refusal ? finish(error_of(*refusal)) : then();
  };
  ask_any(node::Call{opening_.calls.encoded({kv::Transaction()})}, go_on);
}

auth::Then<std::string> Conversation::from_gate(std::size_t bytes,
                                                std::function<void(const std::string&)> then) {
  const auto counted = charge(1, bytes);
  if (!counted) finish(too_many_requests());
  return [this, weak = weak_from_this(), counted, then](auth::Or<std::string> result) {
    const auto lasts = weak.lock();
    if (!lasts || is_finished()) return;
    const auto* text = std::get_if<std::string>(&result);
    text != nullptr ? then(*text) : finish(std::get<GrpcError>(result));
  };
}

void Conversation::tell(const node::Request& request) {
  Runtime& node = opening_.calls.runtime();
  node.ask(node.new_request(), request);
}

RequestId Conversation::stream() {
  if (!stream_) stream_ = ask<node::Watching>(node::OpenStream{opening_.needs_leader}, [](auto) {});
  return *stream_;
}

// --- Replies ---

// Writes each element twice: once to measure it.
class Conversation::LongList final : public LongReply {
 public:
  LongList(bool is_json, std::string start, List list, std::size_t first, std::string end)
      : is_json_(is_json),
        start_(std::move(start)),
        end_(std::move(end)),
        list_(std::move(list)),
        measured_(first),
        written_(first),
        left_(start_.size() + end_.size()) {}

  bool measure() override {
    std::string text(measured_ == 0 ? "[" : "");  // the first has no comma
    left_ -= text.size();
    while (measured_ < list_.size && text.size() < kListBytesAtOnce)
      list_.element(measured_++, {is_json_, text});
    left_ += text.size();
    return measured_ == list_.size;
  }
  std::size_t left() const override { return left_; }
  void write(std::size_t bytes, std::string& out) override {
    std::string text = std::exchange(start_, {});
    while (written_ < list_.size && text.size() < bytes)
      list_.element(written_++, {is_json_, text});
    if (written_ == list_.size) text += end_;
    left_ -= text.size();
    out += text;
  }
  std::size_t memory() const override {
    return start_.size() + list_.size * sizeof(kv::Event) + list_.memory / 32;
  }

 private:
  const bool is_json_;
  std::string start_;
  const std::string end_;
  const List list_;
  std::size_t measured_;
  std::size_t written_;
  std::size_t left_;
};

FieldOutput Conversation::begin_reply(kv::Revision revision, const Fields& fields,
                                      std::string& text) const {
  text.reserve(256);
  const FieldOutput to{opening_.encoding == Encoding::kJson, text};
  to.json(opening_.shape == Shape::kOneReply ? "{" : R"({"result":{)");
  to.header(opening_.calls.responder(), revision);
  if (fields) fields(to);
  return to;
}

void Conversation::reply(kv::Revision revision, const Fields& fields) {
  std::string text;
  begin_reply(revision, fields, text).json(json_end());
  send(text);
  if (opening_.shape == Shape::kOneReply) finish();
}

void Conversation::reply(kv::Revision revision, const Fields& fields, List list) {
  if (list.size == 0) return reply(revision, fields);
  std::string text;
  const FieldOutput to = begin_reply(revision, fields, text);
  to.begin_list(list.field);
  std::size_t written = 0;
  const std::size_t most = list.memory > kListBytesAtOnce ? 0 : list.size;
  while (written < most && text.size() < kListBytesAtOnce) list.element(written++, to);
  const std::string end = to.is_json ? ']' + std::string(json_end()) : "";
  if (written == list.size) {
    send(text += end);
  } else {
    send(std::make_unique<LongList>(to.is_json, std::move(text), std::move(list), written, end));
  }
  if (opening_.shape == Shape::kOneReply) finish();
}

// As in etcd, the error of a stream is an object, unless the request is not valid JSON. The fields
// `message` and `code` are there in both forms.
HttpReply Conversation::error_as_reply() const {
  HttpReply refusal = json_error(*error());
  const bool is_malformed = !has_request_ && error()->code == GrpcCode::kInvalidArgument;
  if (opening_.shape == Shape::kOneReply || is_malformed) return refusal;
  std::string text;
  append_json_string(error()->message, text);
  refusal.body = fmt::format(R"({{"message":{},"code":{},{})", text,
                             static_cast<int>(error()->code), error_as_message().substr(1));
  return refusal;
}

std::string Conversation::error_as_message() const {
  const int status = json_error(*error()).status;
  std::string text =
      fmt::format(R"({{"error":{{"grpc_code":{},"http_code":{},"http_status":"{}","message":)",
                  static_cast<int>(error()->code), status, reason_of(status));
  append_json_string(error()->message, text);
  return text + "}}\n";
}

}  // namespace vesper::net::etcd
