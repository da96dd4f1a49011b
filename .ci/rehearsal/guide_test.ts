/** Checks that the rehearsal runs the code of the guide to tenants. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { join } from "@std/path";
import { ROOT } from "../_project.ts";

const SETUP_BLOCK = /^```ts setup.*\n(?<code>[^]*?)^```$/gm;
/** A deployment has imports of its own, and takes its secret from the environment. */
const REPLACED_LINE = /^(?:import|const tokens) .*\n/gm;

const read = (path: string) => Deno.readTextFileSync(join(ROOT, path));
const readService = (path: string) => read(`.ci/rehearsal/service/${path}`);

Deno.test("The rehearsal's models, role and routes are those of the guide to tenants", () => {
  const blocks = Array.from(
    read("docs/libraries/orm_tenants.md").matchAll(SETUP_BLOCK),
    ({ groups }) => groups!["code"]!.replace(REPLACED_LINE, "").trim(),
  );
  const [table, view, role, engine, ...routes] = blocks;
  assertStringIncludes(engine!, "engine::memory:");
  assert(routes.length > 0);

  assertStringIncludes(readService("models.ts"), `${table}\n\n${view}`);
  assertStringIncludes(readService("desk.ts"), routes.join("\n\n"));
  assertEquals(
    readService("migrations/0003_tenant_role.up.sql").trim().split("\n"),
    role!.split("\n").slice(1, -1).map((line) => line.trim()),
  );
});
