#include <doctest/doctest.h>

#include "net/etcd_database/database_reader.h"
#include "net/etcd_database/database_writer.h"

namespace vesper::net::etcd::database::database_test {
namespace {

std::string file_with_permission(kv::KeyRange keys) {
  node::FlatState state{{.source = {ClusterId(7), {Term(1), Index(1)}}}};
  state.head.users =
      kv::Users::make({{kv::AddRole{"r"}}, {kv::Permit{"r", keys, kv::Rights::kRead}}}, 2).value();
  std::string file;
  const auto append = [&](const SharedBytes& piece, std::uint64_t /*left*/) {
    file += piece.text();
    return Status();
  };
  REQUIRE(write_all(state, append).ok());
  return file;
}

// In etcd, a permission whose range starts at the empty key allows nothing. In vesper, it allows
// all keys before the range's end.
TEST_SUITE("database") {
  TEST_CASE("a permission from the empty key is exported from the least key") {
    CHECK((file_with_permission({"", "m"}) == file_with_permission({{"\0", 1}, "m"})));
  }

  TEST_CASE("etcd's permission from the empty key is left out with a warning") {
    std::string file = file_with_permission({"first", "m"});
    file.at(file.find("first") - 2) = 9 << 3 | 2;  // the key becomes an unknown field

    auto reader = bolt::Reader::open(storage::source_of(SharedBytes::copy_of(as_bytes(file))));
    const Contents contents = read_all(reader.value()).value();

    CHECK(contents.state.head.users.roles().at("r").empty());
    CHECK(contents.warnings.size() == 1);
  }
}

}  // namespace
}  // namespace vesper::net::etcd::database::database_test
