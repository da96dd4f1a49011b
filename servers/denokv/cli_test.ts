import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import * as fs from "node:fs";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { COMMANDS } from "./cli.ts";
import { ShardedClient, ShardedCluster } from "./mod.ts";
import { bytes } from "./store/_test_lists.ts";

/** Runs commands with a token, and collects what they print. */
function terminal(token: string) {
  const folder = temporaryFolder();
  fs.writeFileSync(`${folder.path}/token`, token, { mode: 0o600 });
  const lines: string[] = [];
  const { log, error } = console;
  const print = console.log = console.error = (line: string) => void lines.push(line);
  const stopping = new AbortController();
  const run = async (line: string) => {
    const args = `${line} --password-file @/token`.split(" ").map((word) =>
      word.replace("@", folder.path)
    );
    const code = await runCommands(COMMANDS, args, stopping.signal, { print, error: print });
    return [code, ...lines.splice(0)].join(" ").split("\n")[0]!;
  };
  const close = () => {
    Object.assign(console, { log, error });
    folder[Symbol.dispose]();
  };
  return { run, lines, stopping, [Symbol.dispose]: close };
}

ifAllowed.test("`denokv serve` says where it listens and where its data is", async () => {
  await using cluster = await ShardedCluster.start({ stores: 1 });
  using shell = terminal(cluster.token);
  assertStringIncludes(
    await shell.run(`serve --port 0 --join ${cluster.urls}`),
    "2 --join needs --data.",
  );
  assertStringIncludes(await shell.run("serve --port 0 --ca @/token"), "2 --ca needs --tls-cert");
  const serve = async (options: string) => {
    using shell = terminal(cluster.token);
    const serving = shell.run(`serve --port 0 --log-format json ${options}`.trim());
    const line = await until(() => shell.lines.find((line) => line.includes("listening on")));
    await using client = await ShardedClient.connect(line.split(" ").at(-1)!, {
      token: cluster.token,
    });
    const { region, zone } = (await client.admin.status()).stores[0]!;
    const printed = shell.lines.filter((line) => !line.startsWith("{")).join("; ");
    shell.stopping.abort();
    return `${(await serving)[0]} ${region}/${zone} ${printed.replace(/http:[^;]*/, "URL")}`;
  };
  assertEquals(
    await serve("--region eu --zone z"),
    "0 eu/z Store 1 is listening on URL; The data is in memory; give --data to keep it",
  );
  assertEquals(await serve("--data @/data"), "0 / Store 1 is listening on URL");
});

ifAllowed.test("`denokv` sets rules, drains a store, and copies entries", async () => {
  await using cluster = await ShardedCluster.start({ stores: 4 });
  await using db = await cluster.connect();
  using shell = terminal(cluster.token);
  const run = (line: string) => shell.run(`${line} --url ${cluster.urls.join()}`);
  await db.put(bytes("!deno!!shop!=a"), bytes("1"));
  await db.put(bytes("b"), bytes("2"));
  assertEquals(await run("backup @/all"), "0 Saved 2 entries, 17 B");
  assertEquals(await run("backup @/shop --database /shop"), "0 Saved 1 entry, 15 B");
  assertMatch(await run("restore @/all"), /^1 .*The target holds keys already/);
  assertEquals(await run("restore @/all --overwrite"), "0 Restored 2 entries, 17 B");

  assertMatch(await run("drain four"), /^2 "drain" needs a store's id/);
  assertEquals(await run("drain 2"), "0 Store 2 is empty and can be stopped");
  assertEquals((await db.admin.status()).stores[1]!.replicas, 0);
  assertMatch(await run("status"), /^0 STORE +ADDRESS/);

  const rules = async () => JSON.parse((await run("status --json")).slice(2)).rules.slice(1);
  assertEquals([await run("rule p"), await run("rule q --replicas 1")], ["0", "0"]);
  assertEquals(await rules(), [{ prefix: "p", replicas: 3 }, { prefix: "q", replicas: 1 }]);
  assertMatch(await run("rule p --delete --replicas 1"), /^2 --delete takes only the prefix/);
  assertEquals([await run("rule p --delete"), await rules()], ["0", [{
    prefix: "q",
    replicas: 1,
  }]]);
});
