/**
 * The cases that everything with a data folder passes. A store joins with one call of
 * {@linkcode storeContract}, in a `contract_test.ts` beside it.
 */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { basename, dirname, join } from "@std/path";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import * as fs from "node:fs";
import { ifAllowed } from "./permissions.ts";
import { drawSeeds } from "./seeds.ts";
import { IS_SOAK } from "./settings.ts";
import { CodedError, type ErrorKind, reasonOf } from "../coded_error.ts";
import { LOST_FOLDER } from "../disk/lost_folder.ts";
import { formatJsonLog, type Log, type LogEntry, logEntry } from "../log.ts";
import { isWindows } from "../platform_rules.ts";
import { Random } from "../random.ts";
import { onSmallHeap } from "./deno.ts";
import {
  canMountSmallDisk,
  fillDisk,
  onSmallDisk,
  temporaryFolder,
  TINY_DISK_MIB,
} from "./folders.ts";
import { recordFixtures } from "./store/fixtures.ts";
import { checkFullDisk } from "./store/full_disk.ts";
import { checkFullHeap } from "./store/full_heap.ts";
import { copyFolder, filesOf, ignore, isRefused, largeValue } from "./store/helpers.ts";
import { checkStoredFolders, recordStoredFolders } from "./store/stored_folders.ts";
import type { OpenStore, StoreCaseName, StoreSubject } from "./store/subject.ts";
import { until } from "./until.ts";

export type { OpenStore, StoreCaseName, StoreSubject };

interface Case {
  title: string;
  /** Whether only soak tests run it, except for a store that lists it in `alwaysRuns`. */
  isLong?: boolean;
  /** Why this machine cannot run the case, if so. */
  obstacle?(): string | false;
  run(subject: StoreSubject, testName: string): Promise<void>;
}

const ROUNDS = 3;
const KEYS_PER_ROUND = 6;
const KEYS = Array.from({ length: ROUNDS * KEYS_PER_ROUND }, (_, index) => `key${index}`);
const DAMAGES: Record<string, (path: string) => void> = {
  "deleted": (path) => fs.rmSync(path),
  "emptied": (path) => fs.truncateSync(path, 0),
  "cut in half": (path) => fs.truncateSync(path, fs.statSync(path).size >> 1),
};

/** The files of any store that hold no records. */
const BOOKKEEPING = /(^|[\\/])(INVENTORY|CURRENT|MANIFEST-\d+|[^\\/]*lock)$/i;

/** Text that only the value of this key has, and that Snappy leaves as it is. */
function markOf(key: string): string {
  return createHash("sha256").update(key).digest("hex").slice(0, 12);
}

function valueOf(key: string): string {
  return markOf(key) + ` The value of ${key}.`.repeat(8);
}

/** Writes `KEYS` in several lives of the store, and copies the folder as `kill -9` or `close()` leaves it. */
async function fill(subject: StoreSubject, data: string, copy: string, isKilled: boolean) {
  for (let round = 0; round < ROUNDS; round++) {
    await using store = await subject.open(data, ignore);
    for (const key of KEYS.slice(round * KEYS_PER_ROUND, (round + 1) * KEYS_PER_ROUND)) {
      await store.put(key, valueOf(key));
    }
    if (round < ROUNDS - 1) await store.settle?.();
    else if (isKilled) copyFolder(data, copy);
  }
  if (!isKilled) copyFolder(data, copy);
}

async function assertWhole(store: OpenStore): Promise<void> {
  for (const key of KEYS) assert(await store.get(key) === valueOf(key), `${key} is lost`);
}

function assertKind(error: unknown, kind: ErrorKind): void {
  const found = error instanceof CodedError ? reasonOf(error) : "none";
  assert(found === kind, `The kind is ${found} instead of ${kind}: ${error}`);
}

