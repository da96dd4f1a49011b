/**
 * Mocha's own `--parallel` loads each file alone, which breaks suites whose files share hooks. So the
 * user's process only leads: it runs the global fixtures, starts copies of itself, and plays their
 * events to the user's reporter.
 */
import { existsSync } from "node:fs";
import { Copies, type Progress } from "./copies.ts";
import { Ledger } from "./ledger.ts";
import { Counterparts, reviveError } from "./states.ts";
import {
  type CopyEvent,
  hasFirstTests,
  type Loaded,
  loadMocha,
  type Mocha,
  type MochaClass,
  type MochaRunner,
  type Report,
  stopMarkOf,
  type Suite,
} from "./types.ts";
import { type Lifting, recordTestsEnd, type Runner, staySerial } from "../runner.ts";

const { process } = globalThis;

/** Under these options, Mocha runs as it is. */
const KEPT_SERIAL = ["parallel", "watch", "delay", "dryRun", "sort"];
const RESULTS = ["pass", "fail", "pending"];

class Leader {
  readonly #mocha: Mocha;
  readonly #lifting: Lifting;
  readonly #copies: Copies;
  readonly #counterparts: Counterparts;
  readonly #ledger = new Ledger();
  /** Every copy runs the root's hooks, and a serial run would report their failure once. */
  readonly #failedRootHooks = new Set<string>();
  #runner: MochaRunner | undefined;
  #waiting: CopyEvent[] = [];
  #loaded: Loaded | undefined;
  #endedCount = 0;
  /** The exit code with which a test has ended its process. */
  #crashCode = 0;
  /** The exit code with which the root's `after()` has ended its process. */
  #closingCode: number | undefined;
  #onLoaded = (): void => {};
  #onDone: ((failures: number) => void) | undefined;

