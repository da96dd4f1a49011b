/**
 * A copy of Mocha: it loads every file and runs the root hooks, as a serial run does, but runs only
 * the suites and tests of the files that it claims before another copy. It reports to `mocha.ts`.
 */
import { createRequire } from "node:module";
import { waitForHosts } from "../ask.ts";
import type { Listeners } from "../listeners.ts";
import { Origins } from "./origins.ts";
import { describeError, States, withContents } from "./states.ts";
import {
  COPY_VARIABLE,
  type CopyEvent,
  hasFirstTests,
  type Item,
  type Listing,
  loadMocha,
  type MochaClass,
  type MochaRunner,
  type Report,
  stopMarkOf,
  type Suite,
} from "./types.ts";
import { appendFileSync, existsSync } from "../real_files.ts";
import type { RunFolder, RunSettings } from "../run_folder.ts";
import { recordStartUp } from "../runner.ts";

const { process } = globalThis;

const EVENTS = [
  ...["suite", "suite end", "hook", "hook end"],
  ...["test", "test end", "pass", "fail", "pending", "retry"],
];
/** Every copy has the suites that the root's `before()` defines. They count as one file of this name. */
const ROOT_HOOK_FILE = "the root's before()";

function hashOf(text: string): string {
  // An import would add 3 ms to the start of every process of the run.
  const crypto: typeof import("node:crypto") = createRequire(process.execPath)("node:crypto");
  return crypto.createHash("sha256").update(text).digest("hex");
}

function readFolder(): string {
  try {
    return process.cwd();
  } catch {
    // The test has removed the folder that it is in.
    return "";
  }
}

/** The place of a copy in its run. */
interface Seat {
  readonly files: RunFolder;
  readonly worker: string;
  /** The ID of the leader's process, with which the names of the copies' files begin. */
  readonly leader: number;
  readonly number: string;
  readonly maxClaims: number;
  /** Whether other copies may run some of the files. */
  readonly hasOthers: boolean;
  /** Tells whether some test files have an order, so that one copy must run them all. */
  isOrdered(testFiles: readonly string[]): boolean;
}

class Copy {
  readonly #mocha: MochaClass;
  readonly #runner: MochaRunner;
  readonly #root: Suite;
  readonly #origins: Origins;
  readonly #seat: Seat;
  readonly #states: States;
  readonly #claims = new Map<string, boolean>();
  #listing: Listing = {};
  #events: CopyEvent[] = [];
  #hasOutcome = false;
  #hasForks = false;
  #isOrdered = false;
  /** The working folder before this copy's first test. */
  #firstFolder: string | undefined;
  #folderBeforeHook: string | undefined;

  constructor(mocha: MochaClass, runner: MochaRunner, origins: Origins, seat: Seat) {
    this.#mocha = mocha;
    this.#runner = runner;
    this.#root = runner.suite;
    this.#origins = origins;
    this.#seat = seat;
    this.#states = new States((item) => origins.fileOf(item));
  }

