/**
 * A dump of staging, restored with `psql` into a server with a data folder, which is then started again. It needs
 * Linux, whose `/proc` has the memory of a process. `GROUNDWORK_ROWS` sets the size; the default is a million.
 */
import { closeSync, openSync, readdirSync, statSync, writeSync } from "node:fs";
import { join } from "node:path";
import { delay } from "@std/async";
import { setting } from "../../../_internal/testing/settings.ts";
import { groundwork, postgres, run, Server, type System } from "./folder_servers.ts";

const ROWS = Number(setting("GROUNDWORK_ROWS") ?? 1_000_000);
const CUSTOMERS = ROWS / 10, ORDERS = ROWS - CUSTOMERS;
const LINES_PER_WRITE = 10_000;
const STATUSES = ["new", "paid", "shipped", "returned"];

const TABLES =
  `CREATE TABLE customers (id uuid NOT NULL, email text NOT NULL, created_at timestamptz NOT NULL);
CREATE TABLE orders (id bigint NOT NULL, customer_id uuid NOT NULL, status text NOT NULL,
  total numeric(10, 2) NOT NULL, details jsonb, created_at timestamptz NOT NULL);
`;
/** As in the output of `pg_dump`, they follow the rows. */
const INDEXES = `ALTER TABLE customers ADD PRIMARY KEY (id);
ALTER TABLE orders ADD PRIMARY KEY (id);
CREATE UNIQUE INDEX ON customers (email);
CREATE INDEX ON orders (customer_id);
CREATE INDEX ON orders (created_at);
ALTER TABLE orders ADD FOREIGN KEY (customer_id) REFERENCES customers (id);
`;
const FIRST_QUERY = `SELECT email, total FROM orders JOIN customers ON customers.id = customer_id
  WHERE orders.id = ${ORDERS >> 1}`;

/** Spreads the numbers of 32 bits, each to another. */
function scramble(number: number): number {
  const mixed = Math.imul(number ^ number >>> 16, 0x45d9f3b);
  return (Math.imul(mixed ^ mixed >>> 16, 0x45d9f3b) ^ mixed >>> 16) >>> 0;
}

function uuidOf(number: number): string {
  const hex = [0, 1, 2, 3].map((i) => scramble(4 * number + i).toString(16).padStart(8, "0")).join(
    "",
  );
  return hex.replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/** Later rows are mostly later, within an hour. */
function timeOf(number: number): string {
  const time = new Date(1.7e12 + number * 5_000 + scramble(number) % 3_600_000);
  return time.toISOString().replace("T", " ").replace("Z", "+00");
}

function customer(id: number): string {
  return `${uuidOf(id)}\tuser${id}@example.com\t${timeOf(id)}\n`;
}

function order(id: number): string {
  const random = scramble(id), total = (random % 100_000 / 100).toFixed(2);
  const details = `{"items": ${1 + random % 9}, "coupon": "c${random % 5_000}"}`;
  return `${id}\t${uuidOf(random % CUSTOMERS)}\t${STATUSES[id % 4]}\t${total}\t${details}\t${
    timeOf(id)
  }\n`;
}

function writeDump(path: string): void {
  const file = openSync(path, "w");
  writeSync(file, TABLES);
  for (
    const [table, count, line] of [["customers", CUSTOMERS, customer], [
      "orders",
      ORDERS,
      order,
    ]] as const
  ) {
    writeSync(file, `COPY ${table} FROM stdin;\n`);
    for (let first = 0; first < count; first += LINES_PER_WRITE) {
      const length = Math.min(LINES_PER_WRITE, count - first);
      writeSync(file, Array.from({ length }, (_, i) => line(first + i)).join(""));
    }
    writeSync(file, "\\.\n");
  }
  writeSync(file, INDEXES);
  closeSync(file);
}

function folderMb(folder: string): number {
  const names = readdirSync(folder, { recursive: true }) as string[];
  return names.reduce((sum, name) => sum + statSync(join(folder, name)).size, 0) / 1e6;
}

async function measure(system: System, dump: string): Promise<Record<string, number>> {
  const folder = await Deno.makeTempDir();
  const figures: Record<string, number> = {};
  const timed = async (name: string, server: Server, work: () => Promise<void>, cpuBefore = 0) => {
    const start = performance.now();
    await work();
    figures[`${name}, s`] = (performance.now() - start) / 1000;
    // PostgreSQL counts the time of a session's process once that has ended.
    await delay(200);
    figures[`${name}, s of processor time`] = server.processorSeconds() - cpuBefore;
  };

  try {
    const command = await system(folder);
    // The first start creates the folder, and fills the caches of the runtime.
    for (let round = 0; round < 2; round++) {
      await using server = new Server(command);
      await timed("start of an empty folder", server, () => server.query("SELECT 1"));
    }
    {
      await using server = new Server(command);
      await server.query("SELECT 1");
      const args = [server.url, "-X", "-q", "-v", "ON_ERROR_STOP=1", "-f", dump];
      await timed("restore", server, () => run("psql", { args }), server.processorSeconds());
      if (system === groundwork) figures["peak memory, MB"] = server.memoryMb("VmHWM");
    }
    figures["folder, MB"] = folderMb(folder);
    await using server = new Server(command);
    await timed("restart, to the first query", server, () => server.query(FIRST_QUERY));
    figures["memory after it, MB"] = server.memoryMb("VmRSS");
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
  return figures;
}

/** Lines with the figures. */
export async function* restoreFigures(): AsyncIterable<string> {
  const dump = await Deno.makeTempFile();
  try {
    writeDump(dump);
    yield `A dump of ${ROWS} rows and ${
      Math.round(statSync(dump).size / 1e6)
    } MB: groundwork, then PostgreSQL`;
    const [ours, theirs] = [await measure(groundwork, dump), await measure(postgres, dump)];
    for (const [name, value] of Object.entries(ours)) {
      const columns = [value, theirs[name]].map((one) => (one?.toFixed(2) ?? "").padStart(10));
      yield name.padEnd(50) + columns.join("");
    }
  } finally {
    await Deno.remove(dump);
  }
}
