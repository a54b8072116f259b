// The records of a table at one moment, for a reader that may take long. The table goes on
// changing, compacting and freeing. An image shares its records, and lets go of each when it is
// read. So it keeps alive only unread records of that moment, however much is written meanwhile.
//
// The image first collects references to the **base**: the keys from before the compacted revision.
// It reads the changes from the table, and takes over the changes that the table is about to free.
#pragma once

#include <deque>
#include <vector>

#include "core/store/table.h"

namespace vesper::kv {

class TableImage {
 public:
  enum class Order : std::uint8_t {
    kSnapshot,  // the base by key, then the changes
    kRevision,  // the base by revision and key, then the changes
    kLease,     // only the current records, by lease; for a table that is always compacted
  };
  // Requires: all changes are committed and listed. The table outlives the image.
  TableImage(const Table& table, Order order);

  // Call it until is_collected().
  void collect(Work& work);
  bool is_collected() const { return has_base_ && counted_ == end_; }
  // These four require is_collected().
  std::uint64_t records() const { return records_; }
  std::uint64_t json_records() const { return json_records_; }
  bool is_read() const { return runs_.empty() && next_ == end_; }
  Record take();  // requires !is_read()

  // Passes the compacted changes, so that the table can free them. True: there is more.
  bool follow(Work& work);
  // Whether `follow` can pass no further change until the image's reader goes on.
  bool awaits_reader() const;
  // The table must keep what reads at this revision need; INT64_MAX: it may free all.
  Revision oldest_revision() const;
  // The memory of the unread records that the table has freed, or may free.
  std::uint64_t kept_memory() const { return kept_memory_; }

  void verify() const;

 private:
  // One slice of the base, sorted. The next record is the last one.
  struct Run {
    std::uint64_t rank = 0;  // of that record
    std::size_t number = 0;  // the runs are in the order of their keys
    std::vector<Record> records;

    bool operator>(const Run& other) const {
      return std::pair(rank, number) > std::pair(other.rank, other.number);
    }
  };
  struct OwnChange {
    Change change;
    std::uint64_t kept_memory = 0;  // that is released when it is read
  };

  std::uint64_t rank_of(const Record& record) const;
  auto is_later() const {
    return [this](const Record& a, const Record& b) {
      return std::pair(rank_of(a), a.key()) > std::pair(rank_of(b), b.key());
    };
  }
  const Change& change_at(std::uint64_t number) const;
  const Change* next_compacted() const;
  void collect_run(Work& work);
  void count(Form form);
  void keep_if_unread(const Record& replaced);
  Record take_from_base();

  const Table& table_;
  const Order order_;
  const Revision compacted_;
  const Revision base_end_;  // the records of the base are older
  // Changes, numbered since the table was made.
  const std::uint64_t end_;  // the first that the image lacks
  std::uint64_t next_;       // to read
  std::uint64_t counted_ = next_;
  std::uint64_t followed_ = next_;
  std::deque<OwnChange> own_changes_;  // from next_ on

  Record passed_;
  bool has_base_ = compacted_ == 0;
  std::vector<Run> runs_;          // a heap
  std::vector<Record> kept_base_;  // a heap of the base records that count in kept_memory_
  std::uint64_t kept_memory_ = 0;
  std::uint64_t records_ = 0;
  std::uint64_t json_records_ = 0;
};

}  // namespace vesper::kv
