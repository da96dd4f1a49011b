/** Jest's own process. `worker.ts` has the changes to its workers. */
import Module from "node:module";
import { callingFiles } from "../calling_files.ts";
import { isMessage } from "./worker.ts";
import { type Lifting, replaceOwnOptions, type Runner, staySerial } from "../runner.ts";

const { process } = globalThis;

const WORKER_SCRIPT =
  /[\\/]jest-worker[\\/]build[\\/](?:workers[\\/])?(?:process|thread)Child\.js$/;
/** These parts of Jest start the same script, to read files and to add up coverage. */
const OTHER_EMPLOYERS = /[\\/](?:jest-haste-map|@jest[\\/]reporters)[\\/]/;
const TEST_RUNNER = /^jest-runner$|[\\/]jest-runner[\\/]build[\\/]index\.js$/;
const DEFAULT_SEQUENCER = /[\\/]@jest[\\/]test-sequencer[\\/]/;
const SERIAL_SWITCHES = /^(?:-i|--(?:no-)?(?:run-?in-?band|detect-?open-?handles))$/i;
const COUNTS = /^(?:-w\d*|--max-?workers)$/i;

/** The class of the package `jest-runner`. */
interface TestRunner {
  readonly _globalConfig: {
    readonly bail: number;
    readonly forceExit: boolean;
    readonly maxWorkers: number;
    readonly testSequencer: string;
  };
  /** The last argument has the options. */
  runTests(tests: readonly unknown[], ...others: unknown[]): unknown;
}

/** Calls a function with the class that runs test files, as soon as Jest loads it. */
function afterTestRunnerLoads(change: (prototype: TestRunner) => void): void {
  const loader = Module as unknown as { _load(request: string, ...others: unknown[]): unknown };
  const { _load: load } = loader;
  let isChanged = false;

  loader._load = function (request, ...others) {
    const exports = load.call(this, request, ...others) as { default?: { prototype: TestRunner } };
    if (isChanged || !TEST_RUNNER.test(request)) return exports;

    const prototype = (exports.default ?? exports as { prototype?: TestRunner }).prototype;
    isChanged = prototype !== undefined;
    if (prototype !== undefined) change(prototype);
    return exports;
  };
}

/** Work that outlasts its test, such as a late `console.log()`, fails a serial run unless that exits by force. */
function failAfterLateErrors({ files }: Lifting): void {
  // The listener of `globalSetup()` removes the events.
  process.prependOnceListener("exit", () => {
    const isOurs = files.events().some((event) =>
      event.type === "lateError" && event.runner === process.pid
    );
    if (isOurs) process.exitCode ||= 1;
  });
}

function followTestRuns(prototype: TestRunner, lifting: Lifting): void {
  const { files, isolate, workers } = lifting;
  const { runTests } = prototype;
  let isFirst = true;

  prototype.runTests = function (tests, ...others) {
    const { bail, forceExit, maxWorkers, testSequencer } = this._globalConfig;
    if (bail) files.record({ type: "bail" });
    if (isFirst && !forceExit) failAfterLateErrors(lifting);
    isFirst = false;

    // Files that run in this process would share the original.
    const options = others.at(-1) as { serial: boolean };
    if (isolate === "file") options.serial = false;
    if (!DEFAULT_SEQUENCER.test(testSequencer) && tests.length > 1) {
      staySerial(lifting, "Jest's testSequencer orders the files");
      options.serial = true;
    } else if (options.serial && tests.length > 1 && workers > 1) {
      const reason = maxWorkers > 1
        ? "Jest chose to use no workers, as it does for a few files that were quick the last time"
        : "globalSetup() cannot override Jest's --runInBand and maxWorkers: 1";
      files.record({ type: "serial", reason });
    }
    return runTests.call(this, tests, ...others);
  };
}

export const JEST: Runner = {
  name: "Jest",
  packages: ["jest", "jest-cli"],
  majors: [27, 30],
  keepsWorkers: true,
  isWorker: (word) =>
    WORKER_SCRIPT.test(word) && !callingFiles().some((file) => OTHER_EMPLOYERS.test(file)),
  isFarewell: (message) => isMessage(message, "end"),

  lift(lifting) {
    replaceOwnOptions({ switches: SERIAL_SWITCHES, valued: COUNTS }, [
      `--maxWorkers=${lifting.workers}`,
      "--detectOpenHandles=false",
    ]);
    afterTestRunnerLoads((prototype) => followTestRuns(prototype, lifting));
  },

  /** Jest would run the file again, on a fork that the first try has changed. A serial run ends here. */
  afterCrash(exitCode, { files }) {
    files.record({ type: "crash", exitCode });
    process.exit(exitCode || 1);
  },
};
