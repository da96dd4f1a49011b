/** What `EtcdClient` sends, and where, when its servers answer by a script. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { startRelay } from "../../_internal/testing/relay.ts";
import { until } from "../../_internal/testing/until.ts";
import { GrpcError, GrpcServer, status } from "../../rpc/grpc/mod.ts";
import { RaftError } from "../../raft/internal.ts";
import { isLost } from "./_endpoints.ts";
import { etcdError, type EtcdErrorText } from "./_errors.ts";
import { listen } from "./_listeners.ts";
import type { AnyMessage } from "./_messages.ts";
import { toText } from "./_mvcc_store.ts";
import { api, outcomeOf, withBytes } from "./_test_backend.ts";
import { EtcdClient, type EtcdClientOptions, type KeyRange, KeyValue } from "./client.ts";

/** A response, the text of an error, or for a stream a list of them. */
type Answer = AnyMessage;

const errorOf = (text: string) =>
  text === "lost" ? new GrpcError(status.UNAVAILABLE, "lost") : etcdError(text as EtcdErrorText);

/** Two servers, `a` and `b`. A method without an answer in the script succeeds, and a stream stays open. */
async function scripted(options: EtcdClientOptions = {}) {
  const script: Record<string, Answer[]> = {};
  const calls: {
    server: string;
    method: string;
    request: AnyMessage;
    metadata: AnyMessage;
    deadline: number;
  }[] = [];
  const listeners = await Promise.all([..."ab"].map((server) => {
    const grpc = new GrpcServer();
    const next = (method: string, request: AnyMessage, call: AnyMessage) => {
      calls.push({
        server,
        method,
        request,
        metadata: call.metadata,
        deadline: Number(call.getDeadline()),
      });
      return script[method]?.shift();
    };
    const unary = (method: string) => (call: AnyMessage) => {
      const answer = next(method, call.request, call);
      if (answer instanceof GrpcError) throw answer;
      if (typeof answer === "string") throw errorOf(answer);
      return withBytes({ header: { revision: 9n }, token: `t${calls.length}`, ...answer });
    };
    const streaming = (method: string) =>
      async function* (call: AnyMessage) {
        for await (const request of call) {
          for (const answer of next(method, request, call) ?? []) {
            if (typeof answer === "string") throw errorOf(answer);
            yield withBytes(answer);
          }
        }
      };
    for (const name of ["KV", "Watch", "Lease", "Auth", "Maintenance", "Lock", "Election"]) {
      const handlers = api[name].methods.map(({ name, clientStreaming }: AnyMessage) => {
        const method = name[0].toLowerCase() + name.slice(1);
        return [method, clientStreaming ? streaming(method) : unary(method)];
      });
      grpc.add(api[name], Object.fromEntries(handlers));
    }
    const http2Options = { onStream: grpc.onStream };
    return listen("http://127.0.0.1:0", () => new Response(), {
      tls: undefined,
      clock: undefined,
      http2Options,
    });
  }));
  const endpoints = listeners.map(({ port }) => `127.0.0.1:${port}`);
  const client = await EtcdClient.connect(endpoints, {
    timeoutMs: 120_000,
    connectTimeoutMs: 120_000,
    ...options,
  });
  const sent = () => calls.splice(0).map(({ server, method }) => `${server}.${method}`).join(" ");
  const close = async () => {
    await client.close();
    await Promise.all(listeners.map((one) => one.close()));
  };
  return { client, script, calls, endpoints, sent, [Symbol.asyncDispose]: close };
}

const NO_SPACE = "mvcc: database space exceeded";
const STALE = "invalid auth token";
const HOUR_MS = 3_600_000;
const USER = { user: { name: "ann", password: "pw" } };

