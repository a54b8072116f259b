// Which volume a data directory waits for, according to /etc/fstab and the kernel's mounts.
#include "apps/data_directory/mounts.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace vesper::mounts_test {
namespace {

namespace fs = std::filesystem;

struct Machine {
  Machine() { fs::create_directories(folder); }
  ~Machine() { fs::remove_all(folder); }
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;

  std::string missing(const std::string& path, const std::string& fstab,
                      const std::string& mounts = "") const {
    std::ofstream(folder / "fstab") << "# a comment\n\nUUID=1 / ext4 defaults 0 1\n"
                                    << "/dev/sda2 none swap sw 0 0\n"
                                    << fstab;
    std::ofstream(folder / "mountinfo") << "20 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw\n"
                                        << mounts;
    return missing_mount_of(path, {folder / "fstab", folder / "mountinfo"});
  }

  const fs::path folder =
      fs::canonical(fs::temp_directory_path()) / ("vesper-mounts-" + std::to_string(::getpid()));
};

TEST_CASE_FIXTURE(Machine, "a listed mount point at or above the directory must be mounted") {
  const std::string listed = "/dev/sdb /vol/data/ ext4 nofail 0 2\n";
  const std::string mounted = "30 20 8:16 / /vol/data rw - ext4 /dev/sdb rw\n";
  CHECK(missing("/vol/data", listed) == "/vol/data/");
  CHECK(missing("/vol/./other/../data/n0/", listed) == "/vol/data/");
  CHECK(missing("/vol/data/n0", listed, mounted).empty());
  CHECK(missing("/vol/database", listed).empty());
  CHECK(missing("/vol", listed).empty());
  CHECK(missing("/vol/data/n0", listed + "/dev/sdc /vol/data/n0 xfs noauto", mounted) ==
        "/vol/data/n0");
  CHECK(missing("/vol/data", "#" + listed).empty());
}

TEST_CASE_FIXTURE(Machine, "a mount point may have spaces") {
  const std::string listed = "/dev/sdb /my\\040vol ext4 defaults\n";
  CHECK(missing("/my vol/n0", listed) == "/my vol");
  CHECK(missing("/my vol/n0", listed, "30 20 8:16 / /my\\040vol rw - ext4 /dev/sdb rw\n").empty());
}

TEST_CASE_FIXTURE(Machine, "a link into a missing volume is followed") {
  fs::create_symlink("/vol/data/n0", folder / "link");
  fs::create_symlink("link", folder / "data");
  fs::create_symlink("loop", folder / "loop");
  CHECK(missing(folder / "data/inner", "/dev/sdb /vol/data ext4 defaults\n") == "/vol/data");
  CHECK(missing(folder / "loop", "/dev/sdb /vol/data ext4 defaults\n").empty());
}

TEST_CASE_FIXTURE(Machine, "a folder that systemd has bound onto itself is no volume") {
  const std::string listed = "/dev/sdb /vol ext4 defaults\n";
  const std::string bound = "30 20 8:1 /vol /vol rw - ext4 /dev/sda1 rw\n";
  const std::string volume = "30 20 8:16 / /vol rw - ext4 /dev/sdb rw\n";
  CHECK(missing("/vol", listed, bound) == "/vol");
  CHECK(missing("/vol", listed, bound + "31 30 8:16 / /vol rw - ext4 /dev/sdb rw\n").empty());
  CHECK(missing("/vol", listed, volume + "31 30 8:16 / /vol rw - ext4 /dev/sdb rw\n").empty());
  CHECK(missing("/vol", "/big /vol none bind\n", "30 20 8:1 /big /vol rw - ext4 a rw\n").empty());
  CHECK(missing("/vol", listed, "30 20 8:1 /vol /vol rw - btrfs a rw,subvol=/vol\n").empty());
  CHECK(missing("/vol", "/vol /vol none bind,noexec\n", bound).empty());
  CHECK(missing("/vol", "/vol/ //vol none bind,noexec\n", bound).empty());
  fs::create_symlink("/vol", folder / "link");
  CHECK(missing("/vol", (folder / "link").string() + " /vol none bind\n", bound).empty());
}

TEST_CASE_FIXTURE(Machine, "a volume that a later mount of a parent hides is missing") {
  const std::string listed = "/dev/sdb /srv/data ext4 defaults\n";
  const std::string hidden =
      "30 20 8:16 / /srv/data rw - ext4 /dev/sdb rw\n"
      "31 20 8:32 / /srv rw - ext4 /dev/sdc rw\n";
  const std::string again = "32 31 8:16 / /srv/data rw - ext4 /dev/sdb rw\n";
  CHECK(missing("/srv/data/n0", listed, hidden) == "/srv/data");
  CHECK(missing("/srv/data/n0", listed, hidden + again).empty());
  const std::string bound_back = "32 31 8:16 /n0 /srv/data/n0 rw - ext4 /dev/sdb rw\n";
  CHECK(missing("/srv/data/n0", listed, hidden + bound_back).empty());
  // A sandbox covers the parent, and binds the bare mount point back.
  CHECK(missing("/srv/data/n0", listed,
                "31 20 0:9 / /srv rw - tmpfs tmpfs rw\n"
                "32 31 8:1 /srv/data /srv/data rw - ext4 /dev/sda1 rw\n") == "/srv/data");
  // A mount on top of the root hides nothing.
  CHECK(missing("/srv/data/n0", listed,
                "30 20 8:16 / /srv/data rw - ext4 /dev/sdb rw\n"
                "31 20 8:1 / / rw - ext4 /dev/sda1 rw\n")
            .empty());
}

TEST_CASE_FIXTURE(Machine, "a bind mount must show the volume of its source") {
  const std::string listed = "/dev/sdb /disk ext4 nofail\n/disk/db /data none bind\n";
  const std::string disk = "30 20 8:16 / /disk rw - ext4 /dev/sdb rw\n";
  const std::string early = "31 20 8:1 /disk/db /data rw - ext4 /dev/sda1 rw\n";
  const std::string bound = "32 20 8:16 /db /data rw - ext4 /dev/sdb rw\n";
  CHECK(missing("/data/n0", listed) == "/disk");
  CHECK(missing("/data/n0", listed, early) == "/disk");
  CHECK(missing("/data/n0", listed, early + disk) == "/data");
  CHECK(missing("/data/n0", listed, disk) == "/data");
  CHECK(missing("/data/n0", listed, disk + bound).empty());
  // systemd's ProtectHome= hides a source in this way.
  CHECK(missing("/data", listed, bound + "33 20 0:9 /dir /disk ro - tmpfs tmpfs rw\n").empty());

  SUBCASE("through another bind mount") {
    const std::string chain = listed + "/data /db none bind\n";
    const std::string stale = "34 20 8:1 /disk/db /db rw - ext4 /dev/sda1 rw\n";
    CHECK(missing("/db", chain, early + stale) == "/disk");
    CHECK(missing("/db", chain, disk + bound + stale) == "/db");
  }
  SUBCASE("below the source of rbind") {
    const std::string all = "/dev/sdb /mnt/disk ext4 nofail\n/mnt /data none rbind\n";
    const std::string top = "31 20 8:1 /mnt /data rw - ext4 /dev/sda1 rw\n";
    CHECK(missing("/data/disk/n0", all, top) == "/mnt/disk");
    CHECK(missing("/data/other", all, top).empty());
    CHECK(missing("/data/disk", all, top + "32 31 8:16 / /data/disk rw - ext4 b rw\n").empty());
  }
  SUBCASE("that lies beneath its own mount point") {
    const std::string inner = "/data/real /data none bind\n";
    CHECK(missing("/data", inner) == "/data");
    CHECK(missing("/data", inner, "31 20 8:1 /data/real /data rw - ext4 a rw\n").empty());
  }
}

}  // namespace
}  // namespace vesper::mounts_test