  /** Makes the runner skip the files of other copies, and report what it does. */
  takeOver(): void {
    const runner = this.#runner;
    const { runSuite, runTests } = runner;

    runner.runSuite = (suite, done) => {
      // Only now has Mocha applied `only`.
      if (suite.root) this.#reportItems();
      // Even a copy without files runs the root's hooks.
      if (suite.root && suite._beforeAll.length + suite._afterAll.length > 0) this.#prepareForks();
      const isOutermost = suite.parent?.root;
      if (isOutermost && !this.#begin(suite)) return done();
      runSuite.call(runner, suite, done);
    };
    runner.runTests = (suite, done) => {
      if (!suite.root) return runTests.call(runner, suite, done);
      this.#listing = this.#list();
      this.#send({ listing: this.#listing });
      this.#runRootTests(runTests, [...suite.tests], done);
    };

    for (const name of EVENTS) runner.on(name, (item, error) => this.#take(name, item, error));
    runner.on("end", () => {
      this.#reportOutcome();
      this.#flush(true);
    });
    // A test may end the process.
    process.once("exit", () => this.#events.length > 0 && this.#flush(false));
  }

  #prepareForks(): void {
    const { files, worker } = this.#seat;
    if (!this.#hasForks) waitForHosts(files, { worker, step: "prepare" });
    this.#hasForks = true;
  }

  #reportItems(): void {
    const items = withContents(this.#root);
    if (items.some((item) => item["_bail"])) this.#seat.files.record({ type: "bail" });
    const listing = this.#list();
    this.#isOrdered = this.#seat.isOrdered(Object.keys(listing));
    this.#send({
      items: items.slice(1).map((item) => this.#states.stateOf(item)),
      listing,
      total: this.#runner.total,
      hasMixedSuite: this.#origins.hasMixedSuite,
    });
    this.#origins.runningFile = ROOT_HOOK_FILE;
  }

  /** Returns the tests that the filters leave of an item. */
  #testsOf(item: Item): Item[] {
    const { _grep: pattern, _invert: isInverted } = this.#runner;
    return withContents(item).filter((test) =>
      test.type === "test" && (test.fullTitle().search(pattern) >= 0) !== Boolean(isInverted)
    );
  }

  #list(): Listing {
    const listing: Record<string, number> = {};
    for (const test of this.#testsOf(this.#root)) {
      const file = this.#origins.fileOf(test);
      listing[file] = (listing[file] ?? 0) + 1;
    }
    return listing;
  }

  /** Runs the tests outside of all suites, one at a time, so that other copies can claim the later ones. */
  #runRootTests(runTests: MochaRunner["runTests"], tests: Item[], done: (failed?: Suite) => void) {
    let test = tests.shift();
    while (test !== undefined && !this.#begin(test)) test = tests.shift();
    if (test === undefined) return done();

    const part = Object.create(this.#root, { tests: { value: [test] } });
    runTests.call(this.#runner, part, (failed) => {
      this.#reportEndOf(test);
      if (failed) done(failed);
      else this.#mocha.Runner.immediately(() => this.#runRootTests(runTests, tests, done));
    });
  }

