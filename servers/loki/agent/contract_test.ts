import * as fs from "node:fs";
import { storeContract } from "../../../_internal/testing/store_contract.ts";
import { setUp } from "./_test_rig.ts";
import { LogAgent, type LogAgentOptions } from "./mod.ts";

/** An agent whose aggregator is away until the first `get()`, so that its state has all lines. */
async function open(folder: string, options: LogAgentOptions) {
  await using resources = new AsyncDisposableStack();
  const rig = resources.use(setUp());
  rig.before = () => new Response("down", { status: 503 });
  let input: ReadableStreamDefaultController<Uint8Array>, onRead = () => {}, isHealthy = true;
  const stdin = new ReadableStream<Uint8Array>({
    start: (controller) => void (input = controller),
    pull: () => onRead(),
  }, { highWaterMark: 0 });
  const config = {
    state_dir: folder,
    sources: [{ stdin: "lines" }, rig.path("none.log")],
    aggregators: [{ url: rig.url, id: "main" }],
    limits: { poll_interval: "2ms", max_backoff: "5ms" },
  };
  const agent = resources.use(await LogAgent.start({ config, stdin, ...options }));
  agent.finished.catch(() => isHealthy = false);
  let flushed: Promise<void> | undefined;
  const kept = resources.move();
  return {
    async put(key: string, value: string) {
      input.enqueue(new TextEncoder().encode(`${key} ${value}\n`));
      // The agent reads on once the line is in the spool.
      await Promise.race([new Promise<void>((resolve) => onRead = resolve), agent.finished]);
    },
    async get(key: string) {
      rig.before = undefined;
      if (flushed === undefined) input.close();
      await (flushed ??= agent.flush());
      return rig.lines().find((line) => line.startsWith(`${key} `))?.slice(key.length + 1);
    },
    isHealthy: () => isHealthy,
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

storeContract({
  name: "LogAgent",
  open: (folder, log) => open(folder, { log }),
  advice: /loki agent --repair/,
  handsOver: true,
  bookkeeping: /state$/,
  unchecked: /spool-\d+$/,
  async repair(folder) {
    await using _agent = await open(folder, { repair: true, log() {} });
  },
  tear(folder) {
    const path = `${folder}/to-main/state`;
    fs.appendFileSync(path, "\x40\0\0\0half a record");
    return { path, sizeBytes: 17 };
  },
  notApplicable: {
    "refused write": "its inputs have no acknowledgement, and drops are logged",
    "bounded reads": "it answers no queries, and holds one batch",
  },
});
