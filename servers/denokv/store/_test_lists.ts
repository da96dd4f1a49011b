/** Commands and a workload for the tests of this folder: each key has a list of stamped items. */
import { assert, assertEquals } from "@std/assert";
import { sleep } from "../../../_internal/time.ts";
import type { Commands, RegionReadOptions, Regions, RegionWriteOptions } from "./contract.ts";
import { rowOf } from "./row_keys.ts";
import { ShardedError } from "./sharded_error.ts";
import type { Workload } from "./simulation/simulate.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();
export const bytes = (text: string) => encoder.encode(text);
const text = (value: Uint8Array | undefined) => decoder.decode(value);

export const LISTS: Commands = {
  read: (region, request) => region.get(rowOf(request)) ?? new Uint8Array(0),
  apply(region, request, stamp) {
    const [verb, key, item] = text(request).split(" ");
    const row = rowOf(bytes(key!));
    if (verb === "append") region.put(row, bytes(`${text(region.get(row))}${item}@${stamp},`));
    else if (verb === "put") region.put(row, bytes(item!));
    else if (verb === "delete") region.delete(row);
    else {
      region.put(row, bytes("half done"));
      throw new Error(`No verb ${verb}`);
    }
    return bytes(String(stamp));
  },
};

async function routed<Result>(run: () => Promise<Result>): Promise<Result> {
  for (;;) {
    try {
      return await run();
    } catch (error) {
      if ((error as ShardedError).code !== "stale_route") throw error;
    }
  }
}

/** Sends `verb key item`, and returns the stamp. */
export function write(regions: Regions, line: string, options?: RegionWriteOptions) {
  return routed(async () => {
    const route = await regions.locate(bytes(line.split(" ")[1]!));
    return Number(text(await regions.write(route, bytes(line), options)));
  });
}

export function read(regions: Regions, key: string, options?: RegionReadOptions) {
  return routed(async () => {
    const route = await regions.locate(bytes(key));
    return text((await regions.read(route, bytes(key), options)).response);
  });
}

/**
 * Clients append to lists and read them, and fill and empty other keys so that regions split and
 * merge. Checks that lists are linearizable, that a refused write has no effect, and that a read at
 * a timestamp has every item with an earlier stamp.
 */
export function listWorkload(keyCount = 8): Workload & { appended: number } {
  const keys = Array.from({ length: keyCount }, (_, i) => String.fromCharCode(97 + i));
  const acknowledged = new Map(keys.map((key) => [key, new Set<string>()]));
  const longest = new Map(keys.map((key) => [key, ""]));
  const refused = new Set<string>();
  const reads: { key: string; list: string; timestamp: number }[] = [];
  const itemsOf = (list: string) => list.split(",").slice(0, -1).map((item) => item.split("@"));

  async function append(regions: Regions, key: string, item: string) {
    try {
      await write(regions, `append ${key} ${item}`, { stamp: regions.random() < 0.7 });
      acknowledged.get(key)!.add(item);
      workload.appended++;
    } catch (error) {
      if ((error as ShardedError).code !== "unknown_outcome") refused.add(item);
      throw error;
    }
  }

  async function look(regions: Regions, key: string, isStale: boolean) {
    const [due, seen] = [[...acknowledged.get(key)!], longest.get(key)!];
    // Without a timestamp a read needs no scheduler, and so also reaches a leader that is cut off.
    const timestamp = isStale
      ? await regions.recentTimestamp(regions.random() < 0.5 ? 200 : 0)
      : regions.random() < 0.5
      ? await regions.timestamp()
      : 0;
    const list = await read(regions, key, isStale ? { asOf: timestamp } : {});
    reads.push({ key, list, timestamp });
    if (list.length > longest.get(key)!.length) longest.set(key, list);
    if (isStale) return;
    assert(list.startsWith(seen), `A read of ${key} went back from ${seen} to ${list}`);
    const items = new Set(itemsOf(list).map(([item]) => item));
    assertEquals(due.filter((item) => !items.has(item)), [], `A read of ${key} missed writes`);
  }

  const workload = {
    appended: 0,
    async client(regions: Regions, index: number, signal: AbortSignal) {
      const pick = (limit: number) => Math.floor(regions.random() * limit);
      for (let step = 0; !signal.aborted; step++) {
        const key = keys[pick(2) * pick(keyCount)]!;
        // A client that only reads is not held up by a leader that cannot commit.
        const choice = index === 2 ? 3 + pick(4) : pick(10);
        const filler = choice === 9 || step % 40 < 15
          ? `put ${key}~ ${"x".repeat(900)}`
          : `delete ${key}~`;
        try {
          if (choice < 3) await append(regions, key, `${index}.${step}`);
          else if (choice < 7) await look(regions, key, choice >= 5);
          else await write(regions, filler, { idempotent: true });
        } catch (error) {
          if (!(error instanceof ShardedError) || error.code === "invalid_argument") throw error;
          await sleep(10, { clock: regions.clock });
        }
      }
    },
    async check(regions: Regions) {
      for (const key of keys) {
        await look(regions, key, false);
        const items = itemsOf(longest.get(key)!);
        assertEquals(new Set(items.map(([item]) => item)).size, items.length, "An item is doubled");
        assertEquals(
          items.filter(([item]) => refused.has(item!)),
          [],
          "A refused write took effect",
        );
        const stamps = items.map(([, stamp]) => Number(stamp)).filter(Boolean);
        assertEquals(stamps, stamps.toSorted((a, b) => a - b), "Stamps are out of order");
      }
      for (const { key, list, timestamp } of reads) {
        const whole = longest.get(key)!;
        assert(whole.startsWith(list), `A read of ${key} saw ${list}, which is not in ${whole}`);
        const missed = itemsOf(whole.slice(list.length))
          .filter(([, stamp]) => stamp !== "0" && Number(stamp) <= timestamp);
        assertEquals(missed, [], `A read of ${key} at ${timestamp} missed an earlier stamp`);
      }
    },
  };
  return workload;
}