  /** Tells whether this copy runs an outermost suite or test. */
  #begin(item: Item): boolean {
    if (this.#testsOf(item).length === 0 || !this.#owns(item)) return false;
    if (this.#origins.runningFile !== this.#origins.fileOf(item)) this.#checkFolder();
    this.#firstFolder ??= readFolder();
    this.#origins.runningFile = this.#origins.fileOf(item);
    this.#prepareForks();

    // The leader has another copy's items so far, whose titles may differ.
    this.#reportStates(withContents(item));
    return true;
  }

  /** In a serial run, a folder that a file leaves reaches the files that other copies run. */
  #checkFolder(): void {
    const isOnlyFile = Object.keys(this.#listing).length < 2;
    if (isOnlyFile || this.#isOrdered || !this.#seat.hasOthers) return;
    if (this.#firstFolder === undefined || this.#firstFolder === readFolder()) return;

    this.#firstFolder = readFolder();
    const reason = "A test file changed the working folder for the later files of Mocha, and " +
      "did not restore it. Restore it, set it before the command, or leave out --parallel";
    this.#seat.files.record({ type: "refusal", reason });
  }

  #owns(item: Item): boolean {
    const file = this.#origins.fileOf(item);
    if (!this.#claims.has(file)) this.#claims.set(file, this.#claim(file));
    return this.#claims.get(file)!;
  }

  #claim(file: string): boolean {
    const { files, leader, maxClaims } = this.#seat;
    const count = [...this.#claims.values()].filter(Boolean).length;
    if (count >= maxClaims || existsSync(files.pathOf("mocha", stopMarkOf(leader)))) return false;
    if (!this.#isOrdered) {
      return files.claim("mocha", `${leader}.claim.${hashOf(file)}`);
    }
    return count > 0 || files.claim("mocha", `${leader}.claim.all`);
  }

  #take(name: string, item: Item, thrown: unknown): void {
    if (item["root"]) return;
    const root = this.#root;
    // Mocha can fail all tests along with the root's `before()`.
    if (item.type === "test" && !this.#owns(item)) return;
    // Old suites end the process in the root's `after()`.
    if (name === "hook" && root._afterAll.includes(item)) this.#reportOutcome();

    // Every file gets the folder that the root's `beforeEach()` chooses.
    if (name === "hook") this.#folderBeforeHook = readFolder();
    const isCommon = name === "hook end" && root._beforeEach.includes(item);
    if (isCommon && readFolder() !== this.#folderBeforeHook) this.#firstFolder = readFolder();

    const error = thrown === undefined ? undefined : describeError(thrown, this.#mocha);
    this.#events.push({ name, item: this.#states.stateOf(item), error });
    if (name === "suite end" && item.parent === root) this.#reportEndOf(item);

    const endsRun = root.bail() || [...root._beforeEach, ...root._afterEach].includes(item);
    if (name === "fail" && endsRun) {
      this.#seat.files.claim("mocha", stopMarkOf(this.#seat.leader));
      this.#seat.files.record({ type: "bail" });
    }
  }

  /** An `afterEach()` may have added something to a test after its last event. */
  #reportEndOf(outermost: Item): void {
    // A further attempt replaces a test in its parent.
    this.#reportStates(
      this.#testsOf(outermost).filter((test) => test.parent!.tests.includes(test)),
    );
    this.#flush(false);
  }

  #reportStates(items: readonly Item[]): void {
    for (const item of items) this.#events.push({ item: this.#states.stateOf(item) });
  }

  #reportOutcome(): void {
    if (this.#hasOutcome) return;
    this.#hasOutcome = true;
    this.#checkFolder();

    const isOwn = (file: string) => this.#claims.get(file);
    const tests = this.#testsOf(this.#root).filter((test) => isOwn(this.#origins.fileOf(test)));
    const titles = tests.map((test) => [this.#states.idOf(test), test.fullTitle()]);
    const claimed = Object.entries(this.#listing).filter(([file]) => isOwn(file));
    this.#send({ claimed: Object.fromEntries(claimed), titles: Object.fromEntries(titles) });
  }

  #flush(isLast: boolean): void {
    this.#send({ events: this.#events, isLast });
    this.#events = [];
  }

  #send(report: Report): void {
    const { files, leader, number } = this.#seat;
    appendFileSync(
      files.pathOf("mocha", `${leader}.report.${number}`),
      `${JSON.stringify(report)}\n`,
    );
  }
}

/** Gives the running test or hook more time, unless it has no limit. */
function extendTimeout({ currentRunnable }: MochaRunner, durationMs: number): void {
  const timeoutMs = currentRunnable?.timeout();
  if (timeoutMs) currentRunnable!.timeout(timeoutMs + Math.ceil(durationMs));
}

/** Makes the Mocha of this process a copy, if a leader has started it. */
export function runAsCopy(
  root: string,
  worker: string,
  { isolate, workers }: RunSettings,
  files: RunFolder,
  listeners: Listeners,
): void {
  const number = process.env[COPY_VARIABLE];
  if (number === undefined) return;
  // A test may run a Mocha of its own.
  delete process.env[COPY_VARIABLE];

  // A copy is never idle: it frees its ports by ending, once no file is left.
  listeners.maxWaitMs = Infinity;

  const mocha = loadMocha(root);
  const origins = new Origins(root);
  for (const name of ["addSuite", "addTest"] as const) {
    const add = mocha.Suite.prototype[name];
    mocha.Suite.prototype[name] = function (item) {
      const result = add.call(this, item);
      origins.note(item);
      return result;
    };
  }

  const seat = {
    files,
    worker,
    leader: parseInt(worker),
    number,
    maxClaims: isolate === "file" ? 1 : Infinity,
    hasOthers: workers > 1 || isolate === "file",
  };
  const { run } = mocha.prototype;
  mocha.prototype.run = function (...args) {
    mocha.prototype.run = run;
    recordStartUp(files);
    Object.assign(this.options, { enableGlobalSetup: false, enableGlobalTeardown: false });

    // Mocha gives the runner to its reporter before the run starts.
    const isOrdered = (testFiles: readonly string[]) => hasFirstTests(this, testFiles);
    this._reporter = function (runner: MochaRunner) {
      listeners.afterWait = (durationMs) => extendTimeout(runner, durationMs);
      new Copy(mocha, runner, origins, { ...seat, isOrdered }).takeOver();
    };
    return run.apply(this, args);
  };
}
