"""Pages of several origins call the REST API in Chromium. Only those that `vesperd --cors` lists may succeed."""

import contextlib
import http.server
import json
import threading

from support import browser
from support.harness import Cluster, ask, check, check_equal, free_ports, main

# Each function tells what the page has learnt. The browser hides the reason of a refusal from the page.
PAGE = b"""<!doctype html><title>An application</title><script>
async function call(url, options) {
  const reply = await fetch(url, options).catch(() => null);
  if (!reply) return "refused";
  const headers = ["ETag", "Vesper-Revision", "Vesper-Outcome"].map(name => reply.headers.get(name));
  return [reply.status, await reply.text(), ...headers];
}
function eventSource(url) {
  const source = new EventSource(url);
  return new Promise(resolve => {
    source.onmessage = event => resolve([event.lastEventId, event.data]);
    source.onerror = () => resolve("refused");
  }).finally(() => source.close());
}
async function stream(url, options) {
  const reply = await fetch(url, options).catch(() => null);
  if (!reply) return "refused";
  let text = "";
  for await (const piece of reply.body.pipeThrough(new TextDecoderStream())) {
    const event = /id: (.*)\\ndata: (.*)\\n\\n/.exec(text += piece);
    if (event) return event.slice(1);
  }
}
</script>"""


class PageHandler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(PAGE)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def page_server():
    [port] = free_ports(1)
    with http.server.ThreadingHTTPServer(("127.0.0.1", port), PageHandler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield port
        finally:
            server.shutdown()


def steps_after(first):
    """Yields what a page does with a key that has the revision `first`: a function of PAGE, a target, its options,
    and the result for a listed origin."""
    def compact(value):
        return json.dumps(value, separators=(",", ":"), ensure_ascii=False)

    second, third = first + 1, first + 2
    put = {"method": "PUT", "body": '"Zürich"', "headers": {"If-Match": f'"{first}"',
                                                            "Content-Type": "application/json"}}
    txn = {"if": [{"key": "city", "revision": second}], "then": [{"put": "city", "value": "Paxos", "ttl": 600}]}
    stale = compact({"code": "fail", "error": "the key does not match If-Match or If-None-Match"})
    tagged = {"headers": {"If-Match": f'"{third}"'}}
    yield "call", "/kv/city", {}, [200, "Corfu", f'"{first}"', str(first), None]
    yield "call", "/kv?prefix=city", {}, [
        200, compact({"revision": first, "items": [{"key": "city", "value": "Corfu", "revision": first}]}),
        None, str(first), None]
    yield "call", "/kv/city", put, [200, compact({"revision": second}), f'"{second}"', None, None]
    yield "call", "/kv/city", put, [412, stale, None, None, "rejected"]
    yield "call", "/txn", {"method": "POST", "body": compact(txn)}, [
        200, compact({"revision": third, "results": [{"revision": third}]}), None, str(third), None]
    yield "call", "/kv/city?renew", {"method": "POST", **tagged}, [200, '{"ttl":600}', None, None, None]
    yield "call", "/kv/city", {"method": "DELETE", **tagged}, [200, '{"deleted":1}', None, None, None]
    # These two begin in the past, so that an event is due for any page.
    event = [str(first), compact({"changes": [{"key": "city", "value": "Corfu"}]})]
    yield "eventSource", f"/watch?key=city&after={first - 1}", {}, event
    yield "stream", "/watch?key=city", {"headers": {"Last-Event-ID": str(first - 1)}}, event


def visit(tab, origin, node, is_listed):
    def do(function, target, options):
        return tab.value(f"{function}({json.dumps(node + target)}, {json.dumps(options)})")

    first = ask(node, "PUT", "/kv/city", "Corfu", {"Content-Type": "text/plain"}).json["revision"]
    tab.call("Page.navigate", url="about:blank")
    tab.call("Page.navigate", url=origin)
    browser.wait_until(lambda: tab.value("typeof stream == 'function' && location.origin") == origin)
    for *step, result in steps_after(first):
        check_equal(do(*step), result if is_listed else "refused", f"{step} from {origin}")

    # The browser sends this request without a preflight, so only the node can stop it.
    blind = {"method": "POST", "mode": "no-cors", "body": json.dumps({"then": [{"put": "city", "value": "blind"}]})}
    do("call", "/txn", blind)
    read = ask(node, "GET", "/kv/city")
    check_equal((read.body, int(read.headers["Vesper-Revision"])),
                ("blind", first + 4) if is_listed else ("Corfu", first), f"the store after the visit of {origin}")


def only_pages_of_listed_origins_read_write_and_watch(programs):
    check(browser.PROGRAM, "Chromium is missing: run apps/install-packages deployment")
    with page_server() as port, page_server() as other_port, browser.Browser() as tab:
        # For the browser, the first two belong to the node's site, and the others do not.
        origins = [f"http://{host}:{each}" for host in ("127.0.0.1", "localhost") for each in (port, other_port)]
        for listed in (origins[::2], origins[1::2], []):
            with Cluster(programs, 3) as cluster:
                cluster.start_all(*(("--cors", ",".join(listed)) if listed else ()))
                follower = cluster.addresses[cluster.follower_of(cluster.wait_settled())]
                for origin in origins:
                    visit(tab, origin, follower, origin in listed)


main([only_pages_of_listed_origins_read_write_and_watch], calm=True)
