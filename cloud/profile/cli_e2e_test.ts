import "../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { serve } from "../../web/mod.ts";
import { goTop, HAS_GO, NEEDS_GO } from "./_test_go.ts";
import { writeSnapshot } from "./_test_snapshot.ts";
import { analyze, compareCommits, heapGrowth, profileHandler, readProfile, record } from "./mod.ts";
import { fixEnvironment } from "../../_internal/testing/environment.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";

fixEnvironment();

const RUN = ["run", "-A", "--no-check", ...STD_FLAGS];
const CLI = [Deno.execPath(), ...RUN, `${import.meta.dirname}/cli.ts`].map((word) => `"${word}"`);
const OPTIONS = { ignore: Deno.build.os === "windows" };

/**
 * `spin` is on line 4, and on line 1 once the types are gone. It counts, so that it gets CPU time on
 * a busy machine, and watches the clock, so that it lasts for many samples on a fast one.
 */
const SPIN = `interface Unused {
  field: number;
}
function spin() {
  const kept = [], end = Date.now() + 150;
  for (let i = 0; i < 1e7 || i % 1e6 > 0 || Date.now() < end; i++) if (i % 100 === 0) kept.push({ i, root: Math.sqrt(i) });
  return kept.length;
}
`;
const SPIN_JS = SPIN.replace(/^[^]*?}\n/, "\n\n\n");

async function shell(cwd: string, line: string): Promise<string> {
  const args = ["-c", `profiler() { ${CLI.join(" ")} "$@"; }; exec 2>&1; ${line}`];
  const { stdout, success } = await new Deno.Command("sh", { args, cwd }).output();
  assert(success, new TextDecoder().decode(stdout));
  return new TextDecoder().decode(stdout);
}

for (const runtime of ["deno", "node"]) {
  Deno.test(`a ${runtime} program is recorded, analysed, drawn and compared`, OPTIONS, async () => {
    using folder = temporaryFolder();
    const run = (line: string) => shell(folder.path, line);
    const source = (runtime === "deno" ? SPIN : SPIN_JS).replace("\n", "");
    Deno.writeTextFileSync(
      `${folder.path}/myapp`,
      `#!/usr/bin/env ${runtime}\n${source}function main() { spin(); spin(); }\nmain();\nglobalThis.kept = main;\n`,
    );
    assertEquals(
      await run("profiler record --cpu --duration 30s ./myapp"),
      "Recording CPU profile for 30s...\nProfile saved to profile.pb.gz\n",
    );
    assertMatch(
      await run("profiler analyze profile.pb.gz"),
      /^Top 10 by CPU time:\n[^]*? +\d+\.\d% {2}spin \(myapp:4\)\n[^]*\nHot paths:\n[^]*└── spin/,
    );
    assertEquals(
      await run("profiler flamegraph profile.pb.gz > flame.svg"),
      "Flame graph written to flame.svg\n",
    );
    assertMatch(
      await run("profiler record --mem --allocs ./myapp"),
      /^Recording memory profile...\n/,
    );
    assertMatch(
      await run("profiler analyze --top 5 mem.pb.gz"),
      /^Top 5 allocations:\n +[\d.]+ MB {2}spin \(myapp:4\)\n/,
    );
    await run("profiler record -o profile2.pb.gz ./myapp && cp profile.pb.gz profile1.pb.gz");
    assertMatch(
      await run("profiler diff profile1.pb.gz profile2.pb.gz"),
      /^Diff \(profile2 vs profile1\):\n +[+-]\d+\.\d% {2}\S/,
    );
  });
}

const worker = `new Worker(import.meta.url, { type: "module" })`;
const ENDINGS: [name: string, file: string, source: string, exit: unknown, thread?: string][] = [
  ["throws", "a.ts", `${SPIN}spin(); reportError(new Error("planned"))`, 1],
  ["exits", "a.ts", `${SPIN}spin(); Deno.exit(3)`, 3],
  ["is a test", "a_test.ts", `${SPIN}Deno.test("recorded", () => void spin())`, 0],
  [
    "terminates its worker",
    "a.ts",
    `${SPIN}if ("postMessage" in self) self.postMessage(spin());
     else { const w = ${worker}; w.onmessage = () => w.terminate(); }`,
    0,
    "worker 1",
  ],
  [
    "has a worker on Node.js",
    "a.mjs",
    `#!/usr/bin/env node${SPIN_JS}import { isMainThread, Worker } from "node:worker_threads";
     if (isMainThread) new Worker(new URL(import.meta.url)); else spin();`,
    0,
    "worker 1",
  ],
];

for (const [name, file, source, exit, thread = "main"] of ENDINGS) {
  Deno.test(`a program that ${name} leaves its profile, with its own lines`, async () => {
    using folder = temporaryFolder();
    const path = `${folder.path}/${file}`;
    Deno.writeTextFileSync(path, source);
    const verb = /_(test)/.exec(file)?.[1];
    const recording = await record(verb ? ["deno", verb, "-A", "--no-check", path] : [path]);
    const samples = recording.profile.samples.filter(({ labels }) => labels!.thread === thread);
    const { lines } = analyze({ ...recording.profile, samples });
    const spin = lines.find(({ name }) => name === "spin");
    assertEquals([recording.exit, spin?.startLine], [exit, 4]);
    assert(lines.some(({ name, line }) => name === "spin" && line === 6));
  });
}

