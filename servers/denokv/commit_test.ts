import { assert, assertEquals, assertRejects } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { immediate } from "../../_internal/time.ts";
import { Tracer } from "../../_internal/trace/tracer.ts";
import { LimitError } from "../../kv/mod.ts";
import { ClusterAccess } from "./_cluster_access.ts";
import { Collector } from "./_collector.ts";
import { ConnectBackend } from "./_connect_backend.ts";
import { ALL_KEYS } from "./_keys.ts";
import { COMMIT, COMMIT_AT_ONCE, PREWRITE } from "./_requests.ts";
import { MemoryRegions } from "./_test_regions.ts";
import { sumChange } from "./_test_workloads.ts";
import { SHARDED_LIMITS, type ShardedTransaction } from "./mod.ts";
import { ShardedError } from "./store/sharded_error.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (value: Uint8Array) => new TextDecoder().decode(value);
const LOST = new ShardedError("unknown_outcome", "The connection broke");

/** Regions that begin at "", "h" and "p", on a clock that moves while something waits. */
function setUp() {
  const clock = new ManualClock();
  const regions = new MemoryRegions([bytes("h"), bytes("p")], clock);
  const access = new ClusterAccess(regions);
  const run = async <T>(promise: Promise<T>): Promise<T> => {
    let isDone = false;
    promise.catch(() => {}).then(() => isDone = true);
    for (await new Promise<void>(immediate); !isDone; await new Promise<void>(immediate)) {
      await clock.advance(100);
    }
    return await promise;
  };
  const put = (keys: string, value: string, ttlMs?: number) =>
    run(
      access.write(
        [...keys].map((key) => ({ type: "put", key: bytes(key), value: bytes(value), ttlMs })),
      ),
    );
  const contents = async (snapshot = new ClusterAccess(regions).coordinator.snapshot()) => {
    const pages = await run(Array.fromAsync((await snapshot).pages(ALL_KEYS)));
    return pages.flat().map(({ key, value }) => text(key) + text(value)).join(" ");
  };
  const collect = async () =>
    run(new Collector(regions, new AbortController().signal).round(await regions.timestamp()));
  return { clock, regions, access, run, put, contents, collect };
}

/** Writes "a", "i" and "q". After a read elsewhere, a serializable transaction commits in two phases. */
function writing(readsElsewhere: boolean): (tx: ShardedTransaction) => Promise<void> {
  return async (tx) => {
    if (readsElsewhere) await tx.get(bytes("z"));
    for (const key of "aiq") tx.put(bytes(key), bytes("2"));
  };
}

Deno.test("a transaction within one region commits in one round, and one over two in two", async () => {
  const { regions, access, put } = setUp();
  await put("ab", "1");
  await access.transaction(async (tx) => {
    await Array.fromAsync(tx.keys({ lt: bytes("c") }));
    tx.put(bytes("c"), (await tx.get(bytes("a")))!);
  });
  assertEquals(regions.written.splice(0), [COMMIT_AT_ONCE.id, COMMIT_AT_ONCE.id]);
  await put("az", "2");
  assertEquals(regions.written, [PREWRITE.id, COMMIT_AT_ONCE.id]);
});

Deno.test("a client that dies after any write leaves all or nothing, and blocks for no more than a lock's life", async () => {
  for (const [readsElsewhere, decidingWrite] of [[false, 3], [true, 4]] as const) {
    for (let writes = 0; writes <= decidingWrite + 1; writes++) {
      const { clock, regions, put, contents } = setUp();
      await put("aiq", "1");
      await clock.advance(100);
      let left = writes;
      const { onWrite } = regions;
      regions.onWrite = (_, apply) => left-- > 0 ? apply() : new Promise(() => {});
      void new ClusterAccess(regions).transaction(writing(readsElsewhere));
      await new Promise<void>(immediate);
      await clock.advance(100);
      regions.onWrite = onWrite;
      const startMs = clock.monotonic();
      assertEquals(
        await contents(),
        writes >= decidingWrite ? "a2 i2 q2" : "a1 i1 q1",
        `after ${writes} writes`,
      );
      await put("aiq", "3");
      assert(clock.monotonic() - startMs < 3_500);
    }
  }
});

Deno.test("a client that was taken for dead cannot commit, and runs again", async () => {
  for (const readsElsewhere of [false, true]) {
    const { regions, access, run, contents } = setUp();
    const { onWrite } = regions;
    const resume = Promise.withResolvers<void>();
    regions.onWrite = (command, apply) =>
      command === PREWRITE.id ? apply() : resume.promise.then(apply);
    let attempts = 0;
    const slow = access.transaction((tx) => (attempts++, writing(readsElsewhere)(tx)));
    await new Promise<void>(immediate);
    regions.onWrite = onWrite;
    assertEquals(await contents(), "");
    resume.resolve();
    await run(slow);
    assertEquals([attempts, await contents()], [2, "a2 i2 q2"]);
  }
});

