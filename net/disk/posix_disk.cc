#include "net/disk/posix_disk.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "core/base/bytes.h"
#include "core/storage/snapshot_format.h"
#include "net/disk/file_io.h"

namespace vesper::net {

namespace {

using storage::DiskOp;

constexpr const char* kLockName = "lock";
// The system may cache each of these writes as one page, which every later sync then walks.
constexpr std::size_t kZerosBytes = 32 * 1024;
// What is durable leaves the system's cache in such parts.
constexpr std::uint64_t kUncacheBytes = 1024 * 1024;
// The disk writes such a piece of a snapshot while the next pieces are made or received. Otherwise
// the disk would idle until the next sync, and the sender would idle during that sync.
constexpr std::size_t kEarlyWriteBackBytes = 64 * 1024;
// For so long, a node may still acknowledge writes to files that are gone.
constexpr std::chrono::milliseconds kInventoryInterval{100};
// The background lane looks at the volume by itself, because a node that is forming or stranded
// submits nothing.
constexpr std::chrono::seconds kVolumeInterval{1};

// For an existing file. Only EIO means damage; after other errors the file may be intact.
Error open_error(const std::string& name, int error = errno) {
  Error result = io_error("open", name, error);
  if (error == EIO) result.code = ErrorCode::kCorruption;
  return result;
}

// Reads all readable sectors and marks the others (storage::Disk::read).
Status read_what_is_left(int file, const std::string& name, std::span<std::byte> to,
                         std::uint64_t offset) {
  int error = read_error(file, to, offset);
  if (error == 0) return {};
  for (std::uint64_t at = 0; at < to.size() && error == EIO; at += storage::kSectorBytes) {
    const auto size = std::min<std::uint64_t>(storage::kSectorBytes, to.size() - at);
    const std::span<std::byte> sector = to.subspan(at, size);
    const int in_sector = read_error(file, sector, offset + at);
    if (in_sector == EIO) std::fill(sector.begin(), sector.end(), storage::kUnreadable);
    if (in_sector != 0) error = in_sector;
  }
  return error == EIO ? Status() : io_error("read", name, error);
}

Result<SharedBytes> read_marked(int file, const std::string& name, storage::FileRange range) {
  Status status;
  SharedBytes bytes = SharedBytes::make(range.size, [&](std::span<std::byte> to) {
    status = read_what_is_left(file, name, to, range.offset);
  });
  if (!status.ok()) return status.error();
  return bytes;
}

// After a failed sync, the system caches data that is not on the disk, and the next sync succeeds.
// So the cache is dropped: a later read then returns what is on the disk.
Status keep_what_is_durable(int file, const std::string& name) {
  if (::fdatasync(file) != 0) return io_error("sync", name);
  const int error = ::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
  return error == 0 ? Status() : io_error("drop the cache of", name, error);
}

bool is_name_of_data(const std::string& name) {
  return name == "identity" || name == "doubt" || name == "diverged" || name == "lineage" ||
         name.starts_with("segment-") || name.starts_with("snapshot-");
}

Result<std::vector<storage::FileInfo>> list_files(int directory, const std::string& path) {
  const int copy = ::openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  DIR* entries = copy < 0 ? nullptr : ::fdopendir(copy);
  if (entries == nullptr) return io_error("list", path);
  std::vector<storage::FileInfo> files;
  Status status;
  errno = 0;
  while (const dirent* entry = ::readdir(entries)) {
    const std::string name = entry->d_name;
    struct stat info {};
    // Follows links. One of the node's that leads nowhere may be on a disk that is not mounted.
    if (::fstatat(directory, name.c_str(), &info, 0) != 0 &&
        ((errno != ENOENT && errno != EACCES && errno != ELOOP) || is_name_of_data(name))) {
      status = io_error(entry->d_type == DT_LNK ? "follow the link" : "look at", name);
      break;
    }
    if (S_ISREG(info.st_mode) && name != kLockName) {
      files.push_back({name, static_cast<std::uint64_t>(info.st_size)});
    }
    errno = 0;
  }
  if (status.ok() && errno != 0) status = io_error("list", path);
  ::closedir(entries);
  if (!status.ok()) return status.error();
  return files;
}

storage::Volume measure_volume(int directory, std::uint64_t bytes_max) {
  const auto files = list_files(directory, ".");
  const std::optional<Room> room = room_at(directory);
  if (!files.ok() || !room) return {};
  const std::uint64_t data = storage::data_bytes(files.value());
  if (bytes_max == 0) return {.size = room->size, .free = room->free, .data = data};
  const std::uint64_t allowed = bytes_max - std::min(bytes_max, data);
  return {.size = std::max(bytes_max, data),
          .free = room->size == 0 ? allowed : std::min(allowed, room->free),
          .data = data};
}

// Executes the operations of one lane. Keeps the last file open: nearly every batch writes and
// syncs the same segment.
class Executor {
 public:
  Executor(int directory, const PosixDisk::Options& options, Histogram& syncs, Inventory& inventory,
           Histogram& snapshot_saves)
      : directory_(directory),
        options_(options),
        syncs_(syncs),
        inventory_(inventory),
        snapshot_saves_(snapshot_saves) {}

