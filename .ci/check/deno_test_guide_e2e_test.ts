/** Runs the guide to `Deno.test` as a project, with the flags that it prints. `ok.ts` checks its types. */
// Needs Deno: it runs `deno test`.
import { assert, assertEquals, assertMatch } from "@std/assert";
import { join } from "@std/path";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { ROOT } from "../_project.ts";
import { PROJECT_PAGE, writeProject } from "./_guide_examples.ts";

/** Checks the guide's last section, and that its settings turn the sanitizers on. */
const SHARING_TEST = `
import { LruCache } from "@groundwork/std/cache";
import { RedisClient } from "@groundwork/std/cache/redis_client";
import { Database, MemoryFileSystem } from "@groundwork/std/kv";
import { open, sql } from "@groundwork/std/orm";
import { RpcClient, RpcServer } from "@groundwork/std/rpc";
import { startRedis } from "@groundwork/std/testing/redis";
import { HttpClient, serve } from "@groundwork/std/web";

const stack = new AsyncDisposableStack();
Deno.test.afterAll(() => stack.disposeAsync());
const engine = stack.use(open("engine::memory:"));
const cache = stack.use(new LruCache({ maxEntries: 1, ttlMs: 1_000 }));
const kv = stack.use(await Database.open("/kv", { ttl: true, fileSystem: new MemoryFileSystem() }));
const redis = stack.use(await RedisClient.connect(stack.use(await startRedis()).url));
const server = stack.use(await RpcServer.start({ port: 0, services: { A: { a() {} } } }));
const client = stack.use(await RpcClient.connect(server.url));

for (const name of ["first", "second"]) {
  Deno.test(name, async () => {
    await engine.query(sql\`select 1\`);
    cache.set(name, 1);
    await kv.put(new Uint8Array(1), new Uint8Array(1), { ttlMs: 1_000 });
    await redis.set(name, "1");
    await client.call("A.a");
  });
}

Deno.test("steps", async (t) => {
  await using server = serve({ port: 0 }, () => new Response("Hello"));
  await using client = new HttpClient();
  const fn = async () => void await (await client.request(server.url)).text();
  // The client's connection outlives each step. The enclosing test is still checked.
  for (const name of ["first", "second"]) {
    await t.step({ name, sanitizeOps: false, sanitizeResources: false, fn });
  }
});

Deno.test("leaks", () => void setTimeout(() => {}, 600_000));
`;

async function runTests(cwd: string, flags: string[]): Promise<string> {
  const map = STD_FLAGS[0]!.startsWith("--import-map=") ? "import_map.json" : "import_map.json";
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["test", `--import-map=${join(ROOT, map)}`, "--no-lock", "--no-check", ...flags],
    cwd,
    env: { NO_COLOR: "1" },
  }).output();
  return new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
}

ifAllowed.test("The guide to `Deno.test` passes with sanitizers on", async () => {
  const page = Deno.readTextFileSync(join(ROOT, PROJECT_PAGE));
  using folder = temporaryFolder();
  writeProject(folder.path);

  const denoTest = (...flags: string[]) => runTests(folder.path, flags);

  const flags = /^deno test (.*)$/m.exec(page)![1]!.split(" ");
  const count = page.match(/^Deno\.test\(/gm)!.length;
  const output = await denoTest(...flags);
  assert(output.includes(`ok | ${count} passed | 0 failed`), output);
  assertMatch(await denoTest("notes_test.ts"), /ok \| 1 passed/);

  Deno.writeTextFileSync(join(folder.path, "sharing_test.ts"), SHARING_TEST);
  const sharing = await denoTest(...flags, "sharing_test.ts");
  assertEquals(sharing.match(/^\w+(?= \.\.\. FAILED)/gm), ["leaks"], sharing);
  assertMatch(sharing, /3 passed \(2 steps\) \| 1 failed/);
});
