// Says which piece of the user's code runs, for the report of a case that ends the process.
#pragma once

#include <string>
#include <utility>

namespace vesper::property {

// Put one on the stack around each call of that code. It is in `slot` while it lives.
class Running {
 public:
  // Of a client, or without a last call, of a condition.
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
