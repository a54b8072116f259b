#include "net/tls/node_tls.h"

namespace vesper::net {

namespace {

constexpr std::chrono::seconds kLookInterval{1};
// After this time, the volume of the files is taken to hang.
constexpr std::chrono::seconds kLookPatience{1};

constexpr int kRefusalLinesAtOnce = 10;
constexpr std::chrono::seconds kRefusalLinePause{5};

}  // namespace

Status NodeTls::load() {
  VESPER_TRY(reloader_.load());
  loaded_ = reloader_.loaded();
  return {};
}

void NodeTls::attach(EventLoop& loop) {
  loop_ = &loop;
  loop.add(*this);
  thread_.emplace(1U);
}

// --- Looks at the files ---

LoopTime NodeTls::next_deadline() const {
  if (looks_done_ == looks_begun_) return wants_look_ ? began_at_ : began_at_ + kLookInterval;
  return is_overdue_ ? kNever : began_at_ + kLookPatience;
}

void NodeTls::end_round() {
  const bool is_due = loop_->now() >= next_deadline();
  if (is_due && looks_done_ == looks_begun_) {
    ++looks_begun_;
    began_at_ = loop_->read_clock();
    wants_look_ = false;
    thread_->post([this] { look(); });
  } else if (is_due) {
    is_overdue_ = true;
    logger_.line(
        LogLevel::kWarning,
        std::string("its TLS files are slow to read; check their volume. New connections ") +
            (has_crl_ ? "wait for the CRL" : "use the old certificates"));
  }
  for (; !waiting_.empty(); waiting_.pop_front()) {
    const auto first = waiting_.front().lock();
    if (!first) continue;
    if (must_wait(*first)) break;
    first->is_released = true;
    first->resume();
  }
}

// On the other thread.
void NodeTls::look() {
  reloader_.refresh();
  const std::lock_guard lock(loop_mutex_);
  if (loop_ != nullptr) loop_->post([this] { on_looked(); });
}

void NodeTls::on_looked() {
  loaded_ = reloader_.loaded();
  ++looks_done_;
  is_overdue_ = false;
}

void NodeTls::on_stop() {
  const std::lock_guard lock(loop_mutex_);
  loop_ = nullptr;
}

// --- Handshakes ---

bool NodeTls::must_wait(const Handshake& handshake) const {
  return looks_done_ < handshake.look && (has_crl_ || !is_overdue_);
}

SSL_CTX* NodeTls::context_for(const std::shared_ptr<Handshake>& handshake,
                              TlsSession::Resume resume) {
  if (handshake->look == 0) {
    *handshake = {looks_begun_ + 1, std::move(resume)};
    waiting_.push_back(handshake);
    wants_look_ = true;
  }
  return handshake->is_released ? loaded_.answering.get() : nullptr;
}

void NodeTls::report_refusal(const std::string& from, const std::string& problem) {
  RateLimit& limit =
      refusals_.try_emplace(problem, kRefusalLinesAtOnce, kRefusalLinePause).first->second;
  if (!limit.admit(std::chrono::steady_clock::now())) return;
  logger_.line(LogLevel::kWarning,
               "refuses TLS with " + from + ", which " + problem + limit.take_note(), "tls_refused",
               LogReaders::kOperator);
}

std::unique_ptr<TlsSession> NodeTls::answer(std::string from) {
  if (!thread_) {
    reloader_.refresh();
    loaded_ = reloader_.loaded();
  }
  auto session = std::make_unique<TlsSession>(*loaded_.answering);
  if (thread_) {
    session->set_gate([this, handshake = std::make_shared<Handshake>()](TlsSession::Resume resume) {
      return context_for(handshake, std::move(resume));
    });
  }
  session->on_refusal([this, from = std::move(from)](const std::string& problem) {
    report_refusal(from, problem);
  });
  return session;
}

std::unique_ptr<TlsSession> NodeTls::call(const std::string& host) {
  wants_look_ = true;
  return std::make_unique<TlsSession>(*context(), host, "http/1.1");
}

}  // namespace vesper::net
