import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serverContract, type SubjectClient } from "../../_internal/testing/server_contract.ts";
import { systemClock } from "../../_internal/time.ts";
import { Tracer } from "../../_internal/trace/tracer.ts";
import {
  logCalls,
  RemoteError,
  RpcClient,
  type RpcClientOptions,
  RpcError,
  RpcRegistry,
  RpcServer,
} from "../mod.ts";
import type { RpcRegistryOptions } from "../registry.ts";
import type { RegisterOptions, RpcServerOptions } from "../server.ts";

const NO_DATA = "it stores nothing on disk";
const WITHOUT_FOLDER = { "two owners": NO_DATA, "private files": NO_DATA, "full disk": NO_DATA };

function services() {
  const values = new Map<string, string>();
  const Store = {
    put: (key: string, value: string) => void values.set(key, value),
    get: (key: string) => values.get(key),
    large: () => new Uint8Array(2 ** 20),
    never: () => new Promise(() => {}),
  };
  return { Store };
}

/** Opens a connection that says nothing; `ended` tells whether the server has closed it. */
async function connectSilently({ hostname, port }: RpcServer) {
  const connection = await Deno.connect({ hostname, port });
  const ended = connection.read(new Uint8Array(1)).finally(() => connection.close());
  return { connection, ended };
}

function bearer(password: string | undefined): Record<string, string> {
  return password === undefined ? {} : { authorization: `Bearer ${password}` };
}

async function connect(url: string, options: RpcClientOptions): Promise<SubjectClient> {
  const client = await RpcClient.connect(url, options);
  return {
    put: (key, value) => client.call("Store.put", [key, value]),
    get: (key) => client.call("Store.get", [key]) as Promise<string | undefined>,
    [Symbol.asyncDispose]: () => client.close(),
  };
}

ifAllowed.test("`RpcServer` says why a call without the password fails, and hides its page", async () => {
  await using server = await RpcServer.start({ password: "sesame", services: services() });
  await using client = await connect(server.url, {});
  const error = await assertRejects(() => client.get("a"), RemoteError, "password");
  assertEquals(error.code, "unauthenticated");
  const statusWith = (password?: string) =>
    server.fetch(new Request("http://localhost/", { headers: bearer(password) })).status;
  assertEquals([statusWith(), statusWith("sesame")], [401, 200]);
});

serverContract<RpcServer>({
  name: "RpcServer",
  // Its entries differ from a `LogEntry` in `remoteAddr`, which is an object.
  start: (options) =>
    RpcServer.start({
      limits: { shutdownTimeoutMs: 500 },
      ...options as object,
      services: services(),
    }),
  connect: (url, ca) => connect(url, ca === undefined ? {} : { caCerts: [ca] }),
  login: (url, password) => connect(url, { metadata: bearer(password) }),
  smallLimits: { messageBytes: 10_000 },
  async provokeLog(server) {
    const { connection, ended } = await connectSilently(server);
    await connection.write(new TextEncoder().encode("another protocol"));
    await ended;
  },
  startOnSocket: (path) => RpcServer.start({ path }),
  forgery: { path: "/_rpc_", body: '["forged","yes"]', contentType: "application/json" },
  async waitOnServer(server) {
    await using client = await RpcClient.connect(server.url);
    await assertRejects(() => client.call("Store.never", [], { timeoutMs: 50 }), RpcError);
  },
  async startMinute(server) {
    const client = await RpcClient.connect(server.url);
    let hasEnded = false;
    client.call("Store.never", [], { timeoutMs: 60_000 }).catch(() => hasEnded = true);
    await client.call("Store.get", ["greeting"]);
    return async () => {
      // The round trip also keeps the connection from being silent.
      if (!hasEnded) await client.call("Store.get", ["greeting"]);
      if (hasEnded) await client.close();
      return hasEnded;
    };
  },
  async flood(url, stall) {
    const client = await RpcClient.connect(url);
    stall();
    for (let count = 0; count < 192; count++) client.call("Store.large").catch(() => {});
    return client;
  },
  async withFailingCallbacks(fail) {
    const told: string[] = [];
    const cases: [RpcServerOptions, RegisterOptions][] = [
      [{}, { schemas: { get: fail } }],
      [{ interceptors: [fail] }, {}],
      [{ interceptors: [async (_call, next) => [await next(), await fail()]] }, {}],
      [{ interceptors: [logCalls(fail), fail], mapError: fail }, {}],
      [{ interceptors: [fail], tracer: new Tracer({ sample: fail as never }) }, {}],
    ];
    for (const [options, register] of cases) {
      await using server = await RpcServer.start({ ...options, port: 0, log: fail });
      server.register("Store", services().Store, register);
      await using client = await RpcClient.connect(server.url);
      told.push(Deno.inspect(await assertRejects(() => client.call("Store.get", ["a"]))));
    }
    return told;
  },
  notApplicable: {
    ...WITHOUT_FOLDER,
    "digits": "it carries JavaScript values, not JSON text: a 64-bit integer is a `bigint`",
  },
});

