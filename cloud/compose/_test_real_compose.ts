/**
 * The comparison of `real_compose_e2e_test.ts`, which runs in a sandbox without a network. Docker's
 * "Redis" is a BusyBox that only waits, and its data is a file in its data path.
 */
import { assertEquals } from "@std/assert";
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { setting } from "../../_internal/testing/settings.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { HttpClient } from "../../web/http_client/mod.ts";
import type { Described } from "../container/commands/internal.ts";
import { execute, makeRootfs, shell } from "../container/_test_sandbox.ts";
import { connectToHost } from "../host/project_channel.ts";
import { projectsIn } from "../host/project_index.ts";
import { readRecords } from "../host/records.ts";
import { findRunning } from "../stack/running.ts";
import { countVisit, projectWith } from "./_test_project.ts";
import {
  Checkouts,
  drawSequence,
  EXTERNAL_VOLUMES,
  fileOf,
  IMAGE,
  type Step,
} from "./_test_sequences.ts";

const SANDBOX = setting("SANDBOX")!;
const SOCKET = join(SANDBOX, "docker.sock");

/** For each container, the visits that its data has had with this one, or that it does not run. */
type Visits = Record<string, number | "stopped">;

/** Docker or groundwork, without containers or data at first. */
interface Side extends AsyncDisposable {
  readonly checkouts: Checkouts;
  compose(command: string): Promise<{ code: number; stderr: string }>;
  visitAll(): Promise<Visits>;
}

async function ask<Result = Described>(
  docker: HttpClient,
  request: string,
  body?: string | Uint8Array,
): Promise<Result> {
  const [method, path] = request.split(" ") as [string, string];
  const response = await docker.request(`http://docker/v1.41${path}`, {
    method,
    headers: { "content-type": "application/json" },
    body: body ?? null,
  });
  const text = await response.text();
  if (response.status >= 400) throw new Error(`${request}: ${text}`);
  return text && JSON.parse(text.trim().split("\n").at(-1)!);
}

/** Starts a daemon that ends with the sandbox, and gives it the image. */
async function startDocker(): Promise<HttpClient> {
  await makeRootfs(join(SANDBOX, "rootfs"));
  await shell(
    `mkdir -p state etc work rootfs/data rootfs/var/tmp; echo '{}' > daemon.json
    printf '#!/bin/sh\\ntrap exit TERM; sleep 9999 & wait' > rootfs/bin/redis-server
    chmod +x rootfs/bin/redis-server
    tar -cf image.tar -C rootfs .
    for folder in state /opt /var/lib; do mount -t tmpfs tmpfs $folder; done
    mount -t overlay -o lowerdir=/etc,upperdir=etc,workdir=work overlay /etc
    dockerd --host=unix://${SOCKET} --data-root=$PWD/state --config-file=$PWD/daemon.json \
      --iptables=false --storage-driver=vfs > dockerd.log 2>&1 &`,
    SANDBOX,
  );

  const docker = new HttpClient({ socketPath: SOCKET });
  await eventually(() => ask(docker, "GET /version"));
  const query = new URLSearchParams({ fromSrc: "-", repo: IMAGE, changes: "VOLUME /data" });
  await ask(docker, `POST /images/create?${query}`, Deno.readFileSync(join(SANDBOX, "image.tar")));
  return docker;
}

/** By the start of a container. A server whose mounted folder is deleted goes on with what it has in memory. */
const visitsInMemory = new Map<string, number>();

function visitContainer({ State, Args }: Described): number | "stopped" {
  if (!State.Running) return "stopped";
  const folder = `/proc/${State.Pid}/root${Args.at(-1)}`;
  const file = join(folder, "visits");
  const saved = existsSync(file) ? Number(readFileSync(file, "utf8")) : 0;
  const visits = (visitsInMemory.get(State.StartedAt) ?? saved) + 1;

  visitsInMemory.set(State.StartedAt, visits);
  if (statSync(folder).nlink > 0) writeFileSync(file, String(visits));
  return visits;
}

async function realSide(docker: HttpClient, seed: number): Promise<Side> {
  for (const Name of EXTERNAL_VOLUMES) {
    await ask(docker, "POST /volumes/create", JSON.stringify({ Name }));
  }
  const root = join(SANDBOX, `seed${seed}`);
  mkdirSync(root);
  const checkouts = new Checkouts(root);
  const list = (): Promise<Described[]> => ask(docker, "GET /containers/json?all=1");

  return {
    checkouts,
    async compose(command) {
      const { code, err } = await execute(["docker-compose", ...command.split(" ")], {
        cwd: checkouts.folder,
        env: { DOCKER_HOST: `unix://${SOCKET}`, DOCKER_CONTEXT: "" },
      });
      return { code, stderr: err };
    },
    async visitAll() {
      const visits: Visits = {};
      for (const { Id, Names } of (await list()).sort(byName)) {
        visits[basename(Names[0])] = visitContainer(
          await ask(docker, `GET /containers/${Id}/json`),
        );
      }
      return visits;
    },
    async [Symbol.asyncDispose]() {
      for (const { Id } of await list()) await ask(docker, `DELETE /containers/${Id}?force=1`);
      for (const kind of ["volumes", "networks"]) await ask(docker, `POST /${kind}/prune`);
    },
  };
}