/** Checks a folder in which the file `name` is damaged. */
async function checkDamaged(subject: StoreSubject, data: string, name: string): Promise<void> {
  const isSound = await subject.verify?.(data);
  const opened = await subject.open(data, ignore).catch((error: Error) => error);
  if (!(opened instanceof Error)) {
    await using store = opened;
    await assertWhole(store);
    assert(isSound !== false, "The store opens whole, but the check fails");
    return;
  }
  assert(opened.message.includes(basename(name)), `The file is not named: ${opened.message}`);
  assertMatch(opened.message, subject.advice);
  assertKind(opened, "corrupt");
  assert(isSound !== true, `The check passes, but: ${opened.message}`);
  // A supervisor starts it again, and the first attempt must not have removed the evidence.
  await assertRejects(async () => await (await subject.open(data, ignore))[Symbol.asyncDispose]());
  await subject.repair(data, opened.message);
  {
    await using repaired = await subject.open(data, ignore);
    await repaired.put("after", "yes");
  }
  assert(await subject.verify?.(data) !== false, "The check fails after the repair");
  await using reopened = await subject.open(data, ignore);
  assertEquals(await reopened.get("after"), "yes");
}

/**
 * Chooses what is done to the file with this index. Outside soak tests, a closed folder takes one of the
 * damages and a killed one the other two, and the next file begins with the next damage.
 */
function damagesFor(index: number, isKilled: boolean, { notApplicable }: StoreSubject): string[] {
  const all = Object.keys(DAMAGES);
  const hasOneCase = notApplicable?.["damage after close"] ?? notApplicable?.["damage after kill"];
  if (IS_SOAK || isWindows() || hasOneCase) return all;

  const afterClose = all[index % all.length]!;
  return isKilled ? all.filter((how) => how !== afterClose) : [afterClose];
}

async function damageEachFile(subject: StoreSubject, isKilled: boolean): Promise<void> {
  using folder = temporaryFolder();
  const data = join(folder.path, "data");
  const copy = join(folder.path, "copy");
  await fill(subject, data, copy, isKilled);
  const failures: string[] = [];
  for (const [index, name] of filesOf(copy).sort().entries()) {
    const isEmpty = fs.statSync(join(copy, name)).size === 0;
    for (const how of isEmpty ? ["deleted"] : damagesFor(index, isKilled, subject)) {
      copyFolder(copy, data);
      DAMAGES[how]!(join(data, name));
      await checkDamaged(subject, data, name).catch((error: Error) => {
        failures.push(`${name} ${how}: ${error.message}`);
      });
    }
  }
  assert(failures.length === 0, failures.join("\n"));
}

function contentsOf(folder: string): Map<string, Buffer> {
  return new Map(filesOf(folder).map((name) => [name, fs.readFileSync(join(folder, name))]));
}

/** Flips a bit of any file, cuts it or deletes it. Returns its name, and what it did. */
function damageAnyFile(folder: string, random: Random): [name: string, how: string] {
  const files = [...contentsOf(folder)].filter(([, bytes]) => bytes.length > 0);
  const [name, bytes] = files[random.below(files.length)]!;
  const path = join(folder, name);
  // The end of a file has the roots and footers. A log may be filled up with zeros.
  const usedBytes = bytes.findLastIndex((byte) => byte !== 0) + 1 || bytes.length;
  const offset = usedBytes - 1 - random.below(Math.min(usedBytes, random.below(3) ? Infinity : 40));

  const kind = random.below(5);
  if (kind === 0) {
    fs.rmSync(path);
    return [name, "deleted"];
  }
  if (kind === 1) {
    fs.truncateSync(path, offset);
    return [name, `cut to ${offset} of ${bytes.length} bytes`];
  }
  bytes[offset]! ^= 1 << random.below(8);
  fs.writeFileSync(path, bytes);
  return [name, `flipped at ${offset} of ${bytes.length} bytes`];
}

/** Starts a store, and adds the keys that it returns to `found`. It throws for a read that fails. */
async function readKeys(subject: StoreSubject, data: string, log: Log, found: Set<string>) {
  await using store = await subject.open(data, log);
  if (!subject.handsOver) found.clear();
  for (const key of KEYS) {
    try {
      if (await store.get(key) === valueOf(key)) found.add(key);
    } catch (error) {
      if (!subject.failsReads?.test((error as Error).message)) throw error;
      log(logEntry("error", "a read has failed", { key }));
    }
  }
}

