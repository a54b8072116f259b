#include "apps/vesperd/working_directory.h"

#include <fmt/format.h>

#include <tuple>

#include "apps/vesperd/foreign_directory.h"

namespace vesper {

Status locate_data(const app::WorkingDirectories& tops, std::string& data_directory) {
  const std::string current = (tops.current / data_directory).lexically_normal();
  const std::string former = (tops.former / data_directory).lexically_normal();
  if (tops.former.empty() || current == former) return {};
  if (has_files_of_a_node(current) && has_files_of_a_node(former)) {
    return Error{ErrorCode::kMismatch,
                 fmt::format("both {} and {} have a node's data: choose one with --data-dir",
                             current, former)};
  }
  const auto claim = [](const std::string& data, const std::filesystem::path& top) {
    return std::tuple(has_files_of_a_node(data), app::has_visible_files(data), app::is_volume(top));
  };
  data_directory = claim(current, tops.current) > claim(former, tops.former) ? current : former;
  return {};
}

}  // namespace vesper
