#include "sim/scenario/contributor_words.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>

#include "core/base/text.h"
#include "sim/scenario/knobs.h"

namespace vesper::sim {

namespace {

// The knobs are for contributors too.
constexpr std::pair<const char*, const char*> kWordsOfContributors[] = {
    {"[cluster]",
     "append_entries_max append_bytes_max inflight_appends_max uncommitted_bytes_max "
     "segment_bytes sessions_max session_numbers_max snapshot_bytes log_cache_bytes "
     "snapshot_chunk_bytes turn_delay_max scrub_pairs store_bytes_max slice_keys slice_pause "
     "memory_limit memory_step memory_swing history_revisions revision_count_interval "
     "lease_checkpoint_interval history_time_protects_watchers named form own_lines_differ fstab "
     "init join_timeout listen_intervals version stored_format"},
    {"[[clients]]", "users sessions twice follower_reads only"},
    {"[service]",
     "slow_readers boundary_testers operators token_seconds renews_tokens tokens_max bcrypt "
     "passwordless_nodes converts_snapshots short_event_bytes requests_max stream_bytes "
     "message_bytes keep_alive_window window_bytes call_slots only"},
    {"[network]", "queue"},
    {"[final]", "compare_with_dead"},
    {kActionWords,
     "alter clone fail-sync impostor init late-mount lose-volume move raise-version replay stray "
     "wrong-directory"},
    {kQuantityWords,
     "torn sessions base restored leased relayed room configuration joint checks differences "
     "doubt version calls keep_alives denied redirects overdue retries repeated refused "
     "follower_reads doubts repairs corrupted replayed queued_frames queue_overflows late_turns "
     "clone_frames machine_moves"},
};

}  // namespace

const std::map<std::string, std::set<std::string>>& contributor_words() {
  static const auto kAll = [] {
    std::map<std::string, std::set<std::string>> all;
    for (const auto& [section, words] : kWordsOfContributors)
      all[section].insert_range(split(words, ' '));
    for (const Knob& knob : all_knobs()) all["[cluster]"].emplace(knob.key.name);
    return all;
  }();
  return kAll;
}

bool is_for_contributors(std::string_view section, std::string_view word) {
  // [[link]] has the keys of [network].
  const auto words =
      contributor_words().find(std::string(section == "[[link]]" ? "[network]" : section));
  return words != contributor_words().end() && words->second.contains(std::string(word));
}

std::string list_for_users(std::string_view section, std::span<const std::string> words) {
  const auto is_shown = [&](const std::string& word) {
    return !is_for_contributors(section, word);
  };
  return fmt::to_string(fmt::join(words | std::views::filter(is_shown), ", "));
}

}  // namespace vesper::sim
