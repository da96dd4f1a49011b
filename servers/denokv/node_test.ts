import { assert, assertEquals, assertRejects } from "@std/assert";
import { join } from "@std/path";
import { captureContext } from "../../_internal/async_context.ts";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { exposedPaths, temporaryFolder } from "../../_internal/testing/folders.ts";
import { ConnectClient, setMutation, TOKEN } from "../../_internal/testing/kv_connect.ts";
import { CONNECT_CASES } from "../../_internal/testing/kv_connect_cases.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { sleep } from "../../_internal/time.ts";
import { KvConnectError } from "../kv_connect/mod.ts";
import { LimitError, TransactionConflictError } from "../../kv/mod.ts";
import { grpcClient, GrpcError, status } from "../../rpc/grpc/mod.ts";
import { ConnectBackend } from "./_connect_backend.ts";
import { loadSchema } from "./_grpc.ts";
import {
  ShardedClient,
  ShardedCluster,
  ShardedError,
  ShardedNode,
  type ShardedNodeOptions,
} from "./mod.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

async function codeOf(call: () => Promise<unknown>): Promise<string> {
  return (await assertRejects(call, ShardedError)).code;
}

ifAllowed.test("a cluster passes the cases of every KV Connect backend", async (t) => {
  await using cluster = await ShardedCluster.start({ token: TOKEN });
  await using db = await cluster.connect();
  for (const key of "hp") await db.admin.split(bytes(`!deno!=${key}`));
  await using client = new ConnectClient(cluster.urls[1]!);
  for (const [name, run] of Object.entries(CONNECT_CASES)) await t.step(name, () => run(client));
});

ifAllowed.test("gRPC clients share keys and timestamps with `ShardedClient`, and need the token", async () => {
  await using cluster = await ShardedCluster.start({ stores: 1 });
  await using db = await cluster.connect();
  const { TinyKv, Timestamps } = await loadSchema();
  const options = { call: { metadata: { authorization: `Bearer ${cluster.token}` } } };
  await using kv = grpcClient(TinyKv, cluster.urls[0]!, options);
  await using clock = grpcClient(Timestamps, cluster.urls[0]!, options);
  const now = async () => (await clock.get({})).timestamp;
  const [key, value] = [bytes("k"), bytes("v")];
  await kv.rawPut({ key, value, cf: "users" });
  assertEquals(await db.namespace("users").get(key), value);
  const startVersion = await now();
  await kv.kvPrewrite({
    mutations: [{ key, value }],
    primaryLock: key,
    startVersion,
    lockTtl: 60_000n,
  });
  assertEquals(
    (await kv.kvGet({ key, version: await now() })).error.locked.lockVersion,
    startVersion,
  );
  await kv.kvCommit({ keys: [key], startVersion, commitVersion: await now() });
  assertEquals(await db.get(key), value);
  const statusOf = async (call: () => Promise<unknown>) =>
    (await assertRejects(call, GrpcError)).code;
  assertEquals(
    await statusOf(() => kv.rawPut({ key: new Uint8Array(5_000) })),
    status.RESOURCE_EXHAUSTED,
  );
  assertEquals(await statusOf(() => kv.rawGet({ key, cf: "a!b" })), status.INVALID_ARGUMENT);
  assertEquals(
    await statusOf(() => kv.rawDelete({ key }, { metadata: { authorization: "Bearer no" } })),
    status.UNAUTHENTICATED,
  );
});

