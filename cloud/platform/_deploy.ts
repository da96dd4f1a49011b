/** A deployment from its request to its end. The controller does the work, so it also ends if this node dies. */
import { systemClock } from "../../_internal/time.ts";
import { differenceOf } from "./_difference.ts";
import { Follower, requireReady } from "./_follower.ts";
import { refusePackedSecrets } from "./_packed_secrets.ts";
import { keepersOf, type Parts } from "./_parts.ts";
import { appReport } from "./_reports.ts";
import { seal } from "./_secrets.ts";
import { UNRESOLVED } from "./_sources.ts";
import type { ProgressOptions } from "./api.ts";
import { admit, checkCluster, type Proposal, propose, type Request } from "./control/admission.ts";
import { wavesOf } from "./control/checks.ts";
import { nameServices } from "./control/projects.ts";
import { type App, artifactsOf, type State } from "./control/state.ts";
import { PlatformError } from "./platform_error.ts";
import type { Artifact, Deployment } from "./spec.ts";

export function newRequest({ member }: Parts): Request {
  return {
    id: crypto.randomUUID(),
    nowMs: systemClock.now(),
    seal: (secret) => seal(member.secretKey, secret),
  };
}

function checked(state: State, proposals: Proposal[]): Proposal[] {
  checkCluster(state, proposals);
  // Any of them may be rolled back, so none may take what another still has.
  if (proposals.length > 1) { for (const proposal of proposals) checkCluster(state, [proposal]); }
  return proposals;
}

/** Copies an artifact to its keepers, so that a release that was accepted survives the loss of a node. */
async function spread(
  { host, store, peers }: Parts,
  artifact: Artifact,
  follower: Follower,
): Promise<void> {
  await host.copyTo(peers.name, artifact);
  const left = new Set(keepersOf(store.state, artifact.digest));
  for (const node of left) {
    host.copyTo(node, artifact)
      .catch((error) =>
        follower.print(`  Warning: ${node} has no copy of the release: ${error.message}`)
      )
      .finally(() => {
        left.delete(node);
        store.wake();
      });
  }
  await follower.until((state) =>
    [...left].every((node) => state.nodes.get(node)?.isLost !== false)
  );
}

/** Begins the updates of some applications together, once their earlier updates have ended. */
async function begin(
  { store }: Parts,
  names: readonly string[],
  request: Request,
  proposalsOf: (state: State) => Proposal[],
  follower: Follower,
): Promise<Proposal[]> {
  const busyIn = (state: State) =>
    names.find((name) => state.apps.get(name)?.rollout || state.apps.get(name)?.isRemoved);
  for (let proposals: Proposal[] = [];; await follower.until((state) => !busyIn(state))) {
    let busy: string | undefined;
    await store.update((state) => {
      if (
        [...state.releases.values()].some((release) =>
          release.request === request.id && names.includes(release.app)
        )
      ) return [];
      if ((busy = busyIn(state))) return [];
      proposals = checked(state, proposalsOf(state));
      return proposals.map((proposal) => admit(state, proposal));
    });
    if (!busy) return proposals;
    follower.print(`  Waiting for an earlier change of ${busy}`);
  }
}

/** Rolls out releases, and throws if any of them fails. */
export async function rollOut(
  parts: Parts,
  names: readonly string[],
  request: Request,
  proposalsOf: (state: State) => Proposal[],
  follower: Follower,
): Promise<void> {
  const releases = (await begin(parts, names, request, proposalsOf, follower)).map(({ release }) =>
    release
  );
  for (const { app, number } of releases) {
    if (parts.store.state.release(app, number)?.request === request.id) continue;
    follower.print(`  ${app} stays at release ${number}: its files and settings are the same`);
  }
  await follower.until((state) =>
    releases.every(({ app, number }) =>
      !state.apps.get(app)?.rollout || state.apps.get(app)!.release !== number
    )
  );
  follower.warn();
  const failed = releases.filter(({ app, number }) =>
    parts.store.state.release(app, number)?.failure
  );
  const [error, ...more] = await Promise.all(
    failed.map(({ app, number }) => follower.failure(app, number)),
  );
  if (error) {
    error.message = [error, ...more].map(({ message }) => message).join("\n");
    throw error;
  }
  const { apps } = parts.store.state;
  const removed = names.find((name) => !apps.has(name) || apps.get(name)!.isRemoved);
  if (removed) throw new PlatformError("failed", `${removed} was removed during its update`);
  // An update that has begun meanwhile is somebody else's to wait for.
  const isMine = ({ name, release }: App) =>
    releases.some(({ app, number }) => app === name && number === release);
  requireReady(`${names.join(", ")} is deployed`, await follower.settle(names, undefined, isMine));
}

