#include "apps/vesper-sim/serve/progress_file.h"

#include <fmt/format.h>

#include <filesystem>
#include <fstream>
#include <iterator>

#include "core/base/hash.h"
#include "sim/serve/codec.h"

namespace vesper::app {

namespace {

constexpr std::string_view kTitle = "vesper-sim serve progress 1 ";

std::string first_line_for(ByteView body) {
  return fmt::format("{}{:08x}\n", kTitle, crc32c(body));
}

}  // namespace

Result<std::optional<SavedSearch>> read_search(const std::string& path) {
  if (std::error_code error; !std::filesystem::exists(path, error) && !error)
    return std::optional<SavedSearch>();
  std::ifstream in(path, std::ios::binary);
  std::string title(kTitle.size(), '\0');
  if (!in || !std::filesystem::is_regular_file(path))
    return Error{ErrorCode::kIo, path + ": cannot be read"};
  in.read(title.data(), std::ssize(title));
  if (in.gcount() == 0) return std::optional<SavedSearch>();
  if (title != kTitle)
    return invalid(path + " was not written by serve --resume: name another file");
  const std::string text = title.append(std::istreambuf_iterator<char>(in), {});
  const std::size_t line_size = text.find('\n') + 1;
  const ByteView body = as_bytes(text).subspan(line_size);
  SavedSearch search;
  ByteReader reader(body);
  if (text.substr(0, line_size) != first_line_for(body) || !sim::codec::read(search, reader))
    return invalid(path + " is damaged. It is a binary file: delete it to begin the plan again");
  return std::optional(std::move(search));
}

Status write_search(const std::string& path, const SavedSearch& search) {
  const std::vector<std::byte> body = sim::codec::bytes_of(search);
  const std::string draft = path + ".new";
  std::ofstream out(draft, std::ios::binary);
  std::error_code error;
  if (out << first_line_for(body) << as_text(body) << std::flush)
    std::filesystem::rename(draft, path, error);
  if (!out || error) return Error{ErrorCode::kIo, path + ": cannot be written"};
  return {};
}

}  // namespace vesper::app
