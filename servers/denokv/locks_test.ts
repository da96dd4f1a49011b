// @ts-nocheck: tests need no type annotations
/** What a client decides and sends when it meets locks, conflicts and changed regions. */
import { assertEquals, assertRejects } from "@std/assert";
import { DatabaseClosedError, type Operation, TransactionConflictError } from "../../kv/mod.ts";
import { mutationOf } from "./_access.ts";
import { ClusterAccess } from "./_cluster_access.ts";
import { collectGarbage, Collector } from "./_collector.ts";
import type { Plan } from "./_commit.ts";
import { ConnectBackend } from "./_connect_backend.ts";
import { NO_READS } from "./_coordinator.ts";
import { ALL_KEYS, EMPTY, textOf } from "./_keys.ts";
import { BYTES } from "./_layout.ts";
import { attemptOf } from "./_lock_resolver.ts";
import { byRegion, write } from "./_region_calls.ts";
import * as requests from "./_requests.ts";
import { MemoryRegions } from "./_test_regions.ts";
import { sumChange } from "./_test_workloads.ts";
import { ShardedNamespace } from "./sharded_namespace.ts";
import type { ShardedTransaction } from "./sharded_transaction.ts";
import { ManualRuntime, outcomeOf, turn } from "./store/_test_layout.ts";
import { bytes } from "./store/_test_lists.ts";
import { ShardedError } from "./store/sharded_error.ts";

const NAMES = new Map(Object.entries(requests).map(([name, { id }]) => [id, name.toLowerCase()]));
const LOST = new ShardedError("unknown_outcome", "The connection broke");

const puts = (keys: string, value = "1"): requests.Mutation[] =>
  [...keys].map((key) => mutationOf({ type: "put", key: bytes(key), value: bytes(value) }, 0));

/** Regions that begin at "", "h" and "p". A lock lives for a second. */
function setUp() {
  const runtime = new ManualRuntime();
  const { clock } = runtime;
  const regions = new MemoryRegions([bytes("h"), bytes("p")], clock);
  regions.random = runtime.random;
  const log: string[] = [];
  const read = regions.read.bind(regions);
  regions.read = (route, request, options) => {
    log.push(NAMES.get(request[0]!) + (options?.asOf ? "~" : ""));
    return read(route, request, options);
  };
  regions.onWrite = (command, apply) => {
    log.push(NAMES.get(command)!);
    return apply();
  };
  const access = new ClusterAccess(regions, 1_000);
  const { coordinator } = access;
  /** Locks keys for another client; the first is the primary. */
  const lock = async (keys: string, primary = keys[0]!) => {
    const startTs = await regions.timestamp();
    const lock = { startTs, primary: bytes(primary), sinceTs: startTs, ttlMs: 1_000 };
    await byRegion(regions, puts(keys, "L"), async (route, mutations) => {
      const writes = { startTs, isBlind: true, isNamedByStart: false, mutations };
      await write(regions, route, requests.PREWRITE, { writes, lock }, {});
    });
    log.length = 0;
    return [...keys].map((key) => ({ key: bytes(key), lock }));
  };
  const plan = async (keys: string, fields: Partial<Plan> = {}): Promise<Plan> => {
    const startTs = await regions.timestamp();
    const fixed = { isBlind: false, isNamedByStart: false, reads: NO_READS, signal: undefined };
    return { ...fixed, startTs, writer: startTs, mutations: puts(keys), ...fields };
  };
  const commit = async (plan: Plan) => {
    const outcome = await runtime.run(coordinator.commit(plan));
    if (typeof outcome === "number") return "ok";
    return outcome.map(({ reason, key }) => `${reason}:${textOf(key)}`).join();
  };
  /** The requests since the last call; `~` marks a read from any replica. */
  const sent = () => log.splice(0).join(" ");
  const { locks } = coordinator;
  return { runtime, clock, regions, access, coordinator, locks, lock, plan, commit, sent };
}

Deno.test("LockResolver ends a lock as its primary decides", async () => {
  const cases: [primary: string, isForced: boolean, state: string, requests: string][] = [
    ["locked", false, "locked", "status"],
    ["missing", false, "locked", "status"],
    ["locked", true, "rolled_back", "status rollback rollback"],
    ["missing", true, "rolled_back", "status rollback rollback"],
    ["committed", false, "committed", "status commit"],
    ["rolled_back", false, "rolled_back", "status rollback"],
  ];
  for (const [primary, isForced, state, expected] of cases) {
    const { locks, lock, sent } = setUp();
    const locked = (await lock(primary === "missing" ? "yz" : "ayz", "a")).slice(-2);
    const { startTs } = locked[0]!.lock;
    if (primary === "committed") await locks.finish([bytes("a")], startTs, startTs + 1);
    if (primary === "rolled_back") await locks.finish([bytes("a")], startTs, 0);
    sent();
    assertEquals(await locks.resolve(locked, isForced), state === "locked" ? [locked[0]] : []);
    assertEquals(sent(), expected);
    const states = await locks.status(locked.map(({ key }) => attemptOf(key, startTs)));
    assertEquals(states.map(({ state }) => state), [state, state]);
  }
});

