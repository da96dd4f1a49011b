import { assert, assertEquals } from "@std/assert";
import { main } from "./cli.ts";
import { freePort } from "./testdata/real_etcd.ts";

async function run(
  ...args: string[]
): Promise<{ code: number; output: string[]; error: string[] }> {
  const output: string[] = [];
  const error: string[] = [];
  const streams = {
    output: (line: string) => void output.push(line),
    error: (line: string) => void error.push(line),
  };
  return { code: await main(args, streams), output, error };
}

Deno.test("raft node, set, get, status and lock, as in the manual", async () => {
  const cluster = [freePort(), freePort(), freePort()].map((port) => `localhost:${port}`).join(",");
  const folder = await Deno.makeTempDir();
  const stops = [1, 2, 3].map(() => new AbortController());
  const printed: string[][] = [[], [], []];
  const start = (i: number) => {
    const output = (line: string) => void printed[i]!.push(line);
    const args = ["node", "--id", `${i + 1}`, "--cluster", cluster, "--data-dir", `${folder}/${i}`];
    return main(args, { output, error: output }, stops[i]!.signal);
  };
  const at = ["--endpoint", cluster];
  const until = async (isDone: () => boolean) => {
    while (!isDone()) await new Promise((resolve) => setTimeout(resolve, 10));
  };
  const nodes = [start(0)];
  await until(() => printed[0]!.length >= 4);
  assertEquals(printed[0]!.slice(0, 4), [
    "Node 1 starting...",
    `Cluster: [${cluster.replaceAll(",", ", ")}]`,
    "[FOLLOWER] Waiting for leader...",
    "[CANDIDATE] Starting election for term 1",
  ]);
  nodes.push(start(1), start(2));
  const leads = () =>
    printed.findIndex((lines) => lines.some((line) => line.startsWith("[LEADER]")));
  await until(() => leads() >= 0);
  assertEquals((await run("set", "name", "Alice", ...at)).output, ["OK (committed to 3/3 nodes)"]);
  const { output } = await run("get", "name", ...at);
  assertEquals(output, ["Alice"]);
  const status = (await run("status", ...at)).output;
  assertEquals([status[0], status.length], ["Cluster Status:", 6]);
  assert(
    status.some((line) => / {2}Node \d: LEADER {4}\(log: \d+ entries\) \*/.test(line)),
    `${status}`,
  );
  stops[0]!.abort();
  assertEquals(await nodes[0], 0);
  assertEquals((await run("get", "name", ...at)).output, ["Alice (from node 2)"]);
  assertEquals((await run("set", "name", "Bob", ...at)).output, ["OK (committed to 2/3 nodes)"]);
  assertEquals((await run("get", "nobody", ...at)).code, 1);
  assertEquals((await run("lock", "door", ...at, "--", "sh", "-c", "exit 7")).code, 7);
  stops[0] = new AbortController();
  printed[0] = [];
  nodes[0] = start(0);
  await until(() => printed[0]!.length >= 3);
  assert(
    /^\[FOLLOWER\] Catching up\.\.\. \(\d+ log entries\)$/.test(printed[0]![1]!),
    `${printed[0]}`,
  );
  assert(/^\[FOLLOWER\] Caught up! Leader is node [23]$/.test(printed[0]![2]!), `${printed[0]}`);
  for (const stop of stops) stop.abort();
  await Promise.all(nodes);
  await Deno.remove(folder, { recursive: true });
});

Deno.test("raft simulate and its usage", async () => {
  const { code, output } = await run("simulate", "--seed", "3", "--runs", "2");
  assertEquals(code, 0);
  assert(output[0]!.startsWith("2 of 2 runs, 0 violations, last trace "), output[0]);
  assertEquals((await run("simulate", "--faults", "fire")).error, [
    'There is no fault "fire"; see --help',
  ]);
  assertEquals((await run("sett", "a", "b")).code, 2);
  assertEquals((await run("get")).error, ["KEY is missing; see --help"]);
  assertEquals((await run("--help")).code, 0);
});
