#include "sim/property/parts.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/base/text.h"

namespace vesper::property {

namespace {

// If each operation has keys of its own, the operations beyond this many parts share the last one.
constexpr std::size_t kPartsMax = 16;
constexpr std::size_t kPatternsMax = 64;
constexpr std::size_t kKeysNamed = 3;

// Cuts each segment between slashes at its first digit, as in "jobs/*/state".
std::string without_numbers(std::string_view key) {
  std::vector<std::string> segments = split_exactly(key, '/');
  for (std::string& segment : segments) {
    const std::size_t digit = segment.find_first_of("0123456789");
    if (digit != std::string::npos) segment.replace(digit, std::string::npos, "*");
  }
  return fmt::to_string(fmt::join(segments, "/"));
}

// The prefix that all keys of the range have.
std::string prefix_of(const Keys& range) {
  std::string last = range.end;
  if (last.back() == '\0') return {};  // the range has no upper end
  --last.back();
  const auto differing = std::ranges::mismatch(last, range.key).in1;
  return {last.begin(), differing};
}

}  // namespace

void Footprint::add(const History::Call& call) {
  for (const Keys& keys : call.keys) {
    if (patterns_.size() >= kPatternsMax) return;
    const bool is_range = !keys.end.empty();
    patterns_.insert({without_numbers(is_range ? prefix_of(keys) : keys.key), is_range});
  }
}

void Footprint::add(const Footprint& other) {
  patterns_.insert(other.patterns_.begin(), other.patterns_.end());
}

bool Footprint::overlaps(const Footprint& other) const {
  const auto covers = [](const Pattern& wide, const Pattern& narrow) {
    return wide.is_prefix ? narrow.text.starts_with(wide.text) : narrow.text == wide.text;
  };
  return std::ranges::any_of(patterns_, [&](const Pattern& own) {
    return std::ranges::any_of(other.patterns_, [&](const Pattern& each) {
      return covers(own, each) || covers(each, own);
    });
  });
}

std::string Footprint::text() const {
  std::vector<std::string> names;
  for (const Pattern& each : patterns_) {
    const std::string name = quote(each.text + (each.is_prefix ? "*" : ""));
    if (std::ranges::count(names, name) != 0) continue;
    if (names.size() == kKeysNamed) return fmt::format("{} and others", fmt::join(names, ", "));
    names.push_back(name);
  }
  return fmt::to_string(fmt::join(names, ", "));
}

bool has_same_origin(const History::Call& call, const History::Visit& visit) {
  if (visit.is_background) return call.client == kClientsMax + 1 + visit.client;
  return call.client == visit.client && call.operation == visit.operation;
}

std::optional<int> value_of(const History::Visit& visit, const PlanShape& shape) {
  if (visit.is_background) return std::nullopt;
  std::vector<Operation<int>> own = shape.plan.operations;
  std::erase_if(own, [&](const Operation<int>& each) { return each.client != visit.client; });
  std::ranges::stable_sort(own, {}, &Operation<int>::at);
  if (visit.operation < 0 || visit.operation >= std::ssize(own)) return std::nullopt;
  return own[static_cast<std::size_t>(visit.operation)].what;
}

void Parts::survey(const PlanShape& shape, const History& history) {
  std::set<std::tuple<bool, int, int>> origins;
  for (const History::Visit& visit : history.visits) {
    const int operation = visit.is_background ? 0 : visit.operation;
    if (!origins.emplace(visit.is_background, visit.client, operation).second) continue;
    Part seen;
    for (const History::Call& call : history.calls) {
      if (has_same_origin(call, visit)) seen.keys.add(call);
    }
    if (visit.is_background) seen.background_programs = {visit.client};
    if (const std::optional<int> value = value_of(visit, shape)) seen.values = {*value};
    if (!seen.keys.is_empty()) add(std::move(seen));
  }
}

void Parts::add(Part seen) {
  const auto is_linked = [&](const Part& part) {
    const auto shares = [&](int program) { return part.background_programs.contains(program); };
    return part.keys.overlaps(seen.keys) || std::ranges::any_of(seen.background_programs, shares);
  };
  auto first = std::ranges::find_if(parts_, is_linked);
  if (first == parts_.end() && parts_.size() < kPartsMax) return parts_.push_back(std::move(seen));
  if (first == parts_.end()) --first;
  const auto absorb = [&](const Part& other) {
    first->keys.add(other.keys);
    first->values.insert(first->values.end(), other.values.begin(), other.values.end());
    first->background_programs.insert(other.background_programs.begin(),
                                      other.background_programs.end());
  };
  for (auto other = first + 1; other != parts_.end();) {
    if (is_linked(*other)) {
      absorb(*other);
      other = parts_.erase(other);
    } else {
      ++other;
    }
  }
  absorb(seen);
}

void Parts::share_keyless(int count) {
  for (Part& part : parts_)
    part.is_lone = part.values.empty() && part.background_programs.size() == 1;
  std::vector<int> keyless;
  for (int value = 0; value < count; ++value) {
    const auto has_it = [&](const Part& part) {
      return std::ranges::count(part.values, value) > 0;
    };
    if (std::ranges::none_of(parts_, has_it)) keyless.push_back(value);
  }
  std::size_t next = 0;
  for (Part& part : parts_) {
    for (auto left = std::min(keyless.size(), (part.values.size() + 3) / 4); left > 0; --left)
      part.values.push_back(keyless[next++ % keyless.size()]);
  }
}

bool Parts::is_foreign(const History::Visit& visit, const PlanShape& shape,
                       std::size_t part) const {
  if (parts_.size() < 2) return false;
  if (visit.is_background) {
    const auto owner = std::ranges::find_if(
        parts_, [&](const Part& each) { return each.background_programs.contains(visit.client); });
    return owner != parts_.end() && &*owner != &parts_[part];
  }
  const std::optional<int> value = value_of(visit, shape);
  return value && std::ranges::count(parts_[part].values, *value) == 0;
}

}  // namespace vesper::property