function byName(a: Described, b: Described): number {
  return a.Names[0].localeCompare(b.Names[0]);
}

async function visitProject(folder: string): Promise<Visits> {
  const running = findRunning(folder);
  const client = typeof running === "object" && await connectToHost(running.compose!.host);
  if (!client) {
    return Object.fromEntries(readRecords(folder).map(({ spec }) => [spec.name, "stopped"]));
  }

  const caller = { tell() {}, signal: new AbortController().signal };
  const views = await client.operations.list({ project: basename(folder) }, caller);
  await client.release();
  const visits: Visits = {};
  for (const { spec, state, endpoints } of views) {
    visits[spec.name] = state === "running" ? await countVisit(endpoints[0]!.url) : "stopped";
  }
  return visits;
}

function ourSide(): Side {
  const project = projectWith({});
  const checkouts = new Checkouts(project.path);
  return {
    checkouts,
    compose: (command) =>
      project.gw(`compose ${command}`, checkouts.folder.slice(project.path.length)),
    async visitAll() {
      const visits: Visits = {};
      for (const folder of projectsIn(project.store)) {
        Object.assign(visits, await visitProject(folder));
      }
      return visits;
    },
    [Symbol.asyncDispose]: () => project[Symbol.asyncDispose](),
  };
}

async function compare(seed: number, real: Side, ours: Side): Promise<void> {
  const history: Step[] = [];
  for (const step of drawSequence(seed)) {
    history.push(step);
    if (!("command" in step)) {
      await Promise.all([real.checkouts.apply(step), ours.checkouts.apply(step)]);
      continue;
    }

    const [theirs, own] = await Promise.all([
      real.compose(step.command),
      ours.compose(step.command),
    ]);
    const context = [
      `seed ${seed}, after:`,
      ...history.flatMap(Object.values),
      `Compose said:\n${theirs.stderr}We said:\n${own.stderr}`,
    ].join("\n");
    assertEquals(
      { code: own.code, visits: await ours.visitAll() },
      { code: theirs.code, visits: await real.visitAll() },
      context,
    );
  }
}

/** The visits after an edit of the mount at a data path: 2 if the data has stayed, 1 if it starts empty. */
const EDITS = [
  // Compose keeps a mount that the file no longer has. A file for tests would then get, and `reset`
  // would delete, the data of the file for development.
  { dataPath: "/data", places: ["volume", "none"], real: 2, ours: 1 },
  { dataPath: "/data", places: ["bind", "anonymous"], real: 2, ours: 1 },
  // We do not know which paths an image declares as volumes, and delete nothing on a guess.
  { dataPath: "/var/tmp", places: ["none", "none"], real: 1, ours: 2 },
  { dataPath: "/data", places: ["tmpfs", "none"], real: 1, ours: 1 },
];

async function checkEdits(side: Side, expected: "real" | "ours"): Promise<void> {
  let visits: Visits = {};
  for (const revision of [0, 1]) {
    const services = EDITS.map(({ dataPath, places }, index) => (
      { name: `s${index}`, dataPath, place: places[revision]!, revision }
    ));
    await side.checkouts.apply({ write: fileOf("acme", services) });
    await side.compose("up -d");
    visits = await side.visitAll();
  }
  assertEquals(Object.values(visits), EDITS.map((edit) => edit[expected]), expected);
}

/** Seed 0 stands for the known differences. */
async function checkSeed(docker: HttpClient, seed: number): Promise<void> {
  await using real = await realSide(docker, seed);
  await using ours = ourSide();
  if (seed > 0) return await compare(seed, real, ours);
  await checkEdits(real, "real");
  await checkEdits(ours, "ours");
}

function describe(error: unknown): string {
  if (!(error instanceof SuppressedError)) return Deno.inspect(error);
  return `${describe(error.suppressed)}\n${describe(error.error)}`;
}

Deno.test("each sequence", { sanitizeOps: false, sanitizeResources: false }, async (test) => {
  await using docker = await startDocker();
  for (const seed of [0, ...drawSeeds(1)]) {
    // Deno's report leaves out the errors within a `SuppressedError`.
    await test.step(`seed ${seed}`, () =>
      checkSeed(docker, seed).catch((error) => {
        throw error instanceof SuppressedError ? new Error(describe(error)) : error;
      }));
  }
});
