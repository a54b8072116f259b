#include "apps/vesperctl/client/credentials.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <map>

#include "apps/unset_variables.h"
#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/client/endpoints.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/words.h"
#include "core/base/text.h"
#include "net/address/ip_list.h"

namespace vesper::ctl {

namespace {

struct GivenCredentials {
  net::TlsFiles files;
  std::string user;

  bool has_files() const {
    return !files.authority.empty() || !files.certificate.empty() || !files.key.empty();
  }
};

std::string variable_text(const std::string& name) {
  const char* const value = std::getenv(name.c_str());
  const std::string text = value == nullptr ? "" : value;
  // A file of variables may leave its line ends in them. A password may end with a space.
  return text.substr(0, text.find_last_not_of("\r\n") + 1);
}

net::TlsFiles files_in_variables(const std::string& prefix) {
  const auto path = [&](const char* name) {
    return std::string(trim_blanks(variable_text(prefix + name)));
  };
  return {path("_CACERT"), path("_CERT"), path("_KEY")};
}

// Takes the options that begin at `words[at]`, up to the first other word.
Status take_options_at(std::size_t at, std::vector<std::string>& words, GivenCredentials& given) {
  const std::map<std::string, std::string*> options{{"--cacert", &given.files.authority},
                                                    {"--cert", &given.files.certificate},
                                                    {"--key", &given.files.key},
                                                    {"--user", &given.user}};
  while (at < words.size()) {
    const auto word = words.begin() + static_cast<std::ptrdiff_t>(at);
    const std::size_t equals = word->find('=');
    const auto option = options.find(word->substr(0, equals));
    if (option == options.end()) break;
    const bool is_one_word = equals != std::string::npos;
    if (!is_one_word && at + 1 == words.size()) return invalid(*word + " needs a value");
    *option->second = is_one_word ? word->substr(equals + 1) : word[1];
    if (option->second->empty())
      return invalid(option->first + ": the value is empty. " + app::kUnsetVariableHint);
    words.erase(word, word + (is_one_word ? 1 : 2));
  }
  return {};
}

bool has_tls_options = false;

// Such a command contacts no node, and may even create the files that the variables name.
bool is_offline(const std::vector<std::string>& words) {
  constexpr std::array kCommands{"certs", "wal", "restore", "recover-with-data-loss"};
  return !words.empty() && std::ranges::count(kCommands, words[0]) > 0;
}

// etcdctl's TLS variables belong to the members in ETCDCTL_ENDPOINTS, so other addresses get none.
bool goes_to_members_of_etcdctl(const std::vector<std::string>& words) {
  const Result<Endpoints> listed = read_endpoints();
  if (words.empty() || words[0] == "import" || !listed.ok() ||
      listed.value().variable != "ETCDCTL_ENDPOINTS" ||
      !listed.value().addresses.front().starts_with("https:"))
    return false;
  std::string given;
  if (is_request(words)) {
    if (const auto request = parse_request(words); request.ok()) given = request.value().address;
  } else if (const auto word = std::ranges::find_if(words, looks_like_address);
             word != words.end()) {
    given = net::tidy_address(*word);
  }
  return given.empty() || std::ranges::count(listed.value().addresses, split_exactly(given)[0]) > 0;
}

}  // namespace

Result<std::string> with_password(const std::string& login) {
  if (login.find(':') != std::string::npos) return login;
  const char* const typed =
      ::isatty(STDIN_FILENO) ? ::getpass(("Password of " + login + ": ").c_str()) : nullptr;
  restart_timeout();
  if (typed != nullptr) return login + ':' + typed;
  return Error{ErrorCode::kInvalid,
               "there is no terminal to ask for the password: write NAME:PASSWORD"};
}

bool were_tls_options_given() {
  return has_tls_options;
}

Status take_credentials(std::vector<std::string>& words) {
  const GivenCredentials of_variables{files_in_variables("VESPERCTL"),
                                      variable_text("VESPERCTL_USER")};
  GivenCredentials given = is_offline(words) ? GivenCredentials() : of_variables;
  VESPER_TRY(take_options_at(0, words, given));
  if (!is_request(words) || !parse_request(words).ok()) {
    for (std::size_t at = 1; at < words.size() && words[at - 1] != "--"; ++at)
      VESPER_TRY(take_options_at(at, words, given));
  }
  has_tls_options = given.files.authority != of_variables.files.authority ||
                    given.files.certificate != of_variables.files.certificate;
  const GivenCredentials of_etcdctl{files_in_variables("ETCDCTL")};
  if (!given.has_files() && of_etcdctl.has_files() && goes_to_members_of_etcdctl(words)) {
    // The command may need no connection at all, so unusable files are no error.
    if (const Status used = Api::use_tls(of_etcdctl.files); !used.ok())
      fail("warning: etcdctl's TLS variables are not used: " + used.error().message);
  }
  if (!given.user.empty()) {
    const Result<std::string> login = with_password(given.user);
    if (!login.ok()) return login.error();
    Api::use_password(login.value());
  }
  return given.has_files() ? Api::use_tls(given.files) : Status();
}

}  // namespace vesper::ctl
