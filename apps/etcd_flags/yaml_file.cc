#include "apps/etcd_flags/yaml_file.h"

#include <yaml.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <span>

#include "core/base/text.h"

namespace vesper::etcd_start {

namespace {

// These limits bound the cost of parsing: libyaml's time is quadratic in the nesting depth, and
// YAML aliases can expand a small file enormously.
constexpr std::ptrdiff_t kBracketsMax = 1000;
constexpr std::size_t kValueBytesMax = std::size_t{64} * 1024;
constexpr std::size_t kKeysMax = 1000;
constexpr std::size_t kKeyBytesMax = 100;

constexpr std::string_view kClientSection = "client-transport-security";
constexpr std::string_view kPeerSection = "peer-transport-security";

bool is_section(std::string_view key) {
  return key == kClientSection || key == kPeerSection || key == "socket-options" ||
         key == "discovery-config";
}

// Returns the name of the command-line flag that corresponds to `key` in the YAML section
// `section`.
std::string flag_name(std::string_view section, const std::string& key) {
  if (section == "socket-options") return "socket-" + key;
  if (section == "discovery-config")
    return key.starts_with("discovery-") ? key : "discovery-" + key;
  const std::string side = section == kPeerSection ? "peer-" : "client-";
  if (key.starts_with("allowed-")) return side + "cert-" + key;
  if (key == "skip-client-san-verification") return "peer-" + key;
  if (key == "crl-file" || (section == kPeerSection && !key.starts_with(side))) return side + key;
  return key;
}

bool sounds_protective(const std::string& key) {
  const auto has = [&](const std::string& word) { return key.contains(word); };
  return std::ranges::any_of(split("cert,tls,ca-file,crl,cipher,secur,auth,allowed,whitelist"),
                             has);
}

// Returns the scalar's untrimmed text, or nullopt if the scalar is YAML's null.
std::optional<std::string> exact_text_of(const yaml_node_t& scalar) {
  const auto& data = scalar.data.scalar;
  std::string text(reinterpret_cast<const char*>(data.value), data.length);
  const bool is_null = text.empty() || text == "~" || ascii_lower_case(text) == "null";
  if (is_null && data.style == YAML_PLAIN_SCALAR_STYLE) return std::nullopt;
  return text;
}

std::string text_of(const yaml_node_t& scalar) {
  return std::string(trim_blanks(exact_text_of(scalar).value_or("")));
}

std::string name_of_key(const yaml_node_t& key) {
  return escape_unprintable(ascii_lower_case(text_of(key)).substr(0, kKeyBytesMax));
}

bool is_empty(const yaml_node_t& node) {
  return node.type == YAML_SCALAR_NODE && text_of(node).empty();
}

// Converts a YAML value to the text that the flag would have on the command line.
std::string flag_text(const Flag& flag, const std::vector<std::string>& elements) {
  std::string text;
  for (const std::string& element : elements) text += (text.empty() ? "" : ",") + element;
  if (flag.type != Type::kDuration) return text;
  const auto count = parse_number(std::string(trim_blanks(text)));
  return count ? std::to_string(*count) + "ns" : text;
}

// Whether to treat the key as absent. A blank security setting often comes from an unset variable
// in a template, so such a setting is passed on to Values, which reports an error.
bool is_unset(const yaml_node_t& value, const Flag* flag) {
  if (!is_empty(value)) return false;
  const std::optional<std::string> text = exact_text_of(value);
  if (!text || flag == nullptr || flag->treatment != Treatment::kProtects) return true;
  return text->empty() && flag->type != Type::kNames && flag->type != Type::kBool &&
         flag->name != "auth-token";
}

class DocumentReader {
 public:
  DocumentReader(const std::string& file, yaml_document_t& document, Values& values)
      : file_(file), document_(document), values_(values) {}

  Status read_mapping(const yaml_node_t& mapping, const std::string& section) {
    std::set<std::string> taken;
    return read_keys(mapping, section, taken);
  }

