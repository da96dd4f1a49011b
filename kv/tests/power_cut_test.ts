// Slow: it opens a store again after each of many faults.
import { assertEquals, assertGreater } from "@std/assert";
import { rounds } from "../../_internal/testing/depth.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import {
  Database,
  DatabaseClosedError,
  MemoryFileSystem,
  type Operation,
  ReadOnlyError,
  WriteError,
} from "../mod.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (value: Uint8Array) => new TextDecoder().decode(value);

/** What a workload did: the state after each batch, and when which of them was durable. */
interface History {
  /** `states[i]` is the contents after `i` batches. */
  readonly states: Map<string, string>[];
  /** From this many changes of the file system on, so many batches are durable. */
  readonly acknowledged: { changes: number; batches: number }[];
  /** How many batches can't be undone any more, as their promises have resolved. */
  settled: number;
}

const PATH = "/data/db";
const OPTIONS = { memtableBytes: 3000, cacheBytes: 65536, blockBytes: 512, retainLogBytes: 4000 };

/** Runs a random workload until it is over or a call fails. */
async function work(
  fileSystem: MemoryFileSystem,
  seed: number,
  steps: number,
  onError: (error: unknown) => void,
  failure: { struck: boolean } = { struck: false },
  compaction: "thread" | "worker" = "thread",
): Promise<History> {
  const next = randomIntegers(seed);
  const history: History = {
    states: [new Map()],
    acknowledged: [{ changes: 0, batches: 0 }],
    settled: 0,
  };
  const open = () => Database.open(PATH, { ...OPTIONS, fileSystem, compaction });
  const durable = (batches: number) => {
    history.acknowledged.push({ changes: fileSystem.changes, batches });
  };
  let db: Database | undefined;
  try {
    db = await open();
    const waiting: Promise<void>[] = [];
    for (let step = 0; step < steps; step++) {
      // What failed may have undone batches that nobody has waited for: find out before the next.
      if (failure.struck) {
        failure.struck = false;
        await Promise.all(waiting.splice(0));
      }
      const kind = next(100);
      if (kind < 80) {
        const operations: Operation[] = Array.from(
          { length: 1 + next(next(4) === 0 ? 12 : 2) },
          () => {
            const key = bytes(`k${next(60)}`);
            const value = bytes(`${step}:`.padEnd(next(12) === 0 ? next(1500) : next(90), "x"));
            return next(4) === 0 ? { type: "delete", key } : { type: "put", key, value };
          },
        );
        if (next(20) === 0) {
          const low = next(60);
          operations.push({
            type: "deleteRange",
            from: bytes(`k${low}`),
            to: bytes(`k${low + 5}`),
          });
        }
        const state = new Map(history.states.at(-1));
        for (const operation of operations) {
          if (operation.type === "put") state.set(text(operation.key), text(operation.value));
          else if (operation.type === "delete") state.delete(text(operation.key));
          else {
            const [from, to] = [text(operation.from), text(operation.to)];
            for (const key of [...state.keys()]) if (key >= from && key < to) state.delete(key);
          }
        }
        const sync = next(3) === 0;
        const { sequence } = db;
        const accepted = db.write(operations, { sync });
        // What is visible may be on the disk or not, whatever becomes of the promise.
        if (db.sequence > sequence) history.states.push(state);
        const batches = history.states.length - 1;
        const written = accepted.then(() => {
          if (sync) durable(batches);
        });
        if (next(3) === 0) {
          await written;
          history.settled = batches;
        } else {
          written.catch(() => {});
          waiting.push(written);
        }
      } else if (kind < 88) await Promise.all(waiting.splice(0));
      else if (kind < 91) await db.compactRange();
      else if (kind < 92) await db.checkpoint(`/data/copy${step}`);
      else if (kind < 95) {
        await Promise.all(waiting.splice(0));
        const batches = history.states.length - 1;
        await db.close();
        durable(batches);
        db = await open();
      } else if (kind < 97) {
        const low = next(60);
        const run = Array.from({ length: 1 + next(8) }, (_, i): [string, string] => [
          `k${low}${String(i).padStart(2, "0")}`,
          `${step}:ingested`,
        ]);
        const state = new Map([...history.states.at(-1)!, ...run]);
        try {
          await db.ingest(run.map(([key, value]) => [bytes(key), bytes(value)] as const));
        } catch (error) {
          // It may be there or not; when it ended all writing, nothing else can follow it.
          if (error instanceof ReadOnlyError) history.states.push(state);
          throw error;
        }
        // The run does not depend on earlier batches that have been undone and rejected.
        const outcomes = failure.struck ? await Promise.allSettled(waiting) : [];
        const isUndone = outcomes.some(({ status }) => status === "rejected");
        const bases = history.states.slice(isUndone ? history.settled : -1);
        durable(history.states.length);
        history.states.push(...bases.map((base) => new Map([...base, ...run])));
      } else await new Promise((resolve) => setTimeout(resolve, 0)); // idle compaction
    }
    await Promise.all(waiting);
  } catch (error) {
    onError(error);
    if (db) {
      const found = checkReaders(db, history);
      if (found && error instanceof WriteError) {
        // The failure is over, and so is what it did: the database takes writes.
        await db.put(bytes("after"), bytes("1"), { sync: true });
        history.states.push(found, new Map([...found, ["after", "1"]]));
        durable(history.states.length - 1);
      }
    }
  }
  try {
    await db?.close();
  } catch (error) {
    onError(error);
  }
  return history;
}