Deno.test("the children of a command are recorded, and notice nothing", OPTIONS, async () => {
  using folder = temporaryFolder();
  Deno.writeTextFileSync(
    `${folder.path}/a.cjs`,
    `${SPIN_JS}const { fork } = require("node:child_process");
     if (process.send) { process.send(spin()); setInterval(() => {}, 1000); } else {
       new (require("node:worker_threads").Worker)("setInterval(() => {}, 1000)", { eval: true }).unref();
       const child = fork(__filename, { silent: true });
       child.stderr.pipe(process.stdout);
       child.on("message", () => child.kill()).on("close", (_, signal) => console.log(signal));
     }`,
  );
  const printed = await shell(folder.path, "profiler record -- sh -c 'node a.cjs 2>&1' 2> remarks");
  assertEquals(printed, "SIGTERM\n");
  const profile = readProfile(Deno.readFileSync(`${folder.path}/profile.pb.gz`));
  const samples = profile.samples.filter(({ labels }) => labels!.thread === "child 1 (a.cjs)");
  const spin = analyze({ ...profile, samples }).lines.find(({ name }) => name === "spin");
  assertEquals(spin?.startLine, 4);
});

Deno.test("a child of Deno has the lines and names of a loader's source map", async () => {
  using folder = temporaryFolder();
  const map = { sources: ["lib.ts"], names: ["crunch"], mappings: ";;;AAQA,SAAAA" };
  const code = `${SPIN_JS}spin();\n//# sourceMappingURL=data:application/json;base64,`;
  const loader = `require("node:vm").runInThisContext(process.argv[1], "${folder.path}/lib.ts")`;
  const args = JSON.stringify(["-e", loader, code + btoa(JSON.stringify(map))]);
  Deno.writeTextFileSync(
    `${folder.path}/a.ts`,
    `await new Deno.Command("node", { args: ${args} }).output();`,
  );
  const { profile } = await record([`${folder.path}/a.ts`]);
  const crunch = analyze(profile).lines.find(({ name }) => name === "crunch");
  assertEquals([crunch?.file.split("/").at(-1), crunch?.startLine], ["lib.ts", 9]);
});

Deno.test("Ctrl-C ends an endless loop and saves its profile", OPTIONS, async () => {
  using folder = temporaryFolder();
  const source = `${SPIN}spin(); Deno.kill(Deno.ppid, "SIGINT"); for (;;) spin();`;
  Deno.writeTextFileSync(`${folder.path}/a.ts`, source);
  await shell(folder.path, "profiler record a.ts");
  assertMatch(
    await shell(folder.path, "profiler analyze --source spin profile.pb.gz"),
    /\d m?s +6 {4}for/,
  );
});

for (const signal of ["SIGINT", "SIGHUP"]) {
  Deno.test(`a terminal's ${signal} reaches the recorder before the program`, OPTIONS, async () => {
    using folder = temporaryFolder();
    // A terminal signals the whole process group, which the recorder leads here.
    const source =
      `${SPIN}Deno.addSignalListener("SIGTERM", () => (Deno.mkdirSync("ended"), Deno.exit()));
      spin(); Deno.kill(-Deno.ppid, "${signal}"); setTimeout(spin, 120_000);`;
    Deno.writeTextFileSync(`${folder.path}/a.ts`, source);
    const args = [...RUN, `${import.meta.dirname}/cli.ts`, "record", "a.ts"];
    const child = spawn(Deno.execPath(), args, {
      cwd: folder.path,
      detached: true,
      stdio: "ignore",
    });
    assertEquals(await once(child, "exit"), [0, null]);
    const { functions } = analyze(readProfile(Deno.readFileSync(`${folder.path}/profile.pb.gz`)));
    assert(functions.some(({ name }) => name === "spin"));
    assert(Deno.statSync(`${folder.path}/ended`).isDirectory);
  });
}

Deno.test("a duration that is shorter than attaching still gives a recording", async () => {
  const { exit } = await record(["node", "-e", "setTimeout(() => {}, 120_000)"], { durationMs: 1 });
  assertEquals(exit, undefined);
});

Deno.test("a trace has the stack of a stall, collections and spans", async () => {
  using folder = temporaryFolder();
  Deno.writeTextFileSync(
    `${folder.path}/a.ts`,
    `${SPIN}import { Tracer } from "${import.meta.resolve("../../_internal/trace/tracer.ts")}";
     // Collections are found by sampling, so these last for many samples.
     for (const end = Date.now() + 50; Date.now() < end;) gc();
     setTimeout(() => new Tracer().run("job", spin, { attributes: { id: 7 } }), 20);`,
  );
  const command = ["deno", ...RUN, "--v8-flags=--expose-gc", `${folder.path}/a.ts`];
  const { events } = (await record(command, { kind: "trace", stallMs: 10 })).timeline;
  assertEquals(events.find(({ name }) => name === "job")?.details[0], "id: 7");
  const stalls = events.filter(({ kind }) => kind === "stall").map(({ details }) => details);
  assert(stalls.some((details) => details.includes("spin (a.ts:4)")), JSON.stringify(stalls));
  assert(events.some(({ kind }) => kind === "gc"));
});

