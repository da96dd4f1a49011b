/** A million rows of seven columns with a key: their memory, and the time to store and open them. */
import process from "node:process";
import { collectGarbage, heapUsedBytes } from "../../_internal/memory.ts";
import { Engine } from "../../orm/engine/mod.ts";

const BATCH_ROWS = 100_000;
const TABLE = `create table orders
  (id int primary key, usr int, at timestamptz, email text, status text, code text, total numeric)`;
const STATUSES = ["new", "paid", "shipped", "returned"];

function csv(first: number): string {
  return Array.from({ length: BATCH_ROWS }, (_, offset) => {
    const id = first + offset, at = new Date(1.7e12 + id * 1009).toISOString();
    return `${id},${id * 7919 % 50_000},${at},user${id}@example.com,${STATUSES[id % 4]},` +
      `c${id.toString(36)},${id % 9973}.${10 + id % 90}\n`;
  }).join("");
}

/** Wall-clock and processor seconds. */
async function timed(work: () => Promise<unknown>): Promise<[number, number]> {
  const start = performance.now(), before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return [(performance.now() - start) / 1000, (user + system) / 1e6];
}

function liveBytes(): number {
  collectGarbage();
  return heapUsedBytes();
}

/** Lines with the figures. */
export async function* storageFigures(rows = 1_000_000): AsyncIterable<string> {
  const folder = await Deno.makeTempDir();
  const line = (name: string, [wall, cpu]: number[]) =>
    `${name}: ${wall!.toFixed(2)} s, ${cpu!.toFixed(2)} s of processor time`;
  try {
    let db = await Engine.open(folder);
    await db.query(TABLE);
    const empty = liveBytes(), copying = [0, 0];
    const size = () => `${Math.round((liveBytes() - empty) / rows)} bytes a row`;
    for (let first = 0; first < rows; first += BATCH_ROWS) {
      const copyData = csv(first);
      const times = await timed(() =>
        db.query("copy orders from stdin (format csv)", [], { copyData })
      );
      times.forEach((time, i) => copying[i]! += time);
    }
    yield `${line(`COPY of ${rows} rows to disk`, copying)}, ${size()}`;
    await db.close();
    db = await Engine.open();
    await db.close();
    collectGarbage();
    yield `${
      line("opening them", await timed(async () => db = await Engine.open(folder)))
    }, ${size()}`;
    yield line("ADD COLUMN", await timed(() => db.query("alter table orders add z int default 1")));
    await db.close();
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}
