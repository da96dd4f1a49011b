import { assert, assertEquals, assertRejects } from "@std/assert";
import { messageOf } from "../message_of.ts";
import { keep, record, Recorder } from "../testing/channel_contract.ts";
import { randomIntegers } from "../testing/random.ts";
import { drawSeeds } from "../testing/seeds.ts";
import { until } from "../testing/until.ts";
import { immediate } from "../time.ts";
import { MAX_WAITING_BYTES, MESSAGE_BYTES } from "./_outbox.ts";
import { type Append, type ChannelLog, sequenceOf } from "./channel_log.ts";
import { LogChannelBackend } from "./log_backend.ts";
import type { ChannelEntry } from "./types.ts";

/** A store of one channel that is slow, fails and forgets on demand. */
class Store implements ChannelLog {
  entries: ChannelEntry[] = [];
  readonly backends: Backend[] = [];
  /** Runs before a call takes effect, and again before it returns. */
  travel: () => Promise<void> = () => Promise.resolve();
  announces = true;
  pageSize = 5;

  async append(channel: string, { texts, token, keep: kept, earlierId }: Append) {
    await this.travel();
    const hasLostEarlier = !this.entries.some(({ id }) => id === earlierId) &&
      this.entries.some(({ id }) => sequenceOf(id) <= sequenceOf(earlierId));
    let sequence = sequenceOf(this.entries.at(-1)?.id ?? "0");
    const added = texts.map((payload) => ({ id: `${++sequence}-${token}`, payload }));
    this.entries = [...this.entries, ...added].slice(-kept);
    if (this.announces) this.backends.forEach((backend) => backend.onAppend(channel));
    await this.travel();
    return { sequence, hasLostEarlier };
  }

  async read(_channel: string, fromSequence: number) {
    await this.travel();
    const rest = this.entries.slice(
      this.entries.findIndex(({ id }) => sequenceOf(id) >= fromSequence),
    );
    await this.travel();
    return { entries: rest.slice(0, this.pageSize), hasMore: rest.length > this.pageSize };
  }

  async close() {}

  restore(): void {
    this.announces = true;
    for (const backend of this.backends) backend.onRestored();
  }
}

class Backend extends LogChannelBackend {
  readonly errors: unknown[] = [];

  constructor(store: Store) {
    super(store, { onError: (error) => this.errors.push(error) });
    store.backends.push(this);
  }

  override onAppend(channel: string): void {
    super.onAppend(channel);
  }

  override onRestored(): void {
    super.onRestored();
  }
}

Deno.test("a message that cannot be stored becomes a gap for every subscriber", async () => {
  const store = new Store();
  await using a = new Backend(store);
  await using b = new Backend(store);
  const recorder = record(b, "c");
  await recorder.upTo("<ready>");

  store.travel = () => Promise.reject(new Error("away"));
  await assertRejects(() => a.publish("c", "lost", keep(10)), Error, "away");
  await assertRejects(() => a.publish("c", "lost too", keep(10)), Error, "away");
  store.travel = () => Promise.resolve();

  assertEquals(await recorder.upTo("<gap>"), ["<ready>", "<gap>"]);
  assertEquals(a.errors.length, 1);
});

Deno.test("`close()` reports its losses, even during an outage that has been reported", async () => {
  const messages = [
    "Cannot tell the subscribers of lost messages before closing",
    "Cannot store 1 of the waiting messages before closing",
  ];
  for (const [waiting, message] of messages.entries()) {
    const store = new Store();
    const backend = new Backend(store);
    store.travel = () => Promise.reject(new Error("away"));
    await assertRejects(() => backend.publish("c", "lost", keep(10)), Error, "away");

    if (waiting > 0) backend.publish("c", "lost too", keep(10)).catch(() => {});
    await backend.close();
    assertEquals(backend.errors.map(messageOf), ["away", message]);
  }
});

Deno.test("`close()` gives up on a store that hangs", async () => {
  const store = new Store();
  const backend = new Backend(store);
  store.travel = store.close = () => new Promise(() => {});
  const outcomes = Promise.allSettled(
    ["a", "b", "c"].map((text) => backend.publish("c", text, keep(1))),
  );

  await backend.close();
  assertEquals((await outcomes).map(({ status }) => status), Array(3).fill("rejected"));
  assertEquals(backend.errors.map(messageOf), [
    "Cannot store 3 of the waiting messages before closing",
  ]);
});

Deno.test("a confirmed message that the store forgets becomes a gap, also for a client that was away", async () => {
  const store = new Store();
  await using a = new Backend(store);
  await a.publish("c", "kept", keep(10));
  const snapshot = store.entries;
  await a.publish("c", "forgotten", keep(10));

  store.entries = snapshot;
  store.restore();
  assertEquals(await record(a, "c", snapshot[0]!.id).upTo("<gap>"), ["<gap>"]);
});

Deno.test("only so many messages wait for a store that hangs", async () => {
  const store = new Store();
  await using a = new Backend(store);
  const recorder = record(a, "c");
  await recorder.upTo("<ready>");

  const text = "x".repeat(MAX_WAITING_BYTES.channel / 16 - MESSAGE_BYTES);
  for (let count = 0; count < 16; count++) a.publish("c", text, keep(100));
  await assertRejects(() => a.publish("c", "x", keep(100)), Error, "messages wait");
  assertEquals((await recorder.upTo("<gap>")).indexOf("<gap>"), 17);
  await a.publish("c", "room again", keep(100));
});

