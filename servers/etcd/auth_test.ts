import { assert, assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { GrpcError } from "../../rpc/grpc/mod.ts";
import { RaftError } from "../../raft/internal.ts";
import {
  bytes,
  connect,
  enableAuth,
  TestCluster,
  withServer,
} from "../../raft/testdata/cluster.ts";
import { hashPassword, verifyPassword } from "./_bcrypt.ts";
import { connectPeer, fetchCluster } from "./_peer_client.ts";
import { selfSigned } from "./_self_signed.ts";
import { EtcdServer } from "./server.ts";

const FAST = { auth: { bcryptCost: 4 } };
const ADA = { user: { name: "ada", password: "a" } };

/** Adds `ada`, with permissions like `READ a c`. */
async function addAda({ member }: EtcdServer, ...permissions: string[]): Promise<void> {
  await member.call("Auth", "userAdd", ADA.user);
  await member.call("Auth", "roleAdd", { name: "own" });
  await member.call("Auth", "userGrantRole", { user: "ada", role: "own" });
  for (const [permType, from, to = ""] of permissions.map((one) => one.split(" "))) {
    const perm = { permType, key: bytes(from!), rangeEnd: bytes(to) };
    await member.call("Auth", "roleGrantPermission", { name: "own", perm });
  }
}

async function post({ port }: EtcdServer, path: string, body: object, authorization = "") {
  const init = { method: "POST", body: JSON.stringify(body), headers: { authorization } };
  return await (await fetch(`http://127.0.0.1:${port}/v3/${path}`, init)).json();
}

Deno.test("bcrypt verifies a published vector, and its own hashes", async () => {
  const vector = "$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW";
  assertEquals([await verifyPassword("U*U", vector), await verifyPassword("U*V", vector)], [
    true,
    false,
  ]);
  assert(await verifyPassword("pässword", await hashPassword("pässword", 4)));
  assertEquals(await verifyPassword("", ""), false);
});

ifAllowed.test("permissions hold for previous values, leases, elections and maintenance", () =>
  withServer(FAST, async (client, server) => {
    const { ID } = await client.call("Lease", "leaseGrant", { TTL: 600n });
    await client.put("secret/1", "", { lease: ID });
    await addAda(server, "WRITE box", "READ c e", "READ e g", "READ h j");
    await enableAuth(server);
    await using ada = await connect(server, ADA);
    await ada.put("box", "1");
    assertEquals(await ada.list({ from: "d", to: "f" }), []);
    const key = bytes("box");
    const denied = [
      ["KV", "range", { key: bytes("d"), rangeEnd: bytes("i") }],
      ["KV", "range", { key: bytes("h"), rangeEnd: bytes("\0") }],
      ["KV", "put", { key, prevKv: true }],
      ["KV", "put", { key, lease: ID }],
      ["KV", "deleteRange", { key, prevKv: true }],
      ["Lease", "leaseRevoke", { ID }],
      ["Lease", "leaseTimeToLive", { ID, keys: true }],
      ["Election", "leader", { name: bytes("secret") }],
      ["Lock", "lock", { name: bytes("secret") }],
      ["Maintenance", "alarm", { action: "ACTIVATE", alarm: "NOSPACE" }],
      ["Maintenance", "hashKV", {}],
      ["Cluster", "memberRemove", { ID: 1n }],
    ] as const;
    for (const [service, method, request] of denied) {
      await assertRejects(
        () => ada.call(service, method, request),
        GrpcError,
        "permission denied",
        method,
      );
    }
  }));

ifAllowed.test("a watch ends when its permission is revoked", () =>
  withServer(FAST, async (client, server) => {
    await client.put("a", "1");
    await addAda(server, "READ a");
    await enableAuth(server);
    await using ada = await connect(server, ADA);
    const watch = ada.watch("a", { revision: 1n });
    assertEquals((await watch.next()).value.kv.text(), "1");
    await server.member.call("Auth", "roleDelete", { role: "own" });
    await server.member.call("KV", "put", { key: bytes("a") });
    await assertRejects(() => watch.next(), RaftError, "permission denied");
  }));

const SECRET = "0123456789abcdef0123456789abcdef";
const JWT = { jwt: { algorithm: "HS256", signingKey: SECRET, verificationKey: SECRET } } as const;

for (const [kind, auth] of Object.entries({ "simple token": {}, JWT })) {
  ifAllowed.test(`a ${kind} ends with a change of password, and the client gets a new one`, () =>
    withServer({ auth: { ...FAST.auth, ...auth } }, async (_, server) => {
      await addAda(server, "READ a");
      await enableAuth(server);
      await using ada = await connect(server, ADA);
      const { token } = await post(server, "auth/authenticate", ADA.user);
      const read = async (token: string) =>
        (await post(server, "kv/range", { key: btoa("a") }, token)).error;
      assertEquals([await read(token), await read(`x${token}`)], [
        undefined,
        "etcdserver: invalid auth token",
      ]);
      await server.member.call("Auth", "userChangePassword", ADA.user);
      assertEquals(await read(token), "etcdserver: invalid auth token");
      assertEquals(await ada.get("a"), undefined);
    }));
}

ifAllowed.test("authentication is not undermined by members that share the clients' port", async () => {
  await withServer(FAST, async (_, server) => {
    await enableAuth(server);
    await assertRejects(
      () => connectPeer(`127.0.0.1:${server.port}`, "1 2 -", {}),
      RaftError,
      "peer secret",
    );
  });
  await using open = await TestCluster.start(() => FAST);
  await assertRejects(() => enableAuth(open.servers[0]!), GrpcError, "peer secret");
  await assertRejects(
    () => connectPeer(open.endpoints[0]!, "7 2 -", {}),
    RaftError,
    "cluster ID mismatch",
  );
  await using closed = await TestCluster.start(() => ({ ...FAST, peerSecret: "shared" }));
  await enableAuth(closed.servers[0]!);
  await assertRejects(
    () => fetchCluster(closed.endpoints[0]!, { peerSecret: "other" }),
    RaftError,
    "wrong",
  );
  const { token } = await post(closed.servers[0]!, "auth/authenticate", {
    name: "root",
    password: "r",
  });
  assertEquals(
    (await post(closed.servers[2]!, "kv/put", { key: "YQ==" }, token)).header.revision,
    "2",
  );
});

Deno.test("EtcdServer.start() refuses options that would leave it open", async () => {
  const cases = {
    'unknown option "authorites"': { tls: { ...selfSigned(), authorites: [] } },
    'unknown option "pasword"': { pasword: "x" },
    "password is empty": { password: undefined },
    "members need peerSecret": { password: "x", members: new Map([[1n, "a:1"], [2n, "b:1"]]) },
    "peerSecret is empty": { peerSecret: undefined },
    "external is null": { auth: { external: null } },
    "needs a certificate": { listenClientUrls: ["https://127.0.0.1:0"] },
    '"quotaBytes" must be a positive number': { limits: { quotaBytes: NaN } },
  };
  for (const [message, options] of Object.entries(cases)) {
    await assertRejects(
      () => EtcdServer.start({ port: 0, ...options as object }),
      RaftError,
      message,
    );
  }
});
