/**
 * A worker or a producer of `tests/processes_e2e_test.ts`.
 *
 * Usage: `worker URL FOLDER`, or `producer URL FIRST END`. An order with a negative number is always
 * rolled back.
 */
import { sleep } from "../../../_internal/time.ts";
import { DatabaseError, open, sql } from "../../mod.ts";
import type { Transaction } from "../../transaction.ts";
import { JobQueue } from "../../jobs.ts";
import { NUMBER } from "./number_schema.ts";

const ORDERS_AT_ONCE = 10;

const [role, url, ...rest] = Deno.args as [string, string, ...string[]];
const db = open(url, { maxConnections: 4 });

/** Returns `true` the first time that any process asks. */
function isFirst(event: string): boolean {
  try {
    Deno.writeTextFileSync(`${rest[0]}/${event}`, "", { createNew: true });
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.AlreadyExists) return false;
    throw error;
  }
}

/** Some jobs bring a signal upon their worker at the worst moment, once. */
function strike(n: number, moment: number): void {
  if (n % 2_000 === 20 + moment && isFirst(`kill ${n}`)) Deno.kill(Deno.pid, "SIGKILL");
  if (n % 2_000 === 120 + moment && isFirst(`stop ${n}`)) {
    console.log("frozen");
    Deno.kill(Deno.pid, "SIGSTOP");
  }
}

const jobs = new JobQueue();
const ship = jobs.define("ship", {
  input: NUMBER,
  backoffMs: 10,
  maxBackoffMs: 200,
  retries: 1_000,
  async run(n, job) {
    strike(n, 0);
    await job.transaction(async (tx) => {
      await tx.run(sql`INSERT INTO effects (n) VALUES (${n})`);
      strike(n, 40);
      if (n % 17 === 0 && job.attempt === 1) throw new Error("Roll back");
    });
    strike(n, 80);
  },
});
jobs.define("poison", { run: () => Deno.kill(Deno.pid, "SIGKILL") });
jobs.define("bystander", { run: () => sleep(20) });

async function order(tx: Transaction, n: number): Promise<void> {
  await tx.run(sql`INSERT INTO orders (n) VALUES (${n})`);
  await ship.enqueue(tx, n);
}

async function orderAndUndo(tx: Transaction, n: number): Promise<never> {
  await order(tx, -n - 1);
  throw new RangeError("Undo");
}

function ignoreUndo(error: unknown): void {
  if (!(error instanceof RangeError)) throw error;
}

/** Goes on after the last order that has committed, until the range is full. */
async function produce(first: number, end: number): Promise<void> {
  for (;;) {
    const [row] = await db.query(sql`SELECT max(n) AS n FROM orders WHERE n < ${end}`);
    const next = Math.max(first, Number(row!.n ?? -1) + 1);
    if (next === end) return;

    await db.transaction((tx) => orderAndUndo(tx, next)).catch(ignoreUndo);
    await db.transaction(async (tx) => {
      await tx.transaction((inner) => orderAndUndo(inner, next)).catch(ignoreUndo);
      for (let n = next; n < Math.min(end, next + ORDERS_AT_ONCE); n++) await order(tx, n);
    });
  }
}

for (;;) {
  try {
    if (role === "worker") {
      await jobs.start(db, { concurrency: 4, leaseMs: 1_500, pollMs: 100, log() {} });
    } else {
      await produce(Number(rest[0]), Number(rest[1]));
      await db.close();
    }
    break;
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error;
    await sleep(100);
  }
}
