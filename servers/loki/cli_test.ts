import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { main } from "./cli.ts";
import { LogServer } from "./mod.ts";

function start(args: string[], env: Record<string, string> = {}) {
  // The commands are loaded by URL. Without the permission for that, this denial skips the test.
  Deno.statSync(import.meta.filename!);
  const stopping = new AbortController(), printed = { out: "", err: "" };
  const ended = main(args, {
    write: (text) => Promise.resolve(void (printed.out += text)),
    error: (line) => printed.err += `${line}\n`,
    env: (name) => env[name],
    isTerminal: false,
    signal: stopping.signal,
  }).then((code) => ({ code, ...printed }));
  return { printed, ended, stop: () => (stopping.abort(), ended) };
}

ifAllowed.test("the reading commands print counts, context, JSON, patterns and metrics", async () => {
  await using server = await LogServer.start({
    port: 0,
    limits: { maxPastMs: Infinity, maxFutureMs: Infinity },
    admin: true,
    token: "s3cret",
  });
  const time = (second: number) => `2025-01-10T14:32:0${second}Z`;
  await server.store.write({ source: "web-01" }, [
    { line: "took ms=5", time: time(1) },
    { line: "\x1b[31mERROR\x1b[0m \x9b2J\n  at main", time: time(2) },
    { line: "took ms=7", time: time(3), metadata: { incomplete: "no_newline" } },
  ]);
  await server.store.write({ source: "db-01" }, [{ line: "error: full", time: time(4) }]);
  const env = { GROUNDWORK_LOGS_URL: server.url, GROUNDWORK_LOGS_TOKEN: "s3cret" };
  const out = async (...args: string[]) => {
    const { code, out, err } = await start([...args, "--utc"], env).ended;
    assertEquals([code, err], [0, ""], args.join(" "));
    return out;
  };
  assertEquals(
    await out("search", "ERROR", "-C", "1"),
    `- [web-01] 2025-01-10 14:32:01 took ms=5
[web-01] 2025-01-10 14:32:02 ERROR \n    at main
- [web-01] 2025-01-10 14:32:03 took ms=7 [no newline]\n`,
  );
  assertEquals(
    await out("search", "--newest-first", "-n", "2", "--raw"),
    "error: full\ntook ms=7\n",
  );
  assertEquals(await out("search", "-c"), "3  web-01\n1  db-01\n4  total\n");
  assertEquals(
    await out("search", "-i", "error", "-c", "--source", "db-*"),
    "1  db-01\n1  total\n",
  );
  const json = await out("search", "--text", "ERROR", "--json");
  assertStringIncludes(json, "\\u009b2J");
  assertEquals(JSON.parse(json).time, "2025-01-10T14:32:02.000Z");
  assertMatch(await out("patterns", "--from", time(0), "took"), /^2 {2}new {2}took /);
  const sum = 'sum by (source) (sum_over_time({} |= "took" | logfmt | unwrap ms [1m]))';
  assertEquals(await out("query", sum, "--time", time(9)), '{source="web-01"}  12\n');
  assertEquals(await out("delete", "took"), "Would delete 2 lines; add --yes to do it\n");
  assertEquals(await out("delete", "took", "--yes"), "Deleted 2 lines\n");
  assertMatch(await out("status"), /^2 lines in /);

  const refused = await start(["search", "--url", server.url]).ended;
  assertEquals(refused.code, 1);
  assertStringIncludes(refused.err, "--password-file");
});

ifAllowed.test("`server` reads tokens and alerts from files, and `agent --once` sends with one", async () => {
  using folder = temporaryFolder();
  const file = (name: string, text: string) => {
    fs.writeFileSync(`${folder.path}/${name}`, text);
    return `${folder.path}/${name}`;
  };
  const alerts =
    "alerts:\n- { name: Never, query: 'vector(0) > 1', webhook: 'http://127.0.0.1:1', for: 1h }";
  const server = start([
    ...["serve", "--port", "0", "--password-file", file("token", "\ufeffadmin\r\n")],
    ...["--agent-tokens", file("agents", "web-01: 0123\n"), "--alerts", file("alerts", alerts)],
    ...["--retain", "debug-*=1d", "--max-line-bytes", "1k"],
  ]);
  await until(() => server.printed.out);
  const GROUNDWORK_LOGS_URL = `127.0.0.1:${/:(\d+)/.exec(server.printed.out)![1]}`;
  const send = (path: string) =>
    start(["agent", "--name", "web-01", "--state-dir", `${folder.path}/state`, "--once", path], {
      GROUNDWORK_LOGS_URL,
      GROUNDWORK_LOGS_TOKEN: "0123",
    }).ended;
  assertStringIncludes((await send(file("a.log", "one\ntwo\n"))).out, "Sent 2 lines to 127.0.0.1:");
  for (const path of [file("b.log", `${"x".repeat(2000)}\n`), `${folder.path}/missing.log`]) {
    assertEquals((await send(path)).code, 1, path);
  }
  const { out } = await start(["status"], { GROUNDWORK_LOGS_URL, GROUNDWORK_LOGS_TOKEN: "admin" })
    .ended;
  assertMatch(out, /^web-01 +connected +127\.0\.0\.1 +2 +0 B .*^Never +inactive$/ms);
  assertEquals((await server.stop()).code, 0);
});

