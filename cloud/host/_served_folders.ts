/** Finds the running server whose folder a command would move. Two services may name one volume or folder. */
import { basename, resolve } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { isInside } from "../compose_file/files.ts";
import { realPathOf } from "../stack/checkout.ts";
import { findRunning } from "../stack/running.ts";
import type { ContainerSpec, ServerData } from "./container_spec.ts";
import { DataStore } from "./data_store.ts";
import type { Host } from "./host.ts";
import { projectsIn } from "./project_index.ts";
import { isUnfinished, tryReadRecords } from "./records.ts";

/** The container that some data is of. */
type Owner = Pick<ContainerSpec, "name" | "project" | "service">;

/** A server that runs. */
export interface RunningServer {
  readonly spec: ContainerSpec;
  /** The real path of its data. */
  readonly folder: string;
}

/** A further node of a cluster has no data of its own. */
function hasOwnServer({ server }: ContainerSpec): boolean {
  return server !== undefined && server.joins === undefined;
}

/** Returns the servers of a host and of the other projects of its store. */
function listRunning(host: Host): RunningServer[] {
  const { data, dataDir, isTemporary } = host.folders;
  const own = host.containers().flatMap((container) => {
    const folder = host.folders.openFolderOf(container);
    return folder === undefined ? [] : { spec: container.spec, folder };
  });

  const projects = isTemporary ? [] : projectsIn(data.root);
  const others = projects.filter((project) => resolve(project) !== dataDir).flatMap((project) => {
    const specs = tryReadRecords(project)?.filter(isUnfinished).map(({ spec }) => spec) ?? [];
    if (specs.length === 0 || !findRunning(project)) return [];
    const store = new DataStore(data.root, { hostProject: basename(project) });
    return specs.filter(hasOwnServer)
      .map((spec) => ({ spec, folder: store.serverFolderOf(spec, spec.server!) }));
  });
  return [...own, ...others].map(({ spec, folder }) => ({ spec, folder: realPathOf(folder) }));
}

/**
 * Returns a server that runs on data which is kept apart from a mounted folder, as that of a read-only mount is,
 * if any use of this mount would move that data into the folder.
 */
export function findServerApart(host: Host, { storage }: ServerData): RunningServer | undefined {
  if (storage.type !== "bind") return undefined;
  const { binds } = host.folders.data;
  const place = binds.placeOf(storage);
  const moved = binds.list().filter(({ folder, path }) =>
    folder !== place && realPathOf(path) === realPathOf(storage.path!)
  );
  if (moved.length === 0) return undefined;

  return listRunning(host).find((server) =>
    moved.some(({ folder }) => isInside(realPathOf(folder), server.folder))
  );
}

/** Returns the server that runs on an owner's data, which may be the owner's own. */
export function findServerOn(
  host: Host,
  owner: Owner,
  data: ServerData,
): RunningServer | undefined {
  const folder = realPathOf(host.folders.data.serverFolderOf(owner, data));
  return listRunning(host).find((server) => server.folder === folder) ??
    findServerApart(host, data);
}

/** Returns the refusal of a command that would move the folder of a server. */
export function servedError({ spec }: RunningServer, owner: Owner, { storage }: ServerData): Error {
  const stop = spec.project === undefined
    ? `docker stop ${spec.name}`
    : commandLine(`stop ${spec.service} --project-name ${spec.project}`);
  return new Error(
    `${spec.name} runs on the data of ${owner.service ?? owner.name}, in ${storage.name}. ` +
      `Stop it first: "${stop}"`,
  );
}
