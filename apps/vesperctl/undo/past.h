// Reads keys and their history in the same way from a running cluster and from a backup.
#pragma once

#include <functional>
#include <memory>

#include "apps/vesperctl/backup/backup_file.h"
#include "apps/vesperctl/client/grpc_client.h"
#include "apps/vesperctl/client/page_size.h"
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

// A range of revisions that includes both `first` and `last`.
struct Revisions {
  kv::Revision first = 0;
  kv::Revision last = 0;
};

class Past {
 public:
  using TakeEvent = std::function<void(const kv::Event&)>;
  static constexpr kv::Revision kNewest = 0;

  virtual ~Past() = default;

  // Returns the store's newest revision. The user needs permission to read the first key of `keys`.
  virtual Result<kv::Revision> revision(kv::KeyRange keys) = 0;
  // The cluster's id, or 0 for a snapshot of etcd. Valid once revision() has succeeded.
  virtual std::int64_t id() const = 0;
  // Returns the first page of the range `keys`, as it was at the revision `at`.
  // Requires: at <= revision(). Errors: kMismatch (`at` is compacted).
  virtual Result<Page> page(kv::KeyRange keys, kv::Revision at) = 0;
  // Calls `take` for the events of the wanted revisions, in order, and never stops within a
  // revision. Returns 0 when done. If a wanted revision is compacted, stops and returns the oldest
  // revision that is still available. Requires: wanted.last <= revision().
  virtual Result<kv::Revision> read_changes(const kv::Interest& interest, Revisions wanted,
                                            const TakeEvent& take) = 0;

  // Calls `take` for every key of the range as it was at the revision `at`, reading page by page.
  Status read_keys(kv::KeyRange keys, kv::Revision at,
                   const std::function<void(const kv::Record&)>& take);
};

Result<std::unique_ptr<Past>> open_backup(const BackupFile& file);

// Reads from a running cluster. The functions return GrpcClient's errors, and throw if a reply is
// not valid protobuf.
class LiveCluster final : public Past {
 public:
  LiveCluster(const std::vector<std::string>& members, std::chrono::milliseconds timeout);

  Result<kv::Revision> revision(kv::KeyRange keys) override;
  Result<Page> page(kv::KeyRange keys, kv::Revision at) override;
  Result<kv::Revision> read_changes(const kv::Interest& interest, Revisions wanted,
                                    const TakeEvent& take) override;
  std::int64_t id() const override { return id_; }

  GrpcClient& client() { return client_; }

 private:
  Result<kv::Revision> watch(const kv::Interest& interest, Revisions& left, const TakeEvent& take);

  GrpcClient client_;
  std::chrono::milliseconds timeout_;
  std::int64_t id_ = 0;
  PageSize page_size_;
};

}  // namespace vesper::ctl::undoing