ifAllowed.test("EtcdClient repeats a read elsewhere, and a write only if it had no effect", async () => {
  await using servers = await scripted(USER);
  const { client, script, sent, endpoints } = servers;
  const turnTo = async (endpoint: string) => {
    script.range = client.endpoint === endpoint ? [] : ["lost"];
    await client.get("k");
    sent();
  };
  assertEquals(sent(), "a.authenticate a.status");
  // Only the first write on a connection waits for a ping, which a busy machine may be late for.
  for (const endpoint of endpoints) {
    await until(async () => {
      await turnTo(endpoint);
      await client.put("k", "");
      return client.endpoint === endpoint;
    });
  }
  const cases: [method: "range" | "put" | "txn", Answer[], calls: string, outcome?: string][] = [
    ["range", ["lost"], "a b"],
    ["range", ["permission denied"], "a", "permission denied"],
    ["put", ["no leader"], "a b"],
    ["put", ["lost"], "a", "outcome_unknown"],
    ["put", ["server stopped"], "a", "outcome_unknown"],
    ["put", [new GrpcError(status.INTERNAL, "The stream was reset")], "a", "outcome_unknown"],
    ["put", [new GrpcError(status.UNKNOWN, "context deadline exceeded")], "a", "outcome_unknown"],
    ["put", [NO_SPACE], "a b"],
    ["put", [NO_SPACE, NO_SPACE], "a b", NO_SPACE],
    ["put", [STALE], "a a.authenticate a"],
    ["put", [STALE, STALE], "a a.authenticate a", STALE],
    ["txn", ["lost"], "a b"],
  ];
  const run = {
    range: () => client.get("k"),
    put: () => client.put("k", ""),
    txn: () => client.transaction({ then: [{ type: "get", key: "k" }] }),
  };
  for (const [method, answers, calls, outcome] of cases) {
    await turnTo(endpoints[0]!);
    script[method] = [...answers];
    const done = run[method]().then(
      () => {},
      (error) => error instanceof RaftError ? error.code : Promise.reject(error),
    );
    assertEquals(
      [await outcomeOf(done), sent().replaceAll(`.${method}`, "")],
      [outcome, calls],
      `${answers}`,
    );
  }
  await client.setEndpoints(endpoints.toReversed());
  assertEquals(client.endpoint, endpoints[1]);
  script.authenticate = [STALE];
  script.put = [STALE];
  assertEquals([await outcomeOf(run.put()), sent()], [STALE, "b.put b.authenticate"]);
  await client.setEndpoints(endpoints[0]!);
  assertEquals([await run.range(), sent()], [undefined, "a.range"]);
});

ifAllowed.test("EtcdClient sends its token, and asks for a leader only where it needs one", async () => {
  await using servers = await scripted(USER);
  const { client, calls, script } = servers;
  script.range = [STALE];
  await client.get("k", { serializable: true });
  await client.get("k");
  assertEquals(
    calls.map(({ method, metadata }) =>
      [method, ...metadata.get("token"), ...metadata.get("hasleader")].join(" ")
    ),
    [
      "authenticate true",
      "status t1",
      "range t1",
      "authenticate true",
      "range t4",
      "range t4 true",
    ],
  );
});

