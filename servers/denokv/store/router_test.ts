/** Where a router sends its calls, when stores answer by a script. */
import { assertEquals } from "@std/assert";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { CallError, jsonBytes, parseJson, Reader } from "../../multi_raft/internal.ts";
import { ASK, type SchedulerRequest, stampOf, TIMESTAMPS, WRITE } from "./_protocol.ts";
import { ManualRuntime, outcomeOf, placesOf, reportOf } from "./_test_layout.ts";
import { bytes } from "./_test_lists.ts";
import type { Route } from "./contract.ts";
import { Router, type RouterSetup } from "./router.ts";

const BOOK = { version: 1, stores: placesOf("a1 b1 b2 c1") };

/** A region is on stores 1, 2 and 3. Calls are listed by their store, those of the scheduler with a `?`. */
function routerOf(setup: Partial<RouterSetup> = {}) {
  const runtime = new ManualRuntime();
  const cluster = {
    report: reportOf("123"),
    calls: [] as string[],
    requests: [] as unknown[],
    suspects: [] as string[],
    /** The next answers: `ok`, or `code:message`. A last one that ends in `…` is repeated. */
    script: [] as string[],
    schedulerScript: [] as string[],
  };
  const call = async (address: string, method: number, request: Uint8Array) => {
    await undefined;
    const isScheduler = method === ASK || method === TIMESTAMPS;
    cluster.calls.push(address.slice(1) + (isScheduler ? "?" : ""));
    const script = isScheduler ? cluster.schedulerScript : cluster.script;
    const next = script[0]?.endsWith("…") ? script[0].slice(0, -1) : script.shift() ?? "ok";
    const [code, message = "No"] = next.split(/:(.*)/);
    if (code !== "ok") throw new CallError(code!, message);
    if (method === TIMESTAMPS) {
      const out = new ByteWriter(8);
      out.varint(100 * cluster.requests.push(new Reader(request).varint()));
      return out.view();
    }
    if (method !== ASK) return Uint8Array.of(method === WRITE ? stampOf(request) : 9, 7);
    cluster.requests.push(parseJson<SchedulerRequest>(request));
    return jsonBytes({ report: cluster.report, book: BOOK });
  };
  const callee = (address: string) => ({
    isSuspect: cluster.suspects.includes(address),
    call: (method: number, request: Uint8Array) => call(address, method, request),
  });
  const router = new Router({ runtime, dialler: { callee, close() {} }, seeds: ["s1"], ...setup });
  const calls = () => cluster.calls.splice(0).join(" ");
  const run = (work: Promise<unknown>) => outcomeOf(runtime.run(work.then(() => "ok")));
  return { router, runtime, cluster, calls, run };
}

async function located(setup: Partial<RouterSetup> = {}) {
  const parts = routerOf(setup);
  const route = await parts.router.locate(bytes("k"));
  parts.calls();
  parts.cluster.requests.length = 0;
  return { ...parts, route };
}

const SENDS = {
  read: (router: Router, route: Route) => router.read(route, bytes("x")),
  write: (router: Router, route: Route) => router.write(route, bytes("x")),
  repeatable: (router: Router, route: Route) =>
    router.write(route, bytes("x"), { idempotent: true }),
};
const UNKNOWN = "unknown_outcome: The write may or may not have taken effect: No";
const STALE = "stale_route: The region has been split or merged";

const ATTEMPTS: [keyof typeof SENDS, answers: string, calls: string, outcome?: string][] = [
  ["write", "ok", "1"],
  ["write", "not_leader:3", "1 3"],
  ["write", "not_leader:0", "1 2"],
  ["write", "not_leader:1", "1 2"],
  ["write", "not_leader:4 unsent", "1 4 1"],
  ["write", "not_leader:9", "1 1"],
  ["write", "busy busy", "1 1 1"],
  ["write", "unsent no_leader proposal_dropped disk", "1 2 3 1 2"],
  ["write", "busy busy busy busy busy busy", "1 1 1 1 1 1 1? 1"],
  ["write", "timeout", "1", UNKNOWN],
  ["write", "stale_route", "1", STALE],
  ["write", "invalid_argument", "1", "invalid_argument: No"],
  ["write", "unauthorized", "1", "unauthorized: No"],
  ["repeatable", "timeout", "1 2"],
  ["repeatable", "timeout unauthorized", "1 2", UNKNOWN],
  ["read", "timeout timeout", "1 2 3"],
  ["read", "timeout unauthorized", "1 2", "unauthorized: No"],
];

