import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { systemClock } from "../../../_internal/time.ts";
import { memoryFolder, VirtualTime } from "../_test_stubs.ts";
import type { Assignment } from "../contract.ts";
import type { Artifact, ReleaseSettings } from "../spec.ts";
import type { Exit, Run } from "./driver.ts";
import { Replica, type ReplicaRecord, type Surroundings } from "./_replica.ts";
import { assignment } from "./_test_hosts.ts";

const CHECK = { command: ["check"], intervalMs: 1_000, retries: 2 };

/** A replica on virtual time, whose runs only keep books. */
class Bench implements Disposable {
  readonly time = new VirtualTime();
  readonly folder = memoryFolder();
  readonly replica: Replica;
  /** What has happened since `after()` was last called. */
  readonly events: string[] = [];
  checkCode = 0;
  isStubborn = false;
  failure: "prepare" | "start" | "folder" | undefined;
  extra: Partial<Run> = {};
  exit: (exit: Exit) => void = () => {};
  #runs = 0;

  constructor(settings: Partial<ReleaseSettings>, more: Partial<ReplicaRecord> = {}) {
    const given: Assignment = assignment("app-1", {} as Artifact, settings);
    const note = (event: string) => Promise.resolve(void this.events.push(event));
    const fail = (step: string) => {
      if (this.failure === step) throw new Error(`no ${step}`);
    };
    const run = (): Run => {
      const ended = Promise.withResolvers<Exit>();
      this.exit = ended.resolve;
      return {
        handle: { run: ++this.#runs },
        warnings: [],
        listeners: [],
        hasEnded: false,
        start: () =>
          note(`start at ${Math.floor(this.time.nowMs / 100) * 100}`).then(() => fail("start")),
        wait: () => ended.promise,
        signal: (name: string) => {
          if (name === "SIGKILL" || !this.isStubborn) ended.resolve({ code: 143 });
          return note(name);
        },
        check: () => Promise.resolve(this.checkCode),
        pause: (isPaused: boolean) => note(isPaused ? "pause" : "resume"),
        detach: () => note("detach"),
        remove: () => note("remove"),
        ...this.extra,
      } as unknown as Run;
    };
    const host = {
      runner: { create: () => Promise.resolve(run()), adopt: () => Promise.resolve(run()) },
      logs: {
        collect: () => ({ close: (hasEnded: boolean) => note(hasEnded ? "flush" : "keep") }),
      },
      prepare: () => Promise.resolve().then(() => fail("prepare")),
      checkFolder: () => fail("folder"),
      warn: note,
      onChange: () => {
        const { state, failures, reason } = this.replica.status;
        note([state, failures, reason].filter(Boolean).join(" "));
      },
    } as unknown as Surroundings;
    const record = { format: 1, ...given, failures: 0, runs: 0, ...more } as const;
    this.replica = new Replica(this.folder.path, record, host);
    this.replica.supply(given);
  }

  async after(durationMs: number, ...expected: string[]): Promise<void> {
    await this.time.pass(durationMs);
    assertEquals(this.events.splice(0), expected);
  }

  begin(...expected: string[]): Promise<void> {
    this.replica.begin();
    return this.after(0, ...expected);
  }

  get stored(): ReplicaRecord {
    return JSON.parse(Deno.readTextFileSync(`${this.folder.path}/replica.json`));
  }

  [Symbol.dispose](): void {
    this.time[Symbol.dispose]();
    this.folder[Symbol.dispose]();
  }
}

ifAllowed.test("A replica restarts at once, then with a backoff, and at once again after a stable run", async () => {
  using bench = new Bench({});
  await bench.begin("start at 0", "ready");
  assertEquals(bench.replica.status, { state: "ready", listeners: [], failures: 0 });
  assertEquals([bench.stored.handle, bench.stored.runs], [{ run: 1 }, 1]);
  bench.exit({ code: 0 });
  const first = "1 exited with code 0", second = "2 killed for exceeding its memory limit";
  await bench.after(
    0,
    `backoff ${first}`,
    "flush",
    "remove",
    `starting ${first}`,
    "start at 0",
    `ready ${first}`,
  );
  bench.exit({ code: 137, isOutOfMemory: true });
  await bench.after(199, `backoff ${second}`, "flush", "remove");
  assertEquals([bench.stored.handle, bench.replica.status.exitCode], [undefined, 137]);
  await bench.after(101, `starting ${second}`, "start at 200", `ready ${second}`);
  await bench.after(10_700);
  bench.exit({});
  const third = "3 ended without an exit code";
  await bench.after(
    0,
    `backoff ${third}`,
    "flush",
    "remove",
    `starting ${third}`,
    "start at 11000",
    `ready ${third}`,
  );
});

ifAllowed.test("A replica's policy decides whether an exit is a failure, and whether it is the last", async () => {
  for (
    const [restart, isJob, code, state, failures] of [
      ["on-failure", false, 0, "exited", 0],
      ["on-failure", false, 1, "ready", 1],
      ["no", false, 0, "exited", 0],
      ["no", false, 1, "exited", 1],
      ["always", true, 0, "exited", 0],
      ["always", true, 2, "exited", 1],
    ] as const
  ) {
    using bench = new Bench({ restart, health: isJob ? CHECK : {} }, { isJob });
    bench.checkCode = 1;
    await bench.begin("start at 0", "ready");
    bench.exit({ code });
    await bench.time.pass();
    const reason = `exited with code ${code}`;
    assertEquals(bench.replica.status, { state, listeners: [], failures, exitCode: code, reason });
    assertEquals(bench.events[0]!.split(" ")[0], state === "exited" ? "starting" : "backoff");
  }
});

ifAllowed.test("Failed checks count after the start period, and only in a row", async () => {
  using bench = new Bench({ health: { ...CHECK, startPeriodMs: 5_000 }, restart: "on-failure" });
  const problem = "the health check exited with code 1", reason = `1 unhealthy: ${problem}`;
  bench.checkCode = 1;
  await bench.begin("start at 0", `starting ${problem}`);
  await bench.after(4_000);
  bench.checkCode = 0;
  await bench.after(250, "ready");
  for (const code of [1, 0, 1]) {
    bench.checkCode = code;
    await bench.after(1_000);
  }
  await bench.time.pass(1_000);
  assertEquals(bench.events.splice(0).filter((event) => !event.startsWith("start at")), [
    `backoff ${reason}`,
    "SIGTERM",
    "flush",
    "remove",
    `backoff ${reason}`,
    `starting ${reason}`,
  ]);
  // The last run's reason is shown for the first second of the next.
  await bench.after(1_200, `starting 1 ${problem}`);
  await bench.time.pass(5_500);
  assertEquals(bench.replica.status.failures, 2);
});

ifAllowed.test("An image's check applies unless the release has its own or leaves it out", async () => {
  for (
    const [health, state] of [[{}, "starting"], [{ ignoresImage: true }, "ready"], [
      { path: "/" },
      "ready",
    ]] as const
  ) {
    using bench = new Bench({ health });
    bench.extra = { health: CHECK, warnings: ["no limit"] };
    bench.checkCode = 1;
    bench.replica.begin();
    await bench.time.pass();
    assertEquals([bench.replica.status.state, bench.replica.status.warnings], [state, [
      "no limit",
    ]]);
  }
});

ifAllowed.test("`stop()` sends SIGTERM, then SIGKILL, and counts no failure", async () => {
  using bench = new Bench({ stopTimeoutMs: 3_000 });
  bench.isStubborn = true;
  await bench.begin("start at 0", "ready");
  bench.replica.stop();
  assertEquals(bench.stored.isOver, true);
  await bench.after(2_999, "SIGTERM");
  await bench.after(1, "SIGKILL", "flush", "remove", "exited stopped");
  assertEquals(bench.stored.exitCode, 143);
});

ifAllowed.test("`close()` leaves, stops or kills the run, and only a job is over then", async () => {
  for (
    const [how, isJob, ...events] of [
      ["leave", false, "detach", "detach", "keep"],
      ["stop", false, "SIGTERM", "flush", "remove"],
      ["stop", true, "SIGTERM", "flush", "remove"],
      ["kill", false, "SIGKILL", "SIGKILL", "flush", "remove"],
    ] as const
  ) {
    using bench = new Bench({}, { isJob });
    await bench.begin("start at 0", "ready");
    await bench.replica.close(how);
    await bench.after(0, ...events);
    const { isOver = false, handle, failures } = bench.stored;
    assertEquals([isOver, handle !== undefined, failures], [isJob, how === "leave", 0]);
  }
});

ifAllowed.test("A start that fails is a failure, and a folder that has vanished is a warning", async () => {
  for (const [step, ...events] of [["prepare"], ["start", "start at 0", "remove"]] as const) {
    using bench = new Bench({ restart: "no" });
    bench.failure = step;
    await bench.begin(...events, `exited 1 could not start: no ${step}`);
    assertEquals(bench.stored.handle, undefined);
  }
  using bench = new Bench({});
  bench.failure = "folder";
  bench.replica.stop();
  await bench.begin("Cannot record the state of app-1: no folder", "exited");
});

ifAllowed.test("An adopted run is thawed and checked before `begin()` resolves", async () => {
  using bench = new Bench({ health: CHECK }, { handle: {}, isPaused: true, runs: 1 });
  await bench.replica.begin();
  assertEquals([bench.events, bench.replica.holdsVolumes], [["resume", "ready"], true]);
});

ifAllowed.test("An adopted run that has ended, or was being stopped, is never ready", async () => {
  {
    using bench = new Bench({ restart: "no" }, { handle: {} });
    bench.extra = { hasEnded: true, wait: () => Promise.resolve({ code: 7 }) };
    await bench.begin("flush", "remove", "exited 1 exited with code 7");
  }
  using bench = new Bench({}, { handle: {}, isOver: true });
  await bench.begin("SIGTERM", "flush", "remove", "exited stopped");
});

ifAllowed.test("Checks that fail while a replica is paused do not count", async () => {
  using bench = new Bench({ health: CHECK });
  await assertRejects(() => bench.replica.whilePaused(async () => {}), Error, "app-1 is busy");
  await bench.begin("start at 0", "ready");
  bench.checkCode = 1;
  await bench.replica.whilePaused(async () => {
    await assertRejects(() => bench.replica.whilePaused(async () => {}), Error, "app-1 is busy");
    await bench.after(5_500, "pause");
    assertEquals(bench.stored.isPaused, true);
  });
  await bench.after(1_000, "resume");
  await bench.time.pass(1_000);
  assertEquals(bench.replica.status.failures, 1);
});

ifAllowed.test("Ports that a program opens later join its status, if it is to find them", async () => {
  for (const findsPorts of [true, false]) {
    using bench = new Bench({}, { findsPorts });
    const found = { address: "a", targets: [80] };
    bench.extra = { findPorts: () => Promise.resolve(structuredClone(found)) };
    bench.replica.begin();
    await bench.time.pass(2_000);
    found.targets.push(81);
    await bench.time.pass(300);
    assertEquals(bench.replica.status.found, findsPorts ? found : undefined);
  }
});

ifAllowed.test("`usage()` averages the CPU time of the last two seconds", async () => {
  using bench = new Bench({});
  const cpuMs = () => Math.min(3_000, systemClock.monotonic()) / 2;
  bench.extra = { sample: () => Promise.resolve({ cpuMs: cpuMs(), memoryBytes: 9 }) };
  assertEquals(await bench.replica.usage(), undefined);
  await bench.begin("start at 0", "ready");
  for (const cpus of [0.5, 0.5, 0.5, 0.25, 0]) {
    await bench.after(1_000);
    assertEquals(await bench.replica.usage(), { id: "app-1", cpus, memoryBytes: 9 });
  }
});

ifAllowed.test("A run is reviewed once, when it first passes its check", async () => {
  using bench = new Bench({ health: CHECK }, { findsPorts: true });
  bench.extra = { review: () => Promise.resolve(void bench.events.push("review")) };
  bench.checkCode = 1;
  await bench.begin("start at 0", "starting the health check exited with code 1");
  bench.checkCode = 0;
  await bench.after(3_000, "review", "ready");
  using finder = new Bench({ health: CHECK }, { findsPorts: true });
  finder.extra = { findPorts: () => Promise.resolve(undefined) };
  finder.checkCode = 1;
  await finder.begin("start at 0", "starting the health check exited with code 1");
  await finder.after(500);
});