ifAllowed.test("writes go on while a store is stopped, and it returns with its folder", async () => {
  using folder = temporaryFolder();
  await using cluster = await ShardedCluster.start({ path: folder.path, settings: { tickMs: 20 } });
  await using db = await cluster.connect();
  const counts = db.namespace("n", { keyEncoding: "utf8", valueEncoding: "number" });
  await counts.sum("k", 1);
  await cluster.stop(1);
  await counts.sum("k", 1);
  await cluster.restart(1);
  await cluster.stop(2);
  assertEquals(await counts.sum("k", 1), 3);
  assert([1, 2, 3, undefined].includes(await counts.get("k", { maxStalenessMs: 1_000 })));
  const { port } = cluster.nodes[0]!;
  await cluster.close();
  using _taken = Deno.listen({ hostname: "127.0.0.1", port });
  await using again = await ShardedCluster.start({ path: folder.path, settings: { tickMs: 20 } });
  await again.stop(2);
  await using reader = await again.connect();
  assertEquals(await reader.has(counts.encodeKey("k")), true);
});

ifAllowed.test("nodes and clients connect with TLS, and only with the right secrets", async () => {
  const tls = await makeCertificates();
  const options = {
    port: 0,
    password: TOKEN,
    clusterSecret: "secret",
    tls: { ca: tls.ca, cert: tls.cert, key: tls.key },
  };
  await using first = await ShardedNode.start(options);
  await using second = await ShardedNode.start({ ...options, join: first.url });
  await using db = await ShardedClient.connect(second.url, { token: TOKEN, ca: tls.ca });
  assertEquals((await db.admin.status()).stores.length, 2);
  assertEquals(
    await codeOf(() => ShardedClient.connect(first.url, { token: "wrong", ca: tls.ca })),
    "unauthorized",
  );
  assertEquals(
    await codeOf(() => ShardedNode.start({ ...options, clusterSecret: TOKEN, join: first.url })),
    "unauthorized",
  );
  for (const urls of [[], "ftp://a", "http://a/path", "http://a,https://b"]) {
    assertEquals(
      await codeOf(() => ShardedClient.connect(urls, { token: TOKEN })),
      "invalid_argument",
    );
  }
});

ifAllowed.test("a backup holds one moment, and a damaged one restores nothing", async () => {
  using folder = temporaryFolder();
  const file = join(folder.path, "backup");
  await using source = await ShardedCluster.start({ stores: 1 });
  await using target = await ShardedCluster.start({ stores: 1 });
  await using from = await source.connect();
  await using to = await target.connect();
  await from.admin.split(bytes("m"));
  await from.put(bytes("a"), bytes("1"), { ttlMs: 3_600_000 });
  await from.put(bytes("z"), bytes("1"));
  const before = await Array.fromAsync(from.iterator());
  const writes: Promise<void>[] = [];
  const onProgress = () => void writes.push(from.put(bytes("z"), bytes("2")));
  assertEquals(await from.admin.backup(file, { onProgress }), { entries: 2, sizeBytes: 4 });
  await Promise.all(writes);
  assertEquals([exposedPaths(file), await codeOf(() => from.admin.backup(file))], [
    [],
    "invalid_argument",
  ]);
  const saved = Deno.readFileSync(file);
  for (
    const damaged of [saved.subarray(0, -11), saved.with(-13, saved.at(-13)! ^ 1), bytes("text")]
  ) {
    Deno.writeFileSync(`${file}.bad`, damaged);
    assertEquals(await codeOf(() => to.admin.restore(`${file}.bad`)), "corrupted");
  }
  await to.admin.restore(file);
  assertEquals(await Array.fromAsync(to.iterator()), before);
  assertEquals(await codeOf(() => from.admin.restore(file)), "invalid_argument");
  await from.admin.restore(file, { overwrite: true });
  assertEquals(await Array.fromAsync(from.iterator()), before);
});