for (const [kind, answers, expected, outcome = "ok"] of ATTEMPTS) {
  Deno.test(`Router sends a ${kind} call that gets "${answers}" to ${expected}`, async () => {
    const { router, route, cluster, calls, run } = await located();
    cluster.script = answers.split(" ");
    assertEquals([await run(SENDS[kind](router, route)), calls()], [outcome, expected]);
  });
}

Deno.test("Router gives up after its timeout, and after three seconds on full disks", async () => {
  const refused = "The cluster cannot serve the request";
  const cases: [keyof typeof SENDS, answers: string, seconds: number, outcome: string][] = [
    ["write", "busy…", 5, `unavailable: ${refused}: No`],
    ["read", "not_leader:0…", 5, `unavailable: ${refused}: No leader was found`],
    ["write", "disk…", 3, `disk_full: ${refused}: No`],
    ["repeatable", "timeout disk…", 5, UNKNOWN],
  ];
  for (const [kind, answers, seconds, outcome] of cases) {
    const { router, route, cluster, runtime, run } = await located({ timeoutMs: 5_000 });
    cluster.script = answers.split(" ");
    assertEquals(await run(SENDS[kind](router, route)), outcome);
    assertEquals(Math.floor(runtime.clock.monotonic() / 1_000), seconds, answers);
  }
});

Deno.test("Router keeps a write in doubt when the scheduler fails afterwards", async () => {
  for (
    const [kind, code] of [["repeatable", "unknown_outcome"], ["read", "unauthorized"]] as const
  ) {
    const { router, route, cluster, run } = await located();
    [cluster.script, cluster.schedulerScript] = [["timeout…"], ["unauthorized"]];
    assertEquals(await run(SENDS[kind](router, route)), `${code}: No`);
  }
});

Deno.test("Router remembers the leader, passes over a suspect store, and stops when closed", async () => {
  const { router, route, cluster, calls, run } = await located();
  cluster.suspects = ["s1"];
  assertEquals(await router.write(route, bytes("x"), { stamp: true }), Uint8Array.of(1, 7));
  cluster.suspects = [];
  assertEquals(await router.write(route, bytes("x")), Uint8Array.of(0, 7));
  assertEquals(await router.read(route, bytes("x")), { index: 9, response: Uint8Array.of(7) });
  assertEquals(calls(), "2 2 2");
  assertEquals(
    await run(router.write(route, new Uint8Array(2 ** 23 + 1))),
    "too_large: A request has 8388609 bytes; the limit is 8388608",
  );
  await router.close();
  assertEquals([await run(SENDS.write(router, route)), calls()], [
    "closed: The client is closed",
    "",
  ]);
});

Deno.test("Router asks the nearest replica for a stale read, and then the leader", async () => {
  const cases: [Partial<RouterSetup>, calls: string][] = [
    [{}, "1 2"],
    [{ region: "b" }, "2 1"],
    [{ region: "b", zone: "2" }, "3 1"],
    [{ region: "c", zone: "2" }, "1 2"],
    [{ region: "b", zone: "2", store: 2 }, "2 1"],
  ];
  for (const [setup, expected] of cases) {
    const { router, route, cluster, calls } = await located(setup);
    cluster.script = ["unsent"];
    await router.read(route, bytes("x"), { asOf: 5 });
    assertEquals(calls(), expected, JSON.stringify(setup));
  }
  const { router, route, calls } = await located({ region: "b" });
  await router.read(route, bytes("x"));
  assertEquals(calls(), "1");
});

Deno.test("Router caches routes, and waits longer for each stale one in a row", async () => {
  const { router, runtime, cluster, calls, run } = routerOf();
  const [route] = await Promise.all([router.locate(bytes("a")), router.locateBefore(bytes("z"))]);
  assertEquals([await router.locate(bytes("b")), calls()], [route, "1?"]);
  const waits: boolean[] = [];
  for (const answer of ["stale_route", "stale_route", "ok", "stale_route"]) {
    const startMs = runtime.clock.monotonic();
    cluster.script = [answer];
    await run(SENDS.read(router, route));
    waits.push(runtime.clock.monotonic() > startMs);
  }
  assertEquals([waits, calls()], [[false, true, false, false], "1 1? 1 1? 1 1"]);
  cluster.report = reportOf("123", { version: 2 });
  assertEquals([await run(SENDS.read(router, route)), calls()], [STALE, "1?"]);
  cluster.report = reportOf("123", { version: 2 });
  assertEquals([await run(SENDS.read(router, { ...route, id: 3, version: 2 })), calls()], [
    STALE,
    "",
  ]);
});

