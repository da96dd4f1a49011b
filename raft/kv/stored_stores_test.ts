// @ts-nocheck: tests need no type annotations
/** The folders and backups of a `ReplicatedStore` that releases have written. */
import { assertEquals, assertRejects } from "@std/assert";
import { join } from "@std/path";
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../_internal/testing/store/fixtures.ts";
import { systemClock } from "../../_internal/time.ts";
import { KvStateMachine, ReplicatedStore } from "../kv.ts";
import { MemoryNetwork, RaftError, restoreBackup } from "../mod.ts";

/** The format is that of an entry with a command. */
const FIXTURES = { folder: new URL("../testdata/folders/kv/", import.meta.url), format: 4 };
const PATIENT = { timeoutMs: 120_000 };
const MEMBER = { id: 1n, members: new Map([[1n, ""]]) };
const SEATS = { keyEncoding: "number", valueEncoding: "structured" };
const START_MS = Date.parse("2025-03-01T00:00Z");
const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

const RICH = { born: new Date(0), miles: 2n ** 70n, meals: new Map([["tea", Uint8Array.of(1)]]) };

/** Step N is proposed N seconds after the start. The snapshot follows the first four. */
const STEPS = [
  { command: { seat: 1, guest: RICH }, options: { id: "early" } },
  { command: { seat: 2, guest: "held early", ttlMs: 10 * MINUTE_MS } },
  { command: { seat: 1, guest: "late" }, options: { id: "refused early" }, isRefused: true },
  { command: { seat: 3, guest: "leaves" } },
  { command: { seat: 4, guest: "Alan" }, options: { id: "later", idTtlMs: DAY_MS } },
  { command: { seat: 5, guest: "held later", ttlMs: 20 * MINUTE_MS } },
  { command: { seat: 4, guest: "late" }, options: { id: "refused later" }, isRefused: true },
  { command: { seat: 6, guest: "held until", expires: START_MS + 30 * MINUTE_MS } },
  { command: { seat: 3, isLeaving: true }, options: { version: 2 } },
];
const SNAPSHOT_STEPS = 4;
const timeOfStep = (step) => START_MS + step * 1_000;

function apply(tx, { seat, guest, ttlMs, expires, isLeaving }) {
  const seats = tx.namespace("seats", SEATS);
  if (isLeaving) return seats.delete(seat);
  if (seats.has(seat)) throw Object.assign(new Error("The seat is taken"), { code: "taken" });

  seats.put(seat, { guest, bookedMs: tx.nowMs }, { ttlMs, expires });
  return { seat, bookedMs: tx.nowMs };
}

function start(dataDir, now, version = 2) {
  const transport = new MemoryNetwork().transport(1n);
  const clock = { ...systemClock, now };
  return ReplicatedStore.start({ ...MEMBER, dataDir, transport, clock, apply, version });
}

const propose = (store, { command, options }) => store.propose(command, { ...options, ...PATIENT });
const readSeats = (store, encodings = SEATS) =>
  store.read((tx) => [...tx.namespace("seats", encodings).iterator()], PATIENT);

recordFixtures("replicated stores", async () => {
  using folder = temporaryFolder();
  const dataDir = join(folder.path, "member");
  let nowMs = START_MS;
  const runSteps = async (store, from, to) => {
    for (let step = from; step < to; step++) {
      nowMs = timeOfStep(step);
      if (STEPS[step].isRefused) await assertRejects(() => propose(store, STEPS[step]));
      else await propose(store, STEPS[step]);
    }
  };

  const first = await start(dataDir, () => nowMs);
  await runSteps(first, 0, SNAPSHOT_STEPS);
  await first.node.snapshot();
  await first.close();
  fs.cpSync(join(dataDir, "machine"), join(folder.path, "earlier_machine"), { recursive: true });

  const second = await start(dataDir, () => nowMs);
  await runSteps(second, SNAPSHOT_STEPS, STEPS.length);
  await fs.promises.writeFile(join(folder.path, "backup"), await second.node.backup());
  await second.close();
  saveFixture(newFixture(FIXTURES), packFolder(folder.path));
});

