// @ts-nocheck: tests need no type annotations
/**
 * Three nodes in network namespaces, and what happens when they die, pause or lose their cable. It must run as the only
 * program of new network and PID namespaces, which end with it. It prints the times that it measures.
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import * as fs from "node:fs";
import { get } from "node:http";
import { text } from "node:stream/consumers";
import { eventually } from "../../../_internal/testing/until.ts";
import { sleep, systemClock } from "../../../_internal/time.ts";
import type { StatusReport } from "../api.ts";
import { PlatformClient } from "../platform_client.ts";
import { isRunning } from "./_node_process.ts";
import { CLI, output, writeApplication } from "./_test_commands.ts";

const [root, timeout] = Deno.args as [string, string];
const NUMBERS = [1, 2, 3];
const hostOf = (number: number) => `10.77.0.${number}`;
const folderOf = (number: number) => `${root}/node-${number}`;
const ip = (line: string, ...enter: string[]) => output(...enter, "ip", ...line.split(" "));
const entrances = new Map<number, string[]>();
const on = (number: number, command: string, ...args: string[]) =>
  output(...entrances.get(number)!, ...CLI, command, "--data", folderOf(number), ...args);
const signal = (number: number, name: Deno.Signal) =>
  Deno.kill(Number(fs.readFileSync(`${folderOf(number)}/node.lock`, "utf8")), name);
/** Without its bridge, a link drops packets and tells nobody. */
const cut = (number: number) => ip(`link set cable${number} nomaster`);
const mend = (number: number) => ip(`link set cable${number} master switch up`);

await ip("link set lo up");
await ip("link add switch up type bridge");
await ip("address add 10.77.0.254/24 dev switch");
for (const number of NUMBERS) {
  const { pid } = new Deno.Command("unshare", { args: ["--net", "sleep", "3600"] }).spawn();
  await eventually(() =>
    fs.readlinkSync(`/proc/${pid}/ns/net`) !== fs.readlinkSync("/proc/self/ns/net")
  );
  const enter = ["nsenter", `--net=/proc/${pid}/ns/net`];
  entrances.set(number, enter);
  await ip(`link add cable${number} type veth peer name eth0 netns ${pid}`);
  await mend(number);
  await ip(`address add ${hostOf(number)}/24 dev eth0`, ...enter);
  await ip("link set eth0 up", ...enter);
  await ip("link set lo up", ...enter);
}

// The first machine begins as a laptop's cluster does, on loopback.
await on(1, "init");
await on(1, "stop");
await on(1, "init", "--host=0.0.0.0", `--advertise=${hostOf(1)}`, `--node-timeout=${timeout}`);
for (const number of [2, 3]) {
  await on(number, "join", hostOf(1), `--password-file=${folderOf(1)}/join-token`);
}
await on(1, "deploy", "shop", "--replicas=3", "--public", ...writeApplication(`${root}/app`));
const token = fs.readFileSync(`${folderOf(1)}/token`, "utf8").trim();
const plain = await fetch(`http://${hostOf(1)}:8443/metrics`, {
  headers: { authorization: `Bearer ${token}` },
});
assertEquals([plain.status, await plain.text()], [400, "Other machines must connect with TLS\n"]);

async function withClient<Result>(
  number: number,
  use: (client: PlatformClient) => Promise<Result>,
): Promise<Result> {
  await using client = await PlatformClient.connect({ server: hostOf(number), token });
  return await use(client);
}

function waitFor(number: number, check: (status: StatusReport) => boolean): Promise<void> {
  return withClient(number, (client) => eventually(async () => check(await client.status())));
}

/** Returns the name and process ID of the replica that a node's proxy picks. */
function ask(number: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { host: hostOf(number), port: 8080, headers: { host: "shop.local" } };
    get(options, (response) => {
      if (response.statusCode === 200) resolve(text(response));
      else reject(new Error(`The proxy responded with ${response.resume().statusCode}`));
    }).on("error", reject);
  });
}

async function processes(number: number): Promise<string[]> {
  const seen = new Set<string>();
  while (seen.size < 3) seen.add(await ask(number));
  return [...seen].sort();
}

/** Waits for three healthy nodes, and puts one replica on each. */
async function recover(): Promise<void> {
  for (const number of NUMBERS) if (!isRunning(folderOf(number))) await on(number, "init");
  for (const number of NUMBERS) {
    await waitFor(
      number,
      ({ nodes, isStale }) =>
        !isStale && nodes.every(({ state }) => state === "healthy") &&
        nodes.reduce((sum, { replicas }) => sum + replicas, 0) === 3,
    );
  }
  await withClient(1, async (client) => {
    await client.scale("shop", 0);
    await client.scale("shop", 3);
  });
}

/** Returns the node that runs the controller, the one that leads etcd, or one that does neither. */
async function pick(role: "controller" | "etcd leader" | "follower"): Promise<number> {
  const { nodes } = await withClient(1, (client) => client.status());
  const controller = nodes.findIndex(({ isLeader }) => isLeader) + 1;
  const elections = NUMBERS.map((number) => {
    const log = fs.readFileSync(`${folderOf(number)}/node.log`, "utf8");
    return Number([...log.matchAll(/term (\d+): leads/g)].at(-1)?.[1] ?? 0);
  });
  const leader = elections.indexOf(Math.max(...elections)) + 1;
  if (role === "follower") return NUMBERS.find((it) => it !== controller && it !== leader)!;
  return role === "controller" ? controller : leader;
}

async function timeRestoration(what: string, victim: number, fault: () => unknown): Promise<void> {
  const witness = victim % 3 + 1;
  const startMs = systemClock.monotonic();
  await fault();
  await waitFor(
    witness,
    ({ apps: [shop] }) =>
      shop!.replicas.filter(({ state, node }) => state === "ready" && node !== `node-${victim}`)
        .length === 3,
  );
  console.log(`${what}: ${((systemClock.monotonic() - startMs) / 1_000).toFixed(1)} s`);
  assertEquals((await processes(witness)).length, 3);
}

for (const role of ["controller", "etcd leader", "follower"] as const) {
  const cable = await pick(role);
  await timeRestoration(`cut cable of the ${role}, timeout ${timeout} s`, cable, () => cut(cable));
  await mend(cable);
  await recover();

  const failing = await pick(role);
  const lines: string[] = [];
  const progress = (line: string) => lines.push(line);
  const fail = () =>
    withClient(failing % 3 + 1, (it) => it.failNode(`node-${failing}`, { progress }));
  await timeRestoration(`node failure of the ${role}`, failing, fail);
  assertMatch(lines.at(-1)!, /Service restored in/);
  await eventually(() => !isRunning(folderOf(failing)));
  await recover();
}

const paused = await pick("controller");
await timeRestoration("paused controller", paused, () => signal(paused, "SIGSTOP"));
signal(paused, "SIGCONT");
await recover();

// Without a quorum, nothing restarts and each proxy serves what it can reach.
const before = await processes(1);
await Promise.all([cut(2), cut(3)]);
await sleep(2_000 * Number(timeout));
assert((await withClient(1, (client) => client.status())).isStale);
assert(before.includes(await ask(1)));
await Promise.all([mend(2), mend(3)]);
for (const number of NUMBERS) await waitFor(number, ({ isStale }) => !isStale);
await sleep(1_500 * Number(timeout));
assertEquals(await processes(1), before);
console.log("lost quorum: nothing restarted");
Deno.exit(0);