  Status run_all(std::vector<DiskOp>& ops) {
    for (DiskOp& op : ops) VESPER_TRY(std::visit([this](auto& what) { return run(what); }, op));
    return {};
  }

 private:
  Status run(const storage::CreateFile& op) {
    if (op.name == storage::kSnapshotTemporary) snapshot_began_ = std::chrono::steady_clock::now();
    forget(op.name);
    FileDescriptor file(
        ::openat(directory_, op.name.c_str(), O_CREAT | O_TRUNC | O_RDWR | O_CLOEXEC, 0600));
    if (!file.is_open()) return room_error("create", op.name);
    VESPER_TRY(look_for_room(directory_, op.name, op.size));
    // Real zeros, not only reserved space: then a later sync changes no metadata.
    const std::vector<std::byte> zeros(std::min<std::size_t>(kZerosBytes, op.size));
    if (op.size > 0) {
      int error = 0;
      do {
        error = ::posix_fallocate(file.get(), 0, static_cast<off_t>(op.size));
      } while (error == EINTR);
      if (error != 0) return room_error("allocate", op.name, error);
    }
    for (std::uint64_t at = 0; at < op.size && op.is_written; at += zeros.size()) {
      const auto count = std::min<std::uint64_t>(zeros.size(), op.size - at);
      VESPER_TRY(write_at(file.get(), op.name, ByteView(zeros).first(count), at));
      if (options_.syncs && (at + count) % kWriteBackBytes == 0)
        VESPER_TRY(write_back(file.get(), op.name));
    }
    open_ = {op.name, std::move(file)};
    return {};
  }

  Status run(const storage::WriteFile& op) {
    VESPER_TRY(use(op.name));
    // Not fstat: after it, newer kernels update the file's time stamp with every write.
    const off_t size = ::lseek(open_.file.get(), 0, SEEK_END);
    if (size < 0) return io_error("write", op.name);
    if (op.offset + op.bytes.size() > static_cast<std::uint64_t>(size)) {
      return Error{ErrorCode::kIo, "write " + op.name + ": the file has become shorter"};
    }
    open_.written_to = op.offset + op.bytes.size();
    inventory_.before_write(op);
    VESPER_TRY(write_at(open_.file.get(), op.name, op.bytes, op.offset));
    inventory_.after_write(op, open_.file.get());
    if (options_.syncs && op.bytes.size() >= kEarlyWriteBackBytes && !op.name.ends_with(".log"))
      begin_write_back(open_.file.get(), {op.offset, op.bytes.size()});
    return {};
  }

  Status run(storage::ReadFile& op) {
    VESPER_TRY(use(op.name));
    return read_at(open_.file.get(), op.name, op.bytes, op.offset);
  }

