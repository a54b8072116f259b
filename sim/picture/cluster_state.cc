#include "sim/picture/cluster_state.h"

#include <fmt/format.h>

#include "core/base/text.h"
#include "sim/check/liveness/reach.h"
#include "sim/picture/client_words.h"

namespace vesper::sim {

namespace {

constexpr std::size_t kKeysPrinted = 1000;
constexpr std::size_t kValueBytesPrinted = 60;
// After a restore, an index has 13 digits.
constexpr const char* kNodeRow = "{:<6}{:<15}{:>6}{:>6} {:>7} {:>8} {:>7}\n";

std::string row_of_node(const World& world, NodeId node) {
  if (!world.is_up(node) || world.has_stopped(node))
    return fmt::format("{:<6}{}\n", name_of(node), world.is_up(node) ? "stopped" : "down");
  const node::NodeView& view = world.view(node);
  return fmt::format(kNodeRow, name_of(node),
                     world.is_paused(node) ? "paused" : node::role_name(view.role),
                     view.term.value(), view.vote ? name_of(*view.vote) : "-", view.commit.value(),
                     view.applied.value(), view.last.value());
}

std::string describe_store(const kv::Store& store, NodeId node) {
  std::string text = fmt::format("keys: {} at revision {}, on {}\n", store.size(),
                                 store.keys().revision(), name_of(node));
  for (const kv::Record& record : first_records(store, kKeysPrinted))
    text += fmt::format("  {} = {}\n", quote(record.key()), describe_record(record));
  if (store.size() > kKeysPrinted)
    text += fmt::format("  and {} more\n", store.size() - kKeysPrinted);
  text += fmt::format("leases: {}\n", store.lease_count());
  for (const kv::Record& record : store.all_leases()) {
    const kv::Lease lease = kv::lease_in(record);
    text += fmt::format("  {}, granted for {} s\n", name_of_lease(lease.id), lease.seconds);
  }
  return text;
}

}  // namespace

const node::Node* node_with_newest_store(std::span<const node::Node* const> nodes) {
  const node::Node* newest = nullptr;
  for (const node::Node* const each : nodes) {
    if (each->stopped() || each->machine() == nullptr) continue;
    if (newest == nullptr || each->view().applied > newest->view().applied) newest = each;
  }
  return newest;
}

std::vector<kv::Record> first_records(const kv::Store& store, std::size_t most) {
  const kv::Table& keys = store.keys();
  std::vector<kv::Record> records;
  for (auto place = keys.resume({}); place.get() != nullptr && records.size() < most;
       place.advance()) {
    if (const kv::Record* const record = keys.get(*place.get(), keys.revision()))
      records.push_back(*record);
  }
  return records;
}

std::string describe_record(const kv::Record& record) {
  const kv::KeyValue fields = record.fields();
  const bool is_plain = fields.form != kv::Form::kText && fields.value.size() <= kValueBytesPrinted;
  return fmt::format(
      "{} (revision {}, version {}{})",
      is_plain ? escape_unprintable(fields.value) : quote(fields.value, kValueBytesPrinted),
      fields.revision, fields.version, fields.lease == 0 ? "" : ", " + name_of_lease(fields.lease));
}

std::string describe_state(const World& world) {
  std::string text =
      fmt::format(kNodeRow, "node", "role", "term", "vote", "commit", "applied", "last");
  std::vector<const node::Node*> running;
  for (const NodeId node : all_machines(world.config())) {
    if (!world.has_begun(node)) continue;
    text += row_of_node(world, node);
    if (world.is_up(node) && !world.has_stopped(node)) running.push_back(&world.node(node));
  }
  const node::Node* const newest = node_with_newest_store(running);
  if (newest == nullptr) return text + "keys: unknown, because no running node has a store\n";
  return text + describe_store(newest->machine()->store(), newest->config().id);
}

}  // namespace vesper::sim
