/** Finds the servers that cannot start because something else has their data folder or their port. */
import type { ContainerSpec, ServerData } from "../host/container_spec.ts";
import { isUnfinished, tryReadRecords } from "../host/records.ts";
import { findRunning } from "../stack/running.ts";
import { probePort } from "../host/probe_port.ts";
import type { Server } from "./planned.ts";
import { listTemporary, type Target } from "./session.ts";

function dataKeyOf({ kind, storage }: ServerData): string {
  return JSON.stringify([kind, storage.type, storage.name, storage.subpath]);
}

function fixedPortsOf({ published }: ContainerSpec): number[] {
  return published.map(({ port }) => port).filter((port) => port !== 0);
}

/** Returns the ports of the project's containers that run, or are about to. */
async function findOwnPorts({ name, folder, temporaryHost }: Target): Promise<number[]> {
  const records = temporaryHost
    ? await listTemporary(temporaryHost, { project: name })
    : findRunning(folder) && tryReadRecords(folder) || [];
  return records.filter((record) => record.startedMs === undefined || isUnfinished(record))
    .flatMap(({ spec }) => fixedPortsOf(spec));
}

/**
 * Checks a server against the others of its plan. One whose image is only inferred yields to the others, and
 * to any program that has its port: that may be the same service, in Docker.
 *
 * @throws {ComposeError} If it cannot start.
 */
export async function refuseConflicts(
  target: Target,
  server: Server,
  servers: readonly Server[],
): Promise<void> {
  const { service: { place }, spec, isImageInferred } = server;
  const preferred = servers.filter((other, index) =>
    other.isImageInferred === isImageInferred ? index < servers.indexOf(server) : isImageInferred
  );

  // In Docker, two servers with one data folder overwrite each other's files. Ours lock theirs.
  const { storage, joins } = spec.server;
  const user = preferred.find(({ spec: { server: other } }) =>
    !other.joins && dataKeyOf(other) === dataKeyOf(spec.server)
  );
  if (user !== undefined && joins === undefined) {
    place.fail(
      `${user.name} has its data in ${storage.name} too; give each server a volume or a folder of its own`,
    );
  }
  if (!isImageInferred) return;

  for (const port of fixedPortsOf(spec)) {
    const rival = preferred.find((other) => fixedPortsOf(other.spec).includes(port));
    if (rival !== undefined) place.fail(`${rival.name} publishes port ${port} too`);

    const state = await probePort(port);
    if (state === "free" || (await findOwnPorts(target)).includes(port)) continue;
    place.fail(`port ${port} ${state === "in_use" ? "is taken" : "may not be used by this user"}`);
  }
}