Deno.test("LockResolver lets a lock expire by timestamps, or by its own wait if they stand still", async () => {
  for (const standsStill of [false, true]) {
    const { locks, lock, clock, regions } = setUp();
    const locked = await lock("a");
    const { startTs } = locked[0]!.lock;
    regions.recentTimestamp = () => Promise.resolve(standsStill ? startTs : clock.now() * 1_000);
    await clock.advance(500);
    const alive: number[] = [];
    for (const stepMs of [0, 499, 1, 499, 1]) {
      await clock.advance(stepMs);
      alive.push((await locks.resolve(locked)).length);
    }
    assertEquals(alive, standsStill ? [1, 1, 1, 1, 0] : [1, 1, 0, 0, 0]);
  }
});

Deno.test("LockResolver commits secondary keys in batches, and remembers the last commits", async () => {
  const { locks, lock, clock, sent } = setUp();
  const locked = [...await lock("x", "a"), ...await lock("y", "b")];
  for (const { key, lock: { startTs } } of locked) locks.commitSoon([key], startTs, startTs + 9);
  await clock.advance(4);
  await turn();
  assertEquals(sent(), "");
  await clock.advance(1);
  assertEquals(sent(), "commit");
  assertEquals([await locks.resolve(locked), sent()], [[], "commit commit"]);
  locks.commitSoon([new Uint8Array(2 ** 20)], 1, 2);
  await turn();
  assertEquals(sent(), "commit");
  for (let startTs = 2; startTs < 4_096; startTs++) locks.commitSoon([], startTs, 9_999);
  locks.commitSoon([bytes("a")], 1, 2);
  await locks.flush();
  assertEquals(sent(), "commit");
  await locks.resolve(locked.slice(1));
  assertEquals(sent(), "status");
});

Deno.test("a commit takes as few rounds as its keys and reads allow", async () => {
  const reading = (keys: string, ...spans: string[]) => ({
    reads: {
      keys: [...keys].map(bytes),
      spans: spans.map(([start, end]) => ({ start: bytes(start!), end: bytes(end!) })),
    },
  });
  const cases: [keys: string, Partial<Plan>, requests: string, outcome?: string][] = [
    ["ab", reading("c", "ah"), "commit_at_once"],
    ["aiz", {}, "prewrite prewrite commit_at_once commit commit"],
    ["az", { writer: 7 }, "", ""],
    ["a", reading("z"), "prewrite validate commit"],
    ["ab", reading("", "ai"), "prewrite validate validate commit commit"],
    [
      "a",
      reading("", ...Array(17).fill("cd")),
      `commit_at_once prewrite ${"validate ".repeat(17)}commit`,
    ],
  ];
  for (const [keys, fields, expected, outcome = "ok"] of cases) {
    const { plan, commit, locks, sent } = setUp();
    assertEquals(await commit(await plan(keys, fields)), outcome);
    await locks.flush();
    assertEquals(sent(), expected);
  }
});

Deno.test("a commit that is refused takes its locks back", async () => {
  const reads = { keys: [], spans: [{ start: bytes("i"), end: EMPTY }] };
  const cases: [changed: string, Partial<Plan>, outcome: string, requests: string][] = [
    ["a", {}, "written:a", "prewrite commit_at_once rollback"],
    ["z", {}, "written:z", "prewrite rollback"],
    ["a", { reads }, "written:a", "prewrite prewrite rollback rollback"],
    ["j", { reads }, "read:j", "prewrite prewrite validate rollback rollback"],
  ];
  for (const [changed, fields, outcome, expected] of cases) {
    const { plan, commit, sent } = setUp();
    const late = await plan("az", fields);
    await commit(await plan(changed));
    sent();
    assertEquals([await commit(late), sent()], [outcome, expected]);
  }
});

