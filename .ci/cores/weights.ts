/** Small programs on the npm package, and the sizes of their bundles. `bench/weight.ts` adds the peers. */
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { run } from "../_programs.ts";
import { ROOT } from "../_project.ts";
import { findTool } from "../_tools.ts";
import { LIBRARIES } from "../build/jsr_packages.ts";

interface Program {
  /** The size of its bundle. Lower it when the bundle shrinks. */
  sizeBytes: number;
  code: string;
}

const MAX_GROWTH = 1.1;

export const PROGRAMS = {
  "One route": {
    sizeBytes: 200_395,
    code: `import { App } from "@groundwork/std/web/app";
      export default new App().get("/", (c) => c.text("Hello"));`,
  },
  "One select on PostgreSQL": {
    sizeBytes: 320_200,
    code: `import { integer, table, text } from "@groundwork/std/orm/models";
      import { postgres } from "@groundwork/std/orm/postgres/database";
      const users = table("users", { id: integer().primaryKey(), name: text() });
      export default (url) => postgres(url).select().from(users);`,
  },
  "One `table()`": {
    sizeBytes: 23_293,
    code: `import { integer, table, text } from "@groundwork/std/orm/models";
      export default table("users", { id: integer().primaryKey(), name: text() });`,
  },
  "`migrateUp()` on PostgreSQL": {
    sizeBytes: 558_182,
    code: `import { migrateUp } from "@groundwork/std/orm/migrations";
      import { postgres } from "@groundwork/std/orm/postgres/database";
      export default (url, migrations) => migrateUp(postgres(url), migrations);`,
  },
  "`migrateUpWithoutEngine()`": {
    sizeBytes: 513_839,
    code: `import { migrateUpWithoutEngine } from "@groundwork/std/orm/migrations";
      import { postgres } from "@groundwork/std/orm/postgres/database";
      export default (url, migrations) => migrateUpWithoutEngine(postgres(url), migrations);`,
  },
  "`open()`": {
    sizeBytes: 503_554,
    code: `import { open } from "@groundwork/std/orm";
      export default (url) => open(url);`,
  },
  "`open()`, with the SQL engine": {
    sizeBytes: 2_688_246,
    code: `import "@groundwork/std/servers/postgres";
      import { open } from "@groundwork/std/orm";
      export default (url) => open(url);`,
  },
  "One RPC method": {
    sizeBytes: 68_762,
    code: `import { RpcHandler } from "@groundwork/std/rpc/http";
      export default new RpcHandler({ services: { Text: { hello: () => "Hello" } } });`,
  },
  "`LruCache`": {
    sizeBytes: 20_471,
    code: `import { LruCache } from "@groundwork/std/cache";
      export default new LruCache({ maxEntries: 100 });`,
  },
} satisfies Record<string, Program>;

/** `bench/whole_app.ts` compares this program with its peers. */
const WHOLE_APP = { sizeBytes: 729_263, path: "bench/whole_app/groundwork.mjs" };

export interface Weight {
  /** The minified bundle, without code splitting. */
  sizeBytes: number;
  /** The files of packages that the bundler has read. */
  files: number;
}

/** Writes a program as `program.mjs` in a folder that has its packages, and bundles it for Node.js. */
export async function weigh(folder: string, code: string): Promise<Weight> {
  Deno.writeTextFileSync(join(folder, "program.mjs"), code);
  const flags = ["--bundle", "--minify", "--format=esm", "--platform=node"];
  const outputs = ["--outfile=weighed.mjs", "--metafile=weighed.json"];
  await run(folder, [await findTool("esbuild"), "program.mjs", ...flags, ...outputs]);

  const meta = JSON.parse(Deno.readTextFileSync(join(folder, "weighed.json")));
  return {
    sizeBytes: meta.outputs["weighed.mjs"].bytes,
    files: Object.keys(meta.inputs).length - 1,
  };
}

/** Fails if a program has grown by a tenth. */
export async function checkWeights(folder: string): Promise<void> {
  const code = Deno.readTextFileSync(join(ROOT, WHOLE_APP.path));
  const programs = { ...PROGRAMS, "A whole application": { ...WHOLE_APP, code } };

  const grown: string[] = [];
  for (const [name, program] of Object.entries(programs)) {
    const { sizeBytes } = await weigh(folder, program.code);
    const line = `${name}: ${sizeBytes} bytes, recorded as ${program.sizeBytes}`;
    if (sizeBytes >= program.sizeBytes * MAX_GROWTH) grown.push(line);
    else console.log(`ok     ${line}`);
  }
  assertEquals(grown, [], "These bundles have grown by a tenth");
}

/** Fails if importing a module runs a probe, or builds a large table. */
export async function checkImportWork(folder: string): Promise<void> {
  const script = "import_work.mjs";
  Deno.copyFileSync(join(ROOT, ".ci", "cores", script), join(folder, script));
  const modules = LIBRARIES.map((name) => `@groundwork/std/${name}`);
  assertEquals(await run(folder, ["node", script, ...modules]), "");
  console.log("ok     no probe or large table in the modules' imports");
}
