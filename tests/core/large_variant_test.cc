#include "core/base/large_variant.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>

namespace vesper::large_variant_test {
namespace {

using Shared = std::shared_ptr<int>;
struct Tree final : std::variant<int, std::string, Shared, std::shared_ptr<Tree>> {
  VESPER_LARGE_VARIANT(Tree);
};
VESPER_DEFINE_LARGE_VARIANT(Tree);

static_assert(std::is_convertible_v<const std::string&, Tree>);
static_assert(!std::is_convertible_v<const char*, Tree>, "only an alternative itself converts");

TEST_CASE("a large variant copies, moves and releases its alternative") {
  const Shared counted = std::make_shared<int>(7);
  Tree first = counted;
  Tree second = first;
  CHECK(counted.use_count() == 3);
  const Tree third = std::move(first);
  CHECK(counted.use_count() == 3);
  CHECK(std::get<Shared>(third) == counted);
  second = std::string("text");
  CHECK(counted.use_count() == 2);
  CHECK(std::get<std::string>(second) == "text");
  second = third;
  CHECK(counted.use_count() == 3);
}

TEST_CASE("a large variant can be assigned a part of itself") {
  const std::string text(100, 'x');
  Tree tree = std::make_shared<Tree>(text);
  tree = *std::get<std::shared_ptr<Tree>>(tree);
  CHECK(std::get<std::string>(tree) == text);
  tree = std::get<std::string>(tree);
  CHECK(std::get<std::string>(tree) == text);
}

}  // namespace
}  // namespace vesper::large_variant_test
