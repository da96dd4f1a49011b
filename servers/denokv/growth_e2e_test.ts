/** Real processes: three stores grow to five and shrink to three under load, while they are killed in turn. */
import { Buffer } from "node:buffer";
import { assert, assertEquals } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { TOKEN } from "../../_internal/testing/kv_connect.ts";
import { IS_SOAK, setting } from "../../_internal/testing/settings.ts";
import { sleep } from "../../_internal/time.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { type ClusterStatus, ShardedClient, ShardedError } from "./mod.ts";
import { ServerProcess } from "./testdata/node_process.ts";

/** With 5e9, the test takes much longer, and also shows that memory does not grow with the data. */
const TOTAL_BYTES = Number(setting("GROUNDWORK_SHARDED_BYTES") ?? 200e6);
/** The default size with 5 GB. A smaller run has as many regions. */
const REGION_BYTES = Math.round(64 * 2 ** 20 * TOTAL_BYTES / 5e9);
const VALUE_BYTES = 32_000;
const KILL_MS = 12_000;
const WRITERS = 4;
const BATCH = 8;
const MAX_SPREAD = 0.15;
const MAX_PROCESS_BYTES = 500e6;

const POOL = new Uint8Array(65_536);
const valueOf = (writer: number, index: number) =>
  POOL.subarray((index * WRITERS + writer) % 30_011).subarray(0, VALUE_BYTES);

class Stores implements AsyncDisposable {
  readonly #folder: string;
  readonly #running = new Map<number, ServerProcess>();
  readonly #ports: number[] = [];
  readonly urls: string[] = [];
  kills = 0;
  peakBytes = 0;

  constructor(folder: string) {
    this.#folder = folder;
  }

  async start(id: number): Promise<void> {
    const port = this.#ports[id] ??= freePort();
    const process = new ServerProcess([
      ...["serve", "--data", `${this.#folder}/${id}`, "--port", `${port}`],
      ...["--region-size", `${REGION_BYTES}`],
      ...id > 1 ? ["--join", this.urls.join()] : [],
    ]);
    this.#running.set(id, process);
    this.urls[id - 1] = await process.ready;
  }

  async stop(id: number): Promise<void> {
    const process = this.#running.get(id)!;
    assert(process.isRunning, `Store ${id} has ended by itself: ${process.output}`);
    this.peakBytes = Math.max(this.peakBytes, process.peakBytes);
    this.#running.delete(id);
    await process.stop();
  }

  /** Kills and restarts the store that has run longest, at each interval, until the signal aborts. */
  async killInTurn(signal: AbortSignal): Promise<void> {
    for (let next = sleep(KILL_MS, { signal }); await next, !signal.aborted; this.kills++) {
      next = sleep(KILL_MS, { signal });
      const [id] = this.#running.keys();
      await this.stop(id!);
      await this.start(id!);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.values()].map((process) => process.stop()));
  }
}

/** Repeats a call that a killed store has made fail. */
async function patiently<T>(call: () => Promise<T>): Promise<T> {
  for (let attempt = 0;; attempt++) {
    try {
      return await call();
    } catch (error) {
      const isPassing = error instanceof ShardedError &&
        /^(?:unavailable|unknown_outcome)$/.test(error.code);
      if (!isPassing || attempt === 10) throw error;
    }
  }
}

function spreadOf({ stores }: ClusterStatus): number {
  const sizes = stores.filter(({ state }) => state !== "drained").map(({ sizeBytes }) => sizeBytes);
  return 1 - Math.min(...sizes) / Math.max(...sizes);
}

ifAllowed.test(
  "three stores grow to five and shrink to three, and no kill loses a write (soak only: it starts many processes)",
  { ignore: !IS_SOAK },
  async () => {
    crypto.getRandomValues(POOL);
    using folder = temporaryFolder();
    await using stores = new Stores(folder.path);
    for (const id of [1, 2, 3]) await stores.start(id);
    await using db = await ShardedClient.connect(stores.urls, { token: TOKEN });
    const data = db.namespace("data", { keyEncoding: "tuple" });
    const written = Array<number>(WRITERS).fill(0);
    const fill = (totalBytes: number) =>
      Promise.all(written.map(async (_, writer) => {
        for (; written[writer]! * WRITERS * VALUE_BYTES < totalBytes; written[writer]! += BATCH) {
          const indexes = Array.from({ length: BATCH }, (_, at) => written[writer]! + at);
          await patiently(() =>
            db.write(
              indexes.map((index) => data.putOperation([writer, index], valueOf(writer, index))),
            )
          );
        }
      }));
    const until = async (what: string, holds: (status: ClusterStatus) => boolean) => {
      for (;; await sleep(2_000)) {
        const status = await patiently(() => db.admin.status());
        if (!holds(status)) continue;
        const sizes = status.stores.map(({ sizeBytes }) => Math.round(sizeBytes / 1e6));
        console.log(
          `${what}: ${status.regions.length} regions, ${sizes} MB, ${stores.kills} kills, peak ${stores.peakBytes}`,
        );
        return status;
      }
    };
    await until(
      "replicated",
      ({ regions }) => regions.length > 0 && regions.every(({ voters }) => voters.length === 3),
    );

    // Each of these transactions writes the first region and the last.
    const ending = new AbortController();
    const marks = ["a", "z"].map((name) =>
      db.namespace(name, { keyEncoding: "number", valueEncoding: "number" })
    );
    let marked = 0;
    const mark = async () => {
      for (; !ending.signal.aborted; await sleep(50)) {
        await patiently(() => db.write(marks.map((side) => side.putOperation(marked, marked))));
        marked++;
      }
    };
    const change = async () => {
      await fill(TOTAL_BYTES / 2);
      await until("half written", () => true);
      for (const id of [4, 5]) await stores.start(id);
      await fill(TOTAL_BYTES);
      await until("written", () => true);
      await until(
        "balanced on five",
        (status) => status.stores.length === 5 && spreadOf(status) <= MAX_SPREAD,
      );
      for (const id of [1, 2]) {
        await patiently(() => db.admin.drain(id));
      }
      await until(
        "drained",
        (status) =>
          status.stores.filter(({ state }) => state === "drained").length === 2 && stores.kills > 0,
      );
    };
    const work = [change(), mark(), stores.killInTurn(ending.signal)];
    await Promise.race(work).finally(() => ending.abort());
    await Promise.all(work);
    for (const id of [1, 2]) await stores.stop(id);

    await until("balanced on three", (status) => spreadOf(status) <= MAX_SPREAD);
    for (const [writer, count] of written.entries()) {
      let next = 0;
      for await (const [key, value] of data.iterator({ prefix: [writer] })) {
        assert(
          key[1] === next && Buffer.compare(value, valueOf(writer, next)) === 0,
          `[${writer}, ${next}] is lost`,
        );
        next++;
      }
      assertEquals(next, count);
    }
    for (const side of marks) {
      assertEquals(await Array.fromAsync(side.values()), [...Array(marked).keys()]);
    }
    for (const id of [3, 4, 5]) await stores.stop(id);
    console.log(`${written} values and ${marked} transactions read back; peak ${stores.peakBytes}`);
    assert(stores.peakBytes < MAX_PROCESS_BYTES, `A process had ${stores.peakBytes} bytes`);
  },
);