ifAllowed.test("wrong arguments exit with 2 before anything is started", async () => {
  const cases = {
    "": "A command is missing",
    serch: 'Did you mean "search"?',
    "agent": "Give --config",
    "agent --config a --name b": "--name belongs in that file",
    "serve --when-full refuse": "--when-full",
    "serve --tls-cert a": "go together",
    "search --from soon": "is not a time",
    "search --from today --to yesterday": "must be before",
    "search a --pattern b": "Unexpected argument",
    "search --count -n 1": "exclude each other",
    "tail --to now": 'Unknown option "--to"',
    "export --date today": "--output is missing",
    "export --date 1h --output a": "needs a day",
    "delete --yes": "at least one filter",
  };
  for (const [args, message] of Object.entries(cases)) {
    const { code, err } = await start(args.split(" ").filter(Boolean)).ended;
    assertStringIncludes(err, message);
    assertEquals(code, 2, args);
  }
  assertStringIncludes((await start(["help", "tail"]).ended).out, "--source <name>");
});

ifAllowed.test("the commands refuse flags that contradict each other or lack a value", async () => {
  const cases: [args: string, message: string, env?: Record<string, string>][] = [
    ["search --json --raw", "--json and --raw exclude each other"],
    ["search --url ftp://a", "--url needs HOST:PORT"],
    ["export", "--output is missing"],
    ["export --output a --date today --to now", "--date excludes --from and --to"],
    ["export --output a --date now", "--date needs a day"],
    ["serve --port 0 --agent-tokens a", "needs --password-file too"],
    ["serve --port 0", "is set but empty", { GROUNDWORK_LOGS_TOKEN: "" }],
  ];
  for (const [args, message, env] of cases) {
    // No case gets as far as connecting, and this address would stop one that did.
    const { code, err } = await start(args.split(" "), { GROUNDWORK_LOGS_URL: "none://", ...env })
      .ended;
    assertEquals(code, 2, args);
    assertStringIncludes(err, message);
  }
});

ifAllowed.test("`export --date` writes exactly one day, and `tail` ends quietly when it is stopped", async () => {
  using folder = temporaryFolder();
  const limits = { maxPastMs: Infinity, maxFutureMs: Infinity };
  await using server = await LogServer.start({ port: 0, limits });
  const times = ["09T23:59:59", "10T00:00:00", "10T23:59:59", "11T00:00:00"];
  await server.store.write(
    { source: "a" },
    times.map((line) => ({ line, time: `2025-01-${line}Z` })),
  );
  const env = { GROUNDWORK_LOGS_URL: server.url }, path = `${folder.path}/day`;
  const flags = ["--utc", "--date", "2025-01-10", "--format", "raw", "--output", path];
  const { code, out, err } = await start(["export", ...flags], env).ended;
  assertEquals([code, err], [0, ""]);
  assertMatch(out, /^Exported 2 lines/);
  assertEquals(fs.readFileSync(path, "utf8"), "10T00:00:00\n10T23:59:59\n");

  const tail = start(["tail", "-n", "1", "--raw"], env);
  await until(() => tail.printed.out !== "");
  assertEquals(await tail.stop(), { code: 0, out: "11T00:00:00\n", err: "" });
});

ifAllowed.test("`server` tells on standard error how it can be reached", async () => {
  const notesOf = async (...flags: string[]) => {
    const server = start(["serve", "--port", "0", ...flags]);
    await until(() => server.printed.out.includes("Storage used"));
    return (await server.stop()).err.replace(/\d+/g, "N").trimEnd().split("\n");
  };
  const url = "Agents and clients take --url http://N.N.N.N:N";
  const inMemory = "The lines are in memory; give --data to keep them.";
  assertEquals(await notesOf(), [url, "Only this machine can connect; see --host.", inMemory]);
  const notes = await notesOf("--host", "127.0.0.1", "--syslog-port", "0", "--log-format", "json");
  assertEquals(notes.map((note) => /"m(?:sg|essage)":"(.*?)"/.exec(note)?.[1]), [
    url,
    inMemory,
    "Syslog is on port N, UDP and TCP.",
  ]);
});
