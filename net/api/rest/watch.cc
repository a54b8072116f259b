#include "net/api/rest/watch.h"

#include <fmt/format.h>

#include "core/service/answers.h"
#include "net/api/call_options.h"
#include "net/api/rest/event_text.h"
#include "net/api/rest/key_replies.h"

namespace vesper::net::api {

namespace {

constexpr std::string_view kWatchRoute = "GET /watch";

// The status of the reply must be known before the first event. So a linearizable read first checks
// the caller and brings the member up to date. The reply then begins when the watcher has shown
// that its history exists, by events or by its progress.
class EventStream final : public ServerStream, public std::enable_shared_from_this<EventStream> {
 public:
  EventStream(const KeyContext& context, HttpRequest request, KeyWatch watch)
      : context_(context),
        request_(std::make_unique<HttpRequest>(std::move(request))),
        watch_(std::move(watch)) {}
  ~EventStream() override { context_.backend.cancel(call_); }

  void on_request(std::string_view /*message*/) override {}
  void on_requests_end() override {}
  HttpReply head() const override {
    return with_private_headers({.content_type = "text/event-stream; charset=utf-8"});
  }
  HttpReply error_as_reply() const override {
    return failure_reply({error()}, context_.backend.cause_of(*error()));
  }
  // A comment. It begins a new line, but has no empty line that would complete half an event.
  std::string error_as_message() const override {
    return fmt::format("\n: the watch ends: {}\n", error()->message);
  }

 private:
  // The service may keep it for longer than the stream lives, but does not call it then.
  struct Output final : ObservedResponder {
    Output(const CallOrigin& origin, EventStream& of) : ObservedResponder(origin), stream(of) {}
    void write_reply(const service::Reply& reply) override { stream.on_reply(reply); }
    void write_end(const service::Ending& ending) override {
      stream.finish(ending.error.value_or(service::server_stopped()));
    }
    std::size_t unsent() const override { return stream.unsent(); }
    EventStream& stream;
  };

  // Reports the end of the first read.
  struct ReadOutput final : ObservedResponder {
    ReadOutput(const CallOrigin& origin, std::weak_ptr<EventStream> of)
        : ObservedResponder(origin), stream(std::move(of)) {}
    void write_reply(const service::Reply& reply) override { revision = reply.revision; }
    void write_end(const service::Ending& ending) override {
      const std::shared_ptr<EventStream> alive = stream.lock();
      if (alive) ending.error ? alive->finish(ending.error) : alive->on_read(revision);
    }
    std::weak_ptr<EventStream> stream;
    kv::Revision revision = 0;
  };

  void on_begin() override {
    const service::Execute count({kv::Range{.keys = watch_.keys.range(), .count_only = true}});
    call_ = context_.open(
        *request_, count, options_of(*request_),
        std::make_unique<ReadOutput>(context_.origin_of(*request_, kWatchRoute), weak_from_this()));
  }
  void on_written() override { context_.backend.on_written(call_); }
  void on_finish() override { context_.backend.cancel(call_); }

  void on_read(kv::Revision revision) {
    if (watch_.after > revision) return finish(service::error_of(kv::Failure::kFutureRevision));
    const std::unique_ptr<HttpRequest> request = std::move(request_);
    call_ =
        context_.open(*request, service::OpenWatchStream(),
                      options_of(request->credentials, std::nullopt, /*needs_leader=*/true),
                      std::make_unique<Output>(context_.origin_of(*request, kWatchRoute), *this));
    Backend& backend = context_.backend;
    backend.on_message(call_, service::CreateWatch{.key = watch_.keys.key,
                                                   .end = watch_.keys.end,
                                                   .from = watch_.after ? *watch_.after + 1 : 0,
                                                   .wants_notices = true});
    if (watch_.after) backend.on_message(call_, service::RequestProgress());
  }

  void on_reply(const service::Reply& reply) {
    if (const auto* const message = std::get_if<service::WatchEvents>(&reply.body)) {
      context_.vitals.watch_events += message->events.size();
      watch_.after = message->events.back().revision();
      return message->unread ? send(long_events(*message), message->memory)
                             : send(short_events(*message));
    }
    if (std::holds_alternative<service::WatchProgress>(reply.body)) return reach(reply.revision);
    if (std::holds_alternative<service::WatchCreated>(reply.body)) {
      if (!watch_.after) reach(reply.revision);
      return;
    }
    const auto* const ended = std::get_if<service::WatchEnded>(&reply.body);
    // The read has shown that the caller may watch. A retry tells if that has changed since.
    if (ended == nullptr) return finish(service::too_many_requests());
    finish(
        service::error_of(ended->compacted != 0 ? kv::Failure::kCompacted : kv::Failure::kDenied));
  }

  // An id without data is no event, but moves the point at which the client resumes. Either line
  // shows the client and its proxies that the connection is alive.
  void reach(kv::Revision revision) {
    if (revision <= watch_.after) return send(":\n\n");
    watch_.after = revision;
    send(fmt::format("id: {}\n\n", revision));
  }

  const KeyContext& context_;
  std::unique_ptr<HttpRequest> request_;  // until the watcher is opened
  KeyWatch watch_;                        // `after` is the last id that was sent
  service::CallId call_;
};

}  // namespace

std::optional<HttpReply> serve_watch(const KeyContext& context, HttpServer& server,
                                     HttpTicket ticket, HttpRequest request) {
  Result<KeyWatch> watch = KeyWatch::parse(request);
  if (!watch.ok()) return bad_request_reply(watch.error());
  server.begin_stream(
      ticket, std::make_shared<EventStream>(context, std::move(request), std::move(watch.value())));
  return std::nullopt;
}

}  // namespace vesper::net::api