ifAllowed.test("EtcdClient turns ranges, orders, conditions and steps into requests", async () => {
  await using servers = await scripted({ lazy: true });
  const { client, calls, script } = servers;
  const last = () => calls.at(-1)!.request;
  assertEquals(calls, []);
  const ranges: [KeyRange, key: string, rangeEnd: string][] = [
    ["a", "a", ""],
    [{ prefix: "" }, "\0", "\0"],
    [{ prefix: "ab" }, "ab", "ac"],
    [{ prefix: Uint8Array.of(97, 254, 255) }, "a\xfe\xff", "a\xff"],
    [{ prefix: Uint8Array.of(255) }, "\xff", "\0"],
    [{ from: "" }, "\0", "\0"],
    [{ from: "a", to: "c" }, "a", "c"],
  ];
  for (const [range, ...expected] of ranges) {
    await client.delete(range);
    assertEquals([last().key, last().rangeEnd].map(toText), expected);
  }
  await client.list("a", { sort: { by: "mod", descending: true }, limit: 2 });
  assertEquals([last().sortTarget, last().sortOrder, last().limit], [3, 2, 2n]);
  await client.transaction({
    if: [
      { key: "a", target: "create", is: "<", to: 1n },
      { key: "a", target: "mod", is: ">", to: 2n },
      { key: "a", target: "version", is: "!=", to: 3n },
      { key: "a", target: "value", is: "=", to: "4" },
    ],
    then: [{ type: "delete", key: "a" }, { type: "get", key: "a" }],
    else: [{ type: "put", key: "a", value: "", lease: 5n }],
  });
  const { compare: [created, changed, version, value], success, failure } = last();
  assertEquals(
    [created.createRevision, changed.modRevision, version.version, toText(value.value)],
    [1n, 2n, 3n, "4"],
  );
  assertEquals(
    [created, changed, version, value].map(({ target, result }) => `${target}${result}`),
    ["12", "21", "03", "30"],
  );
  assertEquals([
    !success[0].requestDeleteRange,
    !success[1].requestRange,
    failure[0].requestPut.lease,
  ], [false, false, 5n]);
  script.range = [{ kvs: [{ key: "e/1", lease: 1n }] }, { kvs: [{ key: "e/data" }] }];
  assertEquals([(await client.leader("e"))?.name, await client.leader("e")], ["e/1", undefined]);

  const refusals: [() => Promise<unknown>, string][] = [
    [() => client.get(""), "A key can't be empty"],
    [() => client.list({} as never), "A range has a prefix, or from and to"],
    [() => client.put("k", 5 as never), "texts or a Uint8Array"],
    [() => client.setEndpoints([]), "No server was named"],
    [() => client.register("", "a:1"), "A service needs a name"],
    [() => client.register(5 as never, "a:1"), "A service needs a name"],
    [() => client.register("s", ""), "An endpoint needs a url"],
    [() => client.lease({ ttlMs: 1e300 }), "ttlMs must be a positive number"],
    [() => EtcdClient.connect(servers.endpoints, { ...USER, lazy: true }), "cannot be lazy"],
    [() => EtcdClient.connect(servers.endpoints, { user: {} as never }), "name"],
    [() => EtcdClient.connect(servers.endpoints, { tls: { caCerts: 5 } as never }), "caCerts"],
  ];
  for (const [refused, reason] of refusals) await assertRejects(refused, Error, reason);
  const json = new KeyValue(
    withBytes({ value: "[9007199254740993, 1234567890123456, 0.12345678901234567]" }),
  ).json();
  assertEquals((json as unknown[]).map((number) => typeof number), ["object", "number", "number"]);
});

const at = (revision: bigint, fields: object = {}) => ({ header: { revision }, ...fields });
const event = (key: string, modRevision: bigint, fields: object = {}) => ({
  kv: { key, modRevision, ...fields },
});

ifAllowed.test("EtcdClient.watch() resumes after the last event or progress, never after a mere creation", async () => {
  await using servers = await scripted();
  const { client, script, calls } = servers;
  const created = at(20n, { created: true });
  script.watch = [
    [created, "lost"],
    [
      created,
      at(20n, {
        events: [event("a", 11n), { ...event("b", 12n), type: "DELETE", prevKv: { value: "old" } }],
      }),
      "lost",
    ],
    [created, at(5n), STALE],
    [created, at(30n), "lost"],
    [created, at(40n, { canceled: true, compactRevision: 35n })],
  ];
  const seen: string[] = [];
  const follow = async (options = {}) => {
    for await (const { type, kv, previous } of client.watch("k", options)) {
      seen.push(`${type} ${kv.name} ${previous?.text()}`);
    }
  };
  const starts = () =>
    calls.splice(0).filter(({ method }) => method === "watch")
      .map(({ server, request }) => `${server}${request.createRequest.startRevision}`).join(" ");
  await assertRejects(follow, RaftError, "Changes before revision 35 are gone");
  assertEquals([starts(), seen], ["a10 b10 a13 a13 b31", ["put a undefined", "delete b old"]]);

  // Without a first revision, the watch begins where the server says.
  script.range = ["permission denied"];
  script.watch = [[created, "lost"], [at(20n, { canceled: true, cancelReason: "No" })]];
  await assertRejects(follow, RaftError, "No");
  assertEquals(starts(), "b0 a21");
});

