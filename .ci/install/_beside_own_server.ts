/** `globalSetup()` of the installed package, under Vitest, while another server has the declared port. */
import { assertEquals, assertMatch } from "@std/assert";
import { join } from "@std/path";
import { listenSockets } from "../../_internal/net/listen.ts";
import { run } from "../_programs.ts";

/** The migration and the tests have the port in their code. */
function filesOf(port: number): Record<string, string> {
  const setUp = (more: string) =>
    `import { globalSetup } from "@groundwork/std/testing";
    import query from "./query.cjs";
    const migrations = () => query("CREATE TABLE owners (name text)");
    export default globalSetup({ compose: true, postgres: { migrations }, ${more} });`;
  const testOf = (name: string) =>
    `const query = require("./query.cjs");
    test("has a fork of its own", async () => {
      await query("INSERT INTO owners VALUES ('${name}')");
      expect((await query("TABLE owners")).rows).toEqual([{ name: "${name}" }]);
    }, 200_000);`;
  const configOf = (settings: object) =>
    `export default { test: ${JSON.stringify({ globals: true, ...settings })} };`;

  return {
    "compose.yaml": `services:
      db: { image: postgres, ports: ["${port}:5432"], environment: [POSTGRES_PASSWORD=x] }`,
    "query.cjs": `module.exports = async (sql) => {
      const pool = new (require("pg").Pool)({ connectionString: "postgres://postgres:x@localhost:${port}" });
      return await pool.query(sql).finally(() => pool.end());
    };`,
    "services.mjs": setUp(""),
    "parallel_services.mjs": setUp('parallel: 2, isolate: "file"'),
    "forks.config.mjs": configOf({
      globalSetup: "./services.mjs",
      setupFiles: ["@groundwork/std/testing/vitest"],
    }),
    "parallel.config.mjs": configOf({ globalSetup: "./parallel_services.mjs" }),
    "a.test.js": testOf("a"),
    "b.test.js": testOf("b"),
  };
}

/** Runs the project inside a folder that has the package, `pg` and Vitest. */
export async function checkSetupBesideServer(folder: string): Promise<void> {
  let visitCount = 0;
  await using resources = new AsyncDisposableStack();
  const server = await listenSockets({}, (socket) => {
    visitCount++;
    socket.destroy();
  });
  resources.defer(() => server.close());

  const project = join(folder, "beside");
  Deno.mkdirSync(project);
  for (const [name, text] of Object.entries(filesOf(server.port))) {
    Deno.writeTextFileSync(join(project, name), text);
  }

  const vitest = join(folder, "node_modules", "vitest", "vitest.mjs");
  for (const config of ["forks.config.mjs", "parallel.config.mjs"]) {
    assertMatch(await run(project, ["node", vitest, "run", "-c", config]), /Tests +2 passed/);
  }
  assertEquals(visitCount, 0);
}
