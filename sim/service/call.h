// The types that describe a client's call (RPC) in the simulator. Each time that the client sends
// the call to a member, for the first time or as a retry, is an Attempt.
#pragma once

#include <forward_list>

#include "core/service/answers.h"
#include "core/service/replies.h"

namespace vesper::sim {

using service::is_any_of;

// An operation on the store and its caller. The struct owns the bytes that their views point to.
struct DrawnCall {
  std::forward_list<std::string> texts;  // `operation` has views into them
  kv::Operation operation;
  std::vector<std::byte> encoded;
  kv::Caller caller;
};
using SharedCall = std::shared_ptr<const DrawnCall>;

// Decodes a copy of the operation. Returns nullptr if it is invalid whatever the store contains, or
// exceeds the limits.
SharedCall copy_call(std::string_view operation, kv::Caller caller, RequestLimits most = {});

struct ClientCall {
  std::uint64_t id = 0;
  service::Request request;
  std::shared_ptr<const std::string> bytes;  // owns the bytes that an AskNode request points to
  SharedCall decoded;                        // set only for a valid Execute request

  template <class Wanted>
  const Wanted* as() const {
    return std::get_if<Wanted>(&request);
  }
  template <class Wanted>
  const Wanted* operation() const {
    return decoded ? std::get_if<Wanted>(&decoded->operation.what) : nullptr;
  }
  bool takes_messages() const {
    return is_any_of<service::OpenWatchStream, service::OpenKeepAliveStream>(request);
  }
  // Whether the call can have any number of replies.
  bool is_stream() const {
    const auto* leader = as<service::GetLeader>();
    if (const auto* serving = as<service::GetServing>()) return serving->watches;
    return takes_messages() || as<service::SaveSnapshot>() || (leader && leader->observes);
  }
};

struct Attempt {
  std::uint64_t id = 0;
  std::shared_ptr<const ClientCall> call;
  service::CallOptions options;
  NodeId member;
  bool is_relayed = false;  // another member has forwarded the call
};

// Tells observers what happens to a client or to one of its calls. A CallStep holds references, so
// it is valid only during the observer's callback.
struct CallStep {
  // At the client:
  struct Began {
    const ClientCall& call;
  };
  struct Finished {
    const std::optional<service::RpcError>& error;
  };
  struct Noted {
    std::string_view text;
    Duration lasts;
  };
  // At the member:
  struct Opened {
    const Attempt& attempt;
  };
  using What = std::variant<Began, Finished, Noted, Opened, const service::Message*,
                            const service::Reply*, const service::Ending*>;

  std::uint64_t call = 0;
  What what;
  std::string client;  // the client's name; set only for steps at the client
};

// `vesper-sim serve` notes when a program's test begins or fails, as steps of a pseudo-client with
// this name. A picture shows these steps in a lane of their own.
inline constexpr const char* kTestsName = "tests";
inline constexpr const char* kTestFails = "the test fails";

// The approximate size of the reply on the wire, for flow control and memory limits.
std::size_t size_of(const service::Reply& reply);

const char* describe(service::KeyRenewed::Verdict verdict);
// Human-readable descriptions.
std::string describe(const service::Request& request);
std::string describe(const Attempt& attempt);
std::string describe(const service::Message& message);
std::string describe(const service::Reply& reply);
std::string describe(const service::Ending& ending);

}  // namespace vesper::sim
