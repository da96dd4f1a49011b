/** The state as users see it. */
import { authorityOf } from "../../_internal/net/address.ts";
import type { AppReport, NodeReport, ReleaseReport, ReplicaReport, StatusReport } from "./api.ts";
import { appOf } from "./control/admission.ts";
import { projectOf } from "./control/projects.ts";
import {
  type App,
  isLeaving,
  nameOf,
  type NodeRecord,
  type Release,
  type Replica,
  type State,
} from "./control/state.ts";

function replicaReport(state: State, replica: Replica): ReplicaReport {
  const { node, release, waitsFor } = replica, status = state.status.get(replica.id);
  const main = status?.listeners[0];
  const { host = "", port } = main?.inner ??
    { host: state.nodes.get(node)?.host, port: main?.port };
  const stateOf = (): ReplicaReport["state"] => {
    if (!node) return "waiting";
    if (!state.isReachable(replica)) return "lost";
    if (isLeaving(replica)) return "stopping";
    if (state.isServing(replica)) return "ready";
    return !status || status.state === "ready" ? "starting" : status.state;
  };
  return {
    name: nameOf(replica),
    release,
    node,
    state: stateOf(),
    address: port ? authorityOf(host, port) : "",
    failures: status?.failures ?? 0,
    reason: waitsFor ?? status?.reason ?? "",
  };
}

export function appReport(
  state: State,
  app: App,
  replicas: readonly Replica[] = state.replicasOf(app.name),
): AppReport {
  const { name, release, wanted, autoscaling } = app,
    settings = state.release(name, release)?.settings;
  const project = projectOf(state, name);
  return {
    name,
    release,
    isUpdating: app.rollout !== undefined,
    wanted,
    ready:
      new Set(replicas.filter((replica) => state.isServing(replica)).map(({ slot }) => slot)).size,
    ...autoscaling && { autoscaling },
    ...project && { project },
    domains: !settings || settings.worker
      ? []
      : [`${name}.local`, `${name}.localhost`, ...settings.domains],
    // A replica that has been replaced on a lost node is only kept until the node can stop it.
    replicas: replicas.filter((replica) => !isLeaving(replica) || state.isReachable(replica))
      .sort((a, b) => a.slot - b.slot || a.serial - b.serial).map((replica) =>
        replicaReport(state, replica)
      ),
  };
}

function nodeReport(state: State, node: NodeRecord, replicas: readonly Replica[]): NodeReport {
  const { name, driver, addresses, labels, memoryBytes, cpus } = node, beat = state.beats.get(name);
  const placed = replicas.filter((replica) =>
    replica.node === name && !(node.isLost && isLeaving(replica))
  );
  return {
    name,
    state: node.isLost ? "lost" : node.isDraining ? "draining" : "healthy",
    driver,
    url: `http://${addresses.http}`,
    api: addresses.api,
    dns: addresses.dns,
    isLeader: state.controller() === name,
    labels,
    replicas: placed.length,
    memoryBytes,
    reservedMemoryBytes: placed.reduce((sum, replica) => sum + replica.memoryBytes, 0),
    cpus,
    reservedCpus: Math.round(placed.reduce((sum, replica) => sum + replica.cpus, 0) * 1_000) /
      1_000,
    storageBytes: beat?.storageBytes ?? 0,
    problems: beat?.problems ?? [],
  };
}

function byName<Item extends { name: string }>(items: Item[]): Item[] {
  const padded = ({ name }: Item) => name.replace(/\d+/g, (digits) => digits.padStart(9, "0"));
  return items.sort((a, b) => padded(a) < padded(b) ? -1 : 1);
}

export function statusReport(state: State, isStale: boolean): StatusReport {
  const replicas = [...state.replicas.values()];
  const users = new Map(
    replicas.flatMap((replica) => replica.volumes.map((name) => [name, nameOf(replica)])),
  );
  return structuredClone({
    nodes: byName([...state.nodes.values()].map((node) => nodeReport(state, node, replicas))),
    apps: byName(
      [...state.apps.values()].filter(({ isRemoved }) => !isRemoved).map((app) =>
        appReport(state, app)
      ),
    ),
    volumes: byName(
      [...state.volumes].map(([name, { node }]) => ({
        name,
        node,
        replica: users.get(name) ?? "",
      })),
    ),
    isStale,
  });
}

export function releaseReports(state: State, name: string): ReleaseReport[] {
  const app = appOf(state, name), current = app.rollout?.previous.release ?? app.release;
  const stateOf = ({ number, failure }: Release): ReleaseReport["state"] => {
    if (failure) return "failed";
    return number === current ? "current" : number === app.release ? "deploying" : "replaced";
  };
  return structuredClone(
    state.releasesOf(name).map((release) => {
      const { number, digest, createdMs, note, artifact, settings } = release;
      const secrets = release.secrets.map(({ sealed: _, ...place }) => place);
      return {
        number,
        digest,
        createdMs,
        note,
        state: stateOf(release),
        reason: release.failure?.reason ?? "",
        artifact,
        settings,
        secrets,
      };
    }),
  );
}
