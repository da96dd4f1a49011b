import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

/** Has both workers do a job, and does not close the database. */
const WRITER = `
import { Database } from ${JSON.stringify(import.meta.resolve("../mod.ts"))};
const db = await Database.open("data", { compaction: "worker", memtableBytes: 500_000 });
const random = (length) => crypto.getRandomValues(new Uint8Array(length));
for (let i = 0; i < 300; i++) await db.put(random(8), random(10_000));
await db.compactRange();
console.log([...db.keys()].length);`;

ifAllowed.test("A program whose database uses workers", async (t) => {
  const folder = Deno.makeTempDirSync();
  Deno.writeTextFileSync(`${folder}/writer.ts`, WRITER);
  const map = import.meta.resolve("../../import_map.json");
  const { code, stdout } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "--allow-read", "--allow-write", `--import-map=${map}`, "writer.ts"],
    cwd: folder,
    env: { DENO_AUDIT_PERMISSIONS: `${folder}/audit.jsonl`, NO_COLOR: "1" },
    stderr: "inherit",
    signal: AbortSignal.timeout(60_000),
  }).output();
  const audit = Deno.readTextFileSync(`${folder}/audit.jsonl`).trim().split("\n");
  Deno.removeSync(folder, { recursive: true });

  await t.step("exits without `close()`", () => {
    assertEquals([code, new TextDecoder().decode(stdout)], [0, "300\n"]);
  });

  await t.step("does not ask for the environment, which would prompt on a terminal", () => {
    const requests = audit.map((line) => JSON.parse(line));
    assertEquals(requests.filter(({ permission, value }) => permission === "env" && !value), []);
  });
});
