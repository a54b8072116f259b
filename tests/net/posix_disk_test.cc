#include "net/disk/posix_disk.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <condition_variable>
#include <cstdlib>
#include <fstream>
#include <future>
#include <map>

#include "net/loop/file_descriptor.h"
#include "tests/net/temporary_directory.h"

namespace vesper::net_test::posix_disk_test {

namespace {

using net::PosixDisk;
using storage::CreateFile;
using storage::DiskBatch;
using storage::DiskDone;
using storage::DiskLane;
using storage::RemoveFile;
using storage::RenameFile;
using storage::SyncDirectory;
using storage::SyncFile;
using storage::WriteFile;

std::vector<std::byte> bytes_of(std::string_view text) {
  const ByteView view = as_bytes(text);
  return {view.begin(), view.end()};
}

// Runs one batch and waits for it.
class TestDisk {
 public:
  explicit TestDisk(const std::string& directory) {
    auto opened = PosixDisk::open({directory, true});
    REQUIRE(opened.ok());
    disk = std::move(opened.value());
    disk->start([this](DiskDone done) {
      const std::lock_guard lock(mutex_);
      done_.push_back(std::move(done));
      arrived_.notify_one();
    });
  }
  DiskDone run(std::vector<storage::DiskOp> ops, DiskLane lane = DiskLane::kLog) {
    disk->submit({lane, ++ticket_, std::move(ops)});
    return next();
  }
  DiskDone next() {
    std::unique_lock lock(mutex_);
    arrived_.wait(lock, [this] { return !done_.empty(); });
    DiskDone done = std::move(done_.front());
    done_.erase(done_.begin());
    return done;
  }
  std::unique_ptr<PosixDisk> disk;

