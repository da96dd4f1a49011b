/**
 * The platform beside its peers, in alternating turns and by the wall clock. It prints one row of `deno task bench` for
 * each figure, and names the parts that it skips:
 *
 * - `placement`: 1,000 replicas of 200 applications on 10 nodes, beside the goal of 100 ms;
 * - `memory`: an idle node beside `kube-apiserver` with `etcd`;
 * - `requests`: a node beside `web proxy`, both before the same replica, under `wrk`;
 * - `swarm`: a deployment, an update and a killed replica beside Docker Swarm. It needs root, BusyBox, `dockerd` and
 *   `docker`, and runs in namespaces and cgroups of its own.
 *
 * Run as a program, it takes the names of parts as arguments.
 */
import { generateKeyPairSync } from "node:crypto";
import { setting } from "../../_internal/testing/settings.ts";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { sleep } from "../../_internal/time.ts";
import {
  execute,
  inSandbox,
  makeRootfs,
  obstacle,
  shell,
} from "../../cloud/container/_test_sandbox.ts";
import type { StatusReport } from "../../cloud/platform/api.ts";
import { admit, propose } from "../../cloud/platform/control/admission.ts";
import { plan } from "../../cloud/platform/control/controller.ts";
import { type Change, put, State } from "../../cloud/platform/control/state.ts";
import { Timers } from "../../cloud/platform/control/timers.ts";
import { HttpClient } from "../../web/http_client/mod.ts";
import { serve } from "../../web/server/mod.ts";
import { printRow, runWrk } from "../load/_load.ts";
import { IS_WHOLE } from "../_only.ts";

/** With the flag that the `groundwork` command has. */
const FLAGS = ["--unstable-lazy-dynamic-imports", ...STD_FLAGS];
const DENO = [Deno.execPath(), "run", "-A", "-q", "--no-check", ...FLAGS];
const pathOf = (file: string) => new URL(`../../${file}`, import.meta.url).pathname;
const CLI = [...DENO, pathOf("cloud/platform/cli.ts")];
const TURNS = 5, IDLE_MS = 30_000, PATIENCE_MS = 120_000, MIB = 2 ** 20;

function report(group: string, unit: string, ours: number, peer: string, peerValue: number): void {
  console.log(JSON.stringify({ group, unit, ours, peer, peerValue, ratio: peerValue / ours }));
}

