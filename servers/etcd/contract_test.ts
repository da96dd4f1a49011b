import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serverContract, type SubjectClient } from "../../_internal/testing/server_contract.ts";
import { storeContract } from "../../_internal/testing/store_contract.ts";
import { until } from "../../_internal/testing/until.ts";
import { type JsonNumber, parse, stringify } from "../../parser/json/mod.ts";
import { TestCluster } from "../../raft/testdata/cluster.ts";
import { tearLog } from "../../raft/testdata/tear_log.ts";
import { EtcdClient, type EtcdClientOptions } from "./client.ts";
import { LocalCluster, repairEtcd } from "./mod.ts";
import { EtcdServer } from "./server.ts";

const TIMEOUT_MS = 60_000;
const auth = { bcryptCost: 4 };
const encode = (text: string) => new TextEncoder().encode(text);

function gateway(url: string, path: string, body: string, headers = {}): Promise<Response> {
  return fetch(`${url}/v3/${path}`, { method: "POST", body, headers });
}

async function connect(url: string, options: EtcdClientOptions): Promise<SubjectClient> {
  const client = await EtcdClient.connect(url, { ...options, timeoutMs: TIMEOUT_MS });
  return {
    put: (key, value) => client.put(key, value),
    get: async (key) => (await client.get(key))?.text(),
    [Symbol.asyncDispose]: () => client.close(),
  };
}

ifAllowed.test("`password` holds on every member of a cluster, and changes with a restart", async () => {
  let password = "first";
  await using cluster = await TestCluster.start(() => ({ password, peerSecret: "peers", auth }));
  const read = async (i: number, password?: string) => {
    const options = password ? { user: { name: "root", password } } : {};
    await using client = await connect(cluster.servers[i]!.url, options);
    return await client.get("k");
  };
  for (const i of [0, 1, 2]) {
    await assertRejects(() => read(i), Error, "user name is empty");
    await until("the login", () => read(i, "first").then(() => true, () => false));
  }
  password = "second";
  await cluster.servers[2]!.close();
  await cluster.restart(2);
  await read(2, "second");
  await assertRejects(() => read(2, "first"), Error, "invalid user ID or password");
});

serverContract<EtcdServer>({
  name: "EtcdServer",
  start: (options) => EtcdServer.start({ auth, ...options }),
  connect: (url, ca) => connect(url, { tls: ca !== undefined && { caCerts: [ca] } }),
  login: (url, password) => connect(url, password ? { user: { name: "root", password } } : {}),
  smallLimits: { maxRequestBytes: 10_000 },
  startOnSocket: (path) => EtcdServer.start({ listenClientUrls: [`unix://${path}`] }),
  readablePath: "/version",
  forgery: {
    path: "/v3/kv/put",
    body: JSON.stringify({ key: btoa("forged"), value: btoa("yes") }),
    contentType: "application/json",
  },
  // There is no second member to answer.
  waitOnServer: ({ member }) =>
    assertRejects(() => member.node.ask(encode("?"), { to: 2n, timeoutMs: 50 }), Error, "50 ms"),
  async startMinute({ member }) {
    const key = encode("leased");
    const { ID } = await member.call("Lease", "leaseGrant", { TTL: 60n });
    await member.call("KV", "put", { key, lease: ID });
    return async () => (await member.call("KV", "range", { key })).count === 0n;
  },
  async flood(url, stall) {
    const client = await EtcdClient.connect(url, { timeoutMs: TIMEOUT_MS });
    await client.put("large", new Uint8Array(2 ** 20));
    stall();
    const reads = Promise.allSettled(Array.from({ length: 160 }, () => client.get("large")));
    return { [Symbol.asyncDispose]: async () => void await Promise.all([client.close(), reads]) };
  },
  startOnFolder: (dataDir) => EtcdServer.start({ port: 0, dataDir }),
  async echoJson({ url }, json) {
    const post = (path: string, body: string) => gateway(url, path, body).then((one) => one.text());
    const { id, low } = parse(json, { numbers: "source" }) as Record<string, JsonNumber>;
    for (const lease of [id, low]) await post("lease/grant", `{"TTL":600,"ID":${lease}}`);
    await post("kv/put", `{"key":"${btoa("k")}","value":"${btoa(json)}","lease":${id},"other":1}`);
    await using client = await EtcdClient.connect(url, { timeoutMs: TIMEOUT_MS });
    const kv = (await client.get("k"))!;
    assertEquals(kv.lease, BigInt(`${id}`));
    // These two ways are for integers only.
    for (const text of [await post("lease/leases", "{}"), stringify(kv.json())]) {
      for (const number of [id, low]) assertStringIncludes(text, `${number}`);
    }
    return [kv.text()];
  },
  async withFailingCallbacks(fail) {
    const told: string[] = [];
    const tell = (error: Error) => void told.push(error.message);
    const external = { authenticate: fail as never, verify: fail as never };
    await using guarded = await EtcdServer.start({ port: 0, auth: { external }, onStatus: fail });
    for (const path of ["auth/authenticate", "kv/range"]) {
      const response = await gateway(guarded.url, path, '{"key":"aw=="}', { authorization: "t" });
      assertEquals(response.status, 500);
      told.push(await response.text());
    }
    await using intercepted = await EtcdServer.start({ port: 0, interceptors: [fail] });
    await using client = await EtcdClient.connect(intercepted.url, { lazy: true });
    await client.get("k").catch(tell);
    await using cluster = await LocalCluster.start({ onMessage: fail, onStatus: fail, log: fail });
    await cluster.serving!.call("KV", "put", { key: encode("k") });
    return told;
  },
});

storeContract({
  name: "EtcdServer",
  fixtures: { folder: new URL("./testdata/folders/server/", import.meta.url), format: 2 },
  async open(dataDir, log) {
    const server = await EtcdServer.start({ port: 0, dataDir, log, snapshotEntries: 7 });
    const { member, url } = server;
    const all = { key: "AA==", range_end: "AA==" };
    return {
      put: (key, value) => member.call("KV", "put", { key: encode(key), value: encode(value) }),
      async get(key) {
        const { kvs } = await member.call("KV", "range", { key: encode(key) });
        return kvs[0] && new TextDecoder().decode(kvs[0].value);
      },
      isHealthy: () => member.check().then(() => true, () => false),
      async position() {
        const request = { key: encode("any"), serializable: true };
        return (await member.call("KV", "range", request)).header!.revision;
      },
      async *feed(since) {
        await using client = await EtcdClient.connect(url, { timeoutMs: TIMEOUT_MS });
        for await (const { kv } of client.watch({ prefix: "" }, { revision: since + 1n })) {
          yield new TextDecoder().decode(kv.key);
        }
      },
      async readEverything() {
        const drain = async (path: string, request: object) => {
          const response = await gateway(url, path, JSON.stringify(request));
          assertEquals(response.status, 200);
          await response.body!.pipeTo(new WritableStream());
        };
        await drain("kv/range", all);
        await drain("kv/txn", { success: [{ request_range: all }] });
        await drain("maintenance/snapshot", {});
        await using client = await EtcdClient.connect(url, { timeoutMs: TIMEOUT_MS });
        const revision = await client.put("last", "");
        for await (const { kv } of client.watch({ prefix: "" }, { revision: 1n })) {
          if (kv.modRevision >= revision) break;
        }
      },
      [Symbol.asyncDispose]: () => server.close(),
    };
  },
  advice: /raft repair/,
  repair: (folder) => repairEtcd(folder),
  tear: tearLog,
  smallHeapMib: 176,
});
