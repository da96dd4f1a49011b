import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RaftCore } from "../core.ts";
import { RaftError } from "../errors.ts";
import { EtcdClient } from "../../servers/etcd/client.ts";
import {
  bootstrap,
  EtcdMember,
  EtcdServer,
  LocalCluster,
  restoreBackup,
} from "../../servers/etcd/mod.ts";
import { RaftNode } from "../node.ts";
import { RpcTransport } from "../rpc_transport.ts";
import { MemoryStorage } from "../storage.ts";
import { MemoryNetwork } from "../transport.ts";

/** Passes a value as a program without type checks would. */
const untyped = (value: unknown) => value as never;

async function assertRefused(...cases: [run: () => Promise<unknown>, text: string][]) {
  for (const [run, text] of cases) {
    assertEquals((await assertRejects(run, RaftError, text)).code, "invalid_argument");
  }
}

function startNode(options: object = {}): Promise<RaftNode<number>> {
  return RaftNode.start({
    id: 1n,
    members: new Map([[1n, ""]]),
    transport: new MemoryNetwork().transport(1n),
    stateMachine: {
      apply: (entries) => entries.map(({ data }) => data[0]!),
      snapshot: () => new Uint8Array(),
      restore() {},
    },
    ...options,
  });
}

Deno.test("`RaftNode` refuses wrong options and changes of membership, and goes on leading", async () => {
  await using node = await startNode({ heartbeatMs: 50 });
  const change = (one: object) => () => node.changeMembership([untyped(one)]);
  await assertRefused(
    [() => startNode({ datadir: "data" }), 'Did you mean "dataDir"'],
    [() => startNode({ dataDir: undefined }), '"dataDir" is undefined'],
    [() => startNode({ heartbeatMs: "50" }), '"heartbeatMs" must be a positive number'],
    [() => startNode({ leaseReads: 0 }), '"leaseReads" must be true or false'],
    [() => startNode({ clusterId: 7 }), '"clusterId" must be a bigint'],
    [change({ type: "ConfChangeAddNode", nodeId: 4 }), '"nodeId" must be'],
    [() => startNode({ join: "false" }), '"join" must be true or false'],
    [() => startNode({ members: new Map([[1, ""]]) }), '"members" must be a Map'],
    [change({ type: "ConfChangeAddLearner", nodeId: 4n }), '"type" must be'],
    [change({ type: "ConfChangeAddNode", nodeId: -1n }), '"nodeId" must be'],
    [change({ type: "ConfChangeAddNode" }), '"nodeId" is required'],
    [() => node.propose(Uint8Array.of(1), untyped({ timeout: 5 })), 'Did you mean "timeoutMs"'],
    [() => node.readIndex(untyped({ timeoutMs: "5" })), '"timeoutMs" must be a number'],
    [() => node.transferLeadership(untyped(2)), '"to" must be a bigint'],
  );
  assertEquals((await node.propose(Uint8Array.of(7), { timeoutMs: 60_000 })).result, 7);
});

Deno.test("`RaftCore` and `RpcTransport` refuse wrong options", () => {
  const core = { id: 1n, storage: new MemoryStorage(), random: () => 0 };
  assertThrows(() => new RaftCore(untyped({ ...core, preVote: "no" })), RaftError, '"preVote"');
  const limits = untyped({ maxQueued: 1 });
  assertThrows(() => new RpcTransport({ id: 1n, clusterId: 1n, limits }), RaftError, "maxQueued");
});

Deno.test("the ways to start a member refuse wrong options", async () => {
  await assertRefused(
    [() => EtcdMember.start(untyped({ auth: { bcryptCost: 3 } })), "from 4 to 31"],
    [() => EtcdMember.start(untyped({ autoCompaction: {} })), "is required"],
    [() => LocalCluster.start(untyped({ onMessage: true })), '"onMessage" must be a function'],
    [() => EtcdServer.start(untyped({ port: 0, peerSecret: undefined })), "peerSecret is empty"],
    [() => restoreBackup(new Uint8Array(), untyped({ datadir: "x" })), 'Did you mean "dataDir"'],
    [() => bootstrap(untyped({ name: "a" })), '"dataDir" is required'],
  );
});

ifAllowed.test("`EtcdClient` refuses wrong options, steps and ranges, and writes nothing", async () => {
  await using server = await EtcdServer.start({ port: 0 });
  await using client = await EtcdClient.connect(server.url, { timeoutMs: 60_000 });
  const revision = await client.put("kept", "1");
  const run = (transaction: object) => () => client.transaction(untyped(transaction));
  await assertRefused(
    [() => EtcdClient.connect(server.url, untyped({ ssl: true })), 'Did you mean "tls"'],
    [() => EtcdClient.connect(server.url, untyped({ tls: { ca: "x" } })), 'unknown option "ca"'],
    [() => client.put("k", "v", untyped({ ttlMs: 1000 })), 'Did you mean "lease"'],
    [() => client.lock("x", untyped({ ttl: 5 })), 'Did you mean "ttlMs"'],
    [() => client.list("k", untyped({ sort: { by: "size" } })), '"by" must be'],
    [() => client.list("k", untyped({ sort: { by: "KEY" } })), '"by" must be'],
    [() => client.list("k", untyped({ limit: "1" })), '"limit" must be an integer'],
    [() => client.list("k", untyped({ revision: 2 })), '"revision" must be a bigint'],
    [() => client.watch("k", untyped({ prevKv: true })).next(), '"prevKv"'],
    [() => client.delete(untyped({ from: "a", until: "b" })), '"until"'],
    [run({ then: [{ type: "del", key: "k", value: "v" }] }), '"get", "put" or "delete"'],
    [run({ then: [{ type: "put", key: "k", value: "v", ttlMs: 1 }] }), '"ttlMs"'],
    [run({ if: [{ key: "k", target: "modified", is: "=", to: 0n }] }), '"target" must be'],
  );
  assertEquals(BigInt(server.stats().revision), revision);
  const found = await client.list({ prefix: "" }, { limit: 1, revision: 2n });
  assertEquals(found.map(({ name }) => name), ["kept"]);
});
