// Tracks which piece of the user's code is running in a property test. If that code crashes the
// test process, the report can name it.
#pragma once

#include <string>
#include <utility>

namespace vesper::property {

// A scope guard: create one around each call into the user's code. `slot` points to the guard while
// the guard lives.
class Running {
 public:
  // For a client's program, `who` is the client's name, and `call` points to the text of its last
  // call. For a condition, `who` is the condition's name, and `call` is null.
  Running(const Running*& slot, const std::string& who, const std::string* call = nullptr)
      : name(who), last_call(call), slot_(slot), outer_(std::exchange(slot, this)) {}
  Running(const Running&) = delete;
  Running& operator=(const Running&) = delete;
  ~Running() { slot_ = outer_; }

  const std::string& name;
  const std::string* const last_call;

 private:
  const Running*& slot_;
  const Running* const outer_;
};

}  // namespace vesper::property
