import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import type { LogEntry } from "../../_internal/log.ts";
import { until } from "../../_internal/testing/until.ts";
import { systemClock } from "../../_internal/time.ts";
import { compareBytes } from "../../kv/internal.ts";
import { DUE, encodeKey, type Key, MESSAGE } from "./_keys.ts";
import { type QueueOptions, withQueues } from "./mod.ts";

type Entry = { key: Key; value: unknown; versionstamp: string };

/** A model of Deno KV, which needs a flag on Deno and is missing on Node.js. */
class Model {
  readonly entries = new Map<string, Entry>();
  readonly watches = new Set<ReadableStreamDefaultController>();
  readonly logged: LogEntry[] = [];
  version = 0;
  closed = 0;
  isDown = false;

  under(prefix: Key): Entry[] {
    return [...this.entries.values()]
      .filter(({ key }) => prefix.every((part, at) => key[at] === part))
      .sort((a, b) => compareBytes(encodeKey(a.key), encodeKey(b.key)));
  }

  atomic() {
    const checks: Entry[] = [];
    const steps: (() => unknown)[] = [];
    const atomic = {
      check(entry: Entry) {
        checks.push(entry);
        return atomic;
      },
      set: (key: Key, value: unknown) => {
        steps.push(() => {
          this.entries.set(String(key), { key, value, versionstamp: String(this.version) });
          if (key.at(-1) === "signal") { for (const watch of this.watches) watch.enqueue([]); }
        });
        return atomic;
      },
      delete: (key: Key) => {
        steps.push(() => this.entries.delete(String(key)));
        return atomic;
      },
      commit: () => {
        if (this.isDown) return Promise.reject(new Error("down"));
        const ok = checks.every(({ key, versionstamp }) =>
          this.entries.get(String(key))?.versionstamp === versionstamp
        );
        this.version++;
        if (ok) { for (const step of steps) step(); }
        return Promise.resolve({ ok, versionstamp: String(this.version) });
      },
    };
    return atomic;
  }

  /** Its lease is so long by default that only a signal can wake a listener in time. */
  // deno-lint-ignore no-explicit-any
  open(options: QueueOptions = {}): any {
    const under = this.under.bind(this);
    const kv = {
      atomic: () => this.atomic(),
      async *list({ prefix }: { prefix: Key }, { limit = Infinity } = {}) {
        yield* under(prefix).slice(0, limit);
      },
      watch: () => {
        let own: ReadableStreamDefaultController;
        return new ReadableStream({
          start: (controller) => void this.watches.add(own = controller),
          cancel: () => void this.watches.delete(own),
        });
      },
      close: () => this.closed++,
    };
    return withQueues(kv, {
      leaseMs: 3_600_000,
      log: (entry) => this.logged.push(entry),
      ...options,
    });
  }

  /** Starts a listener, which disposal closes. */
  listen(handler: (value: never) => unknown, options?: QueueOptions): AsyncDisposable {
    const kv = this.open(options);
    const ended = kv.listenQueue(handler);
    return {
      async [Symbol.asyncDispose]() {
        kv.close();
        await ended;
      },
    };
  }

  untilEmpty(): Promise<unknown> {
    return until(() => this.under(DUE).length + this.under(MESSAGE).length === 0);
  }
}

Deno.test("`withQueues()` gives each message to one of its listeners, in order", async () => {
  const model = new Model();
  const seen: number[] = [];
  await using _first = model.listen((value) => seen.push(value));
  await using _second = model.listen((value) => seen.push(value));
  const atomic = model.open().atomic();
  const values = Array.from({ length: 40 }, (_, index) => index);
  for (const value of values) atomic.enqueue(value, { keysIfUndelivered: [["lost"]] });
  await atomic.commit();
  await model.untilEmpty();
  assertEquals([seen, model.under(["lost"]), model.logged], [values, [], []]);
});

