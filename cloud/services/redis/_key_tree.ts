/** The keys of a database as a tree, whose branches end at colons. Each level is one pass of `SCAN`. */
import { systemClock } from "../../../_internal/time.ts";
import { RespErrorReply } from "../../../servers/redis/mod.ts";
import { formatSize } from "../../console/format.ts";
import { textOf } from "../../console/grid.ts";
import { decode } from "./_reply.ts";
import type { RedisSession } from "./_session.ts";
import { formatTtl, formatType, toHex } from "./_value.ts";

const SEPARATOR = ":";
/** The server answers others between two steps. */
const SCAN_COUNT = 2_000;
const REPORT_MS = 400;
/** The most branches, and the most keys, that a level lists. */
const MAX_ENTRIES = 200;
/** The size of a larger branch is estimated from this many of its keys. */
const SAMPLED_KEYS = 20;
const SHOWN_MATCHES = 5;
const MAX_NAME = 200;

/** The keys that start with a prefix and match a pattern. Both are byte strings, and may be empty. */
export interface KeyRange {
  readonly prefix: string;
  readonly match: string;
}

/** A key with its details. */
export interface KeyEntry {
  readonly name: string;
  readonly hex: string;
  readonly type: string;
  readonly size: string;
  readonly sizeBytes: number;
  readonly ttl: string;
  readonly ttlMs: number;
}

interface Branch {
  count: number;
  /** Keys of the sample whose sizes are not known yet. */
  unmeasured: string[];
  measured: number;
  measuredBytes: number;
}

function nameOf(bytes: string): string {
  return textOf(decode(bytes), MAX_NAME) || "(empty)";
}

/** Yields the keys of a range, step by step. */
async function* scan(session: RedisSession, { prefix, match }: KeyRange): AsyncGenerator<string[]> {
  const pattern = match || `${prefix.replace(/[\\*?[\]]/g, "\\$&")}*`;
  let cursor = "0";
  do {
    const [reply] = await session.ask([[
      "SCAN",
      cursor,
      "MATCH",
      pattern,
      "COUNT",
      `${SCAN_COUNT}`,
    ]]);
    if (reply instanceof RespErrorReply) throw new Error(decode(reply.message));
    const [next, keys] = reply as [string, string[]];
    yield keys.filter((key) => key.startsWith(prefix));
    cursor = next;
  } while (cursor !== "0");
}

/** Looks keys up. Their names leave `prefix` out. */
export async function describeKeys(
  session: RedisSession,
  keys: readonly string[],
  prefix = "",
): Promise<KeyEntry[]> {
  const details = await session.look(
    keys.flatMap((key) => [["TYPE", key], ["PTTL", key], ["MEMORY", "USAGE", key]]),
  );
  return keys.map((key, index) => {
    const [type, ttl, size] = details.slice(index * 3, index * 3 + 3);
    return {
      name: nameOf(key.slice(prefix.length)),
      hex: toHex(key),
      type: formatType(type!),
      size: size === null ? "" : formatSize(Number(size)),
      sizeBytes: Number(size),
      ttl: formatTtl(Number(ttl)),
      ttlMs: Number(ttl),
    };
  });
}

async function describeBranches(
  session: RedisSession,
  branches: ReadonlyMap<string, Branch>,
  prefix: string,
): Promise<object[]> {
  const samples = [...branches.values()]
    .flatMap((branch) => branch.unmeasured.splice(0).map((key) => ({ branch, key })));
  const sizes = await session.look(samples.map(({ key }) => ["MEMORY", "USAGE", key]));
  samples.forEach(({ branch }, at) => {
    branch.measured++;
    branch.measuredBytes += Number(sizes[at]);
  });

  return [...branches].map(([name, { count, measured, measuredBytes }]) => {
    const sizeBytes = Math.round(measuredBytes / measured * count);
    const size = `${count > measured ? "≈ " : ""}${formatSize(sizeBytes)}`;
    return { name: nameOf(name), hex: toHex(prefix + name), count, size, sizeBytes };
  });
}

/** Yields the branches and keys directly below a prefix: as far as they are known, and at last all. */
export async function* readLevel(session: RedisSession, range: KeyRange): AsyncGenerator<object> {
  const { prefix } = range;
  const branches = new Map<string, Branch>();
  const keys = new Set<string>();
  let total = 0;
  let unlisted = 0;
  const report = async (isDone: boolean): Promise<object> => ({
    branches: await describeBranches(session, branches, prefix),
    keys: await describeKeys(session, [...keys], prefix),
    total,
    unlisted,
    isDone,
  });

  let reportMs = systemClock.monotonic() + REPORT_MS / 4;
  for await (const found of scan(session, range)) {
    total += found.length;
    for (const key of found) {
      const end = key.indexOf(SEPARATOR, prefix.length);
      if (end < 0) {
        if (keys.size < MAX_ENTRIES) keys.add(key);
        else unlisted++;
        continue;
      }
      const name = key.slice(prefix.length, end + 1);
      if (branches.size < MAX_ENTRIES && !branches.has(name)) {
        branches.set(name, { count: 0, unmeasured: [], measured: 0, measuredBytes: 0 });
      }
      const branch = branches.get(name);
      if (branch === undefined) unlisted++;
      else if (++branch.count <= SAMPLED_KEYS) branch.unmeasured.push(key);
    }

    if (systemClock.monotonic() < reportMs) continue;
    yield await report(false);
    reportMs = systemClock.monotonic() + REPORT_MS;
  }
  yield await report(true);
}

/** Counts the keys of a range, and names a few. */
export async function countKeys(
  session: RedisSession,
  range: KeyRange,
): Promise<{ count: number; examples: string[] }> {
  const examples: string[] = [];
  let count = 0;
  for await (const keys of scan(session, range)) {
    count += keys.length;
    examples.push(...keys.slice(0, SHOWN_MATCHES - examples.length).map(nameOf));
  }
  return { count, examples };
}

/** Deletes the keys of a range and counts them, unless there are more than the user has agreed to. */
export async function deleteKeys(
  session: RedisSession,
  range: KeyRange,
  maxCount: number,
): Promise<object> {
  if (maxCount !== Infinity) {
    const { count } = await countKeys(session, range);
    if (count > maxCount) return { count, isRefused: true };
  }

  let count = 0;
  for await (const keys of scan(session, range)) {
    const reply = keys.length === 0 ? 0 : await session.run(["UNLINK", ...keys]);
    if (reply instanceof RespErrorReply) throw new Error(decode(reply.message));
    count += Number(reply);
  }
  return { count };
}