ifAllowed.test("a resolver passes over foreign values, and starts again after a compaction", async () => {
  await using servers = await scripted();
  const { client, script } = servers;
  const value = (Addr: unknown, Metadata?: object) => ({
    value: JSON.stringify({ Addr, Metadata }),
  });
  const listing = (...kvs: object[]) => ({ responses: [{ responseRange: { kvs } }] });
  script.txn = [
    listing({ key: "s/a", ...value("a", { weight: 2 }) }, { key: "s/x", value: "{" }, {
      key: "s/y",
      ...value(5),
    }),
    listing({ key: "s/c", ...value("c") }),
  ];
  script.watch = [
    [
      at(11n, {
        events: [event("s/b", 10n, value("b")), { ...event("s/a", 11n), type: "DELETE" }],
      }),
      at(20n, { compactRevision: 15n }),
    ],
    ["permission denied"],
  ];
  const seen: unknown[] = [];
  const follow = async () => {
    for await (const endpoints of client.resolver("s").watch(new AbortController().signal)) {
      seen.push(endpoints);
    }
  };
  await assertRejects(follow, GrpcError, "permission denied");
  const a = { url: "a", weight: 2 };
  assertEquals(seen, [[a], [a, { url: "b" }], [{ url: "b" }], [{ url: "c" }]]);
});

const GRANTED = { ID: 7n, TTL: 3_600n };

ifAllowed.test("a Lease is revoked once when it is closed, and not when it was lost", async () => {
  await using servers = await scripted(USER);
  const { client, script, sent, calls } = servers;
  sent();
  script.leaseGrant = [GRANTED, GRANTED, GRANTED];
  script.leaseKeepAlive = [[STALE], [{ TTL: 0n }], [GRANTED], [GRANTED]];
  const lost = await client.lease({ ttlMs: 1_001 });
  assertEquals(calls[0]!.request.TTL, 2n);
  await until(() => lost.lost.aborted);
  await lost.close();
  assertEquals(sent(), "a.leaseGrant a.leaseKeepAlive a.authenticate a.leaseKeepAlive");
  const kept = await client.lease();
  await until(() => calls.length === 2);
  for (const _ of [1, 2]) await kept.close();
  assertEquals([sent(), kept.lost.aborted], ["a.leaseGrant a.leaseKeepAlive a.leaseRevoke", false]);
  const orphan = await client.lease();
  await client.close();
  await until(() => orphan.lost.aborted);
  assertEquals(orphan.lost.reason.code, "closed");
});

ifAllowed.test("a lock that is gone at once gives its lease back, and a leader proclaims under its lease", async () => {
  await using servers = await scripted();
  const { client, script, calls, sent } = servers;
  script.leaseGrant = [GRANTED, GRANTED];
  script.lock = [{ key: "m/7" }];
  await assertRejects(() => client.lock("m"), RaftError, "The lock was lost at once");
  assertStringIncludes(sent(), "a.leaseRevoke");
  script.campaign = [{ leader: { key: "e/7", rev: 4n } }];
  script.range = [{ kvs: [{ lease: 7n }] }];
  const held = {
    succeeded: true,
    responses: [{ responseRange: { kvs: [{ createRevision: 4n }] } }],
  };
  script.txn = [held, held];
  await using leadership = await client.campaign("e", "one");
  await leadership.proclaim("two");
  const { compare, success: [{ requestPut }] } =
    calls.find(({ request }) => request.compare?.length > 0)!.request;
  assertEquals([compare[0].createRevision, toText(requestPut.value), requestPut.lease], [
    4n,
    "two",
    7n,
  ]);
  await until(() => calls.some(({ method }) => method === "watch"));
  assertEquals(
    calls.find(({ method }) => method === "watch")!.request.createRequest.startRevision,
    10n,
  );
  assertEquals(leadership.lost.aborted, false);
  await assertRejects(() => leadership.put("k", ""), RaftError, "Its key is gone");
  assertEquals(leadership.lost.aborted, true);
});

