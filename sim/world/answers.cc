#include "sim/world/answers.h"

namespace vesper::sim {

namespace {

struct Number {
  std::uint64_t operator()(const node::Got& got) const { return got.value ? 0 : 1; }
  std::uint64_t operator()(const node::SnapshotRead& read) const { return read.block ? 0 : 1; }
  std::uint64_t operator()(const node::Elsewhere&) const { return 2; }
  std::uint64_t operator()(const node::Rejected&) const { return 3; }
  std::uint64_t operator()(const node::Unknown&) const { return 4; }
  std::uint64_t operator()(const node::Overloaded&) const { return 5; }
  std::uint64_t operator()(const node::PutRefused&) const { return 6; }
  std::uint64_t operator()(const node::Impossible&) const { return 7; }
  std::uint64_t operator()(const node::DiskFull&) const { return 8; }
  std::uint64_t operator()(const node::Failed&) const { return 9; }
  template <class Done>
  std::uint64_t operator()(const Done& /*done*/) const {
    return 0;
  }
};

}  // namespace

std::uint64_t number_of(const node::Answer& answer) {
  return std::visit(Number{}, answer);
}

bool is_done(const node::Answer& answer) {
  return number_of(answer) <= 1;
}

bool may_take_effect(const node::Answer& answer) {
  const auto* refused = std::get_if<node::PutRefused>(&answer);
  return std::holds_alternative<node::Unknown>(answer) ||
         (refused != nullptr && kv::may_have_taken_effect(refused->verdict));
}

const SharedBytes* value_of(const node::Answer& answer) {
  const auto* got = std::get_if<node::Got>(&answer);
  return got != nullptr && got->value ? &*got->value : nullptr;
}

std::optional<NodeId> leader_in(const node::Answer& answer) {
  const auto* elsewhere = std::get_if<node::Elsewhere>(&answer);
  return elsewhere == nullptr ? std::nullopt : std::optional(elsewhere->leader);
}

}  // namespace vesper::sim
