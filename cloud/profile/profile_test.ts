import {
  assert,
  assertAlmostEquals,
  assertEquals,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { gunzipSync, gzipSync } from "node:zlib";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { figuresOf } from "./_bench_output.ts";
import { ProfileBuilder } from "./_builder.ts";
import { compareSamples } from "./_statistics.ts";
import { TimelineBuilder } from "./_timeline_builder.ts";
import {
  analyze,
  diffProfiles,
  flameGraph,
  type Profile,
  ProfileError,
  profileHandler,
  readProfile,
  timelinePage,
  writeProfile,
} from "./mod.ts";
import { DEFAULT_PROFILE_LIMITS } from "./profile.ts";

const STACKS = "main;parse;parse;lex 6\nmain;parse 1\nmain;print 3\n";
const collapse = (profile: Profile) =>
  new TextDecoder().decode(writeProfile(profile, { format: "collapsed" }));
const codeOf = (run: () => unknown) => (assertThrows(run, ProfileError) as ProfileError).code;
const node = (id: number, functionName: string, rest: object = {}) => ({
  id,
  callFrame: { functionName, url: id > 2 ? "file:///app.ts" : "", lineNumber: id > 2 ? id : -1 },
  ...rest,
});
const cpuProfile = (nodes: object[], samples: number[] = []) =>
  JSON.stringify({
    nodes,
    startTime: 0,
    endTime: 100 * (samples.length + 1),
    samples,
    timeDeltas: samples.map(() => 100),
  });
const CPU = cpuProfile([
  node(1, "(root)", { children: [2, 3] }),
  node(2, "(idle)"),
  node(3, "main", { children: [4] }),
  node(4, "work", { positionTicks: [{ line: 6, ticks: 2 }, { line: 7, ticks: 1 }] }),
], [2, 3, 4, 4, 4]);

Deno.test("`analyze()` counts a recursion once, and filters by stack", () => {
  const profile = readProfile(STACKS);
  const costs = (options = {}) =>
    analyze(profile, options).functions.map(({ name, own, total }) => `${name} ${own} ${total}`);
  assertEquals(costs(), ["lex 6 6", "print 3 3", "parse 1 7", "main 0 10"]);
  assertEquals(costs({ focus: "^parse$", ignore: /lex/g }), ["parse 1 1", "main 0 1"]);
  assertEquals(analyze(profile).hotPaths[0]!.map(({ name }) => name), ["main", "parse", "lex"]);
  assertEquals(codeOf(() => analyze(profile, { sampleType: "cpu" })), "not_found");
  assertThrows(() => analyze(profile, { focuss: "x" } as object), TypeError, "focus");
});

Deno.test("a .cpuprofile is read by line and without idle time, and survives each format", () => {
  const profile = readProfile(CPU);
  const lines = (one: Profile) =>
    analyze(one).lines.map(({ name, line, own }) => [name, line, own]);
  assertEquals(lines(profile), [["work", 6, 200_000], ["main", 4, 100_000], ["work", 7, 100_000]]);
  for (const format of ["pprof", "cpuprofile"] as const) {
    assertEquals(lines(readProfile(writeProfile(profile, { format }))), lines(profile));
  }
  assertEquals(
    collapse(profile),
    "main (app.ts:4) 100000\nmain (app.ts:4);work (app.ts:5) 300000\n",
  );
});

Deno.test("samples of a .cpuprofile that are out of order count no time twice", () => {
  const nodes = [node(1, "(root)", { children: [3, 4] }), node(3, "a"), node(4, "b")];
  const times = { startTime: 0, endTime: 40, timeDeltas: [0, 20, -10, 20] };
  const profile = readProfile(JSON.stringify({ nodes, samples: [3, 4, 3, 4], ...times }));
  assertEquals(collapse(profile), "a (app.ts:4) 20000\nb (app.ts:5) 20000\n");
});

Deno.test("a written .cpuprofile has all its time between samples, where speedscope looks", () => {
  const bytes = writeProfile(readProfile(STACKS), { format: "cpuprofile" });
  assertEquals(JSON.parse(new TextDecoder().decode(bytes)).timeDeltas, [0, 6_000, 1_000, 3_000]);
});

Deno.test("a file's name is shown without the escapes of its URL", () => {
  const profile = readProfile(CPU.replaceAll("app.ts", "my%20%C3%A9.ts"));
  assertStringIncludes(collapse(profile), "main (my é.ts:4) 100000");
});

Deno.test("pprof keeps labels, large and negative values, and many long stacks", () => {
  const names = Array.from({ length: 300 }, (_, index) => `é${index}`);
  const text = names.map((_, index) => `${names.slice(0, index + 1).join(";")} ${index + 1}\n`);
  const read = readProfile(text.join(""));
  assertEquals(collapse(readProfile(writeProfile(read))), collapse(read));
  const samples = [{ stack: 0, values: [2 ** 50], labels: { thread: "main", bytes: 16 } }, {
    stack: -1,
    values: [-5],
    labels: undefined,
  }];
  assertEquals(readProfile(writeProfile({ ...read, samples })).samples, samples);
});

Deno.test("a .heapprofile, perf script without call graphs, and saved text files are read", () => {
  const child = { ...node(3, "make"), selfSize: 64, children: [] };
  const heap = readProfile(
    JSON.stringify({ head: { ...node(1, "(root)"), selfSize: 0, children: [child] } }),
  );
  assertEquals(collapse(heap), "make (app.ts:4) 64\n");
  assertEquals(codeOf(() => writeProfile(heap, { format: "cpuprofile" })), "mismatch");
  const flat = "    node  41 [000] 12.5:     250000 cpu-clock:      7f12ab3 run+0x1c (/bin/node)\n";
  assertEquals(collapse(readProfile(flat + flat)), "node;run 500000\n");
  const saved = new TextEncoder().encode(`\ufeff${STACKS.replaceAll("\n", "\r\n\r\n")}`);
  assertEquals(analyze(readProfile(gzipSync(saved))).total, 10);
});

Deno.test("`readProfile()` refuses text that is not UTF-8, but for a name that the kernel has cut", () => {
  const utf16 = Uint16Array.from(`\ufeff${STACKS}`, (letter) => letter.charCodeAt(0));
  for (const bytes of [new Uint8Array(utf16.buffer), Uint8Array.of(0x61, 0xe9, 0x20, 0x31)]) {
    assertThrows(() => readProfile(bytes), ProfileError, "it is not UTF-8");
  }

  const sample = new TextEncoder().encode("ab 41 12.5: 7 cpu-clock: 7f12ab3 run+0x1c (/bin/app)\n");
  assertEquals(collapse(readProfile(sample.with(1, 0xc3))), "a\ufffd;run 7\n");
});

Deno.test("perf script's call chains are named, marked, and limited to the first event", () => {
  const text = [
    "# captured on: a day",
    "pool 2 io  7/9 [001] 1.5:  30 cycles:u: ",
    "\t ff10 schedule+0x1c ([kernel.kallsyms])",
    "\t 4f20 [unknown] (/usr/lib/libz.so (deleted))",
    "\t 4f30 (anonymous namespace)::run(int, char) const+0x2 (/bin/app)",
    "  app.cc:12",
    "\t 4f40 outer->inner (/tmp/perf-7.map)",
    "",
    "pool 2 io  7/9 [001] 1.6:  99 instructions:u: ",
    "\t 4f50 other (/bin/app)",
    "\n",
  ].join("\n");

  assertEquals(readProfile(text).sampleTypes[1], { type: "cycles:u", unit: "count" });
  assertEquals(
    collapse(readProfile(text)),
    "pool_2_io;outer;inner_[i];(anonymous namespace)::run;[libz.so];schedule 30\n",
  );
  assertEquals(
    collapse(readProfile(text, { perf: ["tid", "kernel", "jit", "address"] })),
    "pool_2_io-7/9;outer_[j];inner_[i];(anonymous namespace)::run;[libz.so <4f20>];schedule_[k] 30\n",
  );
  assertEquals(codeOf(() => readProfile(text.slice(0, text.indexOf("kallsyms")))), "truncated");
});

Deno.test("a trace of Chrome is read by thread, also where it lacks a chunk", () => {
  const frame = (id: number, functionName: string, parent?: number) => ({
    id,
    parent,
    callFrame: { functionName },
  });
  const chunk = (ts: number, nodes: object[], samples: number[], timeDeltas: number[]) => {
    const data = { cpuProfile: { nodes, samples }, timeDeltas };
    return { name: "ProfileChunk", pid: 1, tid: 9, id: "0x1", ts, args: { data } };
  };
  const events = [
    chunk(3, [frame(4, "late", 3)], [4, 2], [20, 40]),
    { name: "thread_name", pid: 1, tid: 2, args: { name: "CrRendererMain" } },
    { name: "Profile", pid: 1, tid: 2, id: "0x1", ts: 1, args: {} },
    chunk(2, [frame(1, "(root)"), frame(2, "early", 1)], [2], [5]),
  ];
  for (const trace of [events, { traceEvents: events }]) {
    const profile = readProfile(JSON.stringify(trace));
    assertEquals(collapse(profile), "(unknown);late 40000\nearly 20000\n");
    assertEquals(profile.samples[0]!.labels, { thread: "CrRendererMain 1/2" });
  }
  assertEquals(codeOf(() => readProfile(JSON.stringify([events[1]]))), "unknown_format");
});

Deno.test("older and untidy files are read", () => {
  const run = { id: 2, hitCount: 1, functionName: "run", url: "a.js", lineNumber: 3 };
  const head = { id: 1, functionName: "(root)", lineNumber: 0, children: [run] };
  const nested = { head, startTime: 1, endTime: 1, samples: [2], timestamps: [1e6, 1e6 + 7] };
  assertEquals(collapse(readProfile(JSON.stringify(nested))), "run (a.js:3) 7000\n");
  const perf = "node 41 12.5: 5 cycles:\n\t7f run (/bin/node)";
  assertEquals(collapse(readProfile(perf)), "node;run 5\n");
  assertEquals(codeOf(() => readProfile(perf.slice(0, -1))), "truncated");
  const stacks = readProfile("a warning\n# 5\n// note\na;b 2\nstray\na 1\n");
  assertEquals([collapse(stacks), stacks.skippedLines], ["a 1\na;b 2\n", [1, 5]]);
  assertEquals(codeOf(() => readProfile("a;b 2\na;")), "truncated");
});

Deno.test("a profile that is cut off anywhere gets a typed error", () => {
  const zipped = writeProfile(readProfile(CPU));
  for (const whole of [zipped, gunzipSync(zipped), new TextEncoder().encode(CPU)]) {
    for (let length = 0; length < whole.length; length++) {
      assertThrows(() => readProfile(whole.subarray(0, length)), ProfileError, "", `at ${length}`);
    }
  }
  assertEquals(codeOf(() => readProfile(zipped.subarray(0, 40))), "truncated");
  assertEquals(codeOf(() => readProfile(CPU.slice(0, 90))), "truncated");
});

ifAllowed.test("a changed byte gives a profile or a typed error", () => {
  for (const whole of [gunzipSync(writeProfile(readProfile(CPU))), new TextEncoder().encode(CPU)]) {
    for (let at = 0; at < whole.length; at++) {
      const bytes = [0, 0x31, 0xff];
      for (const byte of IS_SOAK ? bytes : [bytes[at % 3]!]) {
        try {
          flameGraph(readProfile(new Uint8Array(whole).fill(byte, at, at + 1)));
        } catch (error) {
          assert(error instanceof ProfileError, `byte ${at} as ${byte}: ${error}`);
        }
      }
    }
  }
});

Deno.test("cycles, gzip bombs and profiles past a limit are refused", () => {
  const cycle = [
    node(1, "(root)"),
    node(3, "a", { children: [4] }),
    node(4, "b", { children: [3] }),
  ];
  assertEquals(codeOf(() => readProfile(cpuProfile(cycle))), "cyclic");
  const member = gzipSync(new Uint8Array(2 ** 20));
  const bomb = new Uint8Array(member.length * 2_000).map((_, at) => member[at % member.length]!);
  const limits = { maxBytes: 2 ** 23 };
  assertEquals(codeOf(() => readProfile(bomb, { limits })), "too_large");
  assertEquals(codeOf(() => readProfile(STACKS, { limits: { maxDepth: 3 } })), "too_large");
  assertEquals(codeOf(() => readProfile(STACKS, { limits: { maxEntries: 3 } })), "too_large");
  assertEquals(codeOf(() => readProfile("hello\n")), "unknown_format");
});

Deno.test("`diffProfiles()` matches functions whose lines and folders have moved", () => {
  const moved = CPU.replaceAll("file:///", "file:///new/").replace(
    '"lineNumber":4',
    '"lineNumber":5',
  )
    .replace("[2,3,4,4,4]", "[4,3,4,4,4]");
  const { functions } = diffProfiles(readProfile(CPU), readProfile(moved));
  assertEquals(functions.map(({ name, before, after }) => [name, before, after]), [
    ["work", 300_000, 400_000],
  ]);
  const other = { ...readProfile(STACKS), sampleTypes: [{ type: "space", unit: "bytes" }] };
  assertEquals(codeOf(() => diffProfiles(other, readProfile(CPU))), "mismatch");
});

ifAllowed.test("drawings escape names, and colour changes", () => {
  const name = "</script><img src=x>]]>\x01";
  const svg = flameGraph(readProfile(`${name} 2\nless 1\n`), { base: readProfile("less 5\n") });
  assert(!svg.includes("<img") && !svg.includes("\x01"));
  assertEquals([...svg.matchAll(/fill="hsl\((\d+)/g)].map(([, hue]) => hue), ["215", "2", "215"]);
  const event = {
    kind: "span",
    thread: "main",
    name,
    startMs: 0,
    durationMs: 1,
    details: [],
  } as const;
  assert(
    !timelinePage({ startMs: 0, durationMs: 1, dropped: 0, events: [event] }).includes("<img"),
  );
  assertStringIncludes(flameGraph(readProfile(STACKS), { focus: "nothing" }), "No samples");
});

/** Returns the stalls of a program that ended after these samples, a millisecond apart. */
function lastStalls(names: string[]): string[][] {
  const builder = new ProfileBuilder(DEFAULT_PROFILE_LIMITS);
  const timeline = new TimelineBuilder("main", builder);
  const ticks = names.map((name, at) => ({
    stack: builder.stack(-1, builder.frame(name, "", 0)),
    timeUs: 1_000 * at,
    durationUs: 1_000,
  }));
  timeline.calibrate(0, 0);
  timeline.add(ticks, 1_000 * names.length);
  timeline.finish(2);
  return timeline.events.filter(({ kind }) => kind === "stall").map(({ details }) => [...details]);
}

Deno.test("a program's last stall is kept when the runtime idles and runs again after it", () => {
  assertEquals(lastStalls(["(idle)", "work", "work", "work", "(idle)", "unload"]), [["work"]]);
  assertEquals(lastStalls(["work", "(program)", "(program)", "(idle)", "work"]), []);
});

Deno.test("a stall that is mostly garbage collection also names the code that ran", () => {
  const collector = "(garbage collector)";
  assertEquals(lastStalls(["work", collector, collector]), [[collector, "work"]]);
});

Deno.test("`compareSamples()` gives the exact p-value and interval of the U test", () => {
  const { ratio, interval, pValue } = compareSamples([10, 11, 12, 13], [20, 22, 24, 26]);
  assertEquals([ratio, interval], [2, [20 / 13, 26 / 10]]);
  assertAlmostEquals(pValue, 2 / 70);
  // U is 3 for five against five: 7 of the 252 orders have at most that.
  assertAlmostEquals(compareSamples([1, 2, 3, 4, 8], [5, 6, 7, 9, 10]).pValue, 14 / 252);
  assertEquals(compareSamples([1, 1], [1, 1]), { ratio: 1, interval: undefined, pValue: 1 });
});

Deno.test("`figuresOf()` reads each format of benchmark output", () => {
  const output = `group maps
| get   |          1.5 µs |  666,700 | (1.4 µs … 2 µs) |
benchmark  peer  groundwork  peer's  unit  ratio
fill seq   lmdb  120         240     MB/s  2.00
BenchmarkParse-2 1000 52 ns/op 16 B/op
{
"benches": [{ "name": "put", "group": null, "results": [{ "ok": { "avg": 7 } }] }]
}`;
  assertEquals(figuresOf(output), [
    ["put", 7, "ns"],
    ["maps: get", 1_500, "ns"],
    ["fill seq", 120, "MB/s"],
    ["Parse-2", 52, "ns"],
    ["Parse-2", 16, "B/op"],
  ]);
});

ifAllowed.test("`profileHandler()` refuses what it cannot do, and records one request at a time", async () => {
  const handler = profileHandler({ maxDurationMs: 100_000 });
  const ask = (path: string, init?: RequestInit) =>
    handler(new Request(`http://localhost/debug/pprof${path}`, init));
  for (
    const [path, status, init] of [
      ["/", 200],
      ["", 301],
      ["/goroutine", 404],
      ["/profile?seconds=101", 400],
      ["/profile?seconds=x", 400],
      ["/profile?debug=1", 400],
      ["/profile", 405, { method: "POST" }],
      ["/profile", 403, { headers: { "sec-fetch-site": "cross-site" } }],
    ] as [string, number, RequestInit?][]
  ) assertEquals((await ask(path, init)).status, status, path);
  const client = new AbortController();
  const first = ask("/allocs?seconds=100", { signal: client.signal });
  assertEquals((await ask("/profile")).status, 409);
  client.abort();
  const profile = readProfile(new Uint8Array(await (await first).arrayBuffer()));
  assertEquals(profile.sampleTypes, [{ type: "alloc_space", unit: "bytes" }]);
});