function connectToRegistry(url: string, ca?: string, password?: string): SubjectClient {
  const client = Deno.createHttpClient(ca === undefined ? {} : { caCerts: [ca] });
  const ask = async (key: string, init: RequestInit) => {
    const response = await fetch(`${url}/services/${key}`, {
      ...init,
      client,
      headers: bearer(password),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    return JSON.parse(text);
  };
  return {
    put: (key, version) =>
      ask(key, { method: "PUT", body: JSON.stringify({ url: "tcp://a:1", version }) }),
    get: async (key) => (await ask(key, {})).endpoints[0]?.version,
    [Symbol.asyncDispose]: () => Promise.resolve(client.close()),
  };
}

let isFlooded = false;

/** Starts a registry whose clock races while it closes under a flood, since it waits ten seconds for such a client. */
async function startRegistry(options: RpcRegistryOptions): Promise<RpcRegistry> {
  let isClosing = false;
  let skippedMs = 0;
  const monotonic = () => systemClock.monotonic() + (skippedMs += isClosing ? 10_000 : 0);
  const registry = await RpcRegistry.start({ clock: { ...systemClock, monotonic }, ...options });
  const close = registry.close.bind(registry);
  registry.close = () => {
    isClosing = isFlooded;
    return close();
  };
  return registry;
}

serverContract<RpcRegistry>({
  name: "RpcRegistry",
  start: startRegistry,
  connect: connectToRegistry,
  login: (url, password) => connectToRegistry(url, undefined, password),
  readablePath: "/services",
  smallLimits: { endpointBytes: 10_000 },
  forgery: { path: "/services/forged", body: '{"url":"tcp://a:1","version":"1"}' },
  async waitOnServer({ url }) {
    await (await fetch(`${url}/services/absent?after=0&waitMs=50`)).text();
  },
  startMinute(registry) {
    registry.register("Minute", "tcp://a:1", 60_000);
    return Promise.resolve(() => registry.endpoints("Minute").endpoints.length === 0);
  },
  async flood(url, stall) {
    for (let port = 1; port <= 64; port++) {
      const body = JSON.stringify({ url: `tcp://a:${port}`, version: "x".repeat(16_000) });
      const response = await fetch(`${url}/services/large`, { method: "PUT", body });
      assertEquals(response.status, 200, await response.text());
    }
    const { hostname, port } = new URL(url);
    const connection = await Deno.connect({ hostname, port: Number(port) });
    stall();
    const request = "GET /services/large HTTP/1.1\r\nHost: localhost\r\n\r\n";
    await connection.write(new TextEncoder().encode(request.repeat(192)));
    isFlooded = true;
    return {
      [Symbol.asyncDispose]() {
        isFlooded = false;
        return Promise.resolve(connection.close());
      },
    };
  },
  async withFailingCallbacks(fail) {
    const tracer = new Tracer({ sample: fail as never });
    await using registry = await RpcRegistry.start({ port: 0, log: fail, tracer });
    const body = '{"url":"tcp://a:1"}';
    return [await (await fetch(`${registry.url}/services/a`, { method: "PUT", body })).text()];
  },
  notApplicable: {
    ...WITHOUT_FOLDER,
    "stale socket": "it listens on ports only",
    "digits": "an endpoint's metadata is text, and its only number is a weight",
  },
});
