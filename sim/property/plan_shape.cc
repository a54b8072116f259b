#include "sim/property/plan_shape.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/base/text.h"

namespace vesper::property {

namespace {

const PlanShape* current_shape = nullptr;

// Passes each number of a shape to `number`, which reads it or overwrites it.
class ShapeWalker {
 public:
  explicit ShapeWalker(std::function<void(std::int64_t&)> number) : number_(std::move(number)) {}

  void walk(PlanShape& shape) {
    walk_all(shape.keeps_cluster, shape.plan.faults, shape.plan.operations,
             shape.plan.background_faults, shape.values_seed);
  }

 private:
  void walk_all(auto&... parts) { (walk(parts), ...); }
  void walk(Fault& fault) { walk_all(fault.kind, fault.node, fault.at, fault.length); }
  void walk(ClientFault& fault) {
    walk_all(fault.kind, fault.call, fault.length, fault.spares_background);
  }
  void walk(BackgroundFault& fault) { walk_all(fault.program, fault.fault); }
  void walk(Operation<int>& operation) {
    std::vector<ClientFault> first;
    if (operation.fault) first.push_back(*operation.fault);
    walk_all(operation.client, operation.at, operation.what, first, operation.more_faults);
    if (!first.empty()) operation.fault = first.front();
    operation.what = std::clamp(operation.what, 0, kShapeListMax);
  }
  void walk(Time& time) {
    std::int64_t count = time.count();
    number_(count);
    time = Time(count);
  }
  template <class T>
  void walk(std::vector<T>& list) {
    std::int64_t size = std::ssize(list);
    number_(size);
    list.resize(static_cast<std::size_t>(std::clamp<std::int64_t>(size, 0, kShapeListMax)));
    for (T& each : list) walk(each);
  }
  template <class Number>
  void walk(Number& value) {
    auto wide = static_cast<std::int64_t>(value);
    number_(wide);
    if constexpr (std::is_same_v<Number, Fault::Kind>) wide &= 7;
    if constexpr (std::is_same_v<Number, ClientFault::Kind>) wide &= 15;
    value = static_cast<Number>(wide);
  }

  std::function<void(std::int64_t&)> number_;
};

}  // namespace

ShapeScope::ShapeScope(const std::optional<PlanShape>& shape)
    : outer_(std::exchange(current_shape, shape ? &*shape : nullptr)) {}

ShapeScope::~ShapeScope() {
  current_shape = outer_;
}

const PlanShape* ShapeScope::current() {
  return current_shape;
}

std::string encode_shape(const PlanShape& shape) {
  std::vector<std::int64_t> numbers;
  PlanShape copy = shape;
  ShapeWalker([&](std::int64_t& each) { numbers.push_back(each); }).walk(copy);
  if (shape.values_seed == 0) numbers.pop_back();  // decode_shape reads a missing number as 0
  return fmt::format("{}", fmt::join(numbers, "."));
}

std::optional<PlanShape> decode_shape(std::string_view text) {
  const std::vector<std::string> words = split_exactly(std::string(text), '.');
  auto next = words.begin();
  PlanShape shape;
  ShapeWalker([&](std::int64_t& each) {
    each = next == words.end() ? 0 : parse_integer<std::int64_t>(*next++).value_or(0);
  }).walk(shape);
  return encode_shape(shape) == text ? std::optional(shape) : std::nullopt;
}

}  // namespace vesper::property
