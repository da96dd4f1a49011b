/**
 * What a small program pays for its imports, beside the peers: the size of its bundle, its files,
 * and the time of its import on the Node.js in `PATH`. Run `deno task pack` first.
 *
 *     deno task script bench/weight.ts groundwork-std-VERSION.tgz
 */
import { resolve } from "@std/path";
import { NPM, run } from "../.ci/_programs.ts";
import { LIBRARIES } from "../.ci/build/jsr_packages.ts";
import { PROGRAMS, weigh } from "../.ci/cores/weights.ts";
import { formatTable } from "../_internal/cli/table.ts";

const ROUNDS = 9;
const TIMER = `const startMs = performance.now();
  await import("./program.mjs");
  console.log(performance.now() - startMs);`;

const DRIZZLE_MIGRATOR = {
  packages: ["drizzle-orm@0.45.4", "pg@8.23.1"],
  code: `import { drizzle } from "drizzle-orm/node-postgres";
    import { migrate } from "drizzle-orm/node-postgres/migrator";
    export default (url, migrationsFolder) => migrate(drizzle(url), { migrationsFolder });`,
};

const PEERS: Partial<Record<keyof typeof PROGRAMS, { packages: string[]; code: string }>> = {
  "One route": {
    packages: ["hono@5.0.6"],
    code: `import { Hono } from "hono";
      export default new Hono().get("/", (c) => c.text("Hello"));`,
  },
  "One select on PostgreSQL": {
    packages: ["drizzle-orm@0.45.4", "pg@8.23.1"],
    code: `import { drizzle } from "drizzle-orm/node-postgres";
      import { integer, pgTable, text } from "drizzle-orm/pg-core";
      const users = pgTable("users", { id: integer().primaryKey(), name: text() });
      export default (url) => drizzle(url).select().from(users);`,
  },
  "`migrateUp()` on PostgreSQL": DRIZZLE_MIGRATOR,
  "`migrateUpWithoutEngine()`": DRIZZLE_MIGRATOR,
  "One RPC method": {
    packages: ["@trpc/server@11.37.2"],
    code: `import { initTRPC } from "@trpc/server";
      import { fetchRequestHandler } from "@trpc/server/adapters/fetch";
      const t = initTRPC.create();
      const router = t.router({ hello: t.procedure.query(() => "Hello") });
      export default { fetch: (req) => fetchRequestHandler({ endpoint: "/", req, router }) };`,
  },
  "`LruCache`": {
    packages: ["lru-cache@11.6.8"],
    code: `import { LRUCache } from "lru-cache";
      export default new LRUCache({ max: 100 });`,
  },
};

/** Returns a program's size, and its cells: KB, files, and the median milliseconds of its import. */
async function measure(
  folder: string,
  code: string,
): Promise<{ sizeBytes: number; cells: string[] }> {
  const { sizeBytes, files } = await weigh(folder, code);
  const timesMs: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    timesMs.push(Number(await run(folder, ["node", "--input-type=module", "-e", TIMER])));
  }
  const medianMs = timesMs.sort((a, b) => a - b)[ROUNDS >> 1]!;
  return { sizeBytes, cells: [sizeBytes / 1_000, files, medianMs].map((cell) => cell.toFixed(0)) };
}

async function printPrograms(folder: string): Promise<void> {
  const rows = [["program", "KB", "files", "ms", "peer", "KB", "files", "ms", "peer's KB / ours"]];
  for (const [name, { code }] of Object.entries(PROGRAMS)) {
    const peer = PEERS[name as keyof typeof PEERS];
    const ours = await measure(folder, code);
    if (peer === undefined) {
      rows.push([name, ...ours.cells]);
      continue;
    }

    const theirs = await measure(folder, peer.code);
    const ratio = (theirs.sizeBytes / ours.sizeBytes).toFixed(2);
    rows.push([name, ...ours.cells, peer.packages.join(" "), ...theirs.cells, ratio]);
  }
  console.log(formatTable(rows));
}

async function printEntryPoints(folder: string): Promise<void> {
  const rows = [["all exports of", "KB", "files", "ms"]];
  for (const name of LIBRARIES) {
    const { cells } = await measure(folder, `export * from "@groundwork/std/${name}";`);
    rows.push([name, ...cells]);
  }
  console.log(`\n${formatTable(rows)}`);
}

const [tarball] = Deno.args;
if (tarball === undefined) {
  console.error("Name the tarball that `deno task pack` has built");
  Deno.exit(2);
}

const folder = Deno.makeTempDirSync({ prefix: "groundwork-weight-" });
try {
  const peers = Object.values(PEERS).flatMap(({ packages }) => packages);
  await run(folder, [NPM, "install", "--no-audit", resolve(tarball), ...peers]);
  await printPrograms(folder);
  await printEntryPoints(folder);
} finally {
  Deno.removeSync(folder, { recursive: true });
}
