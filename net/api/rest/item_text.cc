#include "net/api/rest/item_text.h"

#include <algorithm>

#include "core/base/text.h"
#include "net/json/base64.h"
#include "net/json/json.h"

namespace vesper::net::api {

bool ItemText::append(const kv::Record& record, bool is_deletion, kv::Work& work,
                      std::string& out) {
  if (!has_key_) {
    if (!member_.append(R"("key)", record.key(), /*is_json=*/false, work, out)) return false;
    member_ = {};
    has_key_ = true;
  }
  const bool is_json = record.form() == kv::Form::kJson;
  if (is_deletion) {
    out += R"(,"deleted":true)";
  } else if (!member_.append(R"(,"value)", record.value(), is_json, work, out)) {
    return false;
  }
  *this = {};
  // The cost of the names, and of what the caller writes around the members.
  constexpr std::uint64_t kFrameWork = 32;
  work.spend(kFrameWork);
  return true;
}

// `name` lacks its closing quote.
bool ItemText::Member::append(std::string_view name, std::string_view bytes, bool is_json,
                              kv::Work& work, std::string& out) {
  if (form == Form::kUnknown) {
    if (!is_json && !scan.advance(bytes, work)) return false;
    out += name;
    if (is_json) {
      form = Form::kJson;
      out += R"(":)";
    } else {
      form = scan.is_text() ? Form::kText : Form::kBase64;
      out += scan.is_text() ? R"(":")" : R"(_base64":")";
    }
  }
  while (written < bytes.size()) {
    if (!work.is_left()) return false;
    const std::size_t before = out.size();
    append_slice(bytes.substr(written), out);
    work.spend(out.size() - before);
  }
  if (form != Form::kJson) out += '"';
  return true;
}

void ItemText::Member::append_slice(std::string_view rest, std::string& out) {
  constexpr std::size_t kSliceBytes = 1536;
  static_assert(kSliceBytes % 3 == 0, "only the last slice of base64 may have padding");
  const std::string_view slice =
      rest.substr(0, form == Form::kText ? start_of_character(rest, kSliceBytes) : kSliceBytes);
  written += slice.size();
  if (form == Form::kText) {
    append_json_escaped(slice, out);
  } else if (form == Form::kBase64) {
    append_base64(slice, out);
  } else {
    const auto start = static_cast<std::ptrdiff_t>(out.size());
    out += slice;
    if (!slice.contains('\n') && !slice.contains('\r')) return;
    // In JSON, a line end can only be white space between two tokens.
    const auto is_line_end = [](char each) { return each == '\n' || each == '\r'; };
    std::replace_if(out.begin() + start, out.end(), is_line_end, ' ');
  }
}

}  // namespace vesper::net::api
