// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { PeerError } from "../../cache/mod.ts";
import { RedisConnectionError, RedisTimeoutError } from "../../cache/redis_client/mod.ts";
import { GitError } from "../../git/mod.ts";
import { CorruptionError, ReadOnlyError } from "../../kv/mod.ts";
import { DatabaseError, open } from "../../orm/mod.ts";
import { RaftError } from "../../raft/mod.ts";
import {
  HttpRpcClient,
  registerEndpoint,
  registryResolver,
  RpcClient,
  RpcError,
  RpcRegistry,
  RpcServer,
} from "../../rpc/mod.ts";
import { Broker } from "../../servers/broker/mod.ts";
import { KafkaClient, KafkaError } from "../../servers/broker/client/mod.ts";
import { ShardedError } from "../../servers/denokv/mod.ts";

const ERRORS_BY_KIND = {
  outcome_unknown: [
    new ReadOnlyError("a write", new Error("EIO"), true),
    new DatabaseError("unknown_outcome", ""),
    new RaftError("outcome_unknown", ""),
    new RpcError("timeout", ""),
    new RpcError("unavailable", ""),
    new RedisConnectionError("ERR_REDIS_IN_FLIGHT", "", { sent: true }),
    new RedisTimeoutError("", 1, true),
    new KafkaError("network_exception", "", { isOutcomeUnknown: true }),
    new ShardedError("unknown_outcome", ""),
  ],
  unavailable: [
    new DatabaseError("connection", ""),
    new RaftError("no_leader", ""),
    new RpcError("unavailable", "", { notStarted: true }),
    new RedisConnectionError("ERR_REDIS_CONNECT", ""),
    new KafkaError("network_exception", ""),
    new PeerError("unreachable", ""),
  ],
  corrupt: [
    new CorruptionError("000001.log", 0, ""),
    new DatabaseError("other", "", { sqlState: "XX001" }),
    new DatabaseError("other", "", { sqlState: "11" }),
    new RaftError("corrupted", ""),
    new GitError("corrupt", ""),
  ],
};

for (const [kind, errors] of Object.entries(ERRORS_BY_KIND)) {
  Deno.test(`every module has the kind \`${kind}\` for that failure`, () => {
    for (const error of errors) assertEquals(error.kind, kind, `${error.name}: ${error.code}`);
  });
}

const kindOf = async (run) => (await assertRejects(async () => await run())).kind;

ifAllowed.test("a call that nobody has received is `unavailable`", async () => {
  const nowhere = `http://127.0.0.1:${await freePort()}/`;
  const calls = [
    () => new HttpRpcClient(nowhere).call("S.write"),
    () => registerEndpoint(nowhere, "S", "tcp://a:1"),
    () => registryResolver(nowhere, "S").resolve(new AbortController().signal),
  ];
  for (const call of calls) assertEquals(await kindOf(call), "unavailable", String(call));
});

ifAllowed.test("a login that the registry refuses is `denied`", async () => {
  await using registry = await RpcRegistry.start({ port: 0, password: "secret" });
  const calls = [
    () => registerEndpoint(registry.url, "S", "tcp://a:1", { token: "wrong" }),
    () => registryResolver(registry.url, "S").resolve(new AbortController().signal),
  ];
  for (const call of calls) assertEquals(await kindOf(call), "denied", String(call));
});

ifAllowed.test("a topic's creation is `unavailable` while the broker is down (e2e)", async () => {
  const broker = await Broker.start({ port: 0 });
  await using client = await KafkaClient.connect(broker.kafkaUrl, { timeoutMs: 1_000 });
  await broker.close();
  // The first attempt may still find the old connection.
  await assertRejects(() => client.createTopic("first"));
  assertEquals(await kindOf(() => client.createTopic("second")), "unavailable");
});

Deno.test("the kind of a method's error crosses RPC, also through a second server", async () => {
  const write = () => Promise.reject(new RaftError("outcome_unknown", "The leader was lost"));
  await using far = new RpcServer({ services: { S: { write } } });
  await using toFar = await RpcClient.connect(far);
  await using near = new RpcServer({ services: { S: { write: () => toFar.call("S.write") } } });
  await using toNear = await RpcClient.connect(near);
  assertEquals(await kindOf(() => toNear.call("S.write")), "outcome_unknown");
});

ifAllowed.test("a SQLite file that is damaged at its opening is `corrupt` (Deno)", async () => {
  using folder = temporaryFolder();
  Deno.writeTextFileSync(`${folder.path}/a.db`, "damage".repeat(1_000));
  for (const options of [{}, { workers: 1 }]) {
    const kind = await kindOf(async () => {
      await using db = open(`sqlite:${folder.path}/a.db`, options);
      await db.script("SELECT * FROM sqlite_schema");
    });
    assertEquals(kind, "corrupt");
  }
});

ifAllowed.test("the SQL engine's folder is `in_use` or `corrupt` (e2e)", async () => {
  using folder = temporaryFolder();
  const ping = async () => {
    await using db = open(`engine:${folder.path}`);
    await db.ping();
  };
  {
    await using first = open(`engine:${folder.path}`);
    await first.script("CREATE TABLE t (a int)");
    assertEquals(await kindOf(ping), "in_use");
  }

  for (const { name } of Deno.readDirSync(folder.path)) {
    if (name.startsWith("MANIFEST")) Deno.truncateSync(`${folder.path}/${name}`, 5);
  }
  assertEquals(await kindOf(ping), "corrupt");
});
