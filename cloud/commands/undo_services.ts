/** Brings back the kept data of `start`, while its stack runs or not. */
import { existsSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import type { Host } from "../host/host.ts";
import { listAllKept } from "../stack/bin.ts";
import { type Command, exchange, type Removal } from "../stack/deletion_gate.ts";
import { hasData, type KeptData } from "../stack/kept_data.ts";
import { findUndoable, undoOf } from "../stack/undoable.ts";
import { GATHERED_SUFFIX, gatherOwnEntries, scatterOwnEntries } from "./ownership.ts";
import { hasDataAt } from "../host/data_users.ts";

/** Returns the ID of the service whose data a piece is, unless it is a snapshot or a fork. */
function serviceOf(root: string, { from }: KeptData): string | undefined {
  return dirname(from!) === root ? basename(from!, GATHERED_SUFFIX) : undefined;
}

function putBack(root: string, piece: KeptData, removal: Removal): void {
  const path = piece.from!;
  const id = path.endsWith(GATHERED_SUFFIX) ? serviceOf(root, piece) : undefined;
  if (id !== undefined) gatherOwnEntries(root, id);
  try {
    exchange(piece, { root, path, users: [] }, removal);
  } finally {
    if (id !== undefined && existsSync(path)) scatterOwnEntries(root, id);
  }
}

/** Stops the server that has the place of a piece, for as long as it takes to put that back. */
async function putBackOn(
  host: Host,
  root: string,
  piece: KeptData,
  removal: Removal,
): Promise<void> {
  const { folders } = host;
  const service = folders.stack.services.find(({ name }) => name === serviceOf(root, piece));
  if (service !== undefined) {
    await folders.stack.restart(service.name, () => putBack(root, piece, removal));
    // The console may have stopped it.
    await folders.find(service.displayName ?? service.name)!.start();
    return;
  }

  const fork = host.containers()
    .find(({ spec }) => spec.forkOf !== undefined && hasDataAt(folders.data, spec, piece.from!));
  await fork?.remove({ isForced: true, keepsData: true, removal });
  putBack(root, piece, removal);
}

/**
 * Brings back a piece of kept data, or all that the latest command has removed. Returns what that is.
 *
 * @param host The host of the stack, if it runs. Otherwise the caller holds the folder's lock.
 */
export async function undoServices(
  dataDir: string,
  name: string | undefined,
  command: Command,
  host?: Host,
): Promise<string[]> {
  const root = resolve(dataDir);
  const pieces = name === undefined
    ? findUndoable(root, undefined)
    : listAllKept(root).filter((piece) => piece.name === name && hasData(piece));
  const unknown = pieces.find(({ from }) => from === undefined);
  if (unknown) throw new Error(`Cannot restore ${unknown.name}: its origin is unknown`);

  const own = name === undefined ? undoOf(root, pieces, command) : command;
  const removal: Removal = { consent: "none", command: own, say() {} };
  for (const piece of pieces) {
    if (host === undefined) putBack(root, piece, removal);
    else await putBackOn(host, root, piece, removal);
  }
  for (const container of host?.containers() ?? []) {
    if (container.state !== "running") continue;
    await host!.resumeForks(container, (line) => container.log.writeLine(line, "stderr"));
  }
  return pieces.filter(({ stamp }) => !stamp?.isVacancy).map(({ description }) => description)
    .reverse();
}