  constructor(classes: MochaClass, mocha: Mocha, lifting: Lifting) {
    this.#mocha = mocha;
    this.#lifting = lifting;
    this.#counterparts = new Counterparts(classes, mocha.suite);
    this.#copies = new Copies(lifting.files.pathOf("mocha", process.pid), {
      report: (report) => this.#take(report),
      exit: (code, progress) => this.#afterExit(code, progress),
    });
  }

  /** Starts the copies, and resolves when the first has told what there is to run. */
  load(): Promise<void> {
    for (let count = 0; count < this.#lifting.workers; count++) this.#copies.start();
    return new Promise((resolve) => this.#onLoaded = resolve);
  }

  /** Plays the copies' events on a runner, in place of a run of its own. */
  play(runner: MochaRunner, done: (failures: number) => void): void {
    this.#runner = runner;
    this.#onDone = done;
    runner.total = this.#loaded!.total;
    runner.emit("start");
    if (this.#ledger.files.length > 0) runner.emit("suite", this.#mocha.suite);
    for (const event of this.#waiting.splice(0)) this.#emit(event);
    this.#finishIfDone();
  }

  #take(report: Report): void {
    if ("listing" in report) this.#ledger.noteListing(report.listing);
    if ("items" in report && this.#loaded === undefined) this.#afterLoad(report);
    if ("claimed" in report) this.#ledger.noteOutcome(report);
    if (!("events" in report)) return;

    for (const event of report.events) this.#emit(event);
    if (report.isLast) this.#endedCount++;
    this.#finishIfDone();
  }

  #afterLoad(loaded: Loaded): void {
    const { isolate } = this.#lifting;
    const testFiles = this.#ledger.files;
    if (loaded.hasMixedSuite && (testFiles.length < 2 || isolate === "file")) {
      staySerial(this.#lifting, "Mocha has the tests of several files inside one describe()");
    }
    if (testFiles.length > 1 && hasFirstTests(this.#mocha, testFiles)) {
      staySerial(this.#lifting, "Mocha's --file orders the files");
    }

    for (const state of loaded.items) this.#counterparts.update(state);
    this.#loaded = loaded;
    this.#onLoaded();
  }

  #afterExit(code: number, progress: Progress): void {
    // A file cannot be loaded, and the copy has said why.
    if (this.#loaded === undefined) process.exit(code);

    if (progress !== "complete") this.#endedCount++;
    if (progress === "testing") this.#afterCrash(code);
    if (progress === "closing") this.#closingCode ||= code;
    if (progress === "complete" && code !== 0) {
      // An error after the end of a copy's run is in no report.
      process.once("exit", () => process.exitCode ||= this.#runner?.failures || code);
    }

    if (this.#needsCopy()) this.#copies.start();
    this.#finishIfDone();
  }

  /** A serial run would end here, so no further file begins. */
  #afterCrash(exitCode: number): void {
    this.#lifting.files.claim("mocha", stopMarkOf(process.pid));
    this.#lifting.files.record({ type: "crash", exitCode });
    this.#crashCode ||= exitCode;
    this.#fail(`A worker has ended with exit code ${exitCode}`);
  }

  /** Reports a failure that belongs to no test. */
  #fail(message: string): void {
    const members = { title: "worker" };
    const item = { id: message, parentId: undefined, list: undefined, slowMs: 0, members };
    this.#emit({
      name: "fail",
      item: { ...item, type: "hook" },
      error: { name: "Error", message },
    });
  }

  /** With forks for each file, a copy runs only one. */
  #needsCopy(): boolean {
    const { files, isolate } = this.#lifting;
    return isolate === "file" && this.#copies.count < this.#ledger.files.length &&
      !existsSync(files.pathOf("mocha", stopMarkOf(process.pid)));
  }

  #finishIfDone(): void {
    const runner = this.#runner;
    const done = this.#onDone;
    // This process is about to exit at once, and the copies may still be writing their coverage.
    const mustWait = this.#mocha.options["exit"] && this.#copies.runningCount > 0;
    const isDone = this.#endedCount >= this.#copies.count && !this.#needsCopy() && !mustWait;
    if (runner === undefined || done === undefined || !isDone) return;
    this.#onDone = undefined;

    const faults = this.#ledger.findFaults(runner.failures > 0);
    for (const reason of faults) {
      this.#lifting.files.record({ type: "refusal", reason });
      this.#fail(reason);
    }
    // As in a serial run, that hook leaves no time for the reporter's last words.
    const isSound = faults.length === 0 && this.#crashCode === 0;
    if (this.#closingCode !== undefined && isSound) process.exit(this.#closingCode);

    if (runner.total === 0 && this.#mocha.options["failZero"]) runner.failures = 1;
    runner.suite = this.#mocha.suite;
    if (this.#ledger.files.length > 0) runner.emit("suite end", runner.suite);
    runner.emit("end");
    done(this.#crashCode || runner.failures);
  }

  #emit(event: CopyEvent): void {
    const runner = this.#runner;
    if (runner === undefined) return void this.#waiting.push(event);

    const { name, item: state } = event;
    if (this.#failedRootHooks.has(state.id)) return;
    const item = this.#counterparts.update(state);
    if (name === undefined) return;

    if (name === "suite") runner.suite = item as Suite;
    if (name === "test") runner.test = item;
    if (RESULTS.includes(name)) this.#ledger.noteResult(state.id);
    if (name === "fail") runner.failures++;
    if (name === "fail" && state.type === "hook" && item.parent?.root) {
      this.#failedRootHooks.add(state.id);
    }
    runner.emit(name, item, ...event.error ? [reviveError(event.error)] : []);
  }
}

/** Records why a Mocha that we do not lead stays serial, or cannot isolate its files. */
function explainOwnRun({ options }: Mocha, lifting: Lifting): void {
  const serial = ["watch", "delay", "sort"].find((name) => options[name]);
  if (options["parallel"] && lifting.isolate === "file") {
    staySerial(lifting, "Mocha's own --parallel runs several files in one worker");
  } else if (!options["parallel"] && serial !== undefined) {
    staySerial(lifting, `Mocha runs as it is under --${serial}`);
  }
}

async function lead(classes: MochaClass, mocha: Mocha, lifting: Lifting): Promise<void> {
  // The forks must have what the global set-up makes, so it runs first.
  const context = await mocha.runGlobalSetup();
  mocha.runGlobalSetup = () => Promise.resolve(context);

  const leader = new Leader(classes, mocha, lifting);
  await leader.load();
  mocha.lazyLoadFiles(true);
  classes.Runner.prototype.run = function (done) {
    leader.play(this, done);
    return this;
  };
}

export const MOCHA: Runner = {
  name: "Mocha",
  packages: ["mocha"],
  majors: [9, 12],
  hasIdleWorkers: () => true,
  // The workers of Mocha's own parallel mode get forks too.
  isWorker: (word) => word === process.argv[1] || /[\\/]nodejs[\\/]worker\.c?js$/.test(word),

  lift(lifting) {
    const classes = loadMocha(lifting.root);
    const { loadFilesAsync, run } = classes.prototype;
    classes.prototype.loadFilesAsync = function () {
      classes.prototype.loadFilesAsync = loadFilesAsync;
      const isKept = KEPT_SERIAL.some((name) => this.options[name]);
      return isKept ? loadFilesAsync.call(this) : lead(classes, this, lifting);
    };
    classes.prototype.run = function (...args) {
      explainOwnRun(this, lifting);
      const runner = run.apply(this, args);
      runner.on("end", () => recordTestsEnd(lifting.files));
      return runner;
    };
  },
};