Deno.test("a sum counts once if its response is lost, or if it arrives after its sender gave up", async () => {
  for (const keys of ["a", "az"]) {
    for (const isLate of [false, true]) {
      const { regions, access, run } = setUp();
      const { onWrite } = regions;
      let late: (() => unknown) | undefined;
      regions.onWrite = (command, apply) => {
        if (command !== COMMIT_AT_ONCE.id) return apply();
        regions.onWrite = onWrite;
        if (isLate) late = apply;
        else apply();
        throw LOST;
      };
      await run(
        new ConnectBackend(access.coordinator).write({
          changes: [...keys].map((key) => sumChange(bytes(key), 5n)),
        }),
      );
      late?.();
      for (const key of keys) {
        assertEquals((await run(access.coordinator.get(bytes(key))))?.value[1], 5);
      }
    }
  }
});

Deno.test("an outcome that cannot be learned is reported as unknown, and a lost prewrite is not", async () => {
  const { regions, put } = setUp();
  regions.onWrite = () => Promise.reject(LOST);
  assertEquals((await assertRejects(() => put("a", "1"), ShardedError)).code, "unknown_outcome");
  assertEquals((await assertRejects(() => put("az", "1"), ShardedError)).code, "unavailable");
});

Deno.test("a prewrite that is repeated after its commit locks nothing", async () => {
  const { clock, regions, put, contents } = setUp();
  let again!: () => unknown;
  regions.onWrite = (command, apply) => command === PREWRITE.id ? (again = apply)() : apply();
  await put("az", "1");
  await clock.advance(100);
  await put("z", "2");
  again();
  assertEquals(await contents(), "a1 z2");
});

Deno.test("a commit follows regions that split before each of its writes", async () => {
  const { regions, put, contents } = setUp();
  const splits = [..."jcbk"];
  regions.onWrite = (_, apply) => {
    if (splits.length > 0) regions.split(bytes(splits.shift()!));
    return apply();
  };
  await put("abcijk", "1");
  assertEquals([splits, await contents()], [[], "a1 b1 c1 i1 j1 k1"]);
});

Deno.test("the collector keeps what the safe point sees, and leaves one row for a live key", async () => {
  const { clock, regions, access, put, contents, collect } = setUp();
  for (const value of "123") await put("aiq", value);
  await put("b", "1", 50);
  await access.write([{ type: "delete", key: bytes("i") }]);
  await clock.advance(100);
  const [old, kept] = [access.coordinator.snapshot(), access.coordinator.snapshot()];
  await put("a", "4");
  await new Collector(regions, new AbortController().signal).round((await kept).readTs);
  assertEquals([await contents(kept), regions.rows.size], ["a3 q3", 3]);
  assertEquals((await assertRejects(() => contents(old), ShardedError)).code, "too_old");
  await collect();
  assertEquals([await contents(), regions.rows.size], ["a4 q3", 2]);
});

Deno.test("the collector commits a forgotten lock before it removes the record that decides it", async () => {
  const { clock, regions, put, contents, collect } = setUp();
  const { onWrite } = regions;
  regions.onWrite = (command, apply) => command === COMMIT.id ? Promise.reject(LOST) : apply();
  await put("az", "1");
  await clock.advance(100);
  regions.onWrite = onWrite;
  await put("a", "2");
  await collect();
  assertEquals(await contents(), "a2 z1");
});

Deno.test("writes past a limit are refused before anything is sent", async () => {
  const { regions, access } = setUp();
  const { keyBytes, valueBytes, transactionKeys } = SHARDED_LIMITS;
  const puts = (count: number, key: number, value: number) =>
    Array.from({ length: count }, (_, index) => (
      { type: "put", key: bytes(`${index}`.padEnd(key)), value: new Uint8Array(value) } as const
    ));
  for (
    const batch of [
      puts(1, keyBytes + 1, 0),
      puts(1, 1, valueBytes + 1),
      puts(5, 1, valueBytes),
      puts(transactionKeys + 1, 1, 0),
    ]
  ) {
    await assertRejects(() => access.write(batch), LimitError);
    await assertRejects(() => access.transaction((tx) => tx.write(batch)), LimitError);
  }
  assertEquals(regions.written, []);
  await access.write(puts(3, keyBytes, valueBytes));
  assertEquals(
    (await access.getMany(puts(3, keyBytes, 0).map(({ key }) => key), {})).map((entry) =>
      entry?.value.length
    ),
    Array(3).fill(valueBytes),
  );
});

Deno.test("reads and commits inside a trace are spans", async () => {
  const { access, put } = setUp();
  const names: string[] = [];
  await new Tracer({ exporter: { export: ({ name }) => void names.push(name) } }).run(
    "request",
    async () => {
      await put("a", "1");
      await access.getMany([bytes("a")], {});
    },
  );
  assertEquals(names, ["sharded commit", "sharded get", "request"]);
});
