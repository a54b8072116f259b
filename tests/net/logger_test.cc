#include "net/logger.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <string>

#include "net/loop/file_descriptor.h"
#include "tests/net/death.h"
#include "tests/net/patience.h"

namespace vesper::net_test::logger_test {

TEST_SUITE_BEGIN("logger");

TEST_CASE("an unread terminal or pipe does not block the logger, and is used again when read") {
  const net::FileDescriptor terminal(::posix_openpt(O_RDWR | O_NOCTTY | O_NONBLOCK));
  REQUIRE(::grantpt(terminal.get()) == 0);
  REQUIRE(::unlockpt(terminal.get()) == 0);
  const net::FileDescriptor to_terminal(::open(::ptsname(terminal.get()), O_RDWR | O_NOCTTY));
  std::array<int, 2> pipe{};
  REQUIRE(::pipe2(pipe.data(), O_NONBLOCK) == 0);
  const net::FileDescriptor from_pipe(pipe[0]);
  const net::FileDescriptor to_pipe(pipe[1]);
  REQUIRE(::fcntl(to_pipe.get(), F_SETFL, 0) == 0);
  struct Row {
    const char* why;
    int from;
    int to;
  };
  for (const Row& row : {Row{"a terminal", terminal.get(), to_terminal.get()},
                         Row{"a pipe", from_pipe.get(), to_pipe.get()}}) {
    INFO(std::string(row.why));
    const Death death = death_of([&row] {
      const int parent = ::dup(STDERR_FILENO);
      ::dup2(row.to, STDERR_FILENO);
      ::alarm(static_cast<unsigned>(kPatience.count() / 1000));
      net::Logger logger(NodeId(1), net::LogLevel::kInfo);

      // More than fits into the pipe, the queue and the lines that are being written.
      for (int i = 0; i < 200; ++i) logger.line(net::LogLevel::kInfo, std::string(5000, 'x'));
      std::string said;
      while (said.find("read again") == std::string::npos) {
        logger.line(net::LogLevel::kInfo, "read again");
        std::array<char, 8192> bytes;
        const ssize_t count = ::read(row.from, bytes.data(), bytes.size());
        if (count > 0) said.append(bytes.data(), static_cast<std::size_t>(count));
      }
      said.erase(0, said.find("log lines are missing"));
      if (::write(parent, said.data(), said.size()) < 0) ::abort();
    });
    CHECK(death.signal == 0);
    CHECK(death.said.find("log lines are missing") != std::string::npos);
    CHECK(death.said.find(" info n1 term 0 index 0: read again") != std::string::npos);
  }
}

TEST_CASE("a warning that is not an event of the node has its term and index") {
  net::Logger logger(NodeId(1));
  logger.set_position(Term(3), Index(17));

  logger.line(net::LogLevel::kWarning, "about a peer");

  CHECK(logger.recent().find(R"("term":3,"index":17,"event":"note")") != std::string::npos);
}

TEST_SUITE_END();

}  // namespace vesper::net_test::logger_test