ifAllowed.test("one database is backed up and restored beside the others", async () => {
  using folder = temporaryFolder();
  const [all, shop] = [join(folder.path, "all"), join(folder.path, "shop")];
  await using cluster = await ShardedCluster.start({ stores: 1 });
  await using db = await cluster.connect();
  const keys = async () =>
    (await Array.fromAsync(db.keys())).map((key) => new TextDecoder().decode(key));
  const before = ["!deno!!shop!=a", "!deno!!shop2!=b", "!deno!=c", "other"];
  for (const key of before) await db.put(bytes(key), bytes("1"));
  await db.admin.backup(all);
  assertEquals((await db.admin.backup(shop, { database: "shop" })).entries, 1);
  assertEquals((await db.admin.backup(`${all}.root`, { database: "" })).entries, 1);
  for (
    const refused of [
      () => db.admin.backup(`${all}.typo`, { database: "typo" }),
      () => db.admin.restore(all, { database: "shop" }),
      () => db.admin.restore(all, { database: "typo" }),
      () => db.admin.restore(shop, { database: "shop2", overwrite: true }),
    ]
  ) assertEquals(await codeOf(refused), "invalid_argument");
  for (const key of ["!deno!!shop!=a", "!deno!=c", "other"]) await db.delete(bytes(key));
  await db.admin.restore(shop, { database: "shop" });
  await db.admin.restore(all, { database: "" });
  assertEquals(await keys(), before.slice(0, 3));
});

ifAllowed.test("an export keeps values and expiry times, and an import refuses other files", async () => {
  const sqlite = await import("node:sqlite").catch(() => undefined);
  if (sqlite === undefined) return;
  using folder = temporaryFolder();
  const file = join(folder.path, "kv.db");
  await using cluster = await ShardedCluster.start({ stores: 1, token: TOKEN });
  await using db = await cluster.connect();
  await using client = new ConnectClient(cluster.urls[0]!);
  const expiresAt = 4_000_000_000_000;
  await client.put("brief", "", expiresAt);
  const many = Array.from({ length: 1_000 }, (_, index) => setMutation(`k${index}`, `${index}`));
  await client.call("atomic_write", { 2: many });
  await db.admin.exportDenoKv(file);
  assertEquals((await db.admin.importDenoKv(file, { database: "copy" })).entries, 1_001);
  await using copy = new ConnectClient(`${cluster.urls[0]}/copy`);
  assertEquals([await copy.get("brief"), await copy.get("k999")], ["", "999"]);
  await db.admin.exportDenoKv(`${file}.copy`, { database: "copy" });
  const exported = new sqlite.DatabaseSync(`${file}.copy`);
  const expiries = exported.prepare("SELECT DISTINCT expiration_ms AS ms FROM kv ORDER BY ms")
    .all();
  assertEquals(expiries.map(({ ms }) => ms), [-1, expiresAt]);
  for (
    const [change, reason] of [
      ["INSERT INTO queue_running VALUES (1, 'id', x'', '[]', '[]')", "queued messages"],
      ["UPDATE migration_state SET version = 4", "not version 3"],
      ["DROP TABLE migration_state", "not a Deno KV file"],
    ] as const
  ) {
    exported.exec(change);
    await assertRejects(
      () => db.admin.importDenoKv(`${file}.copy`, { database: "other" }),
      ShardedError,
      reason,
    );
  }
  exported.close();
});

Deno.test("a node tells Deno's client to repeat only what had no effect", async () => {
  const codeAfter = async (error: Error) => {
    const backend = new ConnectBackend({ write: () => Promise.reject(error) } as never);
    const change = { key: bytes("k"), value: bytes(""), expiresAt: 0, expected: undefined };
    const thrown = await assertRejects(() =>
      backend.write({ changes: [{ ...change, type: "put" }] })
    );
    return thrown instanceof KvConnectError ? thrown.code : "unknown";
  };
  const codes = [
    "disk_full",
    "too_large",
    "invalid_argument",
    "too_old",
    "unknown_outcome",
  ] as const;
  const errors = [
    ...codes.map((code) => new ShardedError(code, "")),
    new LimitError("key", 1, 2),
    new TransactionConflictError(undefined, undefined),
    new Error(),
  ];
  assertEquals(await Promise.all(errors.map(codeAfter)), [
    ...["disk_full", "too_large", "invalid_argument", "unavailable", "unknown"],
    ...["too_large", "unavailable", "unknown"],
  ]);
});

