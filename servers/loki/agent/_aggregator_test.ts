import { assertEquals, assertThrows } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { Settings } from "../../common/yaml/settings.ts";
import { HEADERS } from "../protocol.ts";
import { Aggregator, AGGREGATOR_KEYS, readAggregator } from "./_aggregator.ts";
import { BatchBuilder, halve, isGzip, streamsOf } from "./_batch.ts";
import { countRefused, retime } from "./_refusals.ts";
import { setUp } from "./_test_rig.ts";

function settingsOf(tree: Record<string, string>) {
  return readAggregator(new Settings(tree, AGGREGATOR_KEYS, { name: "test", folder: "." }));
}

function batchOf(...entries: [app: string, timeMs: number, isGuess?: boolean][]) {
  const builder = new BatchBuilder();
  for (const [app, timeMs, isGuess = false] of entries) {
    builder.add(JSON.stringify({ app }), `["${timeMs}000000","${app}${timeMs}"]`, isGuess);
  }
  return builder.finish();
}

Deno.test("readAggregator() completes the address, the path and the credentials", () => {
  const cases = {
    "example.test": ["example.test:9000", "/loki/api/v1/push"],
    "http://example.test/logs/": ["example.test:80", "/logs/loki/api/v1/push"],
    "https://example.test/api/push": ["example.test:443", "/api/push"],
  };
  for (const [given, expected] of Object.entries(cases)) {
    const { address, url, tls, authorization } = settingsOf({ url: given });
    assertEquals([address, url.pathname, tls, authorization], [...expected, undefined, undefined]);
  }
  const url = "example.test";
  assertEquals(settingsOf({ url, token: "t" }).authorization!(), "Bearer t");
  assertEquals(settingsOf({ url, id: "../a" }).id, "_._a");
  assertThrows(() => settingsOf({ url, token: "é" }), Error, "ASCII");
  assertThrows(() => settingsOf({ url, username: "u" }), Error, "needs a token");
  assertThrows(() => settingsOf({ url: "http://u@example.test" }), Error, "credentials");
});

ifAllowed.test("Aggregator.push() tells stored, refused and repeatable batches apart", async () => {
  await using rig = setUp();
  await using cleanup = new AsyncDisposableStack();
  const aggregator = new Aggregator(settingsOf({ url: rig.url }), "a b", 180_000);
  cleanup.defer(() => aggregator.close());
  const push = (status: number, text: string, headers = {}, batch = batchOf(["a", 1])) => {
    rig.before = () => new Response(text, { status, headers });
    return aggregator.push(batch, 7, 9);
  };
  const page = { "content-type": "text/html" };
  const cases: [
    status: number,
    text: string,
    lines: string,
    heartbeat: string,
    headers?: object,
  ][] = [
    [200, "", "stored", "stored"],
    [200, "<p>", "retry", "retry", page],
    [400, "<p>", "retry", "retry", page],
    [422, "<p>", "retry", "retry", page],
    [400, "too old", "refused", "refused"],
    [400, "plain HTTP was sent to an HTTPS port", "retry", "retry"],
    [422, "no TLS label", "refused", "stored"],
    [413, "", "too_large", "too_large"],
    [500, "", "retry", "retry"],
  ];
  for (const [status, text, lines, heartbeat, headers] of cases) {
    const outcomes = [
      await push(status, text, headers),
      await push(status, text, headers, batchOf()),
    ];
    assertEquals(outcomes.map(({ kind }) => kind), [lines, heartbeat], `${status} ${text}`);
  }
  const retry = (reason: string, afterMs: number, isBusy: boolean) =>
    ({ kind: "retry", reason, afterMs, isBusy }) as const;
  assertEquals(await push(429, "a\n", { "retry-after": "2" }), retry("status 429: a", 2000, true));
  assertEquals(
    await push(503, "b", { "retry-after": "99" }),
    retry("status 503: b", 60_000, false),
  );
  assertEquals(await push(503, "c", { "retry-after": "soon" }), retry("status 503: c", 0, false));
  const names = [HEADERS.agent, HEADERS.lagBytes, HEADERS.clockMs, "x-scope-orgid"];
  assertEquals(names.map((name) => rig.requests[0]!.get(name)), ["a%20b", "7", "9", null]);
  assertEquals(rig.requests.slice(0, 2).map((it) => it.has(HEADERS.batch)), [true, false]);
});

Deno.test("A batch has a run for each stream and kind of time, also when it is halved", () => {
  const runsOf = (batch: ReturnType<typeof batchOf>) =>
    streamsOf(batch).map((it) =>
      `${it.values.map(([, line]) => line)}${it.guessed_times ? "?" : ""}`
    );
  const batch = batchOf(["a", 1], ["b", 2], ["a", 3], ["a", 4, true], ["a", 5, true]);
  assertEquals(runsOf(batch), ["a1,a3", "b2", "a4,a5?"]);
  assertEquals(halve(batch).map(runsOf), [["a1,a3"], ["b2", "a4,a5?"]]);
  assertEquals([batch, batchOf(["a".repeat(20_000), 1])].map(({ body }) => isGzip(body)), [
    false,
    true,
  ]);
});

Deno.test("retime() takes the guessed times outside the period of their own stream", () => {
  const iso = (timeMs: number) => new Date(timeMs).toJSON();
  const text = `entry for stream '{app="a"}' is too old, oldest acceptable timestamp is: ${iso(20)}
entry for stream '{app="a"}' has timestamp too new: ${iso(40)}\ntotal ignored: 2 out of 6`;
  const guessed = [19, 20, 39, 40].map((ms): [string, number, boolean] => ["a", ms, true]);
  const again = retime(batchOf(...guessed, ["a", 1], ["b", 1, true]), text, 30);
  assertEquals(streamsOf(again)[0]!.values, [
    ["30000000", "a19", { original_time: iso(19) }],
    ["30000001", "a40", { original_time: iso(40) }],
  ]);
  assertEquals([again.lines, countRefused(text + text), countRefused("no")], [2, 4, undefined]);
});