Deno.test("Router finds the scheduler by hints, and by turns where they lead nowhere", async () => {
  const hint = (id: number) => `not_scheduler:${JSON.stringify(BOOK.stores[id - 1] ?? null)}`;
  const cases: [answers: string[], calls: string, scheduler: number][] = [
    [["busy", "busy"], "1? 1? 1?", 1],
    [[hint(4)], "1? 4?", 4],
    [[hint(0), "unsent"], "1? 2? 3?", 3],
    [[hint(4), hint(3), hint(4), hint(3)], "1? 4? 3? 4? 2?", 2],
    [Array(4).fill("unsent"), "1? 2? 3? 4? 9?", 0],
    [Array(5).fill("unsent"), "1? 2? 3? 4? 9? 1?", 1],
  ];
  for (const [answers, expected, scheduler] of cases) {
    const { router, cluster, calls, run } = routerOf({ seeds: ["s2", "s9"] });
    router.book = BOOK;
    router.book = { version: 1, stores: [] };
    cluster.schedulerScript = answers;
    assertEquals([await run(router.drain(1)), calls(), router.scheduler], [
      "ok",
      expected,
      scheduler,
    ]);
  }
  const { router, cluster, run } = routerOf({ timeoutMs: 50 });
  cluster.schedulerScript = [`${hint(0)}…`];
  assertEquals(
    await run(router.timestamp()),
    "unavailable: The cluster cannot serve the request: The scheduler has no leader",
  );
});

Deno.test("Router fetches the timestamps of one turn together, and reuses a recent one", async () => {
  const { router, runtime, cluster } = await located();
  const taken = await Promise.all([router.timestamp(), router.timestamps(3), router.timestamp()]);
  assertEquals([taken, cluster.requests], [[100, 101, 104], [5]]);
  await runtime.clock.advance(50);
  assertEquals([await router.recentTimestamp(50), await router.recentTimestamp(49)], [100, 200]);
});

Deno.test("Router checks rules and boundaries before it sends them, and waits for a split", async () => {
  const { router, cluster, run, runtime } = await located();
  const rule = (fields: object) =>
    run(router.setRule({ prefix: bytes("p"), replicas: 3, ...fields }));
  const homeless = "invalid_argument: The rule's regions leave no place for a leader";
  assertEquals(await rule({ regions: [] }), homeless);
  assertEquals(await rule({ regions: ["a"], leaderRegion: "b" }), homeless);
  assertEquals(
    await run(router.deleteRule(new Uint8Array(4_097))),
    "too_large: A region boundary has at most 4096 bytes",
  );
  assertEquals(await rule({ regions: ["a", "b"], leaderRegion: "b" }), "ok");
  assertEquals(cluster.requests, [
    { kind: "setRule", rule: { prefix: "p", replicas: 3, regions: ["a", "b"], leaderRegion: "b" } },
  ]);
  runtime.clock.after(500, () => cluster.report = reportOf("123", { id: 3, start: "m" }));
  assertEquals(await run(router.split(bytes("m"))), "ok");
  assertEquals((await router.locate(bytes("m"))).id, 3);
});

Deno.test("Router reports a change that may have happened as `unknown_outcome`", async () => {
  const changes = [
    (router: Router) => router.drain(1),
    (router: Router) => router.split(bytes("m")),
    (router: Router) => router.setRule({ prefix: bytes("p"), replicas: 3 }),
    (router: Router) => router.deleteRule(bytes("p")),
  ];
  const codeAfter = async (answers: string, change: typeof changes[0]) => {
    const { router, cluster, run } = await located({ timeoutMs: 200 });
    cluster.schedulerScript = answers.split(" ");
    return String(await run(change(router))).split(":")[0];
  };

  for (const change of changes) {
    assertEquals(await codeAfter("unanswered unsent…", change), "unknown_outcome");
    assertEquals(await codeAfter("unsent…", change), "unavailable");
  }
  assertEquals(await codeAfter("ok", changes[1]!), "unknown_outcome", "a split that takes long");
});