  Status run(const storage::RenameFile& op) {
    forget(op.from);
    forget(op.to);
    const std::size_t slash = op.to.find('/');
    if (slash != std::string::npos) return move_into(op.to.substr(0, slash), op);
    if (::renameat(directory_, op.from.c_str(), directory_, op.to.c_str()) != 0) {
      return room_error("rename", op.from + " to " + op.to);
    }
    inventory_.add(op.to);
    if (op.from == storage::kSnapshotTemporary)
      snapshot_saves_.add(std::chrono::steady_clock::now() - snapshot_began_);
    return {};
  }

  // Never replaces a file, because a folder holds what must be kept.
  Status move_into(const std::string& folder, const storage::RenameFile& op) const {
    if (::mkdirat(directory_, folder.c_str(), 0700) != 0 && errno != EEXIST)
      return room_error("create the folder", folder);
    if (::faccessat(directory_, op.to.c_str(), F_OK, 0) == 0)
      return io_error("create", op.to, EEXIST);
    if (::renameat(directory_, op.from.c_str(), directory_, op.to.c_str()) != 0)
      return room_error("rename", op.from + " to " + op.to);
    return sync_folder(folder);
  }

  Status sync_folder(const std::string& folder) const {
    const FileDescriptor opened(
        ::openat(directory_, folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!options_.syncs || (!opened.is_open() && errno == ENOENT)) return {};
    return opened.is_open() && ::fsync(opened.get()) == 0 ? Status() : io_error("sync", folder);
  }

  // Removing a missing file succeeds.
  Status run(const storage::RemoveFile& op) {
    forget(op.name);
    if (::unlinkat(directory_, op.name.c_str(), 0) != 0 && errno != ENOENT) {
      return io_error("remove", op.name);
    }
    const std::size_t slash = op.name.find('/');
    if (slash == std::string::npos) return {};
    const std::string folder = op.name.substr(0, slash);
    VESPER_TRY(sync_folder(folder));
    ::unlinkat(directory_, folder.c_str(), AT_REMOVEDIR);  // fails unless the folder is empty
    return {};
  }

  Status run(const storage::SyncFile& op) {
    if (!options_.syncs) return {};
    VESPER_TRY(use(op.name));
    const auto began = std::chrono::steady_clock::now();
    if (::fdatasync(open_.file.get()) != 0) return io_error("sync", op.name);
    syncs_.add(std::chrono::steady_clock::now() - began);
    uncache();
    return {};
  }

  // A node rarely reads what it wrote. In the cache it would take memory from other programs, and
  // each write would need new pages.
  void uncache() {
    const std::uint64_t end = open_.written_to / kUncacheBytes * kUncacheBytes;
    if (end <= open_.cached_from) return;
    const auto from = static_cast<off_t>(std::exchange(open_.cached_from, end));
    ::posix_fadvise(open_.file.get(), from, static_cast<off_t>(end) - from, POSIX_FADV_DONTNEED);
  }

  Status run(const storage::SyncDirectory&) {
    if (options_.syncs && ::fsync(directory_) != 0)
      return io_error("sync the directory", options_.directory);
    return {};
  }

  Status run(storage::MeasureVolume& op) const {
    op.volume = measure_volume(directory_, options_.bytes_max);
    return {};
  }

  Status use(const std::string& name) {
    if (open_.name == name) return {};
    FileDescriptor file(::openat(directory_, name.c_str(), O_RDWR | O_CLOEXEC));
    if (!file.is_open()) return io_error("open", name);
    open_ = {name, std::move(file)};
    return {};
  }
  void forget(const std::string& name) {
    inventory_.remove(name);
    if (open_.name == name) open_ = {};
  }

  int directory_;
  const PosixDisk::Options& options_;
  Histogram& syncs_;
  Inventory& inventory_;
  Histogram& snapshot_saves_;
  std::chrono::steady_clock::time_point snapshot_began_;
  struct {
    std::string name;  // empty: none
    FileDescriptor file;
    std::uint64_t written_to = 0;  // the end of the last write
    std::uint64_t cached_from = 0;
  } open_;
};

Status make_directory(const std::string& directory) {
  const std::size_t slash = directory.find_last_of('/');
  const std::string parent = slash == std::string::npos ? "."
                             : slash == 0               ? "/"
                                                        : directory.substr(0, slash);
  if (parent != directory && ::access(parent.c_str(), F_OK) != 0 && errno == ENOENT)
    VESPER_TRY(make_directory(parent));
  const bool is_new = ::mkdir(directory.c_str(), 0700) == 0;
  if (!is_new && errno != EEXIST) return io_error("create the directory", directory);
  // The directory's name must be durable too, even if an earlier process created it and died.
  const FileDescriptor above(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!above.is_open() || ::fsync(above.get()) != 0) {
    // The parent of an existing directory may be inaccessible or unable to sync.
    if (is_new || errno == EIO) return io_error("sync the directory", parent);
  }
  return {};
}

}  // namespace

Status sync_parent(const std::string& path) {
  const auto parent = std::filesystem::absolute(path).parent_path();
  const FileDescriptor above(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!above.is_open() || ::fsync(above.get()) != 0) return io_error("sync", parent.string());
  return {};
}

Status create_marker(const std::string& path) {
  if (::access(path.c_str(), F_OK) == 0) return {};
  VESPER_TRY(make_directory(std::filesystem::path(path).parent_path()));
  const FileDescriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  return file.is_open() ? sync_parent(path) : io_error("create", path);
}

Result<std::unique_ptr<PosixDisk>> PosixDisk::open(Options options) {
  while (options.directory.size() > 1 && options.directory.ends_with('/')) {
    options.directory.pop_back();
  }
  if (options.writes) VESPER_TRY(make_directory(options.directory));
  FileDescriptor directory(::open(options.directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory.is_open()) return io_error("open the directory", options.directory);
  const std::string lock_path = options.directory + "/" + kLockName;
  const int how = options.writes ? O_CREAT | O_RDWR : O_RDONLY;
  FileDescriptor lock(::openat(directory.get(), kLockName, how | O_CLOEXEC, 0600));
  if (!lock.is_open() && (options.writes || errno != ENOENT)) return io_error("open", lock_path);
  const int kind = options.writes ? LOCK_EX : LOCK_SH;
  // Somebody may delete the file. Earlier releases lock only that, and NFS locks no directory.
  const bool is_held = ::flock(directory.get(), kind | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  if (is_held || (lock.is_open() && ::flock(lock.get(), kind | LOCK_NB) != 0)) {
    if (errno != EWOULDBLOCK) return io_error("lock", lock_path);
    return Error{ErrorCode::kMismatch,
                 "the data directory " + options.directory + " is in use by another process"};
  }
  return std::unique_ptr<PosixDisk>(
      new PosixDisk(std::move(options), std::move(directory), std::move(lock)));
}

void PosixDisk::stop() {
  for (Lane& lane : lanes_) {
    if (!lane.thread.joinable()) continue;
    lane.submitted.release();
    lane.thread.join();
  }
  if (std::exchange(on_done_, nullptr) != nullptr && !inventory_.check({}).ok())
    returned_.before_exit(*inventory_.lost_writes());
}

void PosixDisk::start(OnDone on_done, OnReturn on_return) {
  VESPER_CHECK(on_done_ == nullptr);
  on_done_ = std::move(on_done);
  on_return_ = std::move(on_return);
  refresh_room();
  if (const auto files = list_files(directory_.get(), "."); files.ok()) {
    for (const storage::FileInfo& each : files.value()) inventory_.add(each.name);
  }
  for (Lane& lane : lanes_) {
    lane.thread = std::thread([this, &lane] { run_lane(lane); });
  }
}

Status PosixDisk::run(std::vector<DiskOp> ops) {
  VESPER_CHECK(on_done_ == nullptr && options_.writes);
  return Executor(directory_.get(), options_, lanes_[0].syncs, inventory_, snapshot_saves_)
      .run_all(ops);
}

void PosixDisk::submit(storage::DiskBatch batch) {
  Lane& lane = lanes_[static_cast<std::size_t>(batch.lane)];
  {
    const std::lock_guard guard(lane.mutex);
    lane.batches.push_back(std::move(batch));
  }
  lane.submitted.release();
}

void PosixDisk::run_lane(Lane& lane) {
  Executor executor(directory_.get(), options_, lane.syncs, inventory_, snapshot_saves_);
  const bool is_background =
      &lane == &lanes_[static_cast<std::size_t>(storage::DiskLane::kBackground)];
  auto look_at = std::chrono::steady_clock::now() + kVolumeInterval;
  while (true) {
    if (is_background && std::chrono::steady_clock::now() >= look_at) {
      refresh_room();
      look_for_returned_files();
      look_at = std::chrono::steady_clock::now() + kVolumeInterval;
    }
    if (!(is_background ? lane.submitted.acquire_until(look_at) : lane.submitted.acquire()))
      continue;
    std::unique_lock lock(lane.mutex);
    if (lane.batches.empty()) return;
    storage::DiskDone done{std::move(lane.batches.front()), {}};
    lane.batches.pop_front();
    lock.unlock();
    done.status = inventory_.check(kInventoryInterval);
    if (done.status.ok()) done.status = executor.run_all(done.batch.ops);
    if (!done.status.ok()) {  // missing files may be the cause
      if (Status files = inventory_.check({}); !files.ok()) done.status = std::move(files);
    }
    on_done_(std::move(done));
  }
}

void PosixDisk::look_for_returned_files() {
  const std::optional<LastWrites> writes = inventory_.lost_writes();
  if (!writes) return;
  const ReturnedFiles::Verdict& verdict = returned_.look(*writes);
  const bool is_new = returned_state_.exchange(verdict.state) != verdict.state;
  if (is_new && verdict.state != ReturnedFiles::State::kUnknown && on_return_) on_return_(verdict);
}

void PosixDisk::refresh_room() {
  const std::optional<Room> room = room_at(options_.directory);  // may hang, so before the lock
  const std::lock_guard guard(room_mutex_);
  room_ = room;
}

std::optional<Room> PosixDisk::last_room() const {
  const std::lock_guard guard(room_mutex_);
  return room_;
}

Result<std::vector<storage::FileInfo>> PosixDisk::list() {
  if (options_.writes && options_.syncs && ::fsync(directory_.get()) != 0) {
    return io_error("sync the directory", options_.directory);
  }
  return list_files(directory_.get(), options_.directory);
}

storage::Volume PosixDisk::measure() {
  return measure_volume(directory_.get(), options_.bytes_max);
}

Result<SharedBytes> PosixDisk::read(const std::string& name) {
  return read_range(name, {0, SIZE_MAX});
}

Result<SharedBytes> PosixDisk::read_range(const std::string& name, storage::FileRange range) {
  const int how = options_.writes ? O_RDWR : O_RDONLY;
  const FileDescriptor file(::openat(directory_.get(), name.c_str(), how | O_CLOEXEC));
  if (!file.is_open()) return open_error(name);
  if (options_.writes && options_.syncs && range.offset == 0) {
    VESPER_TRY(keep_what_is_durable(file.get(), name));
  }
  const auto source = source_of(file, name);
  return source.ok() ? source.value().read(range) : source.error();
}

Result<SharedBytes> read_whole(const FileDescriptor& file, const std::string& name) {
  const auto source = source_of(file, name);
  return source.ok() ? source.value().read({0, SIZE_MAX}) : source.error();
}

Result<storage::FileSource> source_of(const FileDescriptor& file, const std::string& name) {
  struct stat info {};
  if (::fstat(file.get(), &info) != 0) return io_error("read", name);
  const auto size = static_cast<std::uint64_t>(info.st_size);
  ::posix_fadvise(file.get(), 0, 0, POSIX_FADV_SEQUENTIAL);  // the system then reads further ahead
  return storage::FileSource{size, [&file, name, size](storage::FileRange range) {
                               return read_marked(file.get(), name, range.within(size));
                             }};
}

}  // namespace vesper::net