Deno.test(
  `go tool pprof fetches from \`profileHandler()\`${NEEDS_GO}`,
  { ignore: !HAS_GO },
  async () => {
    using folder = temporaryFolder();
    const handler = profileHandler();
    let served = new Uint8Array();
    const burnForPprof = () => {
      let sum = 0;
      const end = Date.now() + 150;
      for (let i = 0; i < 1e7 || i % 1e6 > 0 || Date.now() < end; i++) sum += Math.sqrt(i);
      return sum;
    };
    await using server = serve({ port: 0 }, async (request: Request) => {
      const response = handler(request);
      setTimeout(burnForPprof, 100);
      return new Response(served = new Uint8Array(await (await response).arrayBuffer()));
    });
    const { total, own } = await goTop(
      `${new URL("/debug/pprof/profile?seconds=1", server.url)}`,
      folder.path,
    );
    const analysis = analyze(readProfile(served));
    assertEquals(total, analysis.total);
    assertEquals(
      own.get("burnForPprof"),
      analysis.functions.find(({ name }) => name === "burnForPprof")!.own,
    );
  },
);

Deno.test("real heap snapshots show a leak and its holder", OPTIONS, async () => {
  using folder = temporaryFolder();
  Deno.writeTextFileSync(
    `${folder.path}/a.mjs`,
    `import { writeHeapSnapshot } from "node:v8";
     class Session { user = 1 }
     globalThis.registry = new class Registry { open = new Map() };
     writeHeapSnapshot("a.heapsnapshot");
     for (let i = 0; i < 20000; i++) registry.open.set(i, new Session());
     writeHeapSnapshot("b.heapsnapshot");`,
  );
  await shell(folder.path, "node a.mjs");
  const { classes } = await heapGrowth(
    `${folder.path}/a.heapsnapshot`,
    `${folder.path}/b.heapsnapshot`,
  );
  const session = classes.find(({ name }) => name === "Session")!;
  assertEquals(session.addedCount, 20_000);
  assertStringIncludes(session.heldBy.join(" "), "Registry.open Map.table");
});

Deno.test("1 GB of heap snapshot is read under 400 MB (soak)", {
  ignore: !IS_SOAK || Deno.build.os !== "linux",
}, async () => {
  using folder = temporaryFolder();
  writeSnapshot(`${folder.path}/a`, 10);
  writeSnapshot(`${folder.path}/b`, 13_200_000);
  assert(Deno.statSync(`${folder.path}/b`).size >= 1e9);
  Deno.writeTextFileSync(
    `${folder.path}/read.ts`,
    `import { heapGrowth } from "${import.meta.resolve("./mod.ts")}";
     console.log((await heapGrowth("a", "b")).classes[0].heldBy.join());
     console.log(/VmHWM.*/.exec(Deno.readTextFileSync("/proc/self/status"))[0]);`,
  );
  const printed = await shell(folder.path, `"${Deno.execPath()}" ${RUN.join(" ")} read.ts`);
  console.log(printed);
  assertStringIncludes(printed, "Cache.entries,Array[]");
  assert(Number(/(\d+) kB/.exec(printed)![1]) < 390_000, printed);
});

Deno.test("`compareCommits()` runs a commit and the working tree in turns", OPTIONS, async () => {
  using folder = temporaryFolder();
  await shell(
    folder.path,
    `git init -q && mkdir sub && echo "BenchmarkSort 1 100 ns/op" > sub/result && git add . &&
     git -c user.name=a -c user.email=a@example.com commit -qm first &&
     echo "BenchmarkSort 1 50 ns/op" > sub/result`,
  );
  const [sort] = await compareCommits("HEAD", ["cat", "result"], {
    runs: 4,
    cwd: `${folder.path}/sub`,
  });
  assertEquals([sort!.name, sort!.ratio, sort!.interval, sort!.runs], ["Sort", 0.5, [0.5, 0.5], 4]);
});

Deno.test("`deno serve` is recorded as soon as it listens", async () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/a.ts`;
  // The program gives up after a number of the recorder's polls, however long those take.
  const source = `${SPIN}let polls = 0;
    const state = globalThis[Symbol.for("groundwork.profiler")] ??= {
      get isWaiting() { polls++; },
    };
    setInterval(() => {
      if (polls > 1_000) Deno.kill(Deno.pid, "SIGKILL");
      if (state.hasBegun) Deno.exit(spin() && 3);
    }, 20);
    export default { fetch() {} };`;
  Deno.writeTextFileSync(path, source);

  const { profile, exit } = await record([
    "deno",
    "serve",
    "-A",
    "--host=127.0.0.1",
    "--port=0",
    path,
  ]);
  const spin = analyze(profile).lines.find(({ name }) => name === "spin");
  assertEquals([exit, spin?.startLine], [3, 4]);
});
