import { recordCrash, replaceOwnOptions, type Runner } from "./runner.ts";
import { wrapMethod } from "./wrappers.ts";

const WORKER_SCRIPT = /[\\/]ava[\\/]lib[\\/]worker[\\/]base\.js$/;
const ORDER_SETTING = "sortTestFiles";

export const AVA: Runner = {
  name: "AVA",
  packages: ["ava"],
  majors: [5, 8],
  adviceFor: () => "AVA's serial option stays, since it also orders the tests of a file",
  isWorker: (word) => WORKER_SCRIPT.test(word),
  // Its TAP reporter then also fails the tests that run in other workers.
  afterCrash: recordCrash,

  lift({ files, workers }) {
    if (globalThis.process.argv.includes("--fail-fast")) files.record({ type: "bail" });
    replaceOwnOptions({ valued: /^(?:-c\d*|--concurrency)$/ }, [`--concurrency=${workers}`]);

    // AVA reads its configuration after its options, too late for us to leave it one worker.
    wrapMethod(Array.prototype, "sort", (sort) =>
      function (...args) {
        const isOrder = (args[0] as { name?: string } | undefined)?.name === ORDER_SETTING;
        const runner = globalThis.process.pid;
        if (isOrder) files.record({ type: "order", setting: `AVA's ${ORDER_SETTING}`, runner });
        return sort.apply(this, args);
      });
  },
};
