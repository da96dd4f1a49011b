import { Buffer } from "node:buffer";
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
    limits: { poll_interval: "2ms", max_backoff: "5ms", max_spool_size: "1GB" },
  };
  const agent = resources.use(await LogAgent.start({ config, stdin, ...options }));
  agent.finished.catch(() => isHealthy = false);
  let flushed: Promise<void> | undefined;
  const kept = resources.move();
  /** The values that have arrived, outside the heap. */
  const received = new Map<string, Buffer>();
  const receive = (entries: { line: string }[]) => {
    for (const { line } of entries) {
      const bytes = Buffer.from(line), spaceAt = bytes.indexOf(" ");
      const key = bytes.toString("utf8", 0, spaceAt);
      if (!received.has(key)) received.set(key, bytes.subarray(spaceAt + 1));
    }
    return new Response(null, { status: 204 });
  };
  // The agent reads on once the lines are in the spool.
  let reading: PromiseWithResolvers<void> | undefined;
  onRead = () => {
    reading?.resolve();
    reading = undefined;
  };
  agent.finished.then(() => onRead(), (error) => reading?.reject(error));
  return {
    async put(key: string, value: string) {
      if (!isHealthy) await agent.finished;
      input.enqueue(new TextEncoder().encode(`${key} ${value}\n`));
      await (reading ??= Promise.withResolvers()).promise;
    },
    async get(key: string) {
      rig.before = receive;
      if (flushed === undefined) input.close();
      await (flushed ??= agent.flush());
      return received.get(key)?.toString();
    },
    isHealthy: () => isHealthy,
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

storeContract({
  name: "LogAgent",
  fixtures: { folder: new URL("../testdata/folders/agent/", import.meta.url), format: 1 },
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
    "full disk": "its inputs have no acknowledgement, and drops are logged",
    "one large value": "it takes no line of more than max_line_size",
    "bounded reads": "it answers no queries, and holds one batch",
  },
});
