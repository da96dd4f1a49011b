import { assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import type { RunEvent, Use } from "./preload/run_folder.ts";
import { hasObjection } from "./_objections.ts";
import { type Circumstances, summarize } from "./_summary.ts";

const TWO_WORKERS: RunEvent[] = [
  { type: "runner", name: "Jest 29" },
  { type: "worker", running: 1 },
  { type: "worker", running: 2, runner: 7 },
  { type: "fork" },
];
const LAST_LINE = "groundwork: 2 workers, 1 fork, 1.2 s";
const FAILED = { hasFailed: true };

function textOf(events: RunEvent[], run: Partial<Circumstances> = {}): string {
  const usual = { hasFailed: false, workers: 2, isolate: "worker", idleShare: 0.3 } as const;
  return summarize(events, { ...usual, elapsedMs: 1_234, ...run }).join("\n");
}

function usesOf(...uses: Use[]): RunEvent[] {
  return uses.map((use) => ({ type: "original", service: "db", client: "audit.js", use }));
}

Deno.test("a parallel run that passes ends with one line", () => {
  assertEquals(
    textOf([...TWO_WORKERS, { type: "portWait", port: 3000, durationMs: 50 }]),
    LAST_LINE,
  );
});

Deno.test("a runner that stays serial is named, with what keeps it so", () => {
  const runner: RunEvent = { type: "runner", name: "AVA 6", advice: "it has --serial" };
  const events: RunEvent[] = [runner, { type: "worker", running: 1 }];
  assertStringIncludes(
    textOf(events),
    "groundwork: Tests ran serially: AVA 6 never had two files running at once. If it has several: it has --serial.",
  );
  assertNotMatch(textOf(events, { workers: 1 }), /serial/);
  assertNotMatch(textOf([runner], FAILED), /serial/);
});

Deno.test("a reader of an original fails a run that passes, but a clean-up does not", () => {
  for (const uses of [usesOf("read"), usesOf("list"), usesOf("clean", "read")]) {
    assertMatch(
      textOf([...TWO_WORKERS, ...uses], { serialCommand: "run -- npm test" }),
      /audit.js used the original db.* Move that into the tests.*\n.*fails.*: run -- npm test/,
    );
    assertEquals(hasObjection([...TWO_WORKERS, ...uses], "worker"), true);
  }
  assertEquals(textOf([...TWO_WORKERS, ...usesOf("list", "clean")]), LAST_LINE);
  assertEquals(hasObjection([...TWO_WORKERS, ...usesOf("list", "clean")], "worker"), false);
});

Deno.test("a client whose requests are hidden fails the run, which says that it cannot tell", () => {
  const events = [...TWO_WORKERS, ...usesOf("hidden")];
  assertMatch(textOf(events), /audit.js may have read the original db.* cannot tell.* TLS/);
  assertEquals(hasObjection(events, "worker"), true);
});

Deno.test("a refusal, a crash and unknown workers each fail a run that passes", () => {
  const runs: RunEvent[][] = [
    [...TWO_WORKERS, { type: "refusal", reason: "Refused a client" }],
    [...TWO_WORKERS, { type: "crash", exitCode: 3 }],
    [TWO_WORKERS[0]!, { type: "stranger" }, { type: "stranger" }],
  ];
  for (const events of runs) {
    assertEquals(hasObjection(events, "worker"), true);
    assertStringIncludes(textOf(events), "The run fails, since a serial run may have another");
  }
});

Deno.test("a declared order fails the run if its own runner had two workers", () => {
  const ordered = (runner: number): RunEvent[] => [
    ...TWO_WORKERS,
    { type: "order", setting: "AVA's sortTestFiles", runner },
  ];
  assertMatch(textOf(ordered(7)), /sortTestFiles orders the files.* Leave out --parallel/);
  assertEquals([7, 8].map((runner) => hasObjection(ordered(runner), "worker")), [true, false]);
});

Deno.test("a wait for a fixed port is named, with the ways to avoid it", () => {
  const events: RunEvent[] = [...TWO_WORKERS, { type: "portWait", port: 3000, durationMs: 6_000 }];
  assertMatch(textOf(events, FAILED), /6\.0 s for their turn at port 3000.* --parallel=1/);
});

Deno.test("a failure names a mocked file system, the guide, and the cores only if they were busy", () => {
  const text = textOf([...TWO_WORKERS, { type: "mockedFiles" }], FAILED);
  assertMatch(text, /mocked the file system[^]*depend on an earlier one.*guides\/parallel\.md/);
  assertNotMatch(text, /cores/);
  assertStringIncludes(textOf(TWO_WORKERS, { ...FAILED, idleShare: 0.1 }), "use fewer workers");
});

Deno.test("an interrupted run gets no advice", () => {
  assertEquals(textOf(TWO_WORKERS, { wasInterrupted: true, idleShare: 0.1 }), LAST_LINE);
});

Deno.test("`--isolate file` is refused under a runner that we do not know", () => {
  assertEquals([hasObjection([], "file"), hasObjection(TWO_WORKERS, "file")], [true, false]);
  assertStringIncludes(textOf([], { isolate: "file" }), "Cannot give each test file its own forks");
});

const VITEST: RunEvent[] = [
  { type: "runner", name: "Vitest 3", canReuse: true },
  ...TWO_WORKERS.slice(1),
];
const MINUTE = { elapsedMs: 60_000 };

function repeat(times: number, event: RunEvent): RunEvent[] {
  return Array.from({ length: times }, () => event);
}

/** Returns the lines after the one with the run's time. */
function hintOf(events: RunEvent[], run: Partial<Circumstances> = {}): string {
  return textOf(events, { ...MINUTE, ...run }).split(/^groundwork: \d workers?, .* s\n?/m)[1]!;
}

Deno.test("a run that has spent over a third on loading packages suggests --reuse-workers", () => {
  const loading = (files: number, durationMs: number) =>
    repeat(files, { type: "loading", durationMs });
  const slow = [...VITEST, ...loading(30, 2_000)];
  assertEquals(
    hintOf(slow, { idleShare: 0.9 }),
    "groundwork: The workers spent 50% of the time loading packages for each file. " +
      "To load them once, add --reuse-workers.",
  );
  assertMatch(hintOf(slow, { isGlobalSetup: true }), /add reuseWorkers: true\.$/);

  assertEquals(hintOf([...VITEST, ...loading(30, 1_300)]), "");
  assertEquals(hintOf([...VITEST, ...loading(2, 40_000)]), "", "no worker had a second file");
  assertEquals(hintOf([...TWO_WORKERS, ...loading(30, 2_000)]), "", "the runner cannot reuse");
  assertEquals(hintOf(slow, { check: "plain" }), "", "the option is given");
  assertEquals(hintOf(slow, { elapsedMs: 5_000 }), "");
  assertEquals(hintOf(slow, { wasInterrupted: true }), "");
});

Deno.test("a run that has left the cores idle suggests more workers, if it has used all", () => {
  assertEquals(
    hintOf(TWO_WORKERS, { idleShare: 0.6 }),
    "groundwork: The cores were idle 60% of the time. More workers may be faster: try --parallel=4.",
  );
  assertMatch(hintOf(TWO_WORKERS, { idleShare: 0.6, isGlobalSetup: true }), /try parallel: 4\.$/);
  for (const run of [{ idleShare: 0.4 }, { idleShare: NaN }, { idleShare: 0.6, workers: 8 }]) {
    assertEquals(hintOf(TWO_WORKERS, run), "");
  }
});

Deno.test("a run whose workers have spent half of it on starting says so", () => {
  const starting = (durationMs: number) => [
    ...TWO_WORKERS,
    ...repeat(2, { type: "startUp", durationMs }),
  ];
  assertMatch(
    hintOf(starting(35_000), { idleShare: 0.6 }),
    /^groundwork: Each worker spent 35\.0 s on the suite's start-up.* may be faster\.$/,
  );
  assertEquals(hintOf(starting(20_000)), "");
});

Deno.test("a run with reused workers counts them, and names the commonest doubt and each second try", () => {
  const files = Array.from({ length: 8 }, (_, index) => `test/${index}.test.js`);
  const text = textOf([
    ...VITEST,
    ...repeat(9, { type: "file", isReused: true }),
    ...repeat(5, { type: "file", isReused: false }),
    { type: "doubt", reason: "a file mocked pg" },
    ...repeat(2, { type: "doubt", reason: "a file left a thread running" }),
    ...files.map((file): RunEvent => ({ type: "reuseFailure", file, outcome: "passed" })),
  ]);
  assertStringIncludes(
    text,
    "groundwork: 9 of 14 files ran in a reused worker. " +
      "3 workers had to be replaced, 2 of them because a file left a thread running.\n",
  );
  assertEquals(text.match(/\S+(?= failed in a reused worker, and passed)/g), files);
});

Deno.test("`--fresh` is given for each file that the reuse may have failed", () => {
  const events: RunEvent[] = [
    ...VITEST,
    { type: "reuseFailure", file: "a b.test.js", outcome: "passed", detail: "Twice\nat a" },
    { type: "reuseFailure", file: "c.test.js", outcome: "failed" },
    { type: "reuseFailure", file: "d.test.js", outcome: "stands", detail: "no copy" },
    { type: "reuseFailure", file: "e.test.js", outcome: "crash" },
  ];
  const text = textOf(events);
  assertStringIncludes(text, "which counts. The first error was: Twice\n");
  assertStringIncludes(text, "the data that it began with cannot be restored: no copy.\n");
  assertStringIncludes(text, "add --fresh 'a b.test.js' --fresh d.test.js --fresh e.test.js\n");
  assertStringIncludes(
    textOf(events, { isGlobalSetup: true }),
    'add fresh: ["a b.test.js", "d.test.js", "e.test.js"]\n',
  );
});

Deno.test("an interrupted run names its unfinished files, with the end of their held output", () => {
  const output = Array.from({ length: 300 }, (_, index) => `line ${index}\n`).join("");
  const text = textOf([
    ...VITEST,
    { type: "unfinished", file: "a.test.js", output: "" },
    { type: "unfinished", file: "b.test.js", output },
  ], { wasInterrupted: true });
  assertStringIncludes(text, "groundwork: a.test.js had not finished.\n");
  assertStringIncludes(text, "had not finished. The last 200 lines of its output:\n  line 100\n");
  assertStringIncludes(text, "  line 299\ngroundwork: 2 workers");
});

Deno.test("a short run says that lifting singleFork has made each file load its packages", () => {
  const loading = (
    durationMs: number,
  ) => [...VITEST, ...repeat(5, { type: "loading", durationMs })];
  const lifted: RunEvent = { type: "singleFork" };
  const short = { elapsedMs: 6_000 };
  assertEquals(
    hintOf([...loading(1_500), lifted], short),
    "groundwork: With singleFork turned off, each of 5 files loaded its packages again, which took " +
      "6.0 s more than loading them once. To avoid that, add --reuse-workers, or run serially.",
  );

  assertEquals(hintOf(loading(1_500), short), "");
  assertEquals(hintOf([...loading(400), lifted], { elapsedMs: 2_000 }), "");
  assertEquals(hintOf([...loading(1_500), lifted]), "", "the tests took most of the time");
  assertEquals(hintOf([...loading(20_000), lifted, { type: "file", isReused: false }]), "");
});

Deno.test("a wait for a fork is named with its length, in place of the busy cores", () => {
  const waits = (...durations: number[]): RunEvent[] => [
    ...TWO_WORKERS,
    ...durations.map((durationMs, index): RunEvent => (
      { type: "forkWait", worker: `1.${index}`, service: "db", durationMs }
    )),
  ];
  const line = "2 workers waited up to 3.8 s for a fork of db while connecting";
  assertStringIncludes(textOf(waits(3_800, 1_500)), `${LAST_LINE}\ngroundwork: ${line}`);
  assertNotMatch(textOf(waits(3_800), { ...FAILED, idleShare: 0 }), /cores/);
  assertEquals(textOf(waits(300)), LAST_LINE);
  assertStringIncludes(textOf(waits(300), FAILED), "1 worker waited up to 0.3 s");

  const early: RunEvent[] = [...TWO_WORKERS, {
    type: "forkWait",
    worker: "1.0",
    durationMs: 12_000,
  }];
  assertEquals(textOf(early), LAST_LINE);
  assertStringIncludes(textOf(early, FAILED), "12.0 s for forks before the first test");
});

Deno.test("a runner without forks, which was named at its start, is not named again", () => {
  assertNotMatch(textOf([{ type: "unforked", name: "Mocha 7" }], FAILED), /no forks/);
});