/** Whether one changed record explains the missing keys. A flipped name may be that of another key. */
async function isOneRecord(subject: StoreSubject, data: string, missing: readonly string[]) {
  if (missing.length !== 2) return missing.length === 1;

  await using store = await subject.open(data, ignore);
  const [first, second] = missing as [string, string];
  return await store.get(first) === valueOf(second) || await store.get(second) === valueOf(first);
}

/** Does what the owner of a damaged folder would: start, repair if told to, and start twice more. */
async function checkNothingGone(
  subject: StoreSubject,
  data: string,
  mayGoUnnoticed: boolean,
): Promise<void> {
  const before = contentsOf(data);
  let isReported = false;
  const log: Log = ({ level }) => isReported ||= level === "warn" || level === "error";
  const found = new Set<string>();
  try {
    await readKeys(subject, data, log, found);
  } catch (error) {
    isReported = true;
    await subject.repair(data, (error as Error).message);
  }
  await readKeys(subject, data, log, found);
  await readKeys(subject, data, log, found);
  const missing = KEYS.filter((key) => !found.has(key));
  if (missing.length === 0) return;
  if (mayGoUnnoticed && !isReported && await isOneRecord(subject, data, missing)) return;

  assert(isReported, `Nothing reported the loss of ${missing}`);
  const after = contentsOf(data);
  const kept = [...after].filter(([name]) => name.split(/[\\/]/).includes(LOST_FOLDER));
  const isKept = (bytes: Buffer) => kept.some(([, contents]) => contents.includes(bytes));
  for (const [name, bytes] of before) {
    if (bytes.length === 0 || BOOKKEEPING.test(name) || subject.bookkeeping?.test(name)) continue;
    if (isKept(bytes) || after.get(name)?.subarray(0, bytes.length).equals(bytes)) continue;
    // A file that shows its records may go once those are elsewhere.
    const shown = KEYS.filter((key) => bytes.includes(markOf(key)));
    const gone = shown.filter((key) => missing.includes(key) && !isKept(Buffer.from(markOf(key))));
    assert(
      shown.length > 0 && gone.length === 0,
      `${name} is gone, and so are ${missing.length} records`,
    );
  }
}

/** Finds the names of members, at any depth, in a JSON object. Any other file has none. */
function memberNamesOf(bytes: Buffer): RegExpExecArray[] {
  const text = bytes.toString("latin1");
  return /^\{.*\}\s*$/s.test(text) ? [...text.matchAll(/(?<=")\w+(?=":)/g)] : [];
}

/** Flips a bit in the name of each member of each JSON file, which leaves it valid. Returns the failures. */
async function damageMemberNames(
  subject: StoreSubject,
  data: string,
  copy: string,
): Promise<string[]> {
  const failures: string[] = [];
  for (const [name, original] of contentsOf(copy)) {
    for (const { 0: member, index } of memberNamesOf(original)) {
      const bytes = Buffer.from(original);
      bytes[index]! ^= 1;
      copyFolder(copy, data);
      fs.writeFileSync(join(data, name), bytes);
      await checkNothingGone(subject, data, false).catch((error: Error) => {
        failures.push(`${name} without "${member}" at ${index}: ${error.message}`);
      });
    }
  }
  return failures;
}

/** Returns the format version that a file states, or NaN. */
function versionIn(path: string): number {
  const text = fs.existsSync(path) ? fs.readFileSync(path, "latin1") : "";
  return Number(/(?:"(?:version|format)": ?|^groundwork \w+ )(\d+)/.exec(text)?.[1]);
}

/** Puts a file back, and checks that every record is there. */
async function checkUnharmed(subject: StoreSubject, data: string, copy: string, name: string) {
  fs.copyFileSync(join(copy, name), join(data, name));
  const found = new Set<string>();
  await readKeys(subject, data, ignore, found);
  assertEquals(KEYS.filter((key) => !found.has(key)), []);
}

