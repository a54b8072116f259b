// Gives a slow reader the records of a table as they were at one moment, while the table goes on
// changing and compacting. The image shares the records with the table, and releases each record
// once it is read. So the image keeps only unread records alive, however much is written meanwhile.
//
// An image has two parts. The **base** is the records from before the compacted revision that were
// still current at that revision; collect() gathers references to them. The **changes** are the
// puts and deletions from the compacted revision on. They are read directly from the table, and
// follow() saves the changes that the table is about to free.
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
  // Requires: the table has no uncommitted change and no range delete in progress, and outlives the
  // image.
  TableImage(const Table& table, Order order);

  // Does one step of collecting. Call it repeatedly until is_collected().
  void collect(Work& work);
  bool is_collected() const { return has_base_ && counted_ == end_; }
  // The next four functions require is_collected().
  std::uint64_t records() const { return records_; }
  std::uint64_t json_records() const { return json_records_; }
  bool is_read() const { return runs_.empty() && next_ == end_; }
  Record take();  // requires !is_read()

  // Goes through the changes that the table has compacted, and saves the records that the image
  // still needs, so that the table can free those changes. True: `work` ran out, so call follow()
  // again.
  bool follow(Work& work);
  // Whether follow() is blocked until the reader takes more records.
  bool awaits_reader() const;
  // The oldest revision that the table must keep readable for this image. INT64_MAX: the image
  // needs no compacted history.
  Revision oldest_revision() const;
  // The memory of the unread records that the table has freed, or may free.
  std::uint64_t kept_memory() const { return kept_memory_; }

  void verify() const;

 private:
  // One slice of the base, sorted in reverse: records.back() is read next.
  struct Run {
    std::uint64_t rank = 0;  // rank_of(records.back())
    std::size_t number = 0;  // runs are numbered in the order of their keys
    std::vector<Record> records;

    bool operator>(const Run& other) const {
      return std::pair(rank, number) > std::pair(other.rank, other.number);
    }
  };
  struct OwnChange {
    Change change;
    std::uint64_t kept_memory = 0;  // subtracted from kept_memory_ when this change is read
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
  const Revision base_end_;  // all records of the base have a lower revision
  // Positions in the table's list of changes, counted from the table's creation.
  const std::uint64_t end_;  // the first change that is not part of the image
  std::uint64_t next_;       // the next change to read
  std::uint64_t counted_ = next_;
  std::uint64_t followed_ = next_;
  std::deque<OwnChange> own_changes_;  // changes that follow() has saved, from next_ on

  Record passed_;
  bool has_base_ = compacted_ == 0;
  std::vector<Run> runs_;          // a heap
  std::vector<Record> kept_base_;  // a heap of the base records that count in kept_memory_
  std::uint64_t kept_memory_ = 0;
  std::uint64_t records_ = 0;
  std::uint64_t json_records_ = 0;
};

}  // namespace vesper::kv
