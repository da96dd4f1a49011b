/**
 * The forks whose data is in a folder. `.fork.json` there is `{ "version": 1, "original": NAME, "kind": KIND }`, and
 * is written once the copy is whole. With it, a fork can start again without the record of its container, as after
 * `undo`.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import { dataOptionOf, removeLineFor } from "../stack/bin_messages.ts";
import { formatSize } from "../stack/bin_room.ts";
import { readSaved } from "../stack/read_saved.ts";
import { listSetAside } from "../stack/set_aside.ts";
import type { ContainerSpec } from "./container_spec.ts";
import { withPublishedPorts } from "./published_ports.ts";

const FORK_FILE = ".fork.json";
const VERSION = 1;
/** The number of forks that may be set aside before each start warns of them. */
const MAX_QUIET_FORKS = 4;

/** The server that a fork is a copy of. */
export interface ForkOrigin {
  /** The name of its container. */
  readonly original: string;
  readonly kind: string;
}

export function readForkOrigin(place: string): ForkOrigin | undefined {
  return readSaved<ForkOrigin>(join(place, FORK_FILE), VERSION);
}

/** Does nothing if the folder is missing, or has the file. */
export function noteForkOrigin(place: string, { name, server }: ContainerSpec): void {
  if (!existsSync(place) || existsSync(join(place, FORK_FILE))) return;
  const origin = { version: VERSION, original: name, kind: server!.kind };
  replaceContents(join(place, FORK_FILE), JSON.stringify(origin));
}

/**
 * Warns if forks that are set aside pile up. They never expire, and nobody hears of those that a signal has ended.
 *
 * @param project Missing under `start`.
 */
export function warnOfPiledForks(
  root: string,
  project: string | undefined,
  say: (line: string) => void,
): void {
  const forks = listSetAside(root)
    .filter(({ path, stamp }) => stamp?.project === project && existsSync(join(path, FORK_FILE)));
  if (forks.length <= MAX_QUIET_FORKS) return;

  const size = formatSize(forks.reduce((sum, { stamp }) => sum + (stamp?.sizeBytes ?? 0), 0));
  const list = commandLine(["volume ls", ...dataOptionOf(root)].join(" "));
  say(
    `Warning: ${forks.length} forks (${size}) are set aside, and never expire. "${list}" lists them, ` +
      `and "${removeLineFor(root, ["NAME..."])}" deletes them.`,
  );
}

/** Returns the container of a fork: on free ports, in no project, and without a volume. */
export function forkSpecOf(
  original: { readonly id: string; readonly spec: ContainerSpec },
  name: string,
  thread = 0,
): ContainerSpec {
  const {
    project: _project,
    service: _service,
    compose: _compose,
    volumes: _volumes,
    server,
    ...spec
  } = original.spec;
  const { node: _node, releasedStorage: _version1, scripts: _scripts, ...own } = withPublishedPorts(
    server!,
    spec.published,
  );
  return {
    ...spec,
    name,
    forkOf: original.id,
    labels: {},
    hostnames: [],
    published: Object.values(own.targets).map((target) => ({ target, port: 0 })),
    server: { ...own, thread, storage: { type: "anonymous", name, subpath: "" } },
  };
}
