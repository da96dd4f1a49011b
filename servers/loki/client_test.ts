import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serve } from "../../web/server/mod.ts";
import { NOW, texts } from "./_test_helpers.ts";
import { main } from "./cli.ts";
import { LogClient, LogsError, LogServer } from "./mod.ts";

/** A server that notes each request, and gives the prepared responses in turn or by path. */
function setUp() {
  const asked: string[] = [],
    responses: (Response | object)[] = [],
    byName: Record<string, object> = {};
  const server = serve({ port: 0 }, (request) => {
    const { pathname, search } = new URL(request.url), name = pathname.split("/").pop()!;
    if (name === "ready") return new Response("ready");
    asked.push(name + decodeURIComponent(search));
    const next = byName[name] ?? responses.shift();
    return next instanceof Response ? next : Response.json(next);
  });
  const url = `127.0.0.1:${server.addr.port}`;
  const run = async (command: string, response?: Response | object, isTerminal = false) => {
    let printed = "";
    if (response) responses.push(response);
    const code = await main([...command.split(" "), "--utc", "--url", url], {
      write: (text) => Promise.resolve(void (printed += text)),
      error: (line) => printed += `! ${line}\n`,
      env: () => undefined,
      isTerminal,
      signal: new AbortController().signal,
    });
    return `${code} ${printed}`;
  };
  return { url, asked, responses, byName, run, [Symbol.asyncDispose]: () => server.close() };
}

const END = { type: "end" }, WARNING = { type: "warning", message: "damage" };
const line = (id: string, rest = {}) => ({
  type: "line",
  id,
  timeMs: NOW,
  source: "a",
  labels: {},
  line: id,
  ...rest,
});
const eventsOf = (...events: object[]) =>
  new Response(events.map((it) => `${JSON.stringify(it)}\n\n`).join(""));

ifAllowed.test("`LogClient` turns each kind of response into a typed error", async () => {
  await using rig = setUp();
  await using client = await LogClient.connect(rig.url);
  const cases: [Response, RegExp][] = [
    [
      Response.json({ type: "error", code: "full", message: "no room" }, { status: 503 }),
      /^full: no room$/,
    ],
    [
      new Response("slow down\n", { status: 429, headers: { "content-type": "text/plain" } }),
      /^rate_limited: slow down$/,
    ],
    [
      new Response("<p>", { status: 502, headers: { "content-type": "text/html" } }),
      /^unavailable: .* responded with 502$/,
    ],
    [new Response("<p>"), /^unavailable: .* not that of a log server$/],
  ];
  for (const [response, expected] of cases) {
    rig.responses.push(response);
    const { code, message } = await assertRejects(
      () => client.count({ from: new Date(5), source: ["a", "b"] }),
      LogsError,
    );
    assertMatch(`${code}: ${message}`, expected);
  }
  assertEquals(rig.asked[0], "count?from=5.0&source=a&source=b");
  await assertRejects(() => client.count({ source: [] }), LogsError, "is empty");
  for (
    const url of [
      `ftp://${rig.url}`,
      `http://u@${rig.url}`,
      `http://:p@${rig.url}`,
      `${rig.url}?a`,
      "http://",
    ]
  ) {
    await assertRejects(() => LogClient.connect(url), TypeError, "it takes a URL");
  }
  await client.close();
  assertEquals((await assertRejects(() => client.stats(), LogsError)).code, "closed");
});

ifAllowed.test("`LogClient` asks again only after a broken response that brought it further", async () => {
  await using rig = setUp();
  await using client = await LogClient.connect(rig.url);
  const failure = (code: string) => ({ type: "error", code, message: code });
  rig.responses.push(eventsOf(line("1")), eventsOf(line("2"), END));
  assertEquals([await texts(client, { limit: 5 }), rig.asked], [["1", "2"], [
    "search?limit=5",
    "search?limit=4&cursor=1",
  ]]);
  const cases: [options: object, response: Response, message: string][] = [
    [{}, eventsOf(), "ended early"],
    [{ after: 1 }, eventsOf(line("1")), "ended early"],
    [{}, eventsOf(line("1"), failure("corrupt")), "corrupt"],
  ];
  for (const [options, response, message] of cases) {
    rig.responses.push(response);
    await assertRejects(() => texts(client, options), LogsError, message);
  }
  rig.responses.push(eventsOf(), eventsOf({ type: "cursor", cursor: "1" }, failure("forbidden")));
  await assertRejects(() => Array.fromAsync(client.tail()), LogsError, "ended early");
  await assertRejects(() => Array.fromAsync(client.tail()), LogsError, "forbidden");
  assertEquals(rig.asked.length, 7);
});

