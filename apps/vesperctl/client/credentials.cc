#include "apps/vesperctl/client/credentials.h"

#include <unistd.h>

#include <cstdlib>
#include <map>

#include "apps/vesperctl/client/api.h"
#include "core/base/text.h"

namespace vesper::ctl {

Result<std::string> with_password(const std::string& login) {
  if (login.find(':') != std::string::npos) return login;
  const char* const typed =
      ::isatty(STDIN_FILENO) ? ::getpass(("Password of " + login + ": ").c_str()) : nullptr;
  if (typed != nullptr) return login + ':' + typed;
  return Error{ErrorCode::kInvalid,
               "there is no terminal to ask for the password: write NAME:PASSWORD"};
}

Status take_credentials(std::vector<std::string>& words) {
  const auto variable = [](const char* name) {
    const char* const value = std::getenv(name);
    const std::string text = value == nullptr ? "" : value;
    // A file of variables may leave its line ends in them. A password may end with a space.
    return text.substr(0, text.find_last_not_of("\r\n") + 1);
  };
  const auto path = [&](const char* name) { return std::string(trim_blanks(variable(name))); };
  net::TlsFiles files{path("VESPERCTL_CACERT"), path("VESPERCTL_CERT"), path("VESPERCTL_KEY")};
  std::string user = variable("VESPERCTL_USER");
  const std::map<std::string, std::string*> options{{"--cacert", &files.authority},
                                                    {"--cert", &files.certificate},
                                                    {"--key", &files.key},
                                                    {"--user", &user}};
  while (!words.empty()) {
    const std::size_t equals = words[0].find('=');
    const auto option = options.find(words[0].substr(0, equals));
    if (option == options.end()) break;
    const bool is_one_word = equals != std::string::npos;
    if (!is_one_word && words.size() == 1)
      return Error{ErrorCode::kInvalid, words[0] + " needs a value"};
    *option->second = is_one_word ? words[0].substr(equals + 1) : words[1];
    words.erase(words.begin(), words.begin() + (is_one_word ? 1 : 2));
  }
  if (!user.empty()) {
    const Result<std::string> login = with_password(user);
    if (!login.ok()) return login.error();
    Api::use_password(login.value());
  }
  const bool has_none = files.authority.empty() && files.certificate.empty() && files.key.empty();
  return has_none ? Status() : Api::use_tls(files);
}

}  // namespace vesper::ctl
