/**
 * The forks whose data is in a folder. `.fork.json` there is `{ "version": 1, "original": NAME, "kind": KIND }`, and
 * is written once the copy is whole. With it, a fork can start again without the record of its container, as after
 * `undo`.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import { readSaved } from "../stack/read_saved.ts";
import type { ContainerSpec } from "./container_spec.ts";
import { withPublishedPorts } from "./published_ports.ts";

const FORK_FILE = ".fork.json";
const VERSION = 1;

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
  const { node: _node, releasedStorage: _released, scripts: _scripts, ...own } = withPublishedPorts(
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
