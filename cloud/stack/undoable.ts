/** Chooses the command that `undo` reverses. It never reaches past the one that its user means. */
import { existsSync } from "node:fs";
import { resolve, sep } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { systemClock } from "../../_internal/time.ts";
import { listAllKept, listBin, NOTE_KEPT_MS } from "./bin.ts";
import { adviseRestore, describeCommand, formatTime } from "./bin_messages.ts";
import { type Checkout, isRelated } from "./checkout.ts";
import type { Command } from "./deletion_gate.ts";
import { hasData, type KeptData } from "./kept_data.ts";
import { asideOf } from "./set_aside.ts";

/** The most pieces that `undo` names as still in the bin. */
const MAX_POINTED_OUT = 3;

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
  return new Error(`There is nothing to undo here: ${reason}. "${list}" shows what is kept`);
}

/** Returns why the data of a command cannot come back. */
function describeGone({ description, stamp }: KeptData): string {
  const { remedy, hasExpired, purgedMs } = stamp!;
  const subject = `the latest command is ${describeCommand(stamp!)}`;
  if (remedy !== undefined) return `${subject}, which "${commandLine(remedy)}" reverses`;

  const why = hasExpired ? `: it expired after 7 days, on ${formatTime(purgedMs!)}` : "";
  return `${subject}, and ${description} has been deleted for good${why}`;
}

/** Returns the time at which a command has last removed data of a project, or of `start`. It is 0 if none has. */
export function latestRemovalMs(root: string, project: string | undefined): number {
  return listRemoved(root).find((piece) => isOfProject(piece, root, project))?.stamp?.timeMs ?? 0;
}

/**
 * Returns what the latest command of a checkout has removed, in the order in which it goes back. If that is an
 * `undo` which was interrupted, it returns what that has yet to bring back.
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
  const piecesOf = (id: string | undefined) => removed.filter(({ stamp }) => stamp!.command === id);
  const rest = piecesOf(latest?.stamp?.reverses).filter(({ stamp }) => !stamp!.isPurged);
  const pieces = rest.length > 0 ? rest : piecesOf(latest?.stamp?.command);

  const [obstacle] = latest === undefined ? history : history.slice(0, history.indexOf(latest))
    .filter((later) => !pieces.includes(later) && pieces.some((piece) => overlaps(piece, later)));
  if (obstacle !== undefined) {
    throw nothingToUndo(
      `the latest command on ${obstacle.description} belongs to the checkout in ` +
        `${otherOf(obstacle)}, so run undo there`,
    );
  }

  const purged = pieces.find(({ stamp }) => stamp!.isPurged);
  if (purged !== undefined && !pieces.some(hasData)) throw nothingToUndo(describeGone(purged));

  // Data that is set aside outlasts the notes of later commands.
  const oldestMs = systemClock.now() - NOTE_KEPT_MS;
  const isOutOfReach = ({ stamp, folder }: KeptData): boolean =>
    stamp!.timeMs < oldestMs && folder.startsWith(asideOf(root).folder);
  if (rest.length === 0 && pieces.some(isOutOfReach)) {
    throw nothingToUndo(`${describeCommand(pieces[0]!.stamp!)} is more than 30 days ago`);
  }
  return pieces.filter(({ stamp }) => !stamp!.isPurged);
}

/** Returns the ID of an `undo` that has brought back a part of the command which some pieces are of. */
export function findBegunUndo(root: string, [piece]: readonly KeptData[]): string | undefined {
  const reversed = piece?.stamp?.command;
  return reversed &&
    listRemoved(root).find(({ stamp }) => stamp!.reverses === reversed)?.stamp?.command;
}

/** Returns the `undo` of some pieces. It counts as one with an interrupted one, so that the next reverses both. */
export function undoOf(root: string, pieces: readonly KeptData[], command: Command): Command {
  const id = findBegunUndo(root, pieces) ?? command.id;
  return { ...command, id, reverses: pieces[0]?.stamp?.command };
}

/** Returns the name under which a checkout has removed data before its folder was renamed. */
export function findFormerProject(root: string, checkout: Checkout): string | undefined {
  if (checkout.identity === undefined) return undefined;
  return listRemoved(root).filter(hasData).map(({ stamp }) => stamp!)
    .find((stamp) => stamp.checkout?.identity === checkout.identity)?.project;
}

/** Returns a line for each other piece of a checkout's data that is still in the bin after an `undo`, latest first. */
export function describeLeftInBin(
  root: string,
  project: string | undefined,
  checkout: Checkout | undefined,
  restored: readonly KeptData[],
): string[] {
  const own = listBin(root).reverse().filter((piece) =>
    piece.stamp?.command !== undefined && isOfProject(piece, root, project, checkout) &&
    findOtherCheckout(piece, project, checkout) === undefined
  );
  const isLatestOfPlace = (piece: KeptData, index: number): boolean =>
    ![...restored, ...own.slice(0, index)].some((later) => overlaps(later, piece));
  return own.filter(isLatestOfPlace).slice(0, MAX_POINTED_OUT).map(({ name, description, stamp }) =>
    `Still in the bin, from ${describeCommand(stamp!)}: ${description}; ${
      adviseRestore(root, name)
    }`
  );
}
