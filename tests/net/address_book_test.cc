// Which address of a node is used if several sources have one, and links to unknown nodes.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "net/peers/address_book.h"
#include "net/peers/links.h"

namespace vesper::net_test::address_book_test {

namespace {

net::NodeAddress address(const std::string& line) {
  auto parsed = net::parse_address(line);
  REQUIRE(parsed.ok());
  return std::move(parsed.value());
}

// Two founders without addresses, and a learner at `learner`.
raft::Configuration with_learner(const std::string& learner) {
  const auto founders = raft::Configuration::of_founders({Incarnation(1), Incarnation(2)});
  auto next = founders.with_learner(learner);
  REQUIRE(next.ok());
  return std::move(next.value());
}

}  // namespace

TEST_SUITE_BEGIN("address_book");

TEST_CASE("a node learns from the header Host which address a peer dials") {
  const NodeId own(0);
  const NodeId peer(1);
  net::AddressBook wildcard({{own, address("http://0.0.0.0:1")}}, false, own);
  CHECK(wildcard.note_dial(peer, "a:2"));
  CHECK_FALSE(wildcard.note_dial(peer, "a:2"));
  CHECK(wildcard.line_of(own) == "http://a:2");
  CHECK(wildcard.note_dial(peer, "[fd00::1]:1"));
  CHECK(wildcard.differing_dials() == node::Dials{{peer, "http://[fd00::1]:1"}});

  net::AddressBook book({{own, address("http://a:1")}}, false, own);
  CHECK_FALSE(book.note_dial(peer, "A:1"));
  CHECK(book.differing_dials().empty());
  CHECK(book.note_dial(peer, "relay:2"));
  CHECK(book.line_of(own) == "http://a:1");
  CHECK_FALSE(book.note_dial(peer, "relay"));  // the relay's port is unknown
  CHECK(book.dials().empty());
}

TEST_CASE("clients of a named member get its client URL, and none before it has started") {
  net::AddressBook book(net::by_id({address("http://a:1"), address("http://b:1")}), false,
                        NodeId(0), {"a", {"https://a:2"}});
  CHECK(book.client_lines() == std::vector<std::string>{"https://a:2"});

  raft::Configuration members = with_learner("http://c:1,http://d:1");
  members.publish(NodeId(1), Incarnation(2), {"b", {"https://127.0.0.1:2", "https://b:2"}});
  book.roster().meet({members});

  CHECK(book.client_lines() == std::vector<std::string>{"https://a:2", "https://b:2"});
  CHECK(book.line_of(NodeId(1)) == "http://b:1");
  CHECK(book.addresses_of(NodeId(2)) == std::vector{address("http://c:1"), address("http://d:1")});
}

TEST_CASE("founders are found by the ip list until the configuration has their addresses") {
  net::AddressBook book(net::by_id({address("http://a:1"), address("http://b:2")}));
  CHECK(book.client_lines() == std::vector<std::string>{"http://a:1", "http://b:2"});
  CHECK(book.line_of(NodeId(2)).empty());

  book.roster().meet({with_learner("http://c:3")});
  CHECK(book.line_of(NodeId(0)) == "http://a:1");
  CHECK(book.line_of(NodeId(2)) == "http://c:3");
  CHECK(book.client_lines() == std::vector<std::string>{"http://a:1", "http://b:2", "http://c:3"});

  raft::Configuration filled = with_learner("http://c:3");
  filled.fill_addresses({"http://A:1", "http://B:2"});
  book.roster().meet({filled});
  CHECK(book.line_of(NodeId(1)) == "http://B:2");
}

TEST_CASE("under TLS, a URL with http is kept with an ip list, and refused with etcd's flags") {
  net::AddressBook listed(net::by_id({address("https://a:1"), address("https://b:1")}), true);
  const raft::Configuration members = with_learner("http://c:1");
  listed.roster().meet({members});
  CHECK(listed.normalize("http://d:1").value() == "http://d:1");
  CHECK(listed.normalize("http://b:1").value() == "https://b:1");
  CHECK(listed.line_of(members.members().back()) == "http://c:1");
  const net::AddressBook named({}, true, NodeId(0), {"a", {"https://a:2"}});
  CHECK(named.normalize("http://d:1").error().message.ends_with("begin with https://"));
}

TEST_CASE("a removed member that is not in the ip list has no address any more") {
  net::AddressBook book(net::by_id({address("http://a:1"), address("http://b:2")}));
  raft::Configuration configuration = with_learner("http://c:3");
  const auto removed = configuration.with_change({.promote = {}, .remove = {NodeId(2)}});
  REQUIRE(removed.ok());
  book.roster().meet({configuration});
  book.roster().meet({removed.value()});
  CHECK(book.client_lines() == std::vector<std::string>{"http://a:1", "http://b:2"});
  CHECK(book.line_of(NodeId(0)) == "http://a:1");
  CHECK(book.line_of(NodeId(2)).empty());
}

TEST_CASE("the address that a node sends is used only if no other source has one") {
  net::AddressBook book(net::by_id({address("http://a:1")}));
  book.roster().on_call({NodeId(9), {}, "http://z:9"});
  CHECK(book.line_of(NodeId(9)) == "http://z:9");
  CHECK(book.addresses_of(NodeId(9)).at(0).port == 9);
  book.roster().on_call({NodeId(9), {}, "http://z:10"});  // it moved, or another node uses its id
  CHECK(book.line_of(NodeId(9)) == "http://z:10");
  book.roster().on_call({NodeId(0), {}, "http://elsewhere:1"});
  CHECK(book.line_of(NodeId(0)) == "http://a:1");
  CHECK(book.client_lines() == std::vector<std::string>{"http://a:1"});

  // Only limits::kNodes of these addresses are kept. Then that of the lowest id is dropped.
  for (std::uint32_t i = 0; i < limits::kNodes; ++i) {
    book.roster().on_call({NodeId(100 + i), {}, "http://y:7"});
  }
  CHECK(book.line_of(NodeId(9)).empty());
  CHECK(book.line_of(NodeId(100)) == "http://y:7");
}

TEST_CASE("the target of GET /peer says who calls whom, and where the caller is") {
  const std::string nonce = net::new_nonce(node::ProcessId(1));
  const std::string target = net::peer_target({NodeId(7), NodeId(3), nonce, "http://[::1]:65535"});
  CHECK(target == "/peer?from=7&to=3&nonce=" + nonce + "&at=http://[::1]:65535");
  const auto parsed = net::parse_peer_target(target);
  REQUIRE(parsed.ok());
  CHECK(parsed.value().from == NodeId(7));
  CHECK(parsed.value().to == NodeId(3));
  CHECK(parsed.value().nonce == nonce);
  CHECK(parsed.value().at == "http://[::1]:65535");
  const std::string at = "&at=http://a:1";
  const std::vector<std::string> wrong = {"/peer",
                                          "/peer?",
                                          "/peer?from=7&at=http://a:1",
                                          "/peer?from=x&to=3&nonce=" + nonce + at,
                                          "/peer?from=7&to=&nonce=" + nonce + at,
                                          "/peer?from=7&to=3000000&nonce=" + nonce + at,
                                          "/peer?from=7&to=3&nonce=12" + at,
                                          "/peer?from=7&to=3&nonce=" + net::new_nonce() + at,
                                          "/peer?from=7&to=3&nonce=" + nonce};
  for (const std::string& bad : wrong) {
    CAPTURE(bad);
    CHECK(!net::parse_peer_target(bad).ok());
  }
}

TEST_CASE("a link is created when something is sent, and the number of links is limited") {
  net::AddressBook book(net::by_id({address("http://127.0.0.1:1"), address("http://127.0.0.1:2")}));
  net::EventLoop loop;
  net::Logger logger(NodeId(0), net::LogLevel::kOff);
  net::PeerLinks links({NodeId(0), "http://127.0.0.1:1", {}}, book, loop, logger);
  const std::vector<std::byte> frame(10);
  links.meet({with_learner("http://127.0.0.1:3")});
  CHECK(links.size() == 1);  // to the member that has joined
  links.send(NodeId(1), frame);
  links.send(NodeId(1), frame);
  links.send(NodeId(2), frame);
  links.send(NodeId(3), frame);  // its address is unknown
  CHECK(links.size() == 2);

  for (std::uint32_t i = 0; i < limits::kNodes + 10; ++i) {
    book.roster().on_call({NodeId(100 + i), {}, "http://127.0.0.1:4"});
    links.send(NodeId(100 + i), frame);
    CHECK(links.size() <= net::PeerLinks::kLinks);
  }
  CHECK(links.size() == net::PeerLinks::kLinks);
}

TEST_SUITE_END();

}  // namespace vesper::net_test::address_book_test
