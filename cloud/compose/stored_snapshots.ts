/** The snapshots in a stack's folder, whether it runs or not. */
import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { ComposeError } from "../compose_file/compose_error.ts";
import type { ServerData } from "../host/container_spec.ts";
import { projectsIn } from "../host/project_index.ts";
import { readRecords, tryReadRecords } from "../host/records.ts";
import { formerProjectsIn, snapshotMarksOf } from "../host/snapshot_owners.ts";
import { POSTGRES } from "../services/postgres/definition.ts";
import {
  isBeforeRestore,
  NO_VOLUME,
  SNAPSHOTS_FOLDER,
  SnapshotStore,
} from "../stack/snapshot_store.ts";
import { plainWord } from "../stack/kept_data.ts";
import { dataEntriesOf } from "../stack/place_info.ts";
import { shellWord } from "../stack/program.ts";
import { findRunning } from "../stack/running.ts";
import { snapshot } from "../stack/snapshot_commands.ts";
import type { SnapshotReply, SnapshotRequest } from "../stack/snapshots.ts";
import { isProjectFolder } from "../stack/stack_folder.ts";
import type { ProjectArguments } from "./options.ts";

/** URLs, since Deno reads all that a literal `import()` leads to before the program starts. */
const PLAN = new URL("./plan.ts", import.meta.url);
const SESSION = new URL("./session.ts", import.meta.url);
/** The part of a snapshot's folder that tells apart those of one name. */
const SUFFIX_DIGITS = 8;

/** The options of `snapshot` that say whose snapshots are meant. */
interface Choice {
  readonly service: string | undefined;
  readonly of: string | undefined;
  readonly project: ProjectArguments;
}

/** The state that a restore has replaced. */
interface Replaced {
  readonly name: string;
  readonly folder: string;
  readonly description: string;
  restore(): Promise<void>;
}

/** Returns the snapshots in a stack's folder, by the servers that have some. */
function snapshotStoresIn(folder: string): Map<string, SnapshotStore> {
  const parent = join(folder, SNAPSHOTS_FOLDER);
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

/** Returns the data of PostgreSQL's services as the project's file describes it, if there is one that can be read. */
async function plannedServers(
  options: ProjectArguments,
  folder: string,
): Promise<Map<string, ServerData>> {
  const { openExisting }: typeof import("./session.ts") = await import(SESSION.href);
  const { readStorages }: typeof import("./plan.ts") = await import(PLAN.href);
  try {
    const target = openExisting({ options, isShort: true });
    const isOwn = target.name === basename(folder) && target.storages === undefined;
    const all = isOwn ? [...await readStorages(target)] : [];
    return new Map(all.filter(([, { kind }]) => kind === POSTGRES.name));
  } catch (error) {
    if (error instanceof ComposeError) return new Map();
    throw error;
  }
}

/** @throws {Error} If the project has several servers and none is named, or none of that name. */
async function storeOfProject(folder: string, choice: Choice): Promise<SnapshotStore> {
  const { service, of } = choice;
  const saved = [...snapshotStoresIn(folder).keys()];
  const planned = await plannedServers(choice.project, folder);
  const created = readRecords(folder).filter(({ spec }) => spec.server?.kind === POSTGRES.name)
    .map(({ spec }) => spec.service ?? spec.name);

  // After `down` there are no containers, and only the file and the snapshots tell of the servers.
  const inFile = [...planned.keys()];
  const names = [created, inFile.filter((name) => saved.includes(name)), inFile, saved]
    .find((some) => some.length > 0) ?? [];
  const isKnown = service === undefined
    ? names.length === 1 || of !== undefined && of !== NO_VOLUME
    : [...names, ...inFile, ...saved].includes(service) || of !== undefined;
  if (!isKnown && names.length > 0) {
    throw new Error(`Choose a PostgreSQL server with --service: ${names.sort().join(", ")}`);
  }

  const [root, project] = [dirname(folder), basename(folder)];
  const name = service ?? names[0] ?? POSTGRES.name;
  const server = planned.get(name) ?? recordedServer(folder, name);
  const ofServer = server && snapshotMarksOf(root, project, server.storage);
  const marks = of === undefined ? ofServer : [of];
  const scope = { root, project, marks, formerProjects: formerProjectsIn(root) };
  return new SnapshotStore(join(folder, SNAPSHOTS_FOLDER, encodeURIComponent(name)), scope);
}

/**
 * Lists the snapshots of a stack's PostgreSQL, or deletes one, without that server.
 *
 * @throws {Error} If the stack has several such servers, or none of the name that is given.
 */
export async function answerFromFolder(
  folder: string,
  { action, name = "", purge = false, of }: SnapshotRequest,
  choice: Omit<Choice, "of">,
): Promise<SnapshotReply> {
  const store = isProjectFolder(folder)
    ? await storeOfProject(folder, { ...choice, of })
    : new SnapshotStore(join(folder, SNAPSHOTS_FOLDER, POSTGRES.id), { root: folder });
  if (action === "delete") {
    return { note: store.delete(name, purge), done: `Deleted the snapshot "${name}".` };
  }

  // A project that has a new name has no folder yet, though its data may have snapshots.
  const [snapshots, others] = [store.list(), store.others()];
  if (!existsSync(folder) && snapshots.length + others.length === 0) {
    throw new Error(`No stack has run on ${folder}`);
  }
  return { snapshots, others };
}

/** Returns the running project and the service that have the data with some marks now. */
function findHolder(root: string, marks: readonly string[]): [string, string] | undefined {
  if (marks.includes(NO_VOLUME)) return undefined;
  for (const folder of projectsIn(root).filter((folder) => findRunning(folder) !== undefined)) {
    const holder = tryReadRecords(folder)?.find(({ spec: { project, server } }) =>
      server?.kind === POSTGRES.name &&
      snapshotMarksOf(root, project, server.storage).some((mark) => marks.includes(mark))
    );
    if (holder !== undefined) return [folder, holder.spec.service ?? holder.spec.name];
  }
  return undefined;
}

/** Returns the states that the restores of a project's snapshots have replaced. */
export function listReplaced(projectFolder: string): Replaced[] {
  const project = basename(projectFolder);
  return [...snapshotStoresIn(projectFolder)].flatMap(([service, store]) => {
    const saved = store.readable().filter(({ name }) => isBeforeRestore(name));
    return saved.map(({ name, folder, marks }) => {
      async function restore(): Promise<void> {
        const root = dirname(projectFolder);
        const holder = marks && findHolder(root, marks);
        const server = recordedServer(projectFolder, service);
        const mounted = server && snapshotMarksOf(root, project, server.storage);
        if (!holder && marks && mounted && !marks.some((mark) => mounted.includes(mark))) {
          const command = commandLine(`snapshot restore ${name} --of ${shellWord(marks[0]!)}`);
          throw new Error(
            `Cannot restore it: it is of ${marks[0]}, and ${service} has other data. ` +
              `"${command}" replaces that`,
          );
        }

        const [stack, target] = holder ?? [projectFolder, service];
        await snapshot(stack, { action: "restore", name }, { service: target });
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
