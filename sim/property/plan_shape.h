// Lets the systematic search (pair_search.h) get the plans that it wants from the user's own
// generator. A *shape* fixes the clients, times and faults of a plan. While a ShapeScope exists,
// gen::plan() takes these parts from the shape, and draws the cluster and the values of operations
// as usual. So a case of the search is an ordinary input of the property: the user's filters apply
// to the case, and it can be shrunk, printed and replayed.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "sim/property/vesper/property.h"

namespace vesper::property {

// The upper limit for the length of each list in a shape, and for Operation::what.
inline constexpr int kShapeListMax = 1000;

struct PlanShape {
  // Each Operation::what is an index into the sequence of values that the user's generator draws.
  // `plan.cluster` is not used.
  Plan<int> plan;
  // If true, the drawn cluster is used as it is. Otherwise it is shrunk as far as possible, because
  // the simplest cluster runs fastest.
  bool keeps_cluster = false;
  // The seed of that sequence of values, so that a search can use a value again in another case.
  // With 0, the sequence follows from the seed of the case.
  std::uint32_t values_seed = 0;
};

class ShapeScope {
 public:
  // If `shape` is empty, gen::plan() generates random plans. `shape` must outlive the scope.
  explicit ShapeScope(const std::optional<PlanShape>& shape);
  ~ShapeScope();
  ShapeScope(const ShapeScope&) = delete;
  ShapeScope& operator=(const ShapeScope&) = delete;

  // The shape of the innermost scope, or nullptr if there is no shape.
  static const PlanShape* current();

 private:
  const PlanShape* outer_;
};

// Encodes the shape as numbers separated by dots, for the command that replays a case.
std::string encode_shape(const PlanShape& shape);
// Returns nullopt if the text is not a result of encode_shape.
std::optional<PlanShape> decode_shape(std::string_view text);

}  // namespace vesper::property