ifAllowed.test("EtcdClient sends no write to a server that has never answered its ping", async () => {
  await using servers = await scripted({ lazy: true });
  await using relay = await startRelay(Number(servers.endpoints[0]!.split(":")[1]));
  const patience = { timeoutMs: 120_000, connectTimeoutMs: 120_000 };
  await using client = await EtcdClient.connect(`127.0.0.1:${relay.port}`, patience);
  using _cut = { [Symbol.dispose]: relay.cut };
  relay.stall();
  const codeOf = async (call: Promise<unknown>) =>
    (await assertRejects(() => call, RaftError)).code;
  assertEquals(await codeOf(client.put("k", "", { timeoutMs: 20 })), "no_leader");
  assertEquals(await codeOf(client.get("k", { timeoutMs: 20 })), "timeout");
  assertEquals(servers.sent().includes("put"), false);
});

ifAllowed.test("EtcdClient gives one of several servers half of a read's time, and all of any other call's", async () => {
  await using servers = await scripted({ timeoutMs: 40 * HOUR_MS });
  const { client, calls, endpoints } = servers;
  const hoursOf = async (service: string, method: string, isRead: boolean) => {
    await client.call(service, method, {}, {}, isRead);
    return Math.round((calls.at(-1)!.deadline - Date.now()) / HOUR_MS);
  };
  assertEquals([await hoursOf("KV", "range", true), await hoursOf("KV", "put", false)], [20, 40]);
  assertEquals([await hoursOf("Lock", "lock", true), await hoursOf("Election", "campaign", true)], [
    40,
    40,
  ]);
  await client.setEndpoints(endpoints[0]!);
  assertEquals(await hoursOf("KV", "range", true), 40);
});

ifAllowed.test("EtcdClient passes over a server that drops its connections, and says when all do", async () => {
  await using servers = await scripted({ lazy: true });
  await using dead = await startRelay(() => undefined);
  const endpoints = [`127.0.0.1:${dead.port}`, servers.endpoints[1]!];
  await using client = await EtcdClient.connect(endpoints, {
    timeoutMs: 120_000,
    connectTimeoutMs: 120_000,
  });
  assertEquals([client.endpoint, servers.sent()], [endpoints[1], "b.status"]);
  const error = await assertRejects(
    () => EtcdClient.connect(endpoints[0]!, { timeoutMs: 1 }),
    RaftError,
  );
  const others = [
    new RaftError("timeout", ""),
    new RaftError("closed", ""),
    errorOf("lost"),
    errorOf(STALE),
    new Error(),
  ];
  assertEquals([error, ...others].map(isLost), [true, true, false, true, false, false]);
});

ifAllowed.test("a lock is lost when its key turns out to be another, and a failed registration frees its lease", async () => {
  await using servers = await scripted();
  const { client, script, sent } = servers;
  script.leaseGrant = [GRANTED, GRANTED];
  script.put = ["permission denied"];
  await assertRejects(() => client.register("s", "a:1"), GrpcError, "permission denied");
  assertStringIncludes(sent(), ".leaseRevoke");
  script.lock = [{ key: "m/7" }];
  script.range = [{ kvs: [{ createRevision: 4n }] }];
  script.txn = [{ responses: [{ responseRange: { kvs: [{ createRevision: 8n }] } }] }];
  await using lock = await client.lock("m");
  await until(() => lock.lost.aborted);
  assertEquals([lock.revision, lock.lost.reason.code], [4n, "not_held"]);
});
