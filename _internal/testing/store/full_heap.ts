/** Fills a store on a small heap, and starts it again in another process with the same heap. */
import { assert, assertEquals } from "@std/assert";
import { join } from "@std/path";
import { createHash } from "node:crypto";
import * as fs from "node:fs";
import { heapFlags, runTestAgain } from "../deno.ts";
import { temporaryFolder } from "../folders.ts";
import { setting } from "../settings.ts";
import { ignore, isRefused } from "./helpers.ts";
import type { OpenStore, StoreSubject } from "./subject.ts";

const MIB = 2 ** 20;
/** The variables that tell a child process its folder, and whether to fill or to load it. */
const FOLDER = "GROUNDWORK_FILLED_FOLDER";
const PHASE = "GROUNDWORK_FILL_PHASE";

/** The test runner itself fills 80 MiB. */
const HEAP_MIB = 192;
/** A store that never refuses gets this many times its heap. */
const HEAPS_WRITTEN = 1.5;
const SMALL_LENGTH = 4_000;
const CONCURRENT_WRITES = 64;
/** The test itself holds a value several times while it sends and compares it. */
const LARGEST_SHARE_OF_HEAP = 1 / 6;

type Subject = Pick<StoreSubject, "open" | "smallValueLength">;

/** The two ways to fill a store. */
export type Filling = "many small values" | "one large value";

/** The writes that a store has acknowledged, as far as the next process checks them. */
interface Receipt {
  /** The keys to read, each with the length of its value. */
  samples: [key: string, length: number][];
  /** How many pieces the collection has. */
  pieces?: number;
}

/** Returns text that compresses poorly, and that is the same in each process. */
function valueOf(key: string, length: number): string {
  const hash = createHash("shake256", { outputLength: length / 2 });
  return hash.update(key).digest("hex");
}

async function fillWithSmallValues(
  store: OpenStore,
  heapBytes: number,
  valueLength: number,
): Promise<Receipt> {
  const put = store.putQuickly ?? store.put;
  const accepted: string[] = [];
  for (let count = 0; count * valueLength < heapBytes * HEAPS_WRITTEN;) {
    // The first write is alone, since it may create a table or a topic.
    const length = count === 0 ? 1 : CONCURRENT_WRITES;
    const keys = Array.from({ length }, () => `small${count++}`);
    const refusals = await Promise.all(
      keys.map((key) => isRefused(put(key, valueOf(key, valueLength)))),
    );
    accepted.push(...keys.filter((_, index) => !refusals[index]));
    if (refusals.includes(true)) break;
  }

  assert(accepted.length > 100, `Only ${accepted.length} values were stored`);
  const keys = [accepted[0]!, accepted[accepted.length >> 1]!, accepted.at(-1)!];
  return { samples: keys.map((key) => [key, valueLength]) };
}

async function fillWithLargeValue(store: OpenStore, heapBytes: number): Promise<Receipt> {
  const samples: Receipt["samples"] = [];
  for (let length = 1_024; length <= heapBytes * LARGEST_SHARE_OF_HEAP; length *= 2) {
    const key = `large${length}`;
    if (await isRefused(store.put(key, valueOf(key, length)))) break;
    samples.push([key, length]);
  }

  assert(samples.length > 0, "No value was stored");
  return { samples };
}

async function growOneValue(store: OpenStore, heapBytes: number): Promise<Receipt> {
  let pieces = 0;
  while (pieces * SMALL_LENGTH < heapBytes * HEAPS_WRITTEN) {
    const next = Array.from(
      { length: CONCURRENT_WRITES },
      (_, index) => valueOf(`piece${pieces + index}`, SMALL_LENGTH),
    );
    if (await isRefused(store.collection!.add(next))) break;
    pieces += next.length;
  }

  assert(pieces > 1_000, `Only ${pieces} pieces were stored`);
  return { samples: [], pieces };
}

async function fill(subject: Subject, data: string, filling: Filling, heapBytes: number) {
  await using store = await subject.open(data, ignore, "fill");
  const fillWithOne = store.collection ? growOneValue : fillWithLargeValue;
  const receipt = filling === "many small values"
    ? await fillWithSmallValues(store, heapBytes, subject.smallValueLength ?? SMALL_LENGTH)
    : await fillWithOne(store, heapBytes);
  await store.settleWhenFull?.();
  return receipt;
}

async function load(subject: Subject, data: string, { samples, pieces }: Receipt) {
  await using store = await subject.open(data, ignore, "fill");
  for (const [key, length] of samples) {
    assert(await store.get(key) === valueOf(key, length), `${key} is lost`);
  }
  if (pieces !== undefined) assertEquals(await store.collection!.size(), pieces);
}

/** Checks that a store loads all that it has accepted, with the heap that it had then. */
export async function checkFullHeap(
  subject: Subject,
  testName: string,
  filling: Filling,
): Promise<void> {
  const given = setting(FOLDER);
  if (given === undefined) {
    using folder = temporaryFolder();
    for (const phase of ["fill", "load"]) {
      const env = { [FOLDER]: folder.path, [PHASE]: phase };
      await runTestAgain(testName, { flags: heapFlags(HEAP_MIB), env });
    }
    return;
  }

  const data = join(given, "data");
  const receiptPath = join(given, "receipt.json");
  if (setting(PHASE) === "fill") {
    const receipt = await fill(subject, data, filling, HEAP_MIB * MIB);
    fs.writeFileSync(receiptPath, JSON.stringify(receipt));
  } else {
    await load(subject, data, JSON.parse(fs.readFileSync(receiptPath, "utf8")));
  }
}
