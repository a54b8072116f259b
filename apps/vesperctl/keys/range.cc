// vesperctl get with range options. A long list is printed while it arrives.
//
// The first request uses the JSON form of etcd's API, and asks for a few keys. Its reply fixes the
// revision and the number of keys. The other keys come by the RPC RangeStream, which is much
// faster, and which a compaction does not end. If that stream breaks, or a proxy does not carry
// gRPC, JSON requests continue after the last printed key, at the same revision.
#include <fmt/format.h>

#include <cstdio>

#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/client/grpc_client.h"
#include "apps/vesperctl/client/page_size.h"
#include "apps/vesperctl/import/import_messages.h"
#include "apps/vesperctl/keys/request.h"
#include "apps/vesperctl/keys/store_request.h"

namespace vesper::ctl::listing {

using namespace importing;

namespace {

class List {
 public:
  explicit List(const RangeOptions& options)
      : options_(options),
        next_(options.is_prefix && options.key.empty() ? kv::kNoEnd : options.key),
        end_(options.is_prefix ? kv::prefix_end(options.key) : ""),
        revision_(options.revision),
        left_(options.limit > 0 ? options.limit : INT64_MAX) {}

  // Returns an ExitStatus. Nullopt, only with `may_start_over`: nothing is printed, because the
  // node has refused the revision of the first page, as it does after a compaction.
  std::optional<int> run(bool may_start_over) {
    const StoreReply first = ask_for_page();
    if (first.status != kSuccess) return refuse(first);
    const net::JsonFields fields = first.parsed;
    const std::int64_t count = int64_in(fields, "count");
    const std::int64_t wanted = left_ = options_.count_only ? 0 : std::min(left_, count);
    if (revision_ <= 0) revision_ = int64_in(fields["header"], "revision");
    if (options_.json && std::ssize(fields.list("kvs")) >= wanted) {
      print_if_json(options_, first);
    } else {
      if (options_.json) text_ = first.body.substr(0, first.body.find('[') + 1);
      add_page(first);
      if (const std::optional<StoreReply> failed = add_rest()) {
        if (has_printed_ || failed->status == kSuccess) return give_up(wanted);
        if (failed->status == kFail && may_start_over) return std::nullopt;
        return refuse(*failed);
      }
      add_end(count, count > wanted);
      flush();
    }
    return count == 0 && !options_.is_prefix && !options_.count_only ? kFail : kSuccess;
  }

 private:
  // Returns the reply that has ended the list early, if any. If the output fails instead, main()
  // reports that. The first page is printed only together with further keys.
  std::optional<StoreReply> add_rest() {
    for (bool is_stream_useful = true; left_ > 0;) {
      const std::int64_t before = left_;
      if (is_stream_useful) add_stream();
      is_stream_useful = left_ < before;
      if (left_ == 0 || std::ferror(stdout) != 0) break;
      restart_timeout();
      StoreReply page = ask_for_page();
      if (page.status != kSuccess || net::JsonFields(page.parsed).list("kvs").empty()) return page;
      add_page(page);
      if (!flush()) break;
    }
    return std::nullopt;
  }

  int refuse(const StoreReply& reply) const {
    print_if_json(options_, reply);
    return options_.value_only ? kUnreachable : reply.status;  // kFail would mean: no such key
  }

  int give_up(std::int64_t wanted) {
    flush();
    return unreachable(
        fmt::format("the output is incomplete: it has {} of the {} keys of revision {}",
                    wanted - left_, wanted, revision_));
  }

  StoreReply ask_for_page() const {
    JsonObject request;
    request.add("key", net::to_base64(next_)).add("range_end", net::to_base64(end_));
    request.add("revision", revision_);
    request.add("limit", options_.count_only ? options_.limit : std::min(left_, page_size_.keys()));
    request.add("keys_only", options_.keys_only).add("count_only", options_.count_only);
    return send_to_store(options_, "kv/range", request);
  }

  void add_page(const StoreReply& page) {
    for (const net::JsonFields each : net::JsonFields(page.parsed).list("kvs")) {
      const std::string key = net::from_base64(each.text("key")).value_or("");
      const std::string value = net::from_base64(each.text("value")).value_or("");
      add({.key = key,
           .value = value,
           .created = int64_in(each, "create_revision"),
           .revision = int64_in(each, "mod_revision"),
           .version = int64_in(each, "version"),
           .lease = int64_in(each, "lease")});
    }
    page_size_.adapt(page.body.size());
  }

  // Reports no failure, because the next page finds the same problem if it lasts.
  void add_stream() {
    Protobuf request;
    request.with(kRangeRequest["key"], next_).with(kRangeRequest["range_end"], end_);
    request.with(kRangeRequest["revision"], revision_).with(kRangeRequest["limit"], left_);
    request.with(kRangeRequest["keys_only"], options_.keys_only ? 1 : 0);
    GrpcClient client({options_.address}, Api::tls_for({&options_.address, 1}),
                      {.silence = options_.timeout, .patience = options_.timeout});
    client.use(Api::authorization());
    const auto stream = client.open("/etcdserverpb.KV/RangeStream", request.text);
    try {
      while (const auto message = client.next_message(*stream)) {
        for (FieldReader in(bytes_at(*message, kRangeStreamField)); in.next();) {
          if (std::string_view each; in.read(kRangeResponse["kvs"], each))
            add(read_key_value(each));
        }
        if (!flush()) return;
      }
    } catch (const protozero::exception&) {
      return;
    }
  }

  void add(const kv::KeyValue& pair) {
    if (options_.json) {
      const FieldOutput to{true, text_};
      to.json(std::exchange(is_first_, false) ? "{" : ",{");
      to.before_value(pair);
      to.bytes(kKeyValue["value"], pair.value);
      to.number(kKeyValue["lease"], pair.lease);
      to.json("}");
    } else {
      if (!options_.value_only) text_.append(pair.key) += '\n';
      if (!options_.keys_only) text_.append(pair.value) += '\n';
    }
    next_.assign(pair.key) += '\0';
    --left_;
  }

  void add_end(std::int64_t count, bool has_more) {
    if (options_.json) {
      const FieldOutput to{true, text_};
      to.json("]");
      to.number(kRangeResponse["more"], has_more);
      to.number(kRangeResponse["count"], count);
      to.json("}\n");
    } else if (options_.count_only) {
      text_ += fmt::format("{}\n", count);
    }
  }

  bool flush() {
    has_printed_ = true;
    std::fwrite(text_.data(), 1, text_.size(), stdout);
    text_.clear();
    return std::fflush(stdout) == 0 && std::ferror(stdout) == 0;
  }

  const RangeOptions& options_;
  std::string next_;  // the range that is still to be read
  const std::string end_;
  kv::Revision revision_;
  std::int64_t left_;  // keys to print
  PageSize page_size_;
  std::string text_;  // not yet printed; it ends with a whole key and value
  bool is_first_ = true;
  bool has_printed_ = false;
};

}  // namespace

}  // namespace vesper::ctl::listing

int vesper::ctl::run_range(const RangeOptions& options) {
  constexpr int kAttempts = 5;
  for (int attempt = 1;; ++attempt) {
    const bool may_start_over = options.revision <= 0 && attempt < kAttempts;
    if (const auto status = listing::List(options).run(may_start_over)) return *status;
    std::fputs("vesperctl: reading the list again, at the newest revision\n", stderr);
  }
}
