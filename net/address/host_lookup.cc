#include "net/address/host_lookup.h"

#include <netdb.h>

#include <array>
#include <atomic>
#include <cstring>
#include <system_error>
#include <thread>

#include "core/base/check.h"

namespace vesper::net {

namespace {

Result<std::vector<HostAddress>> ask_resolver(const std::string& host, std::uint16_t port,
                                              int flags) {
  addrinfo hints{};
  // Nodes at localhost listen only on its IPv4 address, which every client can reach. Another
  // program may listen on the other one.
  hints.ai_family = host == "localhost" ? AF_INET : AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV | flags;
  addrinfo* first = nullptr;
  const int error = ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &first);
  if (error != 0) return Error{ErrorCode::kUnavailable, ::gai_strerror(error)};
  std::vector<HostAddress> found;
  for (const addrinfo* at = first; at != nullptr; at = at->ai_next) {
    HostAddress& one = found.emplace_back();
    one.size = at->ai_addrlen;
    std::memcpy(&one.storage, at->ai_addr, at->ai_addrlen);
  }
  ::freeaddrinfo(first);
  return found;
}

}  // namespace

std::string HostAddress::host() const {
  std::array<char, NI_MAXHOST> text{};
  ::getnameinfo(get(), size, text.data(), NI_MAXHOST, nullptr, 0, NI_NUMERICHOST);
  return text.data();
}

bool HostAddress::is_loopback() const {
  const std::string text = host();
  return text == "::1" || text.starts_with("127.") || text.starts_with("::ffff:127.");
}

Result<std::vector<HostAddress>> resolve_host(const std::string& host, std::uint16_t port) {
  return ask_resolver(host, port, 0);
}

bool is_numeric_host(const std::string& host) {
  return ask_resolver(host, 0, AI_NUMERICHOST).ok();
}

struct HostLookup::Job {
  std::vector<HostAddress> found;
  std::string problem;
  std::atomic<bool> is_over{false};  // no writes after this is true

  void finish(const Result<std::vector<HostAddress>>& result) {
    if (result.ok()) {
      found = result.value();
    } else {
      problem = result.error().message;
    }
    is_over.store(true);
  }
};

void HostLookup::begin(const std::string& host, std::uint16_t port) {
  if (job_ != nullptr && !job_->is_over.load()) return;
  job_ = std::make_shared<Job>();
  if (is_numeric_host(host)) return job_->finish(resolve_host(host, port));
  try {
    std::thread([job = job_, host, port] { job->finish(resolve_host(host, port)); }).detach();
  } catch (const std::system_error& error) {
    job_->finish(Error{ErrorCode::kIo, error.what()});  // the next lookup may get a thread
  }
}

bool HostLookup::is_over() const {
  return job_ != nullptr && job_->is_over.load();
}

const std::vector<HostAddress>& HostLookup::found() const {
  VESPER_CHECK(is_over());
  return job_->found;
}

const std::string& HostLookup::problem() const {
  VESPER_CHECK(is_over());
  return job_->problem;
}

}  // namespace vesper::net