/** In a dry run, the current image stands in for one that was not pulled or built. */
function withKnownImage(state: State, deployment: Deployment): Deployment {
  const { name, artifact } = deployment;
  const current = state.release(name, state.apps.get(name)?.release ?? 0)?.artifact;
  const isKnown = artifact?.digest === UNRESOLVED && current?.kind === "image";
  return isKnown ? { ...deployment, artifact: current } : deployment;
}

/** Deploys applications whose artifacts are stored, each after those that it depends on. */
export async function deploy(
  parts: Parts,
  given: readonly Deployment[],
  { dryRun, ...options }: ProgressOptions & { dryRun?: boolean },
): Promise<void> {
  const { store } = parts;
  const request = newRequest(parts);
  let deployments = given;
  let waves = wavesOf(given);
  const proposalsOf = (wave: readonly Deployment[]) => (state: State) =>
    wave.map((deployment) => propose(state, deployment, request));
  let proposals: Proposal[] = [];
  await store.update((state) => {
    deployments = nameServices(state, given);
    waves = wavesOf(deployments);
    const known = dryRun ? deployments.map((one) => withKnownImage(state, one)) : deployments;
    proposals = checked(state, proposalsOf(known)(state));
    return [];
  });
  // Without the caller's signal: later waves follow even if the caller has left.
  const follower = new Follower(parts, deployments.map(({ name }) => name), {
    progress: options.progress ?? (() => {}),
  });
  for (const line of proposals.flatMap(({ takings = [] }) => takings)) {
    follower.print(`Warning: ${line}`);
  }
  for (const [index, { name, artifact }] of deployments.entries()) {
    const asked = given[index]!.name;
    if (name !== asked) follower.print(`${asked} is deployed as ${name}, beside another project`);
    if (!dryRun) continue;
    for (const line of differenceOf(store.state, proposals[index]!)) follower.print(line);
    if (artifact?.digest === UNRESOLVED) follower.print(`  ? image: ${artifact.name}, not fetched`);
  }
  if (dryRun) return;
  for (const deployment of deployments) await refusePackedSecrets(parts, deployment);
  for (const artifact of deployments.flatMap((one) => artifactsOf({ ...one, settings: one }))) {
    await spread(parts, artifact, follower);
  }
  options.signal?.throwIfAborted();
  for (const [index, wave] of waves.entries()) {
    const names = wave.map(({ name }) => name);
    follower.print(`Deploying ${names.join(", ")}...`);
    await rollOut(parts, names, request, proposalsOf(wave), follower).catch((error) => {
      const rest = waves.slice(index + 1).flat().map(({ name }) => name);
      if (rest.length > 0 && error instanceof PlatformError) {
        error.message += `\nNot deployed: ${rest.join(", ")}`;
      }
      throw error;
    });
  }
  const apps = deployments.flatMap(({ name }) => store.state.apps.get(name) ?? []).map((app) =>
    appReport(store.state, app)
  );
  if (apps.some(({ domains }) => domains.length > 0)) {
    follower.print("  Configuring load balancer");
    follower.print("  Registering in service discovery");
  }
  follower.print("");
  follower.print("Deployment complete:");
  for (const { name, domains: [domain], replicas, ready } of apps) {
    const addresses = replicas.filter(({ state }) => state === "ready").map(({ address }) =>
      address
    );
    follower.print(
      domain ? `  ${domain} → [${addresses.join(", ")}]` : `  ${name}: ${ready} running`,
    );
  }
}
