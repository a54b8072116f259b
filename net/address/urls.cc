#include "net/address/urls.h"

#include "core/base/text.h"
#include "net/address/ip_list.h"

namespace vesper::net {

namespace {

std::vector<std::string_view> between_commas(std::string_view text) {
  std::vector<std::string_view> elements;
  while (!text.empty()) {
    const std::string_view element = text.substr(0, text.find(','));
    text.remove_prefix(std::min(element.size() + 1, text.size()));
    if (!trim_blanks(element).empty()) elements.push_back(trim_blanks(element));
  }
  return elements;
}

}  // namespace

Result<raft::Urls> parse_urls(std::string_view text) {
  raft::Urls urls;
  for (const std::string_view element : between_commas(text)) {
    std::string url = tidy_address(element);
    VESPER_TRY(parse_address(url));
    if (std::find(urls.begin(), urls.end(), url) == urls.end()) urls.push_back(std::move(url));
  }
  if (urls.empty()) return Error{ErrorCode::kInvalid, "no URL is given"};
  VESPER_TRY(raft::check_urls(urls));
  return urls;
}

std::string url_for_clients(const raft::Urls& urls) {
  for (const std::string& url : urls) {
    const auto has = [&url](const char* host) { return url.find(host) != std::string::npos; };
    if (!has("//localhost:") && !has("//127.") && !has("//[::1]")) return url;
  }
  return urls.empty() ? std::string() : urls.front();
}

Result<node::InitialCluster> parse_initial_cluster(std::string_view text, std::string_view token) {
  std::vector<node::InitialMember> members;
  for (const std::string_view element : between_commas(text)) {
    const std::size_t equals = element.rfind('=');
    if (equals == std::string_view::npos || equals + 1 == element.size())
      return Error{ErrorCode::kInvalid, "\"" + std::string(element) + "\" is not NAME=URL"};
    const auto urls = parse_urls(element.substr(equals + 1));
    if (!urls.ok()) return urls.error();
    // `etcdctl member add` prints no name for other members that have not started.
    const std::string name(trim_blanks(element.substr(0, equals)));
    members.push_back({name.empty() ? urls.value().front() : name, urls.value()});
  }
  return node::InitialCluster::make(members, token);
}

}  // namespace vesper::net
