#include "sim/run/step_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

#include "sim/scenario/text.h"

namespace vesper::sim {

namespace {

using Clauses = std::vector<std::string>;

std::string words_of(const DelaySpec& delay) {
  if (delay.distribution == Distribution::kExponential)
    return format_duration(delay.mean.value()) + " on average";
  return format_duration(delay.min.value()) + (delay.distribution == Distribution::kUniform
                                                   ? " to " + format_duration(delay.max.value())
                                                   : "");
}

Clauses clauses_of(const actions::Disk& disk) {
  Clauses all{"a sync takes " + words_of(disk.sync)};
  if (disk.spikes) all.push_back("the share of spikes is " + format_parts(disk.spikes->value()));
  if (disk.spike) all.push_back("a spike takes " + words_of(*disk.spike));
  return all;
}

Clauses clauses_of(const actions::LinkChanges& link) {
  Clauses all;
  if (link.delay) all.push_back("a message takes " + words_of(*link.delay));
  if (link.drop) all.push_back("the share of lost messages is " + format_parts(link.drop->value()));
  if (link.duplicate)
    all.push_back("the share of duplicates is " + format_parts(link.duplicate->value()));
  if (link.bandwidth && link.bandwidth->value().is_limited())
    all.push_back("the bandwidth is " + format_bandwidth(link.bandwidth->value()));
  return all;
}

Clauses clauses_of(const actions::Slow& slow) {
  if (slow.delay.value() == Duration()) return {"a reaction has no extra delay"};
  return {"a reaction is up to " + format_duration(slow.delay.value()) + " late"};
}

}  // namespace

std::string describe_settings(const Action& action) {
  Clauses all;
  if (const auto* disk = std::get_if<actions::Disk>(&action)) all = clauses_of(*disk);
  if (const auto* link = std::get_if<actions::Link>(&action)) all = clauses_of(*link);
  if (const auto* network = std::get_if<actions::Network>(&action)) all = clauses_of(*network);
  if (const auto* slow = std::get_if<actions::Slow>(&action)) all = clauses_of(*slow);
  return fmt::to_string(fmt::join(all, ", and "));
}

}  // namespace vesper::sim
