/** The host on a project's folder: the one that runs there, or a new one. */
import { existsSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { sleep, systemClock } from "../../_internal/time.ts";
import type { EngineAddress } from "../host/container_spec.ts";
import { withDiskAdvice } from "../host/disk_advice.ts";
import { connectToHost, type ProjectClient } from "../host/project_channel.ts";
import { runningProjects } from "../host/project_index.ts";
import { reportingBin } from "../stack/watch_bin.ts";
import { SHARED_FOLDER } from "../stack/set_aside.ts";
import { detach } from "../stack/detach.ts";
import { FolderLock, mayHoldFolder, type RunningInfo } from "../stack/running.ts";
import { findOwnRunning, isOtherBuild } from "../stack/other_build.ts";
import { commandFor, warnIfKilled } from "./folders.ts";
import { interruptible, type Need, type Target, type Work } from "./session.ts";
import { prepareStore } from "./store.ts";

/** URLs, since Deno reads all that a literal `import()` leads to before the program starts. */
const FOLDER_SERVERS = new URL("../host/folder_servers.ts", import.meta.url);
const PROJECTS = new URL("../host/projects.ts", import.meta.url);
const PROJECT_STACK = new URL("../host/project_stack.ts", import.meta.url);

const POLL_MS = 10;
/** The longest wait for a stack that starts or stops. */
const MAX_WAIT_MS = 90_000;

/** Compose lets two files share a project. The short forms take that for a mistake. */
function checkSharing(
  { project, options, isShort }: Target,
  need: Need,
  { pid, compose }: RunningInfo,
): void {
  const [first] = compose?.paths ?? [];
  if (!isShort || first === undefined) return;
  if (need === "foreground") {
    throw new Error(
      `The project runs already (process ${pid}): "${commandFor("logs", options)} --follow" ` +
        `follows it, and "${commandFor("down", options)}" stops it.`,
    );
  }
  // A file in another folder is that of another checkout.
  const isSibling = dirname(first) === dirname(project.paths[0]!) && !project.file.isLiteral;
  if (first === project.paths[0] || !isSibling) return;
  const stop = commandFor("stop", { ...options, files: [relative(".", first)] });
  throw new Error(
    `The project ${project.name} runs from ${relative(".", first)}; stop it with ` +
      `"${stop}", or give this one another name with --project-name`,
  );
}

/** A host that has nothing left to do ends with the command, so that the next one finds the folder free. */
async function workWith(
  client: ProjectClient,
  folder: string,
  { pid }: RunningInfo,
  work: Work,
): Promise<number> {
  try {
    return await interruptible(client.operations, work);
  } finally {
    const deadlineMs = systemClock.monotonic() + MAX_WAIT_MS;
    const isThere = () => mayHoldFolder(pid, folder);
    const isEnding = await client.release();
    while (isEnding && isThere() && systemClock.monotonic() < deadlineMs) await sleep(POLL_MS);
  }
}

/** Works on the containers of a project in which nothing runs. */
async function workAtRest(folder: string, work: Work): Promise<number> {
  const { openFolderHost }: typeof import("../host/folder_servers.ts") = await import(
    FOLDER_SERVERS.href
  );
  const { Projects }: typeof import("../host/projects.ts") = await import(PROJECTS.href);
  await using host = await openFolderHost({ dataDir: folder, isTemporary: false });
  return await interruptible(new Projects(host), work);
}

/** Whether a command that changes a project at rest has anything to write, or to lock. */
function hasData({ folder }: Target): boolean {
  return existsSync(folder) || existsSync(join(dirname(folder), SHARED_FOLDER));
}

/** Returns undefined if the state of the folder has changed, or must change first. */
async function tryWork(target: Target, need: Need, work: Work): Promise<number | undefined> {
  const { folder } = target;
  const running = findOwnRunning(folder);
  if (running === "starting") return undefined;
  if (running !== undefined) {
    checkSharing(target, need, running);
    const client = await connectToHost(running.compose!.host);
    return client && await workWith(client, folder, running, work);
  }

  if (need === "look" || need === "change" && !hasData(target)) {
    return await workAtRest(folder, work);
  }
  prepareStore(target);
  if (need === "background") return await detach(["host", folder]) || undefined;
  if (need === "foreground") {
    const stack: typeof import("../host/project_stack.ts") = await import(PROJECT_STACK.href);
    return await stack.runProjectStack(folder, target.up!.serveEngine, work);
  }
  using lock = await FolderLock.take(folder);
  return lock && await workAtRest(folder, work);
}

/** Runs a `docker` command on the Engine API of a project's host, which it starts if none runs. */
export function withEngine(
  folder: string,
  run: (address: EngineAddress) => Promise<number>,
): Promise<number> {
  return untilSettled(folder, async () => {
    const running = findOwnRunning(folder);
    if (running === undefined) return await detach(["host", folder]) || undefined;
    if (running === "starting") return undefined;

    const client = await connectToHost(running.compose!.host);
    const caller = { tell() {}, signal: new AbortController().signal };
    // The Engine API has no way to tell its client of the bin.
    const reported = (address: EngineAddress): Promise<number> =>
      reportingBin(dirname(folder), () => true, undefined, () => run(address));
    return await client?.operations.engine({}, caller).then(reported)
      .finally(() => client.release());
  });
}

/** Returns the Engine API of each project that runs, but for the one in a folder. */
export async function findOtherEngines(folder: string): Promise<EngineAddress[]> {
  const others = runningProjects().filter((other) =>
    resolve(other.folder) !== resolve(folder) && !isOtherBuild(other.running)
  );
  const caller = { tell() {}, signal: new AbortController().signal };
  const addresses = await Promise.all(others.map(async ({ running }) => {
    const client = await connectToHost(running.compose!.host);
    return await client?.operations.engine({}, caller).finally(() => client.release()) ?? [];
  }));
  return addresses.flat();
}

async function untilSettled(
  folder: string,
  attempt: () => Promise<number | undefined>,
): Promise<number> {
  const deadlineMs = systemClock.monotonic() + MAX_WAIT_MS;
  while (systemClock.monotonic() < deadlineMs) {
    const exitCode = await attempt();
    if (exitCode !== undefined) return exitCode;
    await sleep(POLL_MS);
  }
  throw new Error(`The stack on ${folder} is still starting or stopping; try again`);
}

/** Runs a command's work on the host of a project's folder, and returns its exit code. */
export function withFolderHost(target: Target, need: Need, work: Work): Promise<number> {
  const { folder } = target;
  warnIfKilled(folder);
  return withDiskAdvice(folder, () => untilSettled(folder, () => tryWork(target, need, work)));
}
