// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { gzipSync } from "node:zlib";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { tempFolder } from "./_test_monitor.ts";
import { main } from "./cli.ts";
import { writeCase } from "./rules/_test_cases.ts";

function start(...args) {
  const out = [], err = [], stop = new AbortController();
  const context = { print: (it) => out.push(it), error: (it) => err.push(it), signal: stop.signal };
  const ended = main(args, context).then((code) => ({
    code,
    out: out.join("\n"),
    err: err.join("\n"),
  }));
  return { out, err, stop, context, ended };
}

const run = (...args) => start(...args).ended;

ifAllowed.test("tsdb imports text, queries it, and exports blocks", async () => {
  using folder = tempFolder();
  const storage = ["--data", `${folder.path}/data`], copy = `${folder.path}/copy`;
  const first = folder.write(
    "a.txt",
    'load{host="a"} 1 1700000000\r\nload{host="a"} 2 1700000060\n# EOF',
  );
  const second = `${folder.path}/b.gz`;
  Deno.writeFileSync(second, gzipSync("load 5 1700000060000\n"));
  assertEquals((await run("import", ...storage, first)).out, `${first}: 2 samples imported`);
  assertMatch((await run("import", ...storage, second)).err, /see --format.*too far in the future/);
  assertEquals((await run("import", ...storage, "--format", "prometheus", second)).code, 0);
  assertEquals((await run("export", ...storage, copy)).code, 0);
  const instant = await run("query", "load", "--data", copy, "--time", "2023-11-14T22:15:00Z");
  assertEquals(instant, { code: 0, out: 'load 5\nload{host="a"} 2', err: "" });
  const range = ["--start", "1700000000", "--end", "1700000060", "--explain"];
  assertEquals((await run("query", "sum(load)", ...storage, ...range)).out.split("\n"), [
    "{}",
    "  2023-11-14T22:13:20.000Z 1",
    "  2023-11-14T22:14:20.000Z 7",
    "",
    "sum",
    "  load  (2 series, 3 samples)",
  ]);
});

ifAllowed.test("tsdb serve takes its flags, reloads, and responds to query and stats", async () => {
  using folder = tempFolder();
  const config = folder.write("p.yml", "global: {}"), data = `${folder.path}/data`;
  const secret = ["--password-file", folder.write("password", "hush\n")];
  const flags =
    '--port 0 --retention 15d --retain {job="debug"}=1d --downsample-1h 1y --pack-after 1d ' +
    "--retention-size 1gb --max-series-per-metric 3 --query-timeout 30s --max-body-bytes 1mb";
  const server = start(
    "serve",
    ...flags.split(" "),
    "--data",
    data,
    "--config",
    config,
    ...secret,
  );
  await until(() => server.out.length + server.err.length > 0);
  try {
    const url = /http:\S+(?=,)/.exec(server.out[0])[0], source = ["--url", url, ...secret];
    const response = await fetch(`${url}/api/v1/import/prometheus`, {
      method: "POST",
      headers: { authorization: "Bearer hush" },
      body: [1, 2, 3, 4].map((id) => `visits{user="${id}"} 1\n`).join(""),
    });
    assertStringIncludes(await response.text(), "user");
    assertEquals((await run("query", "count(visits)", ...source)).out, "{} 3");
    assertMatch(
      (await run("stats", ...source)).out,
      /^3 recent series[^]*most values\n +3 {2}user/,
    );
    assertEquals((await run("query", "1", "--url", url)).code, 1);
    assertMatch((await run("stats", "--data", data)).err, /--url$/);
    folder.write("p.yml", "globl: {}");
    await server.context.reload();
    assertMatch(server.err.at(-1), /reload failed.*globl/);
  } finally {
    server.stop.abort();
    assertEquals((await server.ended).code, 0);
  }
});

ifAllowed.test("tsdb checks configurations and tests rules", async () => {
  using folder = tempFolder();
  const tests = writeCase(folder.path, "value: 300", "value: 301");
  const { code, out, err } = await run("test", tests);
  assertEquals([code, out], [1, `${tests}: 10 passed, 1 failed`]);
  assertStringIncludes(err, "expected: {} 301");
  const config = folder.write("p.yml", "rule_files: [rules.yml]");
  assertEquals((await run("check", config)).out, `${config} is valid: 0 jobs, 5 rules`);
});

ifAllowed.test("tsdb refuses wrong arguments and wrong folders", async () => {
  using folder = tempFolder();
  const cases = [
    [["sevre"], 2, 'Did you mean "serve"?'],
    [["serve", "--retention", "15"], 2, "--retention needs a duration"],
    [["serve", "--pack-after", "1d"], 2, "--pack-after needs --data"],
    [["serve", "--retain", "1d"], 2, "SELECTOR=DURATION"],
    [["serve", "--password-file", folder.write("empty", "\n")], 1, "it is empty"],
    [["query", "up"], 2, "either --data or --url"],
    [["query", "up", "--data", folder.path, "--step", "1m"], 2, "--start"],
    [["query", "up", "--data", folder.path], 1, "holds no time-series database"],
    [["import", "--data", `${folder.path}/new`, "none.txt"], 1, "no such file"],
  ];
  for (const [args, expected, reason] of cases) {
    const { code, err } = await run(...args);
    assertEquals(code, expected, err);
    assertStringIncludes(err, reason);
  }
  assertEquals([...Deno.readDirSync(folder.path)].map(({ name }) => name), ["empty"]);
});

ifAllowed.test("`import` skips a byte order mark, and names a file that is not UTF-8", async () => {
  using folder = tempFolder();
  const text = "\ufeffload 1 1700000000\n# EOF\n";
  const path = folder.write("history.txt", text);
  const args = ["import", "--data", `${folder.path}/data`, path];
  assertEquals((await run(...args)).out, `${path}: 1 samples imported`);

  const units = Uint16Array.from(text, (char) => char.charCodeAt(0));
  Deno.writeFileSync(path, new Uint8Array(units.buffer));
  const { code, err } = await run(...args);
  assertEquals([code, err], [
    1,
    `Cannot read ${path}: it is not UTF-8 in line 1. Save it as UTF-8.`,
  ]);
});