 private:
  // Reads the keys that are not in `taken` yet, and adds them to `taken`. Mappings merged with `<<`
  // are read last, so a mapping's own keys override merged keys.
  Status read_keys(const yaml_node_t& mapping, const std::string& section,
                   std::set<std::string>& taken) {
    if (is_empty(mapping)) return {};
    if (mapping.type != YAML_MAPPING_NODE)
      return wrong(mapping, "expected lines like name: value, with a space after the colon");
    std::set<std::string> own;
    std::vector<int> merged;
    const auto& pairs = mapping.data.mapping.pairs;
    for (const yaml_node_pair_t& pair : std::span(pairs.start, pairs.top)) {
      const yaml_node_t& key = node_at(pair.key);
      if (key.type != YAML_SCALAR_NODE) return wrong(key, "a key must be the name of a flag");
      if (++keys_ > kKeysMax) return wrong(key, "the file has too many keys");
      const std::string name = name_of_key(key);
      if (name == "<<") {
        merged.push_back(pair.value);
      } else if (!taken.contains(name)) {
        own.insert(name);
        VESPER_TRY(read_pair(key, node_at(pair.value), section));
      }
    }
    taken.merge(own);
    for (const int index : merged) VESPER_TRY(read_merged(node_at(index), section, taken));
    return {};
  }

  Status read_merged(const yaml_node_t& value, const std::string& section,
                     std::set<std::string>& taken) {
    if (value.type != YAML_SEQUENCE_NODE) return read_keys(value, section, taken);
    const auto& items = value.data.sequence.items;
    for (const int item : std::span(items.start, items.top)) {
      if (++keys_ > kKeysMax) return wrong(value, "the file has too many keys");
      VESPER_TRY(read_keys(node_at(item), section, taken));
    }
    return {};
  }

  const yaml_node_t& node_at(int index) const {
    return *::yaml_document_get_node(&document_, index);
  }
  Error wrong(const yaml_node_t& node, const std::string& cause) const {
    return error_in_line(file_, node.start_mark.line + 1, cause);
  }

  Status read_pair(const yaml_node_t& key, const yaml_node_t& value, const std::string& section) {
    const std::string name = name_of_key(key);
    if (section.empty() && is_section(name)) return read_mapping(value, name);
    const Flag* const flag = find_flag(section.empty() ? name : flag_name(section, name));
    if (is_unset(value, flag)) return {};
    if (flag == nullptr)
      return skip_unknown(key, name, !section.empty() || value.type == YAML_MAPPING_NODE);
    if (flag->name == "config-file") return wrong(key, name + ": a file cannot name another file");
    const std::string earlier = values_.text(flag->name);
    const auto elements = elements_of(value, name);
    if (!elements.ok()) return elements.error();
    // Commas separate names only in a top-level scalar, which is read like a command-line flag.
    const bool is_like_flag = section.empty() && value.type == YAML_SCALAR_NODE;
    const std::string place = wrong(key, name).message;
    if (flag->type != Type::kNames || is_like_flag) {
      VESPER_TRY(values_.set(*flag, flag_text(*flag, elements.value()), place));
    } else if (!elements.value().empty()) {
      VESPER_TRY(values_.set_names(*flag, elements.value(), place));
    }
    const std::string spelling = section + ':' + text_of(key);
    std::set<std::string>& spellings = spellings_[flag];
    spellings.insert(spelling);
    if (earlier.empty() || earlier == values_.text(flag->name)) return {};
    // If the same key is repeated, etcd uses the last value. If differently spelt keys set one
    // flag, etcd may use either value, so that is an error.
    if (spellings.size() > 1) return wrong(key, name + ": is set twice; remove one of them");
    values_.warn(place + ": is set twice, and this value replaces the earlier one");
    return {};
  }

  Status skip_unknown(const yaml_node_t& key, const std::string& name, bool is_nested) {
    std::string meant = name;
    std::ranges::replace_if(
        meant, [](char c) { return c == '_' || c == ' '; }, '-');
    meant.erase(0, meant.starts_with("etcd-") ? 5 : meant.find_first_not_of('-'));
    if (meant != name && (find_flag(meant) != nullptr || is_section(meant)))
      return wrong(key, name + ": unknown key; write " + meant);
    if (is_nested || sounds_protective(name))
      return wrong(key, name + ": unknown key; check its spelling and indentation, or remove it");
    values_.warn(wrong(key, name + ": ignored, because etcd has no such key").message);
    return {};
  }