function median(values: number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

async function until(holds: () => unknown, pauseMs = 10): Promise<void> {
  const endMs = performance.now() + PATIENCE_MS;
  while (!await Promise.resolve().then(holds).catch(() => false)) {
    if (performance.now() > endMs) throw new Error(`Never true: ${holds}`);
    await sleep(pauseMs);
  }
}

async function run(...command: string[]): Promise<string> {
  const { code, out, err } = await execute(command);
  if (code !== 0) throw new Error(`${command.join(" ")} ended with ${code}: ${out}${err}`);
  return out;
}

function start([program, ...args]: string[]): AsyncDisposable & { pid: number } {
  const child = new Deno.Command(program!, { args, stdin: "null", stdout: "null", stderr: "null" })
    .spawn();
  return {
    pid: child.pid,
    async [Symbol.asyncDispose]() {
      child.kill();
      await child.status;
    },
  };
}

/** A cluster of one node. */
async function startNode(folder: string, driver: string) {
  const [port, httpPort] = [String(freePort()), String(freePort())],
    data = ["--data", `${folder}/node`];
  const cli = (command: string, ...args: string[]) => run(...CLI, command, ...data, ...args);
  const node = start([
    ...CLI,
    "init",
    ...data,
    "--foreground",
    "--driver",
    driver,
    "--port",
    port,
    "--http-port",
    httpPort,
  ]);
  const status = async (): Promise<StatusReport> => JSON.parse(await cli("status", "--json"));
  await until(async () => (await status()).nodes.length === 1, 500);
  return {
    pid: node.pid,
    url: `http://127.0.0.1:${httpPort}/`,
    cli,
    status,
    async [Symbol.asyncDispose]() {
      for (const { name } of (await status()).apps) await cli("remove", name);
      await node[Symbol.asyncDispose]();
    },
  };
}

function timePlacement(): number {
  const state = new State(), timers = new Timers();
  const apply = (changes: Change[]) =>
    changes.forEach((change) => state.apply(change, state.revision + 1));
  const addresses = { api: "", mesh: "", http: "", dns: "" },
    size = { memoryBytes: 65_536 * MIB, cpus: 32 };
  for (let number = 1; number <= 10; number++) {
    const name = `node-${number}`, flags = { isDraining: false, isLost: false };
    apply([
      put("nodes", name, {
        name,
        driver: "process",
        host: name,
        addresses,
        labels: {},
        ...size,
        ...flags,
      }),
    ]);
  }
  const artifact = { kind: "folder", digest: "sha256:0", sizeBytes: 1, name: "app" } as const;
  for (let number = 0; number < 200; number++) {
    const needs = { memoryBytes: (64 << number % 5) * MIB, cpus: (1 + number % 4) / 10 };
    const deployment = { name: `app${number}`, artifact, command: ["app"], replicas: 5, ...needs };
    const request = { id: `${number}`, nowMs: 0, seal: () => ({ name: "", sealed: "" }) };
    apply(admit(state, propose(state, deployment, request)).changes);
  }
  let serial = 0;
  const startMs = performance.now();
  while ([...state.replicas.values()].filter(({ node }) => node).length < 1_000) {
    timers.begin(0);
    const actions = plan(state, { timers, unique: () => `${serial++}`, isSilent: () => false });
    if (actions.length === 0) throw new Error("The replicas do not fit");
    apply(actions.flatMap(({ changes }) => changes));
  }
  return performance.now() - startMs;
}

function placement(): void {
  // The first turn runs code that is not compiled yet, as a new leader does.
  report("1,000 replicas placed, cold", "ms", timePlacement(), "the goal", 100);
  report(
    "1,000 replicas placed",
    "ms",
    median(Array.from({ length: TURNS }, timePlacement)),
    "the goal",
    100,
  );
}

/** The resident memory of a process and its descendants, in MB. */
async function memoryOf(pid: number): Promise<number> {
  const rows = (await run("ps", "-A", "-o", "pid=,ppid=,rss=")).trim().split("\n")
    .map((line) => line.trim().split(/\s+/).map(Number));
  const sum = (pid: number): number =>
    rows.reduce(
      (all, [own, parent, kib]) => all + (own === pid ? kib! : parent === pid ? sum(own!) : 0),
      0,
    );
  return sum(pid) / 1_024;
}

async function memory(folder: string): Promise<void> {
  const [clientPort, peerPort, apiPort] = [freePort(), freePort(), freePort()];
  const etcdUrl = `http://127.0.0.1:${clientPort}`;
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  Deno.writeTextFileSync(`${folder}/key`, `${privateKey.export({ type: "pkcs1", format: "pem" })}`);
  Deno.writeTextFileSync(`${folder}/tokens`, "test,admin,1,system:masters\n");
  await using etcd = start([
    ...["etcd", `--data-dir=${folder}/etcd`, `--listen-peer-urls=http://127.0.0.1:${peerPort}`],
    ...[`--listen-client-urls=${etcdUrl}`, `--advertise-client-urls=${etcdUrl}`],
  ]);
  await using api = start([
    ...[
      "kube-apiserver",
      `--etcd-servers=${etcdUrl}`,
      `--cert-dir=${folder}`,
      `--secure-port=${apiPort}`,
    ],
    ...[
      "--bind-address=127.0.0.1",
      "--advertise-address=127.0.0.1",
      "--endpoint-reconciler-type=none",
    ],
    ...[
      `--token-auth-file=${folder}/tokens`,
      "--service-cluster-ip-range=10.0.0.0/24",
      "--service-account-issuer=test",
    ],
    ...[
      `--service-account-key-file=${folder}/key`,
      `--service-account-signing-key-file=${folder}/key`,
    ],
  ]);
  await until(async () => {
    await using client = new HttpClient({
      tls: { caCerts: [Deno.readTextFileSync(`${folder}/apiserver.crt`)] },
    });
    const headers = { authorization: "Bearer test" };
    return await (await client.request(`https://127.0.0.1:${apiPort}/readyz`, { headers }))
      .text() === "ok";
  }, 500);
  await using node = await startNode(folder, "process");
  await sleep(IDLE_MS);
  const theirs = await memoryOf(etcd.pid) + await memoryOf(api.pid);
  report("an idle node", "MB", await memoryOf(node.pid), "kube-apiserver and etcd", theirs);
}

async function requests(folder: string): Promise<void> {
  await using node = await startNode(folder, "process");
  Deno.mkdirSync(`${folder}/app`);
  Deno.writeTextFileSync(
    `${folder}/app/main.js`,
    'Deno.serve({ hostname: "127.0.0.1", port: +Deno.env.get("PORT") }, () => new Response("Hello"));',
  );
  await node.cli(
    "deploy",
    "app",
    "--dir",
    `${folder}/app`,
    "--",
    Deno.execPath(),
    "run",
    "-A",
    "main.js",
  );
  const { address } = (await node.status()).apps[0]!.replicas[0]!;
  const port = freePort();
  await using _proxy = start([
    ...DENO,
    pathOf("web/cli.ts"),
    "proxy",
    "--quiet",
    `--port=${port}`,
    `--upstream=${address}`,
  ]);
  const urls = [node.url, `http://127.0.0.1:${port}/`], rates = urls.map((): number[] => []);
  await until(async () => await (await fetch(urls[1]!)).text() === "Hello", 100);
  // The first turn warms up.
  for (let turn = 0; turn <= 2 * TURNS + 1; turn++) {
    for (const [index, url] of urls.entries()) {
      const { perSecond } = await runWrk(url, { connections: 32, seconds: 2, host: "app.local" });
      if (turn > 0) rates[index]!.push(perSecond);
    }
  }
  printRow("requests through a node", median(rates[0]!), "web proxy", median(rates[1]!));
}

/** A server whose page names its version and its start, and which then reports to `$REPORT` if there is one. */
const START = `#!/bin/sh
trap exit TERM
echo $VERSION $(cat /proc/sys/kernel/random/uuid) > /tmp/index.html
httpd -p 8080 -h /tmp
[ -z "$REPORT" ] || wget -qO- $REPORT
sleep 9999 & wait $!
`;

interface Orchestrator {
  deploy(app: string): Promise<unknown>;
  scale(app: string): Promise<unknown>;
  update(app: string): Promise<unknown>;
  /** Like `update`, without a wait to see that the first new replica stays up. Swarm never waits. */
  updateAtOnce(app: string): Promise<unknown>;
  remove(app: string): Promise<unknown>;
  /** Returns the pages of replicas that have responded. */
  ask(app: string): Promise<string[]>;
}

/** Returns the replicas' first processes. Nothing else in the sandbox runs `/start`. */
function replicaPids(): number[] {
  return [...Deno.readDirSync("/proc")].flatMap(({ name }) => {
    try {
      return Deno.readTextFileSync(`/proc/${name}/cmdline`) === "/bin/sh\0/start\0"
        ? [Number(name)]
        : [];
    } catch {
      return [];
    }
  });
}

/** Returns the milliseconds from each command until the new replicas have responded. */
async function timeLifeCycle(side: Orchestrator, app: string): Promise<number[]> {
  const seen = new Set<string>();
  async function time(count: number, act: () => unknown, running: number): Promise<number> {
    const goal = seen.size + count, startMs = performance.now();
    const responded = until(async () => {
      for (const page of await side.ask(app)) seen.add(page);
      return seen.size >= goal;
    }).then(() => performance.now() - startMs);
    const [tookMs] = await Promise.all([responded, act()]);
    await until(() => replicaPids().length === running, 100);
    await sleep(1_000);
    return tookMs;
  }
  async function remove(...times: number[]): Promise<number[]> {
    await side.remove(app);
    await until(() => replicaPids().length === 0, 100);
    return times;
  }
  const deployMs = await time(3, () => side.deploy(app), 3);
  if (!IS_WHOLE) return await remove(deployMs);
  await time(2, () => side.scale(app), 5);
  const updateMs = await time(5, () => side.update(app), 5);
  const unsettledMs = await time(5, () => side.updateAtOnce(app), 5);
  // Swarm takes a death in the first seconds for a failed update.
  await sleep(6_000);
  const [pid] = replicaPids(), returnMs = await time(1, () => Deno.kill(pid!, "SIGKILL"), 5);
  return await remove(deployMs, updateMs, unsettledMs, returnMs);
}

async function swarmInside(folder: string): Promise<void> {
  Deno.chdir(folder);
  await makeRootfs("rootfs");
  Deno.writeTextFileSync("rootfs/start", START, { mode: 0o755 });
  const daemon = {
    "data-root": `${folder}/dockerd`,
    hosts: ["unix:///run/theirs.sock"],
    bip: "172.31.0.1/24",
  };
  Deno.writeTextFileSync(
    "daemon.json",
    JSON.stringify({ ...daemon, "deprecated-key-path": `${folder}/key.json` }),
  );
  await shell("mount -t tmpfs tmpfs /opt; dockerd --config-file daemon.json > dockerd.log 2>&1 &");
  const docker = (args: string) => run("docker", "-H", daemon.hosts[0]!, ...args.split(" "));
  await until(() => docker("ps"), 200);
  await shell("tar -C rootfs -cf app.tar .");
  await docker("import app.tar app");
  await docker("swarm init --advertise-addr 127.0.0.1 --listen-addr 127.0.0.1");

  // Swarm's replicas are asked directly, at the addresses from which they report: its balancer needs IPVS.
  await using client = new HttpClient();
  const pages: string[] = [];
  await using reports = serve({ hostname: "172.31.0.1", port: 0 }, async (_, { remoteAddr }) => {
    pages.push(
      await (await client.request(`http://${(remoteAddr as Deno.NetAddr).hostname}:8080/`)).text(),
    );
    return new Response();
  });
  // Its fastest settings that still replace one replica at a time without a gap; by default it waits 5 s to restart one.
  const settings = "--no-resolve-image --update-order start-first --restart-delay 0s";
  const swarm: Orchestrator = {
    deploy: (app) =>
      docker(
        `service create -d ${settings} --name ${app} --replicas 3 -e VERSION=1 -e REPORT=${reports.url} app /start`,
      ),
    scale: (app) => docker(`service scale -d ${app}=5`),
    update: (app) => docker(`service update -d --no-resolve-image --env-add VERSION=2 ${app}`),
    updateAtOnce: (app) =>
      docker(`service update -d --no-resolve-image --env-add VERSION=3 ${app}`),
    remove: (app) => docker(`service rm ${app}`),
    ask: () => Promise.resolve(pages.splice(0)),
  };
  await using node = await startNode(folder, "container");
  const ours: Orchestrator = {
    deploy: (app) =>
      node.cli(
        "deploy",
        app,
        "--image",
        `${folder}/rootfs`,
        "--replicas",
        "3",
        "--env",
        "VERSION=1",
      ),
    scale: (app) => node.cli("scale", app, "--replicas", "5"),
    update: (app) => node.cli("deploy", app, "--env", "VERSION=2"),
    updateAtOnce: (app) => node.cli("deploy", app, "--env", "VERSION=3", "--settle", "0"),
    remove: (app) => node.cli("remove", app),
    async ask(app) {
      // The proxy takes the replicas in turn, so a repeated page ends the round.
      for (const pages: string[] = [];;) {
        const response = await client.request(node.url, { headers: { host: `${app}.local` } });
        const page = await response.text();
        if (response.status !== 200 || pages.includes(page)) return pages;
        pages.push(page);
      }
    },
  };
  const here: number[][] = [], there: number[][] = [];
  for (let turn = 0; turn < 3; turn++) {
    here.push(await timeLifeCycle(ours, `app${turn}`));
    there.push(await timeLifeCycle(swarm, `app${turn}`));
  }
  [
    "3 replicas responding",
    "an update of 5",
    "the same with --settle 0",
    "a killed replica's return",
  ].forEach(
    (group, index) => {
      const [own, peer] = [here, there].map((turns) => median(turns.map((times) => times[index]!)));
      report(group, "ms", own!, "Docker Swarm", peer!);
    },
  );
}

async function swarm(): Promise<void> {
  const reason = await obstacle();
  if (reason) return console.error(`Skipped: swarm ${reason}`);
  const { code, out, err } = await inSandbox([...DENO, import.meta.filename!, "inside"]);
  console.log(out.trimEnd());
  if (code !== 0) throw new Error(err);
}

const PARTS: Record<string, [measure: (folder: string) => unknown, ...programs: string[]]> = {
  placement: [placement],
  memory: [memory, "kube-apiserver", "etcd"],
  requests: [requests, "wrk"],
  swarm: [swarm, "dockerd", "docker"],
};

const sandbox = setting("SANDBOX");
if (Deno.args[0] === "inside" && sandbox !== undefined) {
  await swarmInside(sandbox);
  Deno.exit();
}
for (const [name, [measure, ...programs]] of Object.entries(PARTS)) {
  if (Deno.args.length > 0 && !Deno.args.includes(name)) continue;
  using folder = temporaryFolder();
  if (programs.every(isInstalled)) await measure(folder.path);
  else console.error(`Skipped: ${name} needs ${programs.join(" and ")}`);
}
