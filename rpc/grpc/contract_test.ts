import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serverContract, type SubjectClient } from "../../_internal/testing/server_contract.ts";
import { parseProto } from "../protobuf/mod.ts";
import {
  grpcClient,
  type GrpcClientOptions,
  GrpcError,
  GrpcServer,
  type ServerInterceptor,
  status,
} from "./mod.ts";

const { Store } = await parseProto(`
  syntax = "proto3";
  message Pair { string key = 1; optional string value = 2; }
  service Store {
    rpc Put(Pair) returns (Pair);
    rpc Get(Pair) returns (Pair);
    rpc Never(Pair) returns (Pair);
    rpc Broken(Pair) returns (Pair);
    rpc Endless(Pair) returns (stream Pair);
  }
`);

function makeServer(limits: Record<string, number> = {}): GrpcServer {
  const values = new Map<string, string>();
  return new GrpcServer({ limits }).add(Store, {
    put: ({ request }) => (values.set(request.key, request.value), {}),
    get: ({ request }) => ({ value: values.get(request.key) }),
    never: () => new Promise(() => {}),
    broken: () => Promise.reject(new Error("a bug")),
    *endless() {
      while (true) yield { value: "x".repeat(2 ** 20) };
    },
  });
}

function connect(url: string, options: GrpcClientOptions): SubjectClient {
  const client = grpcClient(Store, url, options);
  return {
    put: (key, value) => client.put({ key, value }),
    get: async (key) => (await client.get({ key })).value,
    [Symbol.asyncDispose]: () => client.close(),
  };
}

ifAllowed.test("`GrpcServer` requires its password of Connect calls and of its `handler`", async () => {
  const handler = () => new Response("page");
  await using server = await makeServer().start({ port: 0, password: "sesame", handler });
  for (const path of ["/Store/Get", "/page"]) {
    for (const [password, expected] of [["wrong", 401], ["sesame", 200]] as const) {
      const headers = { "content-type": "application/json", authorization: `Bearer ${password}` };
      const response = await fetch(server.url + path, { method: "POST", headers, body: "{}" });
      assertEquals(response.status, expected, await response.text());
    }
  }
});

const NO_DATA = "it stores nothing on disk";

serverContract<GrpcServer>({
  name: "GrpcServer",
  // The limits of messages belong to the constructor; those of `start()` are HTTP/1.1's.
  start: ({ limits, ...options }) =>
    makeServer(limits).start({ shutdownTimeoutMs: 500, ...options }),
  connect: (url, ca) => connect(url, ca === undefined ? {} : { tls: { caCerts: [ca] } }),
  login: (url, password) =>
    connect(url, password ? { call: { metadata: { authorization: `Bearer ${password}` } } } : {}),
  smallLimits: { receiveMessageBytes: 10_000 },
  async provokeLog({ url }) {
    await using client = grpcClient(Store, url);
    await assertRejects(() => client.broken({}), GrpcError);
  },
  startOnSocket: (path) => makeServer().start({ path }),
  forgery: {
    path: "/Store/Put",
    body: '{"key":"forged","value":"yes"}',
    contentType: "application/json",
  },
  async waitOnServer({ url }) {
    const headers = { "content-type": "application/json", "connect-timeout-ms": "50" };
    const response = await fetch(`${url}/Store/Never`, { method: "POST", headers, body: "{}" });
    assertEquals((await response.json()).code, "deadline_exceeded");
  },
  async startMinute({ url }) {
    const client = grpcClient(Store, url);
    let code: number | undefined;
    client.never({}, { timeoutMs: 60_000 }).catch((error: GrpcError) => code = error.code);
    await client.get({});
    return async () => {
      if (code === undefined) await client.get({});
      if (code !== undefined) await client.close();
      return code === status.DEADLINE_EXCEEDED;
    };
  },
  async flood(url, stall) {
    const client = grpcClient(Store, url);
    await client.get({});
    stall();
    for (let count = 0; count < 8; count++) client.endless({});
    return client;
  },
  async withFailingCallbacks(fail) {
    const told: string[] = [];
    const after: ServerInterceptor = (_call, next) => next().then(fail);
    for (const interceptor of [fail, after]) {
      await using server = await new GrpcServer({ interceptors: [interceptor] })
        .add(Store, { get: () => ({}) })
        .start({ port: 0, log: fail });
      await using client = grpcClient(Store, server.url);
      told.push((await assertRejects(() => client.get({}), GrpcError)).message);
    }
    return told;
  },
  notApplicable: {
    "two owners": NO_DATA,
    "private files": NO_DATA,
    "full disk": NO_DATA,
    "digits": "fields have types, so the double 10.0 is 10; 64-bit integers have their own test",
  },
});

ifAllowed.test("GrpcServer keeps the digits of 64-bit integers in JSON", async () => {
  const { Ids } = await parseProto(`
    syntax = "proto3";
    message Id { int64 id = 1; }
    service Ids { rpc Echo(Id) returns (Id); }
  `);
  await using server = await new GrpcServer().add(Ids, { echo: ({ request }) => request }).start({
    port: 0,
  });
  const headers = { "content-type": "application/json" };
  const body = '{"id":1234567890123456789}';
  const response = await fetch(`${server.url}/Ids/Echo`, { method: "POST", headers, body });
  assertEquals(await response.json(), { id: "1234567890123456789" });
});

ifAllowed.test("GrpcServer sends a handler's message through interceptors", async () => {
  await using server = await new GrpcServer({ interceptors: [(_call, next) => next()] })
    .add(Store, {
      get: () => Promise.reject(Object.assign(new Error("no such key"), { expose: true })),
    })
    .start({ port: 0, log() {} });
  await using client = grpcClient(Store, server.url);
  await assertRejects(() => client.get({}), GrpcError, "no such key");
});