async function damageBySeeds(subject: StoreSubject): Promise<void> {
  using folder = temporaryFolder();
  const data = join(folder.path, "data");
  const copies: string[] = [];
  for (const isKilled of isWindows() ? [false] : [false, true]) {
    const copy = join(folder.path, isKilled ? "killed" : "closed");
    fs.rmSync(data, { recursive: true, force: true });
    await fill(subject, data, copy, isKilled);
    copies.push(copy);
  }

  for (const seed of drawSeeds(4, { first: 0 })) {
    const copy = copies[seed % copies.length]!;
    copyFolder(copy, data);
    const [name, how] = damageAnyFile(data, new Random(seed));
    const mayGoUnnoticed = how.startsWith("flipped") && subject.unchecked?.test(name) === true;
    const version = versionIn(join(data, name));

    await checkNothingGone(subject, data, mayGoUnnoticed).catch((cause: Error) => {
      // A flipped digit can make it the folder of a later release, which even a repair must refuse.
      const namesIt = new RegExp(`(?:version|format|groundwork \\w+) ${version}\\b`);
      if (version > versionIn(join(copy, name)) && namesIt.test(cause.message)) {
        return checkUnharmed(subject, data, copy, name);
      }
      throw new Error(`Seed ${seed}, ${name} ${how}: ${cause.message}`, { cause });
    });
  }
}

async function damageEachMemberName(subject: StoreSubject): Promise<void> {
  using folder = temporaryFolder();
  const data = join(folder.path, "data");
  const copy = join(folder.path, "copy");
  await fill(subject, data, copy, false);

  const failures = await damageMemberNames(subject, data, copy);
  assert(failures.length === 0, failures.join("\n"));
}

/** Flips a bit in the log that takes writes, before its last record. Returns the log's name. */
function damageLog(subject: StoreSubject, data: string, copy: string): string {
  copyFolder(copy, data);
  const { path } = subject.tear!(data);
  copyFolder(copy, data);

  // A format without checksums can only notice a change of its framing, which follows a value.
  const bytes = fs.readFileSync(path);
  const value = valueOf(KEYS.at(-3)!);
  const found = bytes.indexOf(subject.unchecked?.test(path) ? value : markOf(KEYS.at(-3)!));
  const usedBytes = bytes.findLastIndex((byte) => byte !== 0) + 1;
  assert(usedBytes > 0, `${path} has no records`);
  const offset = found < 0 ? usedBytes >> 1 : found;
  if (subject.unchecked?.test(path)) bytes.fill("?", offset, offset + value.length + 8);
  else bytes[offset]! ^= 1;
  fs.writeFileSync(path, bytes);
  return basename(path);
}

async function checkFailedReplay(subject: StoreSubject): Promise<void> {
  using folder = temporaryFolder();
  const data = join(folder.path, "data");
  const copy = join(folder.path, "copy");
  await fill(subject, data, copy, true);
  const name = damageLog(subject, data, copy);
  const before = contentsOf(data);

  const opened = await subject.open(data, ignore).catch((error: Error) => error);
  if (opened instanceof Error) {
    assert(opened.message.includes(name), `The file is not named: ${opened.message}`);
    assertMatch(opened.message, subject.advice);
  } else {
    await using store = opened;
    if (subject.refusesLog === undefined) {
      assert(subject.handsOver, "The store has opened");
      return await assertWhole(store);
    }
    assertMatch(
      (await assertRejects(() => store.get(KEYS[0]!), Error)).message,
      subject.refusesLog,
    );
  }

  const after = contentsOf(data);
  for (const [name, bytes] of before) {
    if (BOOKKEEPING.test(name) || subject.bookkeeping?.test(name)) continue;
    assert(after.get(name)?.equals(bytes), `The refusal has changed ${name}`);
  }
  await subject.repair(data, opened instanceof Error ? opened.message : "");
  await using repaired = await subject.open(data, ignore);
  await repaired.put("after", "yes");
}

