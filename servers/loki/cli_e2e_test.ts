import { assertEquals, assertMatch } from "@std/assert";
import * as fs from "node:fs";
import { gunzipSync } from "node:zlib";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { Child } from "./_test_processes.ts";
import { LogClient } from "./client.ts";

ifAllowed.test("three agents, a server, search, tail and export print what the manual shows", async () => {
  using folder = temporaryFolder();
  await using children = new AsyncDisposableStack();
  const start = (...args: string[]) => children.use(Child.logs(...args));
  const server = start(
    "serve",
    "--port",
    "0",
    "--max-past",
    "200y",
    "--max-future",
    "200y",
    "--data",
    `${folder.path}/storage`,
  );
  const [, port] = await server.prints(
    /^Listening on http:\/\/127\.0\.0\.1:(\d+)\n {2}Connected agents: 0\n {2}Logs\/second: 0\n {2}Storage used: \d+ B\n/,
  );
  const address = `127.0.0.1:${port}`, names = ["web-01", "web-03", "db-01"];
  const agents = names.map((name) => {
    const root = `${folder.path}/${name}`;
    for (const part of ["nginx", "app"]) fs.mkdirSync(`${root}/${part}`, { recursive: true });
    for (const part of ["access", "error"]) fs.writeFileSync(`${root}/nginx/${part}.log`, "");
    fs.writeFileSync(
      `${root}/agent.yaml`,
      `name: ${name}\nstate_dir: state\naggregators: ["${address}"]\n` +
        "sources: [nginx/access.log, nginx/error.log, app/*.log]\n",
    );
    return start("agent", "--config", `${root}/agent.yaml`);
  });
  for (const [i, agent] of agents.entries()) {
    const root = `${folder.path}/${names[i]}`;
    await agent.prints(/Streaming\.\.\.\n/);
    assertEquals(
      agent.out,
      `Watching:
  - ${root}/nginx/access.log (streaming)
  - ${root}/nginx/error.log (streaming)
  - ${root}/app/*.log (watching for new files)

Connected to aggregator at ${address}
Streaming...
`,
    );
  }
  const write = (name: string, file: string, line: string) =>
    fs.appendFileSync(`${folder.path}/${name}/${file}.log`, `${line}\n`);
  write("web-01", "nginx/error", "2025-01-10 14:32:01 ERROR: Connection refused");
  write("web-01", "app/new", "2025-01-10 14:33:02 ERROR: Out of memory");
  write("web-03", "app/new", "2025-01-09 23:59:59 INFO: Started");
  write("web-03", "app/new", "2025-01-10 14:32:15 ERROR: Timeout after 30s");
  write("db-01", "app/new", "2025-01-10 14:32:20 ERROR: Deadlock");
  await using client = await LogClient.connect(address);
  await until(async () => (await client.count()).lines === 5);
  assertEquals((await client.agents()).filter(({ isConnected }) => isConnected).length, 3);

  const filter = ["--url", address, "--source", "web-*", "--pattern", "ERROR"];
  const output = `${folder.path}/logs-2025-01-09.gz`;
  const search = start("search", "--from", "2025-01-10 14:00", ...filter);
  const exporting = start("export", "--url", address, "--date", "2025-01-09", "--output", output);
  const tail = start("tail", ...filter);
  assertEquals([await search.ended, await exporting.ended], [0, 0]);
  assertEquals(
    search.out,
    `[web-01] 2025-01-10 14:32:01 ERROR: Connection refused
[web-03] 2025-01-10 14:32:15 ERROR: Timeout after 30s
[web-01] 2025-01-10 14:33:02 ERROR: Out of memory
`,
  );
  assertMatch(exporting.out, /^Exported 1 line \(compressed: \d+ B\)\n$/);
  assertEquals(
    `${gunzipSync(fs.readFileSync(output))}`,
    "[web-03] 2025-01-09 23:59:59 INFO: Started\n",
  );

  await until(async () => (await client.stats()).tails === 1);
  write("web-01", "nginx/error", "2025-01-10 14:35:01 ERROR: Connection refused");
  await tail.prints(/\n/);
  assertEquals(
    [await tail.stop("SIGINT"), tail.out, tail.err],
    [0, "[web-01] 2025-01-10 14:35:01 ERROR: Connection refused\n", ""],
  );
  for (const child of [...agents, server]) assertEquals(await child.stop("SIGTERM"), 0);
});
