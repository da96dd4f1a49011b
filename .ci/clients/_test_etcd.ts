// @ts-nocheck: tests need no type annotations
/** A relay that gives etcd's errors in place of our server's responses, behind nginx. */
import { enableAuth } from "../../raft/testdata/cluster.ts";
import { grpcClient, GrpcError, GrpcServer, status } from "../../rpc/grpc/mod.ts";
import { etcdApi, etcdError } from "../../servers/etcd/_test_internal.ts";
import { EtcdClient } from "../../servers/etcd/client.ts";
import { EtcdServer } from "../../servers/etcd/mod.ts";
import { faultTaker, runOriginal } from "./_test_comparison.ts";
import { startNginx } from "./_test_nginx.ts";

export const ROOT = { name: "root", password: "r" };
const METHODS = {
  KV: ["range", "put", "deleteRange"],
  Auth: ["authenticate"],
  Maintenance: ["status"],
};

/** Starts a server that passes calls on to etcd, unless a fault answers in its place or after it. */
async function startRelay(stack, port, take) {
  const api = await etcdApi();
  const relay = new GrpcServer();
  for (const [service, methods] of Object.entries(METHODS)) {
    const etcd = stack.use(grpcClient(api[service], `127.0.0.1:${port}`));
    const pass = (method) => async ({ request, metadata }) => {
      const token = metadata.get("token");
      const call = () => etcd[method](request, { metadata: token ? { token } : {} });
      const fault = take(method);
      if (fault === undefined) return await call();
      if (fault.isLate) await call();
      throw fault.error ? etcdError(fault.error) : new GrpcError(status.UNAVAILABLE, "lost");
    };
    relay.add(api[service], Object.fromEntries(methods.map((method) => [method, pass(method)])));
  }
  return stack.use(await relay.start({ port: 0 }));
}

/** Starts an etcd with authentication and one without, and returns the function that runs a case. */
export async function startEtcdServers(stack) {
  const servers = [];
  for (const hasAuth of [false, true]) {
    const server = stack.use(await EtcdServer.start({ port: 0, auth: { bcryptCost: 4 } }));
    if (hasAuth) await enableAuth(server);
    const options = { timeoutMs: 120_000, ...(hasAuth && { user: ROOT }) };
    const client = stack.use(await EtcdClient.connect(`127.0.0.1:${server.port}`, options));
    servers.push({ port: server.port, client });
  }

  let runs = 0;
  return async (scene, driver) => {
    const { operation, hasAuth = false, user, refuser, members = 1, faults = [] } = scene;
    const { port, client } = servers[Number(hasAuth)];
    const key = `key${runs++}`;
    await client.put(key, "old");

    await using own = new AsyncDisposableStack();
    const denial = refuser === "etcd" ? [{ step: "status", error: "permission denied" }] : [];
    const relay = await startRelay(own, port, faultTaker([...denial, ...faults]));
    const block = refuser?.startsWith("nginx")
      ? `location /etcdserverpb.Maintenance/ { return ${refuser.split(" ")[1]}; }`
      : "";
    const locations = `${block} location / { grpc_pass 127.0.0.1:${relay.port}; }`;
    const endpoints = own.use(await startNginx(locations, "http2")).addresses.slice(0, members);

    const outcome = driver
      ? await driver.call("etcd", { endpoints, user, operation, key })
      : await runOriginal("etcdctl", [
        `--endpoints=${endpoints}`,
        "--dial-timeout=80s",
        "--command-timeout=80s",
        ...(user ? [`--user=${user.name}:${user.password}`] : []),
        operation,
        key,
        ...{ get: ["--print-value-only"], put: ["new"], del: [] }[operation],
      ]);

    const entry = await client.get(key);
    const read = operation === "get" ? outcome.value?.trim() : undefined;
    const data = { read, value: entry?.text(), version: entry?.version };
    return { ...outcome, data, isDoubled: entry?.version > 2n };
  };
}