const CASES: Record<StoreCaseName, Case> = {
  "damage after close": {
    title: "has all data or names the file, when one of a closed folder is missing or short (e2e)",
    run: (subject) => damageEachFile(subject, false),
  },
  "damage after kill": {
    title: "has all data or names the file, when one is missing or short after a kill (e2e)",
    obstacle: () => isWindows() && "copies locked files",
    run: (subject) => damageEachFile(subject, true),
  },
  "nothing gone for good": {
    title:
      "has each record after a repair and two starts, or has reported and kept it (e2e) (seeded)",
    run: damageBySeeds,
  },
  "damaged JSON": {
    title: "loses nothing for good to a damaged name in a JSON file (e2e)",
    obstacle: () => !IS_SOAK && "soak",
    run: damageEachMemberName,
  },
  "stored folders": {
    title: "opens the folder of each format, after a close and after a kill",
    run: checkStoredFolders,
  },
  "held folder": {
    title: "refuses a folder that is in use, and leaves it to its owner",
    async run(subject) {
      using folder = temporaryFolder();
      const data = join(folder.path, "data");
      await using owner = await subject.open(data, ignore);
      const openAgain = async () => await (await subject.open(data, ignore))[Symbol.asyncDispose]();
      assertKind(await assertRejects(openAgain), "in_use");
      await owner.put("after", "yes");
      assertEquals(await owner.get("after"), "yes");
    },
  },
  "torn tail": {
    title: "cuts off a torn tail, and logs its size",
    obstacle: () => isWindows() && "copies locked files",
    async run(subject) {
      assert(subject.tear, 'The subject lacks "tear"');
      using folder = temporaryFolder();
      const data = join(folder.path, "data");
      const copy = join(folder.path, "copy");
      await fill(subject, data, copy, true);
      copyFolder(copy, data);
      const { path, sizeBytes } = subject.tear(data);
      assert(await subject.verify?.(data) !== false, "The check takes a torn tail for damage");
      const entries: LogEntry[] = [];
      await using store = await subject.open(data, (entry) => entries.push(entry));
      await assertWhole(store);
      const lines = entries.map((entry) => formatJsonLog({ ...entry, time: new Date(0) }));
      const size = new RegExp(`\\b${sizeBytes}\\b`);
      assert(
        lines.some((line) => line.includes(basename(path)) && size.test(line)),
        `No entry has ${path} and ${sizeBytes}:\n${lines.join("\n")}`,
      );
    },
  },
  "failed replay": {
    title: "does not serve a log that it cannot replay, and leaves it for a repair",
    obstacle: () => isWindows() && "copies locked files",
    run: checkFailedReplay,
  },
  "vanished folder": {
    title: "refuses writes and turns unhealthy when its folder vanishes, and spares the next one",
    obstacle: () => isWindows() && "Windows keeps a folder that is in use",
    async run(subject) {
      using folder = temporaryFolder();
      const data = join(folder.path, "data");
      const remove = () => fs.rmSync(data, { recursive: true, maxRetries: 10 });
      {
        await using idle = await subject.open(data, ignore);
        await idle.put("before", "yes");
        assertEquals(await idle.isHealthy(), true);
        remove();
        await until("an unhealthy store", async () => !await idle.isHealthy());
        assert(await isRefused(idle.put("after", "yes")), "A write was acknowledged");
      }
      assertEquals(fs.readdirSync(dirname(data)).filter((name) => name === "data"), []);
      {
        const replaced = await subject.open(data, ignore);
        await using disposer = new AsyncDisposableStack();
        disposer.use(replaced);
        await replaced.put("before", "yes");
        remove();
        await using next = await subject.open(data, ignore);
        await next.put("next", "yes");
        let count = 0;
        await until("a refused write", () => isRefused(replaced.put(`late${count++}`, "yes")));
        await disposer.disposeAsync();
        await next.put("last", "yes");
      }
      await using store = await subject.open(data, ignore);
      const values = [];
      for (const key of ["before", "late0", "next", "last"]) values.push(await store.get(key));
      assertEquals(values, [undefined, undefined, "yes", "yes"]);
    },
  },
  "refused write": {
    title: "shows nothing of the writes that it refuses on a full disk, and then resumes (e2e)",
    obstacle: () => !canMountSmallDisk() && "needs mount namespaces",
    run: (subject, testName) =>
      onSmallDisk(testName, async (disk) => {
        const data = join(disk, "data");
        const outcomes = new Map<string, string | undefined>([["before", "yes"]]);
        const check = async (store: OpenStore, when: string) => {
          for (const [key, value] of outcomes) {
            const fault = value === undefined ? "was refused, but is there" : "is lost";
            assert(await store.get(key) === value, `${key} ${fault} ${when}`);
          }
        };
        {
          await using store = await subject.open(data, ignore);
          await store.put("before", "yes");
          {
            using _ballast = fillDisk(disk);
            for (let refused = 0; refused < 3;) {
              assert(outcomes.size < 5_000, "No write was refused");
              const key = `key${outcomes.size}`;
              const value = largeValue(50_000);
              const wasRefused = await store.put(key, value).then(() => false, (error) => {
                // Clients of other projects' protocols have those protocols' errors.
                if (error instanceof CodedError) {
                  assertKind(error, subject.fullDiskKind ?? "disk_full");
                }
                return true;
              });
              outcomes.set(key, wasRefused ? undefined : value);
              if (wasRefused) refused++;
            }
            await check(store, "while the disk is full");
          }
          await until("a write", async () => !await isRefused(store.put("after", "yes")));
          outcomes.set("after", "yes");
          await check(store, "once there is room");
        }
        await using store = await subject.open(data, ignore);
        await check(store, "after a restart");
      }, subject.smallDiskMib ?? TINY_DISK_MIB),
  },
  "full disk": {
    title: "gives out no position twice and skips no write, after a full disk and a restart (e2e)",
    isLong: true,
    obstacle: () => !canMountSmallDisk() && "needs mount namespaces",
    run: (subject, testName) =>
      onSmallDisk(
        testName,
        (disk) => checkFullDisk(subject, disk),
        subject.smallDiskMib ?? TINY_DISK_MIB,
      ),
  },
  "many small values": {
    title: "starts with the same heap after it was filled with many small values (e2e)",
    isLong: true,
    run: (subject, testName) => checkFullHeap(subject, testName, "many small values"),
  },
  "one large value": {
    title: "starts with the same heap after it was filled with one large value (e2e)",
    isLong: true,
    run: (subject, testName) => checkFullHeap(subject, testName, "one large value"),
  },
  "bounded reads": {
    title: "outlives reads of more than its heap holds (e2e) (soak)",
    run: (subject, testName) =>
      onSmallHeap(testName, IS_SOAK ? 256 : subject.smallHeapMib ?? 128, async () => {
        using folder = temporaryFolder();
        await using store = await subject.open(join(folder.path, "data"), ignore);
        assert(store.readEverything, 'The store lacks "readEverything"');
        await store.put("small", "yes");
        const value = largeValue(50_000);
        // A store that keeps its data in memory refuses the rest.
        for (let index = 0; index < (IS_SOAK ? 6_000 : 1_500); index++) {
          if (await isRefused(store.put(`key${index}`, `${index}${value}`))) {
            assert(index > 100, `Only ${index} values were stored`);
            break;
          }
        }
        await store.readEverything();
        assertEquals(await store.get("small"), "yes");
      }),
  },
};

/** Registers a test for each case that applies. One that cannot run here is skipped, with the reason. */
export function storeContract(subject: StoreSubject): void {
  recordFixtures(subject.name, () => recordStoredFolders(subject));

  for (const [name, { title, isLong, obstacle, run }] of Object.entries(CASES)) {
    if (isLong && !IS_SOAK && !subject.alwaysRuns?.includes(name as StoreCaseName)) continue;
    if (name in (subject.notApplicable ?? {})) continue;
    // Only a store with a log can tear it.
    const hasLog = subject.tear !== undefined && subject.notApplicable?.["torn tail"] === undefined;
    if (name === "failed replay" && !hasLog) continue;
    if (name === "damaged JSON" && subject.notApplicable?.["nothing gone for good"]) continue;

    const reason = obstacle?.() || undefined;
    const testName = `${subject.name} ${title}${reason === undefined ? "" : ` (${reason})`}`;
    ifAllowed.test(testName, { ignore: reason !== undefined }, () => run(subject, testName));
  }
}