 private:
  std::mutex mutex_;
  std::condition_variable arrived_;
  std::vector<DiskDone> done_;
  std::uint64_t ticket_ = 0;
};

}  // namespace

TEST_SUITE_BEGIN("posix_disk");

TEST_CASE("files are created, written, renamed, removed, and read after a restart") {
  TemporaryDirectory directory;
  {
    TestDisk test(directory.path() + "/data");
    const DiskDone done = test.run(
        {CreateFile{"a.tmp", 5000}, WriteFile{"a.tmp", 10, bytes_of("hello")}, SyncFile{"a.tmp"},
         RenameFile{"a.tmp", "a"}, SyncDirectory{}, WriteFile{"a", 4998, bytes_of("zz")},
         SyncFile{"a"}, CreateFile{"b", 1}, RemoveFile{"b"}, RemoveFile{"never"}});
    REQUIRE(done.status.ok());
    CHECK(done.batch.ops.size() == 10);
    // The space is allocated: the file is not sparse.
    struct stat info {};
    REQUIRE(::stat((directory.path() + "/data/a").c_str(), &info) == 0);
    CHECK(info.st_blocks * 512 >= 5000);
  }
  TestDisk test(directory.path() + "/data");
  const auto files = test.disk->list();
  REQUIRE(files.ok());
  REQUIRE(files.value().size() == 1);
  CHECK(files.value()[0].name == "a");
  CHECK(files.value()[0].size == 5000);
  const auto bytes = test.disk->read("a");
  REQUIRE(bytes.ok());
  CHECK(bytes.value().text().substr(8, 9) == std::string_view("\0\0hello\0\0", 9));
  CHECK(bytes.value().text().substr(4997) == std::string_view("\0zz", 3));
}

TEST_CASE("what is durable leaves the system's cache, and can still be read") {
  constexpr std::size_t kSize = 8 * 1024 * 1024;
  const std::vector<std::byte> bytes(kSize, std::byte{7});
  TemporaryDirectory directory;
  TestDisk test(directory.path());

  REQUIRE(test.run({CreateFile{"a", kSize}, WriteFile{"a", 0, bytes}, SyncFile{"a"}}).status.ok());

  const net::FileDescriptor file(::open((directory.path() + "/a").c_str(), O_RDONLY));
  void* const mapped = ::mmap(nullptr, kSize, PROT_READ, MAP_SHARED, file.get(), 0);
  std::vector<unsigned char> is_cached(kSize / static_cast<std::size_t>(::sysconf(_SC_PAGESIZE)));
  REQUIRE(::mincore(mapped, kSize, is_cached.data()) == 0);
  ::munmap(mapped, kSize);
  struct statfs system {};
  REQUIRE(::fstatfs(file.get(), &system) == 0);
  // Other file systems may ignore the advice, and some have no disk.
  if (system.f_type == EXT4_SUPER_MAGIC || system.f_type == XFS_SUPER_MAGIC)
    CHECK(std::count(is_cached.begin(), is_cached.end(), 0) > std::ssize(is_cached) / 2);
  const DiskDone done = test.run({storage::ReadFile{"a", 0, std::vector<std::byte>(kSize)}});
  CHECK(std::get<storage::ReadFile>(done.batch.ops.front()).bytes == bytes);
}

TEST_CASE("creating an existing file fills it with zeros") {
  TemporaryDirectory directory;
  TestDisk test(directory.path());
  REQUIRE(test.run({CreateFile{"a", 100}, WriteFile{"a", 0, bytes_of("old")}}).status.ok());

  REQUIRE(test.run({CreateFile{"a", 50}}).status.ok());

  const auto bytes = test.disk->read("a");
  REQUIRE(bytes.ok());
  CHECK(bytes.value().text() == std::string(50, '\0'));
}

TEST_CASE("the first error ends a batch and names operation and file") {
  struct Row {
    storage::DiskOp op;
    const char* operation;
  };
  const Row rows[] = {
      {WriteFile{"missing", 0, bytes_of("x")}, "open missing: "},
      {WriteFile{"short", 3, bytes_of("xx")}, "write short: "},
      {SyncFile{"missing"}, "open missing: "},
      {RenameFile{"missing", "other"}, "rename missing to other: "},
      {CreateFile{"no/such/folder", 10}, "create no/such/folder: "},
      {RemoveFile{"folder"}, "remove folder: "},
  };
  for (const Row& row : rows) {
    CAPTURE(row.operation);
    TemporaryDirectory directory;
    ::mkdir((directory.path() + "/folder").c_str(), 0755);
    TestDisk test(directory.path());
    const DiskDone done = test.run({CreateFile{"short", 4}, row.op, CreateFile{"after", 1}});
    REQUIRE(!done.status.ok());
    CHECK(done.status.error().code == ErrorCode::kIo);
    CAPTURE(done.status.error().message);
    CHECK(done.status.error().message.starts_with(row.operation));
    const auto files = test.disk->list();
    REQUIRE(files.ok());
    CHECK(files.value().size() == 1);
  }
}

TEST_CASE("a file larger than the free space is refused before any space is used") {
  TemporaryDirectory directory;
  TestDisk test(directory.path());

  const DiskDone done = test.run({CreateFile{"large", std::uint64_t{1} << 50}, SyncDirectory{}});

  REQUIRE(!done.status.ok());
  CHECK(done.status.error().code == ErrorCode::kNoSpace);
  CHECK(done.status.error().message.starts_with("allocate large: "));
  const auto files = test.disk->list();
  REQUIRE(files.ok());
  REQUIRE(files.value().size() == 1);
  CHECK(files.value()[0].size == 0);
}

TEST_CASE("a file that cannot be opened counts as damaged only if the error is EIO") {
  TemporaryDirectory directory;
  TestDisk test(directory.path());
  ::mkdir((directory.path() + "/folder").c_str(), 0755);
  // Opening a new terminal, which is still locked, fails with EIO, as for a damaged file.
  const net::FileDescriptor terminal(::posix_openpt(O_RDWR | O_NOCTTY));
  REQUIRE(terminal.is_open());
  REQUIRE(::symlink(::ptsname(terminal.get()), (directory.path() + "/damaged").c_str()) == 0);
  struct Row {
    const char* name;
    ErrorCode code;
  };
  for (const Row& row : {Row{"missing", ErrorCode::kIo}, Row{"folder", ErrorCode::kIo},
                         Row{"damaged", ErrorCode::kCorruption}}) {
    const auto bytes = test.disk->read(row.name);
    REQUIRE(!bytes.ok());
    CAPTURE(bytes.error().message);
    CHECK(bytes.error().code == row.code);
    CHECK(bytes.error().message.starts_with(std::string("open ") + row.name + ": "));
  }
}

TEST_CASE("a data directory can be opened by only one user at a time") {
  TemporaryDirectory directory;
  {
    TestDisk first(directory.path());
    const auto second = PosixDisk::open({directory.path(), true});
    REQUIRE(!second.ok());
    CHECK(second.error().code == ErrorCode::kMismatch);
    CHECK(second.error().message.find("in use by another process") != std::string::npos);
  }
  CHECK(PosixDisk::open({directory.path(), true}).ok());
}

TEST_CASE("if the directory cannot be created, the error names it") {
  const auto opened = PosixDisk::open({"/dev/null/data", true});
  REQUIRE(!opened.ok());
  CHECK(opened.error().message.find("/dev/null/data") != std::string::npos);
}

TEST_CASE("each lane completes its batches in order, and each batch once") {
  TemporaryDirectory directory;
  TestDisk test(directory.path());
  for (std::uint64_t i = 1; i <= 20; ++i) {
    for (const DiskLane lane : {DiskLane::kLog, DiskLane::kBackground}) {
      const char* name = lane == DiskLane::kLog ? "log" : "background";
      test.disk->submit({lane, i, {CreateFile{name, i}}});
    }
  }
  std::map<DiskLane, std::uint64_t> last;
  for (int i = 0; i < 40; ++i) {
    const DiskDone done = test.next();
    REQUIRE(done.status.ok());
    CHECK(done.batch.ticket == ++last[done.batch.lane]);
  }
}

TEST_CASE("a range of a file is read, also beyond 4 GiB, and ends with the file") {
  constexpr std::uint64_t kOffset = std::uint64_t{5} << 30;
  TemporaryDirectory directory;
  TestDisk test(directory.path());
  std::ofstream(directory.path() + "/a").seekp(kOffset) << "xyz";

  CHECK(test.disk->read_range("a", {0, 2}).value().text() == std::string(2, '\0'));
  CHECK(test.disk->read_range("a", {kOffset, 512}).value().text() == "xyz");
  CHECK(test.disk->read_range("a", {kOffset + 512, 512}).value().empty());
}

TEST_SUITE_END();

}  // namespace vesper::net_test::posix_disk_test