Deno.test("of two transactions that hold locks, the older waits and the younger gives up", async () => {
  const cases = [["baz", true, "ok"], ["baz", false, "locked:a"], ["a", false, "ok"]] as const;
  for (const [keys, isOlder, outcome] of cases) {
    const { plan, commit, lock, clock, coordinator } = setUp();
    const older = await plan(keys);
    await lock("a");
    assertEquals(await commit(isOlder ? older : await plan(keys)), outcome);
    assertEquals(Math.floor(clock.monotonic() / 1_000), 1);
    const entry = await coordinator.get(bytes("a"));
    assertEquals(entry && textOf(entry.value), outcome === "ok" ? "1" : undefined);
  }
});

Deno.test("a failed check is reported at once, and an invalid update only past the locks", async () => {
  const failing = { ...puts("b")[0]!, expected: 5 };
  for (
    const [mutation, outcome, seconds] of [[failing, "check:b", 0], [
      sumChange(bytes("b"), 1n),
      "invalid:b",
      1,
    ]] as const
  ) {
    const { plan, commit, lock, clock } = setUp();
    await commit(await plan("b", { mutations: puts("b", "\x03text") }));
    await lock("a");
    assertEquals(await commit(await plan("", { mutations: [...puts("a"), mutation] })), outcome);
    assertEquals(Math.floor(clock.monotonic() / 1_000), seconds);
  }
});

Deno.test("a commit asks for its outcome only if the deciding write is in doubt", async () => {
  const unknown =
    "unknown_outcome: The cluster did not answer: the write may or may not have taken effect";
  const cases: [Error, isApplied: boolean, isCollected: boolean, outcome: string][] = [
    [LOST, true, false, "ok"],
    [LOST, false, false, ""],
    [LOST, false, true, unknown],
    [new Error("Aborted"), true, false, "ok"],
    [new ShardedError("disk_full", "No room"), false, false, "disk_full: No room"],
  ];
  for (const [error, isApplied, isCollected, outcome] of cases) {
    const { plan, commit, regions } = setUp();
    const planned = await plan("a");
    regions.onWrite = (command, apply) => {
      if (command !== requests.COMMIT_AT_ONCE.id) return apply();
      if (isApplied) apply();
      if (isCollected) regions.within((region) => region.raiseSafePoint(planned.startTs));
      throw error;
    };
    assertEquals(await outcomeOf(commit(planned)), outcome);
  }
});

Deno.test("a write gives up after 200 conflicts, or 100 routes that are stale", async () => {
  const { coordinator, plan, commit, runtime, regions, sent } = setUp();
  const late = await plan("a");
  await commit(await plan("a"));
  sent();
  await assertRejects(
    () => runtime.run(coordinator.commitEventually(() => late), 500),
    TransactionConflictError,
  );
  assertEquals(sent().split(" ").length, 201);
  let attempts = 0;
  regions.onWrite = () => Promise.reject(new ShardedError("stale_route", `${attempts++}`));
  assertEquals(
    [await outcomeOf(runtime.run(coordinator.write(puts("a")), 500)), attempts],
    ["unavailable: Cannot find the region of a key", 101],
  );
});

Deno.test("a read takes a snapshot only if it must, and leaves the replicas when it meets a lock", async () => {
  const { access, lock, runtime, sent } = setUp();
  await access.write([{ type: "put", key: bytes("b"), value: EMPTY, ttlMs: 9_000 }]);
  const get = async (keys: string, maxStalenessMs?: number) => {
    sent();
    await runtime.run(access.getMany([...keys].map(bytes), { maxStalenessMs }));
    return sent();
  };
  assertEquals([await get("a"), await get("b"), await get("ab"), await get("a", 9)], [
    "get",
    "get get",
    "get",
    "get~",
  ]);
  await lock("a");
  await runtime.clock.advance(1_200);
  assertEquals(await get("a", 9), "get~ status rollback rollback get");
});

Deno.test("a page ends before a lock, and waits only if the lock comes first", async () => {
  for (const [reverse, pages] of [[false, "ab,de"], [true, "ed,ba"]] as const) {
    const { coordinator, lock, runtime, clock } = setUp();
    await coordinator.write(puts("abde"));
    await lock("c");
    const found: string[] = [];
    const waited: boolean[] = [];
    await runtime.run((async () => {
      for await (const page of (await coordinator.snapshot()).pages(ALL_KEYS, reverse)) {
        found.push(page.map(({ key }) => textOf(key)).join(""));
        waited.push(clock.monotonic() > 0);
      }
    })());
    assertEquals([found.join(), waited], [pages, [false, true]]);
  }
});