Deno.test("clients that return together share one pass over the history", async () => {
  const store = new Store();
  store.pageSize = 11;
  await using a = new Backend(store);
  const first = record(a, "c");
  for (let count = 0; count < 100; count++) await a.publish("c", `${count}`, keep(100));

  let calls = 0;
  store.travel = () => Promise.resolve(void (calls += 0.5));
  const returning = first.ids.slice(0, 100).map((id) => record(a, "c", id));
  for (const [at, recorder] of returning.entries()) {
    assertEquals(await recorder.upTo("99"), first.seen.slice(at + 1));
  }
  assertEquals(calls, 11);
});

Deno.test("during an outage, one channel tries again for all", async () => {
  const store = new Store();
  await using a = new Backend(store);
  let failures = 0;
  store.travel = () => Promise.reject(new Error(`away ${++failures}`));
  const recorders = Array.from({ length: 200 }, (_, index) => record(a, `c${index}`));

  await until(() => failures >= 203);
  assert(failures < 300, `${failures} attempts`);

  // They could not begin where they joined.
  store.travel = () => Promise.resolve();
  for (const recorder of recorders) assertEquals(await recorder.upTo("<gap>"), ["<gap>"]);
  assertEquals(a.errors.length, 1);
});

Deno.test("a subscriber that throws has a gap, and the others get the message", async () => {
  await using backend = new Backend(new Store());
  const broken = new Recorder();
  broken.onEntry = (entry) => {
    if (entry.payload === "bad") throw new Error("Cannot take it");
    broken.seen.push(entry.payload);
  };
  backend.subscribe("c", broken);
  const other = record(backend, "c");

  await backend.publish("c", "bad", keep(10));
  assertEquals(await other.upTo("bad"), ["<ready>", "bad"]);
  assertEquals([broken.seen, backend.errors.length], [["<ready>", "<gap>"], 1]);
});

/** A client that notes how many messages had been published at its last notice. */
class Client extends Recorder {
  subscription: Disposable | undefined;
  excused = 0;
  readonly #countSent: () => number;

  constructor(countSent: () => number) {
    super();
    this.#countSent = countSent;
  }

  override onGap(id: string): void {
    super.onGap(id);
    this.excused = this.#countSent();
  }

  moveTo(backend: Backend | undefined): void {
    this.subscription?.[Symbol.dispose]();
    this.subscription = backend?.subscribe("c", this, this.ids.at(-1));
  }

  get numbers(): number[] {
    return this.seen.filter((text) => text[0] !== "<").map(Number);
  }
}

async function simulate(seed: number): Promise<void> {
  const draw = randomIntegers(seed);
  const store = new Store();
  await using a = new Backend(store);
  await using b = new Backend(store);
  const hasFaults = seed % 2 === 0;
  const history = hasFaults ? 1 + draw(30) : 1_000;
  const anyBackend = () => draw(2) === 0 ? a : b;

  let sent = 0;
  const pending: Promise<unknown>[] = [];
  const publish = () =>
    pending.push(anyBackend().publish("c", `${sent++}`, keep(history)).catch(() => {}));
  const clients = Array.from({ length: 5 }, () => new Client(() => sent));
  for (const client of clients) client.moveTo(anyBackend());
  await until(() => clients.every(({ ids }) => ids.length > 0));

  let failures = 0;
  store.travel = async () => {
    for (let turns = draw(20); turns > 0; turns--) await undefined;
    if (failures > 0 && failures-- > 0) throw new Error("away");
  };
  let snapshot = store.entries;
  const faults = [
    () => failures = 1,
    () => store.announces = false,
    () => snapshot = store.entries,
    () => store.entries = snapshot,
    () => snapshot = store.entries = [],
  ];
  for (let step = 0; step < 150; step++) {
    const choice = draw(30);
    if (choice < 15) publish();
    else if (choice < 25) clients[draw(5)]!.moveTo(draw(4) === 0 ? undefined : anyBackend());
    else if (choice < 27) await new Promise<void>(immediate);
    else if (choice < 29) store.restore();
    else if (hasFaults) faults[draw(faults.length)]!();
    for (let turns = draw(10); turns > 0; turns--) await undefined;
  }

  failures = 0;
  await Promise.all(pending);
  store.restore();
  for (const client of clients) client.moveTo(anyBackend());
  const hasAll = ({ numbers, excused }: Client) =>
    Array.from({ length: sent }).every((_, at) => at < excused || numbers.includes(at));
  await until(`all have each message or a notice (seed ${seed})`, () => clients.every(hasAll));

  for (const { numbers, seen } of clients) {
    assertEquals(new Set(numbers).size, numbers.length, `a repeat (seed ${seed})`);
    assert(hasFaults || !seen.includes("<gap>"), `a needless gap (seed ${seed})`);
    const common = clients[0]!.numbers.filter((number) => numbers.includes(number));
    assertEquals(numbers.filter((number) => common.includes(number)), common, `seed ${seed}`);
  }
}

Deno.test("clients that move between processes get each message once or a notice (seeded)", async () => {
  for (const seed of drawSeeds([...Array(40).keys(), 697])) await simulate(seed);
});
