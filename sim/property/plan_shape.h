// How the systematic search (pair_search.h) gets the plans that it wants from the user's own
// generator. While a ShapeScope exists, gen::plan() draws the cluster and the values of operations
// as usual, but takes clients, times and faults from the shape. So a planned case is an ordinary
// input of the property: it passes through the user's filters, shrinks, prints and replays.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "sim/property/vesper/property.h"

namespace vesper::property {

struct PlanShape {
  // Each `what` is the number of a drawn value. The cluster is not used.
  Plan<int> plan;
  // Otherwise it is the simplest one that the drawn cluster shrinks to, which runs fastest.
  bool keeps_cluster = false;
};

class ShapeScope {
 public:
  // Nothing: plans are random. The shape must outlive the scope.
  explicit ShapeScope(const std::optional<PlanShape>& shape);
  ~ShapeScope();
  ShapeScope(const ShapeScope&) = delete;
  ShapeScope& operator=(const ShapeScope&) = delete;

  // nullptr: there is none.
  static const PlanShape* current();

 private:
  const PlanShape* outer_;
};

// Numbers with dots between them, for the command that replays a case.
std::string encode_shape(const PlanShape& shape);
// Nothing: the text is not from encode_shape.
std::optional<PlanShape> decode_shape(std::string_view text);

}  // namespace vesper::property
