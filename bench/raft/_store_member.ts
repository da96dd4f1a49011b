/** One member for `store.ts`. Its arguments are its id, its folder, its clients' port and all members' addresses. */
import { ReplicatedStore, type StoreTransaction } from "../../raft/kv.ts";
import { RpcServer } from "../../rpc/mod.ts";

const [id, dataDir, port, ...addresses] = Deno.args as [string, string, string, ...string[]];

const store = await ReplicatedStore.start({
  id: BigInt(id),
  members: new Map(addresses.map((address, at) => [BigInt(at + 1), address])),
  dataDir,
  // As in etcd by default.
  heartbeatMs: 100,
  electionMs: 1000,
  apply: (tx: StoreTransaction, [key, value]: [string, Uint8Array]) =>
    tx.namespace("values", { keyEncoding: "utf8" }).put(key, value),
});

const Store = {
  put: (key: string, value: Uint8Array) => store.propose([key, value]),
  putOnce: (key: string, value: Uint8Array, id: string) => store.propose([key, value], { id }),
  isLeader: async () => await store.node.waitForLeader({ timeoutMs: 60_000 }) === store.node.id,
};
await RpcServer.start({ hostname: "127.0.0.1", port: Number(port), services: { Store } });
await store.node.finished;