Deno.test("a transaction conflicts with what it has read or cleared, as its isolation says", async () => {
  type Body = (tx: ShardedTransaction) => unknown;
  const first = (reverse: boolean): Body => (tx) => tx.keys({ reverse, limit: 1 }).next();
  const cases: [Body, changed: string, isolation: "serializable" | "snapshot", conflict: string][] =
    [
      [(tx) => tx.get(bytes("b")), "b", "serializable", "read b"],
      [(tx) => tx.get(bytes("b")), "b", "snapshot", ""],
      [(tx) => tx.get(bytes("w")), "w", "serializable", "written w"],
      [first(false), "a", "serializable", "read a"],
      [first(false), "a", "snapshot", ""],
      [first(false), "e", "serializable", ""],
      [first(true), "e", "serializable", "read e"],
      [first(true), "a", "serializable", ""],
      [(tx) => tx.deleteRange(bytes("a"), bytes("d")), "c", "snapshot", "read c"],
      [(tx) => tx.deleteRange(bytes("d"), bytes("a")), "c", "snapshot", ""],
    ];
  for (const [body, changed, isolation, conflict] of cases) {
    const { access, coordinator, runtime } = setUp();
    await coordinator.write(puts("bd"));
    const outcome = await runtime.run(access.transaction(async (tx) => {
      await body(tx);
      tx.put(bytes("w"), EMPTY);
      await coordinator.write(puts(changed));
      return "";
    }, { isolation, retries: 0 })).catch(({ use, key }) => `${use} ${textOf(key)}`);
    assertEquals(outcome, conflict, `${body}, ${changed}, ${isolation}`);
  }
});

Deno.test("a transaction runs once and `retries` times more, and close() waits for its commit", async () => {
  const { access, coordinator, runtime, regions } = setUp();
  let runs = 0;
  const conflicting = access.transaction(async (tx) => {
    tx.put(bytes("a"), bytes(`${runs++}`));
    await coordinator.write(puts("a"));
  }, { retries: 2 });
  await assertRejects(() => runtime.run(conflicting), TransactionConflictError);
  assertEquals(runs, 3);
  const gates = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const waiting = gates.values();
  regions.onWrite = (_, apply) => waiting.next().value!.promise.then(apply);
  for (const key of "ab") access.write([{ type: "delete", key: bytes(key) }]);
  let isClosed = false;
  access.close().then(() => isClosed = true);
  for (const gate of gates) {
    await turn();
    assertEquals(isClosed, false);
    gate.resolve();
  }
  await turn();
  assertEquals(isClosed, true);
  await assertRejects(() => access.transaction(() => {}), DatabaseClosedError);
});

Deno.test("a transaction finishes sums that nobody awaited, which keep their expiry", async () => {
  const { access, coordinator, clock } = setUp();
  const counts = new ShardedNamespace<string, number>(
    access,
    BYTES.namespace("n", { keyEncoding: "utf8", valueEncoding: "number" }),
  );
  // A first write takes several timestamps, and only a millisecond's first one is not rounded up.
  await counts.put("k", 0);
  await clock.advance(1);
  await counts.put("k", 5, { ttlMs: 1_000 });
  const { expiresAt } = (await coordinator.get(counts.encodeKey("k")))!;
  await access.transaction((tx) => void tx.namespace(counts).sum("k", 2));
  assertEquals([await counts.min("k", 9), await counts.max("k", 3), await counts.max("k", 8)], [
    7,
    7,
    8,
  ]);
  assertEquals([(await coordinator.get(counts.encodeKey("k")))!.expiresAt, expiresAt], [
    expiresAt,
    clock.now() + 1_000,
  ]);
  assertEquals([await counts.sum("k", 0.5), await counts.sum("k", 1)], [8.5, 9.5]);
  await counts.put("k", Number.MAX_SAFE_INTEGER);
  await assertRejects(() => counts.sum("k", 1), Error, "sum");
  await assertRejects(() => counts.sum("k", 1n as never), Error, "not two numbers of one kind");
  await assertRejects(
    () => access.transaction((tx) => tx.get(EMPTY, { maxStalenessMs: 1 })),
    Error,
    "its own snapshot",
  );
});

Deno.test("mutationOf() turns TTLs and times into an expiry", () => {
  const cases = [[{}, 0], [{ ttlMs: 5 }, 8], [{ expires: 9.5 }, 10], [{
    expires: -1,
  }, 1], [{ expires: 1e16 }, 0]] as const;
  for (const [fields, expiresAt] of cases) {
    const operation: Operation = { type: "put", key: EMPTY, value: EMPTY, ...fields };
    assertEquals(mutationOf(operation, 2_500).expiresAt, expiresAt, JSON.stringify(fields));
  }
});