/** After a failure reads go on, and show a state that was visible; gives it, while it is open. */
function checkReaders(db: Database, history: History): Map<string, string> | undefined {
  let found: Map<string, string>;
  try {
    found = new Map([...db.iterator()].map(([key, value]) => [text(key), text(value)]));
  } catch (error) {
    if (error instanceof DatabaseClosedError) return undefined; // it failed to open again
    throw error;
  }
  const same = history.states.slice(history.settled).map((state) =>
    state.size === found.size && [...state].every(([key, value]) => found.get(key) === value)
  );
  if (!same.includes(true)) throw new Error("readers see what was never there");
  for (const [key, value] of found) assertEquals(text(db.getSync(bytes(key))!), value);
  return found;
}

/** Opens what a crash left and finds the state that it is: one that was, and no older than allowed. */
async function check(
  fileSystem: MemoryFileSystem,
  history: History,
  changes: number,
): Promise<void> {
  let least = 0;
  for (const point of history.acknowledged) {
    if (point.changes <= changes) least = Math.max(least, point.batches);
  }
  await using db = await Database.open(PATH, { ...OPTIONS, fileSystem });
  const found = new Map([...db.iterator()].map(([key, value]) => [text(key), text(value)]));
  const same = (state: Map<string, string>) =>
    state.size === found.size && [...state].every(([key, value]) => found.get(key) === value);
  for (let i = history.states.length - 1; i >= least; i--) if (same(history.states[i]!)) return;
  const older = history.states.findIndex(same);
  throw new Error(
    older >= 0
      ? `only ${older} batches are there and ${least} were acknowledged`
      : "the contents are those of no moment",
  );
}

ifAllowed.test("`Database` opens after any power cut with every durable batch and no half one (seeded)", async () => {
  const cuts = IS_SOAK ? 40 : 20;
  let unsyncedCuts = 0;
  for (const seed of drawSeeds(rounds(3), { first: 11 })) {
    const fileSystem = new MemoryFileSystem();
    const fail = (error: unknown) => {
      throw new Error(`seed ${seed}`, { cause: error });
    };
    const history = await work(
      fileSystem,
      seed,
      120,
      fail,
      undefined,
      seed % 2 ? "worker" : "thread",
    );
    const next = randomIntegers(seed + 1e6);
    for (let cut = 0; cut < cuts; cut++) {
      const changes = next(fileSystem.changes + 1);
      const choices: number[] = [];
      const crashed = fileSystem.crash((outcomes) => {
        choices.push(next(outcomes));
        return choices.at(-1)!;
      }, changes);
      if (choices.length > 0) unsyncedCuts++;
      try {
        await check(crashed, history, changes);
        // What recovery wrote is durable as well: a second cut changes nothing that was there.
        const again = crashed.crash(next);
        await check(again, history, changes);
      } catch (error) {
        throw new Error(`seed ${seed}, cut ${cut} after ${changes} changes`, { cause: error });
      }
    }
  }
  if (IS_SHORT_FORM) assertGreater(unsyncedCuts, 0);
});

async function failEachCall(seed: number): Promise<void> {
  const steps = 60;
  const whole = new MemoryFileSystem();
  await work(whole, seed, steps, (error) => {
    throw error;
  });
  const stride = IS_SOAK ? 1 : Math.ceil(whole.calls / rounds(20));
  let errors = 0;
  for (const kind of ["EIO", "ENOSPC", "short"] as const) {
    for (let index = 0; index < whole.calls; index += stride) {
      const fileSystem = new MemoryFileSystem();
      const failure = { struck: false };
      fileSystem.fail = (call) => {
        if (call.index !== index) return undefined;
        failure.struck = true;
        return kind;
      };
      const next = randomIntegers(index);
      const compaction = next(3) === 0 ? "worker" : "thread";
      try {
        const history = await work(fileSystem, seed, steps, () => errors++, failure, compaction);
        fileSystem.fail = undefined;
        await check(fileSystem.crash(() => 1), history, Infinity);
        await check(fileSystem.crash(next), history, Infinity);
      } catch (error) {
        throw new Error(`${kind} at call ${index}, with compaction in a ${compaction}`, {
          cause: error,
        });
      }
    }
  }
  assertGreater(errors, 0);
}

Deno.test("`Database` keeps readers alive and loses nothing when any call fails (seeded)", async () => {
  for (const seed of drawSeeds([5])) await failEachCall(seed);
});

Deno.test("`MemoryFileSystem.crash()` loses what is not synced and keeps what is", () => {
  const fileSystem = new MemoryFileSystem();
  fileSystem.makeDirectory("/d");
  const file = fileSystem.create("/d/a");
  file.append(bytes("one"));
  file.sync();
  assertEquals(fileSystem.crash(() => 0).list("/d"), []);
  fileSystem.syncDirectory("/d");
  file.append(bytes("two"));
  assertEquals(text(fileSystem.crash(() => 0).contents("/d/a")), "one");
  assertEquals(text(fileSystem.crash(() => 1).contents("/d/a")), "onetwo");
  fileSystem.rename("/d/a", "/d/b");
  assertEquals(fileSystem.crash(() => 0).list("/d"), ["a"]);
  assertEquals(fileSystem.crash(() => 1).list("/d"), ["b"]);
});
