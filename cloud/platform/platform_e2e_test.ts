/** The operations on a real cluster in this process, with plain processes as replicas. */
import {
  assert,
  assertEquals,
  assertMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { get } from "node:http";
import { text } from "node:stream/consumers";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { grpcClient } from "../../rpc/grpc/mod.ts";
import { loadService, messageOf } from "./_schema.ts";
import { Platform, PlatformError, type SourcedDeployment } from "./mod.ts";

const SERVER = `const { env } = process, fs = require("fs");
const read = (path) => fs.existsSync(path) ? fs.readFileSync(path, "utf8") : "";
require("http").createServer((_, response) =>
  response.end([env.INSTANCE, env.VERSION, read(env.SECRETS_DIR + "/key"), read("data/file")].join())
).listen(env.PORT);`;
const node = (script: string) => ["node", "-e", script];
const bytes = (value: string) => new TextEncoder().encode(value);

ifAllowed.test("A cluster deploys, updates, rolls back and moves applications", async (t) => {
  using folder = temporaryFolder();
  Deno.writeTextFileSync(`${folder.path}/server.cjs`, SERVER);
  await using platform = await Platform.start({
    nodes: 3,
    memoryBytes: 2 ** 30,
    nodeTimeoutMs: 30_000,
  });
  const app = {
    source: { kind: "folder", path: folder.path },
    command: ["node", "server.cjs"],
    monitorMs: 0,
  } satisfies Partial<SourcedDeployment>;
  const ask = (name: string) =>
    new Promise<string>((resolve, reject) =>
      get(
        platform.url,
        { headers: { host: `${name}.local` }, agent: false },
        (response) => resolve(text(response)),
      ).on("error", reject)
    );
  const replicas = async (name: string) =>
    (await platform.status()).apps.find((app) => app.name === name)!.replicas;

  await t.step("two deploys at once are ordered, and each builds on the other", async () => {
    await Promise.all([
      platform.deploy([{ name: "web", ...app, env: { VERSION: "1" } }]),
      platform.deploy([{
        name: "web",
        ...app,
        secrets: [{ name: "key", value: bytes("hunter2") }],
      }]),
    ]);
    assertEquals(await ask("web"), "web-1,1,hunter2,");
  });

  await t.step("a changed secret is a new release, which no report shows", async () => {
    const lines: string[] = [], progress = (line: string) => void lines.push(line);
    const change = [{
      name: "web",
      env: { VERSION: "2" },
      secrets: [{ name: "key", value: bytes("hunter3") }],
    }];
    await platform.deploy(change, { dryRun: true, progress });
    assertEquals(lines, ["web: changed", `  ~ env VERSION: "1" → "2"`, "  ~ secret key"]);
    await platform.deploy([{ name: "web", secrets: change[0]!.secrets }], { progress });
    assertEquals(await ask("web"), "web-1,1,hunter3,");
    const shown = JSON.stringify([
      lines,
      await platform.releases("web"),
      await platform.events(),
      await platform.status(),
    ]);
    assert(!shown.includes("hunter") && !shown.includes(btoa("hunter")));
    await platform.rollback("web");
    assertEquals(await ask("web"), "web-1,1,hunter2,");
  });

  await t.step(
    "a release whose command before it fails is rolled back with its last lines",
    async () => {
      const before = node(`console.log("no such table"); process.exit(3)`);
      const error = await assertRejects(
        () => platform.deploy([{ name: "web", env: { VERSION: "3" }, before }]),
        PlatformError,
      );
      assertEquals(
        error.message,
        "Release 5 of web was rolled back to release 4: web-before failed: exited with code 3\n[web-before] no such table",
      );
      assertEquals((await platform.releases("web")).map(({ state }) => state), [
        "failed",
        "current",
        "replaced",
        "replaced",
        "replaced",
      ]);
    },
  );

  await t.step("`run()` gives each line once, and the exit code", async () => {
    const lines: string[] = [],
      command = node(`console.log(process.env.VERSION + "\\n2\\n2"); process.exitCode = 7`);
    assertEquals([
      await platform.run("web", command, { progress: (line) => lines.push(line) }),
      lines,
    ], [7, ["1", "2", "2"]]);
  });

  await t.step({
    name: "`run()` does not report success with a part of the output (soak: it stores 8 MiB)",
    ignore: !IS_SOAK,
    async fn() {
      const command = node(`require("fs").writeSync(1, "x".repeat(9 << 20) + "\\nend\\n")`);
      await assertRejects(() => platform.run("web", command), PlatformError, "is incomplete");
    },
  });

  await t.step("a request without effect says so", async () => {
    const lines: string[] = [];
    await platform.deploy([{ name: "web" }], { progress: (line) => lines.push(line) });
    assertEquals(lines[1], "  web stays at release 4: its files and settings are the same");
    await assertRejects(() => Array.fromAsync(platform.logs("web-9")), PlatformError, "no replica");
    const source = { kind: "image", reference: `${new URL(platform.url).host}/web` } as const;
    const deploy = () => platform.deploy([{ name: "web", source }]);
    await assertRejects(deploy, PlatformError, "No node runs images");
  });

  await t.step("a secret that is not bytes is refused, and not quoted", async () => {
    const secrets = [{ name: "key", value: "hunter 4!" as never }];
    const error = await assertRejects(
      () => platform.deploy([{ name: "web", secrets }]),
      PlatformError,
    );
    assert(!error.message.includes("hunter"));
    const service = await loadService(), { input } = service.method("deploy")!;
    await using stub = grpcClient(service, new URL(platform.apiUrl).host, {
      call: { metadata: { authorization: `Bearer ${platform.token}` } },
    }) as unknown as AsyncDisposable & { deploy(request: unknown): AsyncIterable<unknown> };
    const call = (fields: object) =>
      Array.fromAsync(stub.deploy(messageOf(input, { deployments: [{ name: "web", ...fields }] })));
    await assertRejects(() => call({ secrets }), Error, "must be base64");
    await assertRejects(() => call({ source: app.source }), Error, "send it with Upload");
  });

  await t.step("a mistake in one application deploys none", async () => {
    const error = await assertRejects(
      () => platform.deploy([{ name: "good", ...app }, { name: "bad", source: app.source }]),
      PlatformError,
    );
    assertEquals([error.code, (await platform.status()).apps.length], ["invalid_argument", 1]);
    await assertRejects(() => platform.scale("webb", 1), PlatformError, `Did you mean "web"?`);
  });

  await t.step("what does not fit waits and says why", async () => {
    const error = await assertRejects(
      () => platform.deploy([{ name: "big", ...app, memoryBytes: 2 ** 31 }]),
      PlatformError,
    );
    assertStringIncludes(error.message, "big-1 waits: node-1 has too little memory for 2 GiB");
    await platform.remove("big");
  });

  await t.step("a volume outlives its application, and a drain leaves it where it is", async () => {
    const db = { name: "db", ...app, volumes: [{ name: "data", target: "data" }] };
    await platform.deploy([{
      ...db,
      before: node(`require("fs").writeFileSync("data/file", "kept")`),
    }]);
    await assertRejects(() => platform.run("db", ["true"]), PlatformError, "scale it to 0");
    await assertRejects(() => platform.removeVolume("data"), PlatformError, "db uses it");
    await platform.remove("db");
    const home = (await platform.status()).volumes[0]!.node;
    await platform.deploy([db]);
    await platform.scale("web", 3);
    const lines: string[] = [];
    await platform.drain(home, { progress: (line) => lines.push(line) });
    assertMatch(lines.join("\n"), /db-1 stays with its volume\n {2}web-\d → node-\d/);
    assertEquals([await ask("db"), (await replicas("web")).filter(({ node }) => node === home)], [
      "db-1,,,kept",
      [],
    ]);
    await platform.remove("db");
    await platform.removeVolume("data");
    assertEquals((await platform.status()).volumes, []);
    await platform.drain(home, { undo: true });
  });

  await t.step(
    "the others take over from a node that fails, which can then be removed",
    async () => {
      await assertRejects(
        () => platform.removeNode("node-3"),
        PlatformError,
        "drain or stop it first",
      );
      await platform.deploy([{
        name: "db",
        ...app,
        volumes: [{ name: "data", target: "data" }],
        constraints: ["name=node-3"],
      }]);
      await assertRejects(() => platform.failNode("node-3"), PlatformError, "db-1 waits");
      assertEquals((await replicas("web")).map(({ state, node }) => node !== "node-3" && state), [
        "ready",
        "ready",
        "ready",
      ]);
      await platform.removeNode("node-3");
      assertEquals((await platform.status()).nodes.map(({ name }) => name), ["node-1", "node-2"]);
    },
  );

  await t.step(
    "the volume of a removed node is replaced only once it has been given up",
    async () => {
      assertEquals(
        (await platform.events("node-3")).at(-1)!.message,
        "Removed on request, with the volumes data",
      );
      const move = () => platform.deploy([{ name: "db", constraints: [], timeoutMs: 1 }]);
      await assertRejects(move, PlatformError, "the volume data is on node-3");
      await platform.removeVolume("data");
      await platform.deploy([{ name: "db", constraints: [] }]);
      assertEquals(await ask("db"), "db-1,,,");
    },
  );
});
