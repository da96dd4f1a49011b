import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { cpSync } from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { until } from "../../_internal/testing/until.ts";
import { deadline } from "../../_internal/time.ts";
import { BrokerLogError, type LogReader, LogStore, type WritableLog } from "../broker/log/mod.ts";
import { RaftError } from "../../raft/internal.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RaftReplication } from "./raft_replication.ts";

const IDS = [0, 1, 2];
const record = (text: string) => [{ value: new TextEncoder().encode(text) }];
const contents = (log: LogReader) =>
  [...log.records(0)].map(({ value }) => new TextDecoder().decode(value!.subarray(0, 8)).trim());

async function startCluster(logBytes?: number) {
  const folder = temporaryFolder();
  const peers: Record<number, string> = {};
  for (const id of IDS) peers[id] = `127.0.0.1:${freePort()}`;
  const members = new Map<number, RaftReplication>();
  const cluster = {
    members,
    path: (id: number) => `${folder.path}/${id}`,
    async start(id: number, path = `${folder.path}/${id}`, fromCopy = false) {
      const member = await RaftReplication.start({
        id,
        peers,
        path,
        secret: "s",
        fromCopy,
        tickMs: 20,
        logBytes,
      });
      member.join("a");
      members.set(id, member);
      return member;
    },
    async stop(id: number) {
      await members.get(id)!.close();
      members.delete(id);
    },
    leader: () => until(() => [...members.values()].find((member) => member.writable("a"))),
    /** Appends a record once, however often the leader changes meanwhile. */
    write: (name: string, offset: number, text: string): Promise<WritableLog> =>
      until(async () => {
        const log = (await cluster.leader()).writable(name);
        if (log?.endOffset === offset) log.append(record(text));
        return await log?.flush().then(() => log, () => undefined);
      }),
    async [Symbol.asyncDispose]() {
      await Promise.all([...members.values()].map((member) => member.close()));
      folder[Symbol.dispose]();
    },
  };
  for (const id of IDS) await cluster.start(id);
  return cluster;
}

ifAllowed.test("acknowledged records outlive their leader, and a leader without a majority acknowledges none", async () => {
  await using cluster = await startCluster();
  await cluster.write("a", 0, "one");
  await cluster.write("a#acks", 0, "ack");
  const { self: first } = await cluster.leader();
  await cluster.stop(first);
  await cluster.write("a", 1, "two");
  const leader = await cluster.leader();
  const log = leader.writable("a")!;
  assertEquals([contents(log), contents(leader.writable("a#acks")!)], [["one", "two"], ["ack"]]);

  const other = IDS.find((id) => id !== first && id !== leader.self)!;
  const stopped = cluster.stop(other);
  log.append(record("lost"));
  await stopped;
  assertEquals((await assertRejects(() => log.flush(), BrokerLogError)).code, "not_leader");
  assert(log.signal.aborted);
  await cluster.stop(leader.self);
  await Promise.all([cluster.start(first), cluster.start(other)]);
  await cluster.write("a", 2, "three");
  const returned = await cluster.start(leader.self);
  await until(() => returned.catchUp("a").then(() => true, () => false));
  assertEquals(contents(returned.store.log("a")), ["one", "two", "three"]);
});

ifAllowed.test("a broker that has fallen behind Raft's log copies what its own logs lack", async () => {
  await using cluster = await startCluster(2 ** 16);
  await cluster.write("a", 0, "0");
  await until(() => cluster.members.get(2)!.store.log("a").endOffset === 1);
  await cluster.stop(2);
  for (let i = 1; i < 30; i++) await cluster.write("a", i, `${i}`.padEnd(50_000));
  await until(async () =>
    (await cluster.write("a", 30, "30")).dropBefore(27).then(() => true, () => false)
  );
  const returned = await cluster.start(2);
  await cluster.write("a", 31, "31");
  await until(() => returned.catchUp("a").then(() => true, () => false));
  assertEquals(contents(returned.store.log("a")), ["27", "28", "29", "30", "31"]);
  await Promise.all([...cluster.members.values()].map((member) => member.remove("a")));
  assertEquals(returned.store.names(), []);
});

ifAllowed.test("a folder serves only its own broker, and a broker only with its own folder", async () => {
  await using cluster = await startCluster();
  await cluster.write("a", 0, "one");
  await until(() => cluster.members.get(2)!.store.log("a").endOffset === 1);
  await cluster.stop(2);
  await cluster.stop(1);
  await assertRejects(() => cluster.start(1, cluster.path(2)), RaftError, "belongs to broker 2");
  assertThrows(() => LogStore.open(cluster.path(2)), BrokerLogError, "member of a cluster");
  await cluster.start(1);
  const empty = await cluster.start(2, cluster.path(3));
  await assertRejects(() => empty.finished, RaftError, "with another data folder");
  assertEquals(contents(await cluster.write("a", 1, "two")), ["one", "two"]);
});

ifAllowed.test("a broker whose folder is lost comes back from a copy of another's", async () => {
  await using cluster = await startCluster();
  await cluster.write("a", 0, "one");
  await until(() => cluster.members.get(2)!.store.log("a").endOffset === 1);
  await cluster.stop(2);
  await cluster.write("a", 1, "two");
  await until(() => cluster.members.get(1)!.catchUp("a").then(() => true, () => false));
  cpSync(cluster.path(1), cluster.path(3), { recursive: true });
  await assertRejects(() => cluster.start(2, cluster.path(3), true), RaftError, "shut down");
  await cluster.stop(1);
  cpSync(cluster.path(1), cluster.path(4), { recursive: true });
  await cluster.start(2, cluster.path(4), true);
  await cluster.write("a", 2, "three");
  await cluster.stop(0);
  await cluster.start(1);
  assertEquals(contents(await cluster.write("a", 3, "four")), ["one", "two", "three", "four"]);
});

ifAllowed.test("`close()` ends a connection that has not finished its greeting", async () => {
  using folder = temporaryFolder();
  const port = freePort();
  const peers = { 0: `127.0.0.1:${port}` };
  const member = await RaftReplication.start({ id: 0, peers, path: folder.path, secret: "s" });
  using stream = await Deno.connect({ hostname: "127.0.0.1", port });
  // The prefix, and a nonce with an empty greeting, to which the broker answers with its nonce.
  await stream.write(Uint8Array.of(0xf7, 1, 18, 0, 0, 0, ...new Uint8Array(16), 0x7b, 0x7d));
  assertEquals(await stream.read(new Uint8Array(64)), 20);
  await member.close();
  const read = stream.read(new Uint8Array(1)).catch(() => null);
  assertEquals(await deadline(read, 5_000, () => "still open"), null);
});
