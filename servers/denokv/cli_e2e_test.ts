import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { fromFileUrl, join } from "@std/path";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ConnectClient, TOKEN } from "../../_internal/testing/kv_connect.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { command, ServerProcess } from "./testdata/node_process.ts";

const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await command(args).output();
  return `${code} ${text(stdout)}${text(stderr)}`;
}

async function evaluate(code: string): Promise<string> {
  const options = {
    args: ["eval", ...STD_FLAGS, "--unstable-kv", code],
    env: { DENO_KV_ACCESS_TOKEN: TOKEN, NO_COLOR: "1" },
  };
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), options).output();
  return text(stdout).trim() + text(stderr);
}

ifAllowed.test("a node imports a Deno KV file, survives a kill, and exports a file that Deno opens (Deno)", async () => {
  using folder = temporaryFolder();
  const [data, before, after] = ["my data", "before.db", "after.db"].map((name) =>
    join(folder.path, name)
  ) as [string, string, string];
  const open = (path: string) => `const kv = await Deno.openKv(${JSON.stringify(path)});`;
  await evaluate(
    `${
      open(before)
    } await kv.atomic().set(["a"], new Map([[1, 2]])).set(["b"], new Uint8Array()).sum(["n"], 1n)
    .set(["t"], 1, { expireIn: 3_600_000 }).commit(); kv.close();`,
  );
  {
    await using node = new ServerProcess(["serve", "--data", data, "--port", "0"]);
    const url = await node.ready;
    assertMatch(await run("import", before, "--url", url), /^0 Imported 4 entries/);
    assertEquals(await evaluate(`${open(url)} await kv.atomic().sum(["n"], 2n).commit();`), "");
  }
  await using node = new ServerProcess(["serve", "--data", data, "--port", "0"]);
  const url = await node.ready;
  assertMatch(await run("export", after, "--url", url), /^0 Exported 4 entries/);
  const shown = await evaluate(
    `${open(after)} const all = await Array.fromAsync(kv.list({ prefix: [] }));
    console.log(...all.map(({ value }) => value), (await kv.set(["z"], 1)).versionstamp > all[2].versionstamp); kv.close();`,
  );
  assertEquals(shown, "Map(1) { 1 => 2 } Uint8Array(0) [] [Deno.KvU64: 3n] 1 true");
  assertEquals(
    await run("rule", "!deno!", "--replicas", "5", "--url", url),
    "0 The rule waits for more stores: 5 replicas need 5 stores, and the cluster has 1\n",
  );
  assertMatch(await run("status", "--url", url), /^0 STORE.*\n1 .* scheduler\n[^]*"!deno!" +5/);
  assertEquals(await node.stop("SIGTERM"), 0);
});

ifAllowed.test("messages survive a kill of the node and of their listener, and a trip through a file (Deno)", async () => {
  using folder = temporaryFolder();
  const [data, file] = [join(folder.path, "data"), join(folder.path, "file.db")];
  const connect = (url: string) =>
    `import { withQueues } from "${import.meta.resolve("../kv_connect/mod.ts")}";
    const kv = withQueues(await Deno.openKv("${url}"), { leaseMs: 1_000 });`;
  {
    await using node = new ServerProcess(["serve", "--data", data, "--port", "0"]);
    const die = `await kv.enqueue(new Set([7])); kv.listenQueue(() => Deno.exit());`;
    assertEquals(await evaluate(connect(await node.ready) + die), "");
  }
  await using node = new ServerProcess(["serve", "--data", data, "--port", "0"]);
  const url = await node.ready;
  assertMatch(await run("export", file, "--url", url), /^0 Exported/);
  assertMatch(await run("import", file, "--database", "copy", "--url", url), /^0 Imported/);
  const listen = `const all = await Array.fromAsync(kv.list({ prefix: [] }));
    await kv.listenQueue((value) => { console.log(all, value); kv.close(); });`;
  for (const database of [url, `${url}/copy`]) {
    assertEquals(await evaluate(connect(database) + listen), "[] Set(1) { 7 }");
  }
  assertMatch(
    await run("backup", `${file}.root`, "--database", "/", "--url", url),
    /^0 Saved 1 entry/,
  );
});

ifAllowed.test("the command line refuses an option of another command", async () => {
  assertStringIncludes(await run("status", "--data", "x"), '2 Unknown option "--data"');
});

ifAllowed.test("`kv serve` keeps an acknowledged write over a kill", async () => {
  using folder = temporaryFolder();
  const program = fromFileUrl(new URL("../../kv/cli.ts", import.meta.url));
  for (const isFirst of [true, false]) {
    await using server = new ServerProcess(
      ["serve", "--data", folder.path, "--port", "0"],
      program,
    );
    await using client = new ConnectClient(await server.ready);
    if (isFirst) await client.put("a", "1");
    else assert(await client.get("a") === "1" && await server.stop("SIGTERM") === 0);
  }
});