Deno.test("`withQueues()` holds a message back for its delay, and stores Deno's backoff schedule", async () => {
  const model = new Model();
  const kv = model.open();
  const startMs = systemClock.now();
  await kv.enqueue("late", { delay: 3_000_000 });
  await kv.enqueue("soon", { delay: 30 });
  const seen: [string, boolean][] = [];
  await using _ = model.listen((value) => seen.push([value, systemClock.now() >= startMs + 30]));
  await until(() => model.under(MESSAGE).length === 1);
  assertEquals(seen, [["soon", true]]);
  assertEquals(model.under(DUE)[0]!.key.slice(5), [100, 1_000, 5_000, 30_000, 60_000]);
});

Deno.test("`withQueues()` retries by the schedule, and then sets the keys to the unchanged value", async () => {
  const model = new Model();
  const timesMs: number[] = [];
  await using _ = model.listen((value: number[]) => {
    timesMs.push(systemClock.now());
    value.push(2);
    return Promise.reject(new Error("no"));
  });
  const keysIfUndelivered = [["lost", 1], ["lost", 2]];
  await model.open().enqueue([1], { backoffSchedule: [0, 30], keysIfUndelivered });
  await model.untilEmpty();
  assertEquals(
    model.under(["lost"]).map(({ key, value }) => [key, value]),
    keysIfUndelivered.map((key) => [key, [1]]),
  );
  assert(timesMs.length === 3 && timesMs[2]! - timesMs[1]! >= 30, String(timesMs));
  assertEquals(
    model.logged.map(({ message }) => message),
    Array(3).fill("Exception in queue handler"),
  );
});

Deno.test("`withQueues()` keeps to its concurrency, and hands unfinished messages back when it closes", async () => {
  const model = new Model();
  for (const value of [1, 2, 3]) await model.open().enqueue(value, { backoffSchedule: [] });
  const seen: number[] = [];
  {
    await using _ = model.listen((value) => new Promise(() => seen.push(value)), {
      concurrency: 2,
    });
    await until(() => seen.length >= 2);
  }
  assertEquals([seen.splice(0), model.closed, model.watches.size], [[1, 2], 1, 0]);
  await using _ = model.listen((value) => seen.push(value));
  await model.untilEmpty();
  assertEquals(seen.sort(), [1, 2, 3]);
});

Deno.test("`withQueues()` renews a lease, and delivers again what it could not acknowledge", async () => {
  const model = new Model();
  await model.open().enqueue("job", { backoffSchedule: [] });
  let calls = 0;
  await using _ = model.listen(async () => {
    if (++calls > 1) return;
    const { version } = model;
    await until(() => model.version >= version + 2);
    model.isDown = true;
  }, { leaseMs: 60, concurrency: 1 });
  await until(() => model.logged.length > 0);
  model.isDown = false;
  await model.untilEmpty();
  assertEquals([calls, model.logged[0]!.message], [2, "Cannot use the queue"]);
});

Deno.test("`withQueues()` acknowledges a message whose handler closes the database", async () => {
  const model = new Model();
  const kv = model.open();
  await kv.enqueue(1);
  await kv.listenQueue(() => kv.close());
  kv.close();
  assertEquals([model.under(DUE), model.closed], [[], 1]);
  await assertRejects(() => kv.listenQueue(() => {}), Error, "already closed");
});

Deno.test("`withQueues()` refuses what Deno refuses", async () => {
  const model = new Model();
  const kv = model.open();
  for (
    const options of [
      ...[-1, NaN, 30 * 86_400_000 + 1, "1"].map((delay) => ({ delay })),
      ...[[3_600_001], [-1], Array(11).fill(1)].map((backoffSchedule) => ({ backoffSchedule })),
      ...[["key"], [[]], Array(11).fill(["key"])].map((keysIfUndelivered) => ({
        keysIfUndelivered,
      })),
    ]
  ) await assertRejects(() => kv.enqueue(1, options), TypeError);
  assertEquals(model.entries.size, 0);
  await kv.enqueue(1, {
    topic: "a",
    delay: 30 * 86_400_000,
    backoffSchedule: Array(10).fill(3_600_000),
  });
  await assertRejects(() => kv.listenQueue(), TypeError);
  assertThrows(() => withQueues(Promise.resolve(kv) as never), TypeError);
  assertThrows(() => model.open({ concurrency: 101 }), RangeError);
});