Deno.test("an iterator seeks within its range, and drops a page that a seek overtook", async () => {
  const { access } = setUp();
  const letters = new ShardedNamespace<string, string>(
    access,
    BYTES.namespace("n", { keyEncoding: "utf8", valueEncoding: "utf8" }),
  );
  for (const key of "abcde") await letters.put(key, key);
  const cases = [[false, "a", "bcd"], [false, "c", "cd"], [true, "z", "dcb"], [true, "c", "cb"], [
    true,
    "a",
    "",
  ]] as const;
  for (const [reverse, key, expected] of cases) {
    const keys = letters.keys({ gte: "b", lt: "e", reverse, limit: -1 });
    const early = keys.next();
    keys.seek(key);
    assertEquals([(await early).value, ...await Array.fromAsync(keys)].join(""), expected);
  }
});

Deno.test("Collector skips a region that has not changed until its garbage is due", async () => {
  const { regions, coordinator, runtime, sent } = setUp();
  const keys = Array.from({ length: 2_100 }, (_, at) => bytes(`i${1_000 + at}`));
  await coordinator.write(keys.map((key) => ({ ...puts("i")[0]!, key })));
  const dueTs = await coordinator.write([{ ...puts("i")[0]!, key: keys.at(-1)! }]) as number;
  const collector = new Collector(regions, new AbortController().signal);
  const round = async (untilTs: number) => {
    sent();
    await runtime.run(collector.round(untilTs));
    return sent().replaceAll("survey", "s");
  };
  // The second region has two pages.
  assertEquals([await round(dueTs - 1), await round(dueTs - 1)], ["s s s s", "s s s"]);
  assertEquals([await round(dueTs), regions.rows.size], ["s s s s s collect", 2_100]);
});

Deno.test("collectGarbage() runs after a tenth of the history, then once in each, and logs failures", async () => {
  const { regions, clock } = setUp();
  const [rounds, logged]: [number[], string[]] = [[], []];
  regions.advanceSafePoint = (untilTs) => {
    rounds.push(clock.now() - untilTs / 1_000, clock.monotonic());
    if (rounds.length === 4) ending.abort();
    return Promise.reject(LOST);
  };
  const ending = new AbortController();
  const duty = collectGarbage(1_000, ({ message }) => void logged.push(message))(
    regions,
    ending.signal,
  );
  await clock.advance(5_000);
  await duty;
  assertEquals([rounds, logged], [[1_000, 100, 1_000, 1_100], ["old versions were not collected"]]);
});

Deno.test("ConnectBackend answers checks without a write, and reads single keys without a scan", async () => {
  const { coordinator, sent } = setUp();
  const backend = new ConnectBackend(coordinator);
  const check = (key: string, expected: number) =>
    ({ ...puts(key, "")[0]!, type: "check", expected }) as const;
  const { version } = await backend.write({ changes: [check("z", 0), ...puts("a")] }) as {
    version: number;
  };
  await coordinator.locks.flush();
  assertEquals(sent(), "prewrite commit_at_once commit");
  assertEquals(await backend.write({ changes: [check("a", version), check("b", 0)] }), {
    version: version + 1,
  });
  assertEquals(await backend.write({ changes: [check("a", 0), check("b", 0)] }), {
    failed: [bytes("a")],
  });
  assertEquals(sent(), "get get");
  const cases = [["a", "a\0", "get", 1], ["a", "aa", "scan", 1], ["a", "b", "scan", 1], [
    "b",
    "b\0",
    "get",
    0,
  ]] as const;
  for (const [start, end, request, count] of cases) {
    const [found] = await backend.read([{
      start: bytes(start),
      end: bytes(end),
      limit: 9,
      reverse: false,
    }]);
    assertEquals([found!.length, sent()], [count, request]);
  }
});

Deno.test("ConnectBackend wakes a watch for a change or an expiry of its keys, and for nothing else", async () => {
  const { coordinator, clock, runtime } = setUp();
  const ending = new AbortController();
  const seen: string[] = [];
  const watching = (async () => {
    for await (
      const [entry] of new ConnectBackend(coordinator).watch([bytes("a")], ending.signal)
    ) {
      if (seen.push(entry ? textOf(entry.value) : "-") > 9) break;
    }
  })();
  const after = async (mutations: requests.Mutation[]) => {
    await turn();
    if (mutations.length > 0) await coordinator.write(mutations);
    await clock.advance(100);
    return seen.join("");
  };
  assertEquals([await after(puts("b")), await after(puts("a"))], ["-", "-1"]);
  assertEquals(await after([{ ...puts("a", "2")[0]!, expiresAt: clock.now() + 150 }]), "-12");
  assertEquals(await after([]), "-12-");
  ending.abort();
  await runtime.run(watching);
});
