/** Chooses the command that `undo` reverses. It never reaches past the one that its user means. */
import { existsSync } from "node:fs";
import { resolve, sep } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { systemClock } from "../../_internal/time.ts";
import { BIN_LIMITS, listAllKept } from "./bin.ts";
import { type Checkout, isRelated } from "./checkout.ts";
import { hasData, type KeptData } from "./kept_data.ts";
import { asideOf } from "./set_aside.ts";

function isWithin(path: string, folder: string): boolean {
  return (path + sep).startsWith(folder + sep);
}

function overlaps(a: KeptData, b: KeptData): boolean {
  return isWithin(a.from!, b.from!) || isWithin(b.from!, a.from!);
}

/** Returns all that commands have removed, latest first. */
function listRemoved(root: string): KeptData[] {
  return listAllKept(root).filter(({ stamp }) => stamp?.command !== undefined).reverse();
}

/** A command from elsewhere counts if it has removed data of the project. */
function isOfProject(
  { stamp, from }: KeptData,
  root: string,
  project: string | undefined,
  checkout?: Checkout,
): boolean {
  if (project === undefined || stamp!.project === project) return true;
  if (isWithin(from!, resolve(root, project))) return true;
  return stamp!.project === undefined && checkout !== undefined && isWithin(from!, checkout.folder);
}

/** Returns the folder of another checkout of the project, if it is for that one to bring a piece back. */
function findOtherCheckout(
  { stamp, users, mount }: KeptData,
  project: string | undefined,
  own: Checkout | undefined,
): string | undefined {
  const author = stamp!.project === project ? stamp!.checkout : undefined;
  if (author === undefined) {
    // The Engine API does not know where a request comes from, so the users of the data decide.
    const namesakes = users.filter((user) => user.project === project);
    const isOwn = own === undefined || namesakes.some((user) => isRelated(own, user));
    return isOwn ? undefined : namesakes[0]?.folder;
  }

  const isGone = !existsSync(author.folder);
  if (own === undefined) return isGone ? undefined : author.folder;

  const isSame = own.folder === author.folder ||
    own.identity !== undefined && own.identity === author.identity;
  // A mounted folder may have moved with its checkout, and be in use there.
  const isSuccessor = isGone && mount === undefined && isRelated(own, author);
  return isSame || isSuccessor ? undefined : author.folder;
}

/** Returns the error that says why `undo` changes nothing, and where older data is. */
export function nothingToUndo(reason: string): Error {
  const list = commandLine("volume ls");
  return new Error(`There is nothing to undo here: ${reason}. "${list}" shows what is in the bin`);
}

/** Returns the time at which a command has last removed data of a project, or of `start`. It is 0 if none has. */
export function latestRemovalMs(root: string, project: string | undefined): number {
  return listRemoved(root).find((piece) => isOfProject(piece, root, project))?.stamp?.timeMs ?? 0;
}

/**
 * Returns what the latest command of a checkout has removed, in the order in which it goes back.
 *
 * @param project Undefined under `start`.
 * @param checkout Undefined under `start`, and if the project's files are gone.
 * @throws {Error} If that data is deleted for good, or if it would reverse the work of another checkout.
 */
export function findUndoable(
  root: string,
  project: string | undefined,
  checkout?: Checkout,
): KeptData[] {
  const removed = listRemoved(root);
  const history = removed.filter((piece) => isOfProject(piece, root, project, checkout));
  const otherOf = (piece: KeptData) => findOtherCheckout(piece, project, checkout);
  const latest = history.find((piece) => otherOf(piece) === undefined);
  const pieces = removed.filter(({ stamp }) => stamp!.command === latest?.stamp?.command);

  const [obstacle] = latest === undefined ? history : history.slice(0, history.indexOf(latest))
    .filter((later) => !pieces.includes(later) && pieces.some((piece) => overlaps(piece, later)));
  if (obstacle !== undefined) {
    throw nothingToUndo(
      `the latest command on ${obstacle.description} belongs to the checkout in ` +
        `${otherOf(obstacle)}, so run undo there`,
    );
  }

  const purged = pieces.find(({ stamp }) => stamp!.isPurged);
  if (purged !== undefined && !pieces.some(hasData)) {
    throw nothingToUndo(
      `the latest command removed ${purged.description}, which has been deleted for good`,
    );
  }

  // Data that is set aside outlasts later commands, whose data has expired.
  const oldestMs = systemClock.now() - BIN_LIMITS.maxAgeMs;
  const isExpired = (piece: KeptData): boolean =>
    piece.stamp!.timeMs < oldestMs && piece.folder.startsWith(asideOf(root).folder);
  return pieces.filter((piece) => !piece.stamp!.isPurged && !isExpired(piece));
}