ifAllowed.test("the commands pass their flags on, and exit with 1 if lines are missing", async () => {
  await using rig = setUp();
  using folder = temporaryFolder();
  const { run } = rig, series = [{ labels: { a: "b" }, timesMs: [NOW], values: [2] }];
  assertEquals(
    await run(
      "search -i x --source s --to 2025-01-10 -C 2 -A 1 --newest-first --raw",
      eventsOf(line("1"), WARNING, END),
    ),
    "1 1\n! Warning: damage\n",
  );
  assertEquals(
    await run("search -c", { lines: 1001, sources: { a: 1, b: 1000 }, warnings: ["damage"] }),
    "1 1,000  b\n    1  a\n1,001  total\n! Warning: damage\n",
  );
  assertEquals(
    await run("query x --from 2025-01-10 --step 1s", { series }),
    '0 {a="b"}  2025-01-10 15:00:00  2\n',
  );
  assertEquals(await run("query x", { series }), '0 {a="b"}  2\n');
  assertEquals(
    await run("delete --text x", { lines: 1 }),
    "0 Would delete 1 line; add --yes to do it\n",
  );
  assertEquals(await run("delete --text x --yes", { lines: 2 }), "0 Deleted 2 lines\n");
  assertMatch(await run("tail -n 3", new Response("", { status: 401 })), /^1 .*give its token by/);
  assertEquals(rig.asked, [
    "search?pattern=x&ignoreCase=true&source=s&to=1736467200000.0&newestFirst=true&before=2&after=1",
    "count",
    "query?from=1736467200000.0&stepMs=1000&query=x",
    "query?query=x",
    "count?text=x",
    "delete?text=x",
    "tail?last=3&cursors=true",
  ]);
  assertEquals(
    await run(
      "search",
      eventsOf(line("1", { isContext: true }), line("2", { fields: { incomplete: "cut" } }), END),
      true,
    ),
    "0 \x1b[2m- [a] 2025-01-10 15:00:00 1\x1b[0m\n\x1b[34m[a]\x1b[0m 2025-01-10 15:00:00 2 [cut]\n",
  );
  const exported = await run(
    `export --format raw --output ${folder.path}/a`,
    eventsOf(line("1"), END),
    true,
  );
  assertEquals(exported, "0 \r\x1b[K1 line so far\r\x1b[KExported 1 line (2 B)\n");
});

ifAllowed.test("`status` notes only the figures that need attention", async () => {
  await using rig = setUp();
  const status = (isFull: boolean, count: number) => {
    const counts = { linesEvicted: count, linesRefused: 2 * count, damagedChunks: 3 * count };
    Object.assign(rig.byName, {
      stats: { lines: 5, storageBytes: 9, linesPerSecond: 1, isFull, ...counts },
      agents: [],
      alerts: [],
    });
    return rig.run("status");
  };
  assertEquals(await status(false, 0), "0 5 lines in 9 B, 1 a second\n");
  assertEquals((await status(true, 1)).split("\n").slice(1), [
    "The storage is full, and new lines are refused.",
    "Dropped to make room: 1 line",
    "Refused: 2 lines",
    "Damaged chunks: 3",
    "",
  ]);
});

ifAllowed.test("`LogClient.write()` keeps equal lines with equal times", async () => {
  await using server = await LogServer.start({ port: 0 });
  await using logs = await LogClient.connect(server.url);
  await logs.write({ source: "a" }, ["again", "again"]);
  assertEquals((await logs.count()).lines, 2);
});
