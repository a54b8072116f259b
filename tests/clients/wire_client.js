// The steps of tests/clients/wire, with the package etcd3 from npm.
/* eslint-env node */
"use strict";
const { Etcd3 } = require("etcd3");

const [hosts, step, number] = process.argv.slice(2);
const grpcOptions = { "grpc.use_local_subchannel_pool": 1 };
const connect = user => new Etcd3({ hosts, grpcOptions, auth: user && { username: user, password: user } });
const client = connect();
const report = error => console.log("error", error.message);
const together = call => Promise.all(Array.from({ length: Number(number) }, (_, i) => call(i).catch(report)));

function follow(key, from) {
  const watcher = client.watch().key(key).startRevision(from).watcher();
  watcher.on("data", reply => console.log(`${key} ${reply.events.length} ${reply.header.revision}`));
  watcher.on("disconnected", report);
  return new Promise(resolve => watcher.on("connected", resolve));
}

const steps = {
  async watch() {
    await follow("busy", 0);
    await follow("quiet", 0);
    console.log("ready");
  },
  history: () => follow("busy", number),
  put() {
    const pool = [client, connect(), connect(), connect()];
    console.log("ready");
    return together(i => pool[i % pool.length].put("k").value("v").exec());
  },
  renew() {
    const lease = client.lease(600, { autoKeepAlive: false });
    return together(() => lease.keepaliveOnce());
  },
  login: () => together(i => connect(`user${i}`).get("k").exec()),
  members() {
    console.log("ready");
    return client.cluster.memberList({}).then(reply => console.log(`${reply.members.length}`), report);
  },
};
steps[step]();