  // Returns the elements of a list. A scalar counts as a list with one element.
  Result<std::vector<std::string>> elements_of(const yaml_node_t& value,
                                               const std::string& name) const {
    const Error nested = wrong(value, name + ": expected a value, or a short list of values");
    if (value.type == YAML_SCALAR_NODE) return std::vector{exact_text_of(value).value_or("")};
    if (value.type != YAML_SEQUENCE_NODE) return nested;
    std::vector<std::string> elements;
    std::size_t bytes = 0;
    const auto& items = value.data.sequence.items;
    for (const int item : std::span(items.start, items.top)) {
      if (node_at(item).type != YAML_SCALAR_NODE || bytes > kValueBytesMax) return nested;
      bytes += elements.emplace_back(exact_text_of(node_at(item)).value_or("")).size() + 1;
    }
    return elements;
  }

  const std::string& file_;
  yaml_document_t& document_;
  Values& values_;
  std::map<const Flag*, std::set<std::string>> spellings_;  // the keys that have set each flag
  std::size_t keys_ = 0;
};

Error syntax_error(const std::string& file, std::string_view text, const yaml_parser_t& parser) {
  const auto line_ends = [&](std::size_t bytes) {
    return static_cast<std::size_t>(std::ranges::count(text.substr(0, bytes), '\n'));
  };
  // The scanner notices a missing colon or quote only in a later line, so for its errors, report
  // the line where the token began.
  std::size_t line =
      (parser.error == YAML_SCANNER_ERROR ? parser.context_mark : parser.problem_mark).line;
  if (parser.error == YAML_READER_ERROR) line = line_ends(parser.problem_offset);
  std::string cause =
      std::string("invalid YAML: ") + (parser.problem ? parser.problem : "too large");
  if (text.contains("\n\t")) cause += "; indent with spaces, not with tabs";
  if (text.contains("```")) cause += "; remove the lines with ```";
  return error_in_line(file, std::min(line, line_ends(text.size())) + 1, cause);
}

// Replaces four Unicode characters with plain spaces: the no-break space, which may indent text
// copied from a web page, and three characters that YAML 1.1 would treat as line breaks.
void make_spaces_plain(std::string& text) {
  for (const std::string_view space : {"\u00a0", "\xc2\x85", "\u2028", "\u2029"}) {
    for (std::size_t at = 0; (at = text.find(space, at)) != std::string::npos;)
      text.replace(at, space.size(), " ");
  }
}

}  // namespace

Result<Values> parse_yaml_file(const std::string& file, std::string_view bytes) {
  Result<std::string> decoded = decode_text(file, bytes);
  if (!decoded.ok()) return decoded.error();
  std::string& text = decoded.value();
  make_spaces_plain(text);
  // Refuse an empty file, because with the defaults the node would serve a new store without TLS.
  if (text.find_first_not_of(" \t\n") == std::string::npos)
    return error_in_line(file, 1, "the file is empty; for the defaults, write {}");
  if (std::ranges::count(text, '[') + std::ranges::count(text, '{') > kBracketsMax)
    return error_in_line(file, 1, "the file has too many brackets");
  yaml_parser_t parser;
  VESPER_CHECK(::yaml_parser_initialize(&parser) == 1);
  const std::shared_ptr<yaml_parser_t> owned_parser(&parser, ::yaml_parser_delete);
  ::yaml_parser_set_input_string(&parser, reinterpret_cast<const unsigned char*>(text.data()),
                                 text.size());
  Values values;
  for (bool has_read = false;;) {
    yaml_document_t document;
    if (::yaml_parser_load(&parser, &document) != 1) return syntax_error(file, text, parser);
    const std::shared_ptr<yaml_document_t> owned(&document, ::yaml_document_delete);
    const yaml_node_t* const root = ::yaml_document_get_root_node(&document);
    if (root == nullptr) return values;
    if (is_empty(*root)) continue;
    if (has_read)
      return error_in_line(file, root->start_mark.line + 1, "a second document: remove the ---");
    has_read = true;
    VESPER_TRY(DocumentReader(file, document, values).read_mapping(*root, ""));
  }
}

}  // namespace vesper::etcd_start
