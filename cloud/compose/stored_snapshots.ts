/** The snapshots in a stack's folder, whether it runs or not. */
import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { ComposeError } from "../compose_file/compose_error.ts";
import type { ServerData } from "../host/container_spec.ts";
import { snapshotMarksOf } from "../host/data_store.ts";
import { readRecords } from "../host/records.ts";
import { POSTGRES } from "../services/postgres/definition.ts";
import { isBeforeRestore, SnapshotStore } from "../services/postgres/snapshot_store.ts";
import { plainWord } from "../stack/kept_data.ts";
import { dataEntriesOf } from "../stack/place_info.ts";
import { snapshot } from "../stack/snapshot_commands.ts";
import type { SnapshotReply } from "../stack/snapshots.ts";
import { isProjectFolder } from "../stack/stack_folder.ts";
import type { ProjectArguments } from "./options.ts";

/** URLs, since Deno reads all that a literal `import()` leads to before the program starts. */
const PLAN = new URL("./plan.ts", import.meta.url);
const SESSION = new URL("./session.ts", import.meta.url);
/** The part of a snapshot's folder that tells apart those of one name. */
const SUFFIX_DIGITS = 8;

/** The state that a restore has replaced. */
interface Replaced {
  readonly name: string;
  readonly folder: string;
  readonly description: string;
  restore(): Promise<void>;
}

/** Returns the snapshots in a stack's folder, by the servers that have some. */
function snapshotStoresIn(folder: string): Map<string, SnapshotStore> {
  const parent = join(folder, "snapshots");
  const scope = { root: isProjectFolder(folder) ? dirname(folder) : folder };
  return new Map(
    dataEntriesOf(parent)
      .map((entry) => [decodeURIComponent(entry), new SnapshotStore(join(parent, entry), scope)]),
  );
}

function recordedServer(folder: string, service: string): ServerData | undefined {
  return readRecords(folder).find(({ spec }) => (spec.service ?? spec.name) === service)?.spec
    .server;
}

/** Returns the data of a service as the project's file describes it, if there is one that can be read. */
async function plannedServer(
  options: ProjectArguments,
  folder: string,
  service: string,
): Promise<ServerData | undefined> {
  const { openExisting }: typeof import("./session.ts") = await import(SESSION.href);
  const { readStorages }: typeof import("./plan.ts") = await import(PLAN.href);
  try {
    const target = openExisting({ options, isShort: true });
    const isOwn = target.name === basename(folder) && target.storages === undefined;
    return isOwn ? (await readStorages(target)).get(service) : undefined;
  } catch (error) {
    if (error instanceof ComposeError) return undefined;
    throw error;
  }
}

/**
 * Returns the snapshots of a stack's PostgreSQL.
 *
 * @throws {Error} If it has several, or none of the name that is given.
 */
export async function readSnapshots(
  folder: string,
  choice: { service: string | undefined; of: string | undefined; project: ProjectArguments },
): Promise<SnapshotReply> {
  const { service, of, project } = choice;
  if (!existsSync(folder)) throw new Error(`No stack has run on ${folder}`);
  const stores = snapshotStoresIn(folder);
  const isProject = isProjectFolder(folder);
  const created = readRecords(folder).filter(({ spec }) => spec.server?.kind === POSTGRES.name)
    .map(({ spec }) => spec.service ?? spec.name);

  // After `down` there are no containers, and only the snapshots tell of the servers.
  const names = !isProject ? [POSTGRES.name] : created.length > 0 ? created : [...stores.keys()];
  const isKnown = service === undefined
    ? names.length === 1
    : names.includes(service) || stores.has(service);
  if (!isKnown && names.length > 0) {
    throw new Error(`Choose a PostgreSQL server with --service: ${names.sort().join(", ")}`);
  }

  const name = isProject ? service ?? names[0] ?? "" : POSTGRES.id;
  const all = stores.get(name);
  if (all === undefined || !isProject) return { snapshots: all?.list() ?? [] };

  const server = await plannedServer(project, folder, name) ?? recordedServer(folder, name);
  const marks = of === undefined
    ? server && snapshotMarksOf(basename(folder), server.storage)
    : [of];
  const store = marks === undefined ? all : all.of(marks);
  return { snapshots: store.list(), others: store.others() };
}

/** Returns the states that the restores of a project's snapshots have replaced. */
export function listReplaced(projectFolder: string): Replaced[] {
  const project = basename(projectFolder);
  return [...snapshotStoresIn(projectFolder)].flatMap(([service, store]) => {
    const saved = store.readable().filter(({ name }) => isBeforeRestore(name));
    return saved.map(({ name, folder, marks }) => {
      async function restore(): Promise<void> {
        const server = recordedServer(projectFolder, service);
        const mounted = server && snapshotMarksOf(project, server.storage);
        if (marks && mounted && !marks.some((mark) => mounted.includes(mark))) {
          throw new Error(`Cannot restore it: it is of ${marks[0]}, and ${service} has other data`);
        }
        await snapshot(projectFolder, { action: "restore", name }, { service });
      }

      const isShared = saved.some((other) => other.name === name && other.folder !== folder);
      const suffix = isShared ? `-${basename(folder).slice(0, SUFFIX_DIGITS)}` : "";
      const whose = isShared && marks ? `${service} in ${marks[0]}` : service;
      return {
        name: plainWord(`${project}-${service}-${name}${suffix}`),
        folder,
        description: `the data of ${whose} before a snapshot was restored`,
        restore,
      };
    });
  });
}
