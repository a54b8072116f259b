// For LD_PRELOAD: gives a process the faults that have a file in the folder $FAULTS.
#include <dlfcn.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <netdb.h>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <future>
#include <string>
#include <vector>

namespace {

bool has(const char* fault) {
  return ::access((std::string(std::getenv("FAULTS")) + '/' + fault).c_str(), F_OK) == 0;
}

// For a fault that happens once: removes its file.
bool take(const char* fault) {
  return ::unlink((std::string(std::getenv("FAULTS")) + '/' + fault).c_str()) == 0;
}

constexpr std::size_t kWastedBytes = 64 << 20;

// Keeps one block in each page, so that the allocator can return no page to the system.
void fragment_heap() {
  static std::vector<std::vector<char>> blocks(kWastedBytes / 512, std::vector<char>(512, 1));
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    if (i % 8 != 0) blocks[i] = std::vector<char>();
  }
}

// The memory is resident, but unknown to the allocator.
void leak_memory() {
  ::mmap(nullptr, kWastedBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE,
         -1, 0);
}

template <class Function>
Function* real(Function*, const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

// While the fault `crash` lasts, counts steps, and kills the process at step number $CRASH_STEP.
void step() {
  static std::atomic<int> steps = 0;
  if (has("crash") && ++steps == std::atoi(std::getenv("CRASH_STEP"))) ::kill(::getpid(), SIGKILL);
}

// Each change of a file has a step before it, and one after it.
template <class Change>
auto in_two_steps(const Change& change) {
  step();
  const auto result = change();
  const int error = errno;
  step();
  errno = error;
  return result;
}

}  // namespace

extern "C" ssize_t pwrite(int file, const void* bytes, size_t size, off_t offset) {
  const auto write = [=] { return real(pwrite, "pwrite64")(file, bytes, size, offset); };
  // Of the many writes that fill a new file with zeros, only the first has steps.
  const std::string_view text(static_cast<const char*>(bytes), size);
  const bool fills = offset > 0 && size > 4096 && text.find_first_not_of('\0') == text.npos;
  return fills ? write() : in_two_steps(write);
}

extern "C" int renameat(int folder, const char* name, int new_folder,
                        const char* new_name) noexcept {
  return in_two_steps(
      [=] { return real(renameat, "renameat")(folder, name, new_folder, new_name); });
}

extern "C" int fdatasync(int file) {
  if (has("slow-disk")) ::usleep(50'000);
  while (has("stuck-disk")) ::usleep(10'000);
  return real(fdatasync, "fdatasync")(file);
}

extern "C" int epoll_wait(int epoll, epoll_event* events, int count, int time) {
  if (take("fragmented-heap")) fragment_heap();
  if (take("leaked-memory")) leak_memory();
  if (has("deadlock")) std::promise<void>().get_future().wait();
  return real(epoll_wait, "epoll_wait")(epoll, events, count, time);
}

extern "C" int statvfs(const char* path, struct statvfs* space) noexcept {
  while (has("stuck-volume")) ::usleep(10'000);
  const int result = real(statvfs, "statvfs64")(path, space);
  if (result == 0 && has("little-room"))
    space->f_bavail = space->f_bfree = (40 << 20) / space->f_frsize;
  return result;
}

extern "C" int mkdir(const char* path, mode_t mode) noexcept {
  while (std::string_view(path).ends_with("/member") && has("stuck-marker")) ::usleep(10'000);
  return real(mkdir, "mkdir")(path, mode);
}

// A large machine has an empty volume of 1 TiB, 64 GiB of memory, and no cgroup.
extern "C" int fstatvfs(int file, struct statvfs* space) noexcept {
  const int result = real(fstatvfs, "fstatvfs64")(file, space);
  if (result == 0 && has("large-machine"))
    space->f_blocks = space->f_bavail = space->f_bfree = (1UL << 40) / space->f_frsize;
  return result;
}

extern "C" long sysconf(int name) noexcept {
  if (name == _SC_PHYS_PAGES && has("large-machine")) return (64L << 30) / ::getpagesize();
  return ::__sysconf(name);  // the allocator calls this, and dlsym may allocate
}

// libmount calls the symbol fopen. In this file, that name stands for fopen64.
extern "C" FILE* plain_fopen(const char* path, const char* mode) __asm__("fopen");
extern "C" FILE* plain_fopen(const char* path, const char* mode) {
  if (std::string_view(path) == "/proc/self/mountinfo" && has("large-machine")) path = "/dev/null";
  return real<FILE*(const char*, const char*)>(fopen, "fopen64")(path, mode);
}

extern "C" int getaddrinfo(const char* host, const char* port, const addrinfo* hints,
                           addrinfo** found) {
  return has("no-dns") ? EAI_AGAIN : real(getaddrinfo, "getaddrinfo")(host, port, hints, found);
}

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  static const auto read = real(clock_gettime, "clock_gettime");
  const int result = read(clock, time);
  if (clock == CLOCK_REALTIME && has("wrong-clock")) time->tv_sec += 90;
  return result;
}