ifAllowed.test("a node removes old versions after its history, and keeps the newest", async () => {
  await using node = await ShardedNode.start({ password: TOKEN, port: 0, historyMs: 200 });
  await using db = await ShardedClient.connect(node.url, { token: TOKEN });
  await db.put(bytes("k"), bytes("old"));
  const outside = captureContext();
  const outlive = () =>
    db.transaction(async (tx) => {
      await tx.get(bytes("first"));
      await outside.run(() => db.put(bytes("k"), bytes("new")));
      for (let index = 0;; index++) {
        await tx.get(bytes(`other ${index}`));
        await sleep(20);
      }
    }, { readOnly: true, retries: 0 });
  assertEquals([await codeOf(outlive), await db.get(bytes("k"))], ["too_old", bytes("new")]);
});

ifAllowed.test("a first node that lost its folder starts no second cluster, and a foreign folder joins none", async () => {
  using folder = temporaryFolder();
  const start = (name: string, options: Partial<ShardedNodeOptions> = {}) =>
    ShardedNode.start({
      ...{ password: TOKEN, port: 0, dataDir: join(folder.path, name), ...options },
      settings: { tickMs: 20, reserveBytes: 0 },
    });
  await using first = await start("first");
  await using second = await start("second", { join: first.url });
  await using _third = await start("third", { join: first.url });
  await using db = await ShardedClient.connect(second.url, { token: TOKEN });
  await db.put(bytes("k"), bytes("v"));
  for (;; await sleep(10)) {
    const { regions, schedulerVoters } = await db.admin.status();
    if (regions[0]?.voters.length === 3 && schedulerVoters.length === 3) break;
  }
  await first.close();
  const { port } = first;
  // On a busy machine the others may dial it only after it has started.
  const refounded = () => start("empty", { port }).then((node) => node.finished);
  await assertRejects(refounded, ShardedError, "another cluster expects one of its stores");
  const foreign = () => start("empty", { join: second.url });
  await assertRejects(foreign, ShardedError, "is store 1 of another cluster");
  await using replacement = await start("new", { port, join: second.url });
  assertEquals([replacement.id, await db.get(bytes("k"))], [4, bytes("v")]);
});

ifAllowed.test("a node that is cut off from its cluster fails the health check", async () => {
  const options = { password: TOKEN, port: 0 };
  await using first = await ShardedNode.start(options);
  const clock = new ManualClock();
  const health = async (url: string) => {
    const response = await fetch(`${url}/health`);
    await response.body?.cancel();
    return response.status;
  };
  assertEquals(await health(first.url), 200);
  const ticking = setInterval(() => clock.advance(100), 10);
  try {
    await using node = await ShardedNode.start({ ...options, join: first.url, clock });
    await first.close();
    assertEquals(await health(node.url), 503);
  } finally {
    clearInterval(ticking);
  }
});

ifAllowed.test("a misspelt rule or database is refused", async () => {
  using folder = temporaryFolder();
  await using cluster = await ShardedCluster.start({ stores: 1 });
  await using db = await cluster.connect();
  await db.admin.setRule({ prefix: bytes("a"), replicas: 1 });
  await db.admin.deleteRule(bytes("a"));
  assertEquals(await codeOf(() => db.admin.deleteRule(bytes("a"))), "invalid_argument");
  if (!await import("node:sqlite").catch(() => false)) return;
  const exported = () => db.admin.exportDenoKv(join(folder.path, "x"), { database: "typo" });
  assertEquals(await codeOf(exported), "invalid_argument");
  assertEquals([...Deno.readDirSync(folder.path)], []);
});

ifAllowed.test("`ShardedNode` needs `password`, and knows neither `token` nor `path`", async () => {
  const start = (options: object) => () => ShardedNode.start({ port: 0, ...options } as never);
  await assertRejects(start({}), TypeError, '"password" is required');
  await assertRejects(start({ token: TOKEN }), TypeError, 'unknown option "token"');
  await assertRejects(start({ password: TOKEN, path: "a" }), TypeError, 'unknown option "path"');
});
