// Gives a std::variant of many alternatives one home for its copies, moves and destructor.
//
// The standard library stores a variant as nested unions. To copy N alternatives, it instantiates
// about N * N / 2 functions, and as many again for each of move and the two assignments. It does so
// in every translation unit that uses the variant, and those functions can be half of the unit.
//
//   struct Shape final : std::variant<Circle, Square> {  // in a header
//     VESPER_LARGE_VARIANT(Shape);
//   };
//   VESPER_DEFINE_LARGE_VARIANT(Shape);                  // in one source file
//
// std::visit, std::get_if and the like take a Shape. Type traits need `Shape::variant`. Only an
// alternative itself converts to a Shape.
#pragma once

#include <memory>
#include <type_traits>
#include <utility>
#include <variant>

namespace vesper {

template <class Each, class Variant>
concept AlternativeOf = std::is_constructible_v<Variant, std::in_place_type_t<Each>, Each>;

}  // namespace vesper

// The constructor takes an alternative by value, and a copy goes through that constructor too, so
// the standard library only ever moves. The assignment takes its operand by value, because the
// operand may be a part of the variant itself.
// NOLINTBEGIN(bugprone-macro-parentheses): the argument is the name of a class.
#define VESPER_LARGE_VARIANT(Name)                                        \
  template <::vesper::AlternativeOf<variant> Each>                        \
  Name(Each each) : variant(std::in_place_type<Each>, std::move(each)) {} \
  Name(const Name& other);                                                \
  Name(Name&& other) noexcept;                                            \
  Name& operator=(Name other) noexcept;                                   \
  ~Name()

#define VESPER_DEFINE_LARGE_VARIANT(Name)                                       \
  Name::Name(const Name& other)                                                 \
      : Name(std::visit([](const auto& each) { return Name(each); }, other)) {} \
  Name::Name(Name&& other) noexcept = default;                                  \
  Name& Name::operator=(Name other) noexcept {                                  \
    std::destroy_at(this);                                                      \
    return *std::construct_at(this, std::move(other));                          \
  }                                                                             \
  Name::~Name() = default
// NOLINTEND(bugprone-macro-parentheses)
