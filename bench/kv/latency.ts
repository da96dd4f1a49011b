/**
 * How long clients of a server wait while the same process works on a database of 1,000,000 entries:
 * a scan, a loop of reads, an export. A client in a worker sends one request after the other.
 * `--cpu` counts the CPU time that the process used during a request, for a machine that others use too.
 *
 *     deno task script bench/kv/latency.ts [--cpu]
 */
import { setting } from "../../_internal/testing/settings.ts";
import { Database, exportJsonLines } from "../../kv/mod.ts";

const ENTRIES = Number(setting("KV_BENCH_ENTRIES") ?? 1_000_000);
const encoder = new TextEncoder();
const keyOf = (i: number) => encoder.encode(`${i}`.padStart(16, "0"));

const client = `
  import process from "node:process";
  const cpuMs = ({ user, system } = process.cpuUsage()) => (user + system) / 1000;
  const now = ${Deno.args.includes("--cpu")} ? cpuMs : () => performance.now();
  const waits = [];
  let ends = false;
  self.onmessage = async ({ data }) => {
    if (data === "end") return void (ends = true);
    ends = false;
    waits.length = 0;
    while (!ends) {
      const started = now();
      await (await fetch(data)).text();
      waits.push(now() - started);
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    waits.sort((a, b) => a - b);
    self.postMessage(waits);
  };
`;

const folder = await Deno.makeTempDir();
try {
  await using db = await Database.open(folder);
  const value = encoder.encode("x".repeat(100));
  for (let i = 0; i < ENTRIES; i += 1000) {
    await db.write(
      Array.from({ length: 1000 }, (_, j) => ({ type: "put", key: keyOf(i + j), value })),
    );
  }
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    () => new Response("ok"),
  );
  const url = `http://127.0.0.1:${server.addr.port}/`;
  const worker = new Worker(URL.createObjectURL(new Blob([client])), { type: "module" });

  const jobs: Record<string, () => Promise<unknown>> = {
    nothing: () => new Promise((resolve) => setTimeout(resolve, 2000)),
    async scan() {
      for await (const _ of db.iterator());
    },
    async "get in a loop"() {
      for (let i = 0; i < ENTRIES; i++) await db.get(keyOf(i));
    },
    async export() {
      for await (const _ of exportJsonLines(db));
    },
  };
  for (const [name, job] of Object.entries(jobs)) {
    const answered = Promise.withResolvers<number[]>();
    worker.onmessage = ({ data }) => answered.resolve(data);
    worker.postMessage(url);
    const started = performance.now();
    await job();
    const seconds = (performance.now() - started) / 1000;
    worker.postMessage("end");
    const waits = await answered.promise;
    const at = (part: number) => waits[Math.floor((waits.length - 1) * part)]!.toFixed(1);
    console.log(
      `${name.padEnd(14)} ${seconds.toFixed(1).padStart(5)} s, ${waits.length} responses: ` +
        `median ${at(0.5)} ms, 99 % ${at(0.99)} ms, longest ${at(1)} ms`,
    );
  }
  worker.terminate();
} finally {
  await Deno.remove(folder, { recursive: true });
}