/** Does to the member's state what a power cut may do, and returns its `dataDir`. */
function loseWritesSinceSnapshot(folder) {
  const dataDir = join(folder, "member");
  fs.rmSync(join(dataDir, "machine"), { recursive: true });
  fs.renameSync(join(folder, "earlier_machine"), join(dataDir, "machine"));
  return dataDir;
}

async function checkStore(dataDir) {
  let nowMs = timeOfStep(STEPS.length);
  await using store = await start(dataDir, () => nowMs);
  const seatsAt = async (timeMs) => {
    nowMs = timeMs;
    return (await readSeats(store)).map(([seat]) => seat);
  };

  assertEquals(
    await readSeats(store),
    [0, 1, 4, 5, 7].map((step) => {
      const { seat, guest } = STEPS[step].command;
      return [seat, { guest, bookedMs: timeOfStep(step) }];
    }),
  );
  const otherEncoding = () => readSeats(store, { ...SEATS, keyEncoding: "utf8" });
  assertEquals((await assertRejects(otherEncoding)).code, "KV_OPTIONS");

  // With their seats free, only the stored outcomes can give these answers.
  for (const seat of [1, 4]) await propose(store, { command: { seat, isLeaving: true } });
  assertEquals(await propose(store, STEPS[0]), { seat: 1, bookedMs: timeOfStep(0) });
  assertEquals(await propose(store, STEPS[4]), { seat: 4, bookedMs: timeOfStep(4) });
  for (const step of STEPS.filter(({ isRefused }) => isRefused)) {
    const error = await assertRejects(() => propose(store, step), Error, "The seat is taken");
    assertEquals(error.code, "taken");
  }
  const otherCommand = () => propose(store, { ...STEPS[0], command: { seat: 9 } });
  assertEquals((await assertRejects(otherCommand, RaftError)).code, "invalid_argument");

  assertEquals(await seatsAt(START_MS + 9 * MINUTE_MS), [2, 5, 6]);
  assertEquals(await seatsAt(START_MS + 11 * MINUTE_MS), [5, 6]);
  assertEquals(await seatsAt(START_MS + 21 * MINUTE_MS), [6]);
  assertEquals(await seatsAt(START_MS + 31 * MINUTE_MS), []);

  // One id was to be kept for a day, and the other for the default of a week.
  nowMs = START_MS + 2 * DAY_MS;
  assertEquals(await propose(store, STEPS[4]), { seat: 4, bookedMs: nowMs });
  assertEquals(await propose(store, STEPS[0]), { seat: 1, bookedMs: timeOfStep(0) });
}

ifAllowed.test("a stored `ReplicatedStore` keeps its entries, ids and lifetimes", () =>
  checkFixtures(FIXTURES, async (fixture) => {
    using folder = temporaryFolder();
    unpackFixture(fixture, folder.path);
    await checkStore(join(folder.path, "member"));
  }));

ifAllowed.test("a stored log replays to the same state, from the state of its snapshot", () =>
  checkFixtures(FIXTURES, async (fixture) => {
    using folder = temporaryFolder();
    unpackFixture(fixture, folder.path);
    await checkStore(loseWritesSinceSnapshot(folder.path));
  }));

ifAllowed.test("a stored backup of a `ReplicatedStore` restores to the same state", () =>
  checkFixtures(FIXTURES, async (fixture) => {
    using folder = temporaryFolder();
    unpackFixture(fixture, folder.path);

    const dataDir = join(folder.path, "restored");
    const stateMachine = new KvStateMachine({ apply, version: 2 });
    const backup = { path: join(folder.path, "backup") };
    await restoreBackup(backup, { ...MEMBER, dataDir, stateMachine });
    await checkStore(dataDir);
  }));

ifAllowed.test("an older program stops before a stored command of a later `version`", () =>
  checkFixtures(FIXTURES, async (fixture) => {
    using folder = temporaryFolder();
    unpackFixture(fixture, folder.path);
    const dataDir = loseWritesSinceSnapshot(folder.path);

    const runOlder = async () => {
      await using store = await start(dataDir, () => timeOfStep(STEPS.length), 1);
      await readSeats(store);
    };
    await assertRejects(runOlder, RaftError, "version 2");
    await checkStore(dataDir);
  }));
