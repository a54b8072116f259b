// Reads keys and their history in the same way from a running cluster and from a backup.
#pragma once

#include <functional>
#include <memory>

#include "apps/vesperctl/backup/backup_file.h"
#include "apps/vesperctl/client/grpc_client.h"
#include "apps/vesperctl/undo/options.h"
#include "core/store/change_reader.h"

namespace vesper::ctl::undoing {

// The keys that a command is about.
class Selection {
 public:
  explicit Selection(const PastOptions& options);
  kv::KeyRange range() const { return {key_, end_}; }

 private:
  std::string key_;
  std::string end_;
};

struct Page {
  std::vector<kv::Record> records;
  bool has_more = false;
};

// Both ends are included.
struct Revisions {
  kv::Revision first = 0;
  kv::Revision last = 0;
};

class Past {
 public:
  using TakeEvent = std::function<void(const kv::Event&)>;
  static constexpr kv::Revision kNewest = 0;

  virtual ~Past() = default;

  // The newest. A user needs the right to read the first of the keys.
  virtual Result<kv::Revision> revision(kv::KeyRange keys) = 0;
  // The first of the keys. Requires: at <= revision(). Errors: kMismatch (`at` is compacted).
  virtual Result<Page> page(kv::KeyRange keys, kv::Revision at) = 0;
  // Passes on whole revisions, in order. Returns 0 or, if the next one is compacted, the oldest
  // that is left. Requires: wanted.last <= revision().
  virtual Result<kv::Revision> read_changes(const kv::Interest& interest, Revisions wanted,
                                            const TakeEvent& take) = 0;

  // All pages.
  Status read_keys(kv::KeyRange keys, kv::Revision at,
                   const std::function<void(const kv::Record&)>& take);
};

Result<std::unique_ptr<Past>> open_backup(const BackupFile& file);

// Its errors are those of GrpcClient. It throws if a reply is not protobuf.
class LiveCluster final : public Past {
 public:
  LiveCluster(std::vector<std::string> members, std::chrono::milliseconds timeout);

  Result<kv::Revision> revision(kv::KeyRange keys) override;
  Result<Page> page(kv::KeyRange keys, kv::Revision at) override;
  Result<kv::Revision> read_changes(const kv::Interest& interest, Revisions wanted,
                                    const TakeEvent& take) override;

  // Known after revision().
  std::int64_t id() const { return id_; }
  // Whether its records have their kv::Form. Those of release 0.3.0 do not.
  bool tells_forms();
  GrpcClient& client() { return client_; }

 private:
  Result<kv::Revision> watch(const kv::Interest& interest, Revisions& left, const TakeEvent& take);

  GrpcClient client_;
  std::chrono::milliseconds timeout_;
  std::int64_t id_ = 0;
  std::optional<bool> tells_forms_;
  std::int64_t page_keys_ = 16;
};

}  // namespace vesper::ctl::undoing
