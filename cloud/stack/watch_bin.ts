/** Tells a command's user of the data that has left its place meanwhile, also in another process. */
import { listBin } from "./bin.ts";
import { describeBinned, describeSetAside, removeLineFor } from "./bin_messages.ts";
import { warnOfFullBin } from "./bin_room.ts";
import type { KeptData } from "./kept_data.ts";
import { listSetAside } from "./set_aside.ts";

/** Returns a function that lists the pieces which have turned up since this call, or since its own last one. */
function watch(list: () => KeptData[], isOwn: (piece: KeptData) => boolean): () => KeptData[] {
  const keyOf = ({ name, stamp }: KeptData): string => `${name} ${stamp?.command}`;
  const seen = new Set(list().map(keyOf));
  return () => {
    const fresh = list().filter((piece) => piece.stamp && !seen.has(keyOf(piece)) && isOwn(piece));
    for (const piece of fresh) seen.add(keyOf(piece));
    return fresh;
  };
}

/**
 * Returns a function that prints what has gone into a bin since this call, or since its own last one.
 *
 * @param isOwn Tells the data of this command from that of other processes.
 */
export function watchBin(
  root: string,
  isOwn: (piece: KeptData) => boolean,
  findRemedy: () => string | undefined,
): () => void {
  const listFresh = watch(() => listBin(root), isOwn);
  return () => {
    const fresh = listFresh();
    if (fresh.length === 0) return;
    console.error(describeBinned(root, fresh, findRemedy()));
    warnOfFullBin(root, console.error);
  };
}

/** Runs the work of a command, and prints what has gone into a bin meanwhile, even if it fails. */
export async function reportingBin<Result>(
  root: string,
  isOwn: (piece: KeptData) => boolean,
  remedy: string | undefined,
  work: () => Result | Promise<Result>,
): Promise<Result> {
  const report = watchBin(root, isOwn, () => remedy);
  try {
    return await work();
  } finally {
    report();
  }
}

/** Like {@linkcode reportingBin}, for what a host has set aside and has no way to tell of. */
export async function reportingSetAside<Result>(
  root: string,
  isOwn: (piece: KeptData) => boolean,
  work: () => Promise<Result>,
): Promise<Result> {
  const listFresh = watch(() => listSetAside(root), isOwn);
  try {
    return await work();
  } finally {
    for (const piece of listFresh()) console.error(describeSetAside(root, piece));
  }
}

/** Names data that is set aside. It outlasts a purge, and may be a copy of what that has deleted. */
export function pointOutUnpurged(root: string, isConcerned: (piece: KeptData) => boolean): void {
  const pieces = listSetAside(root).filter(isConcerned);
  if (pieces.length === 0) return;

  const descriptions = new Set(pieces.map(({ description }) => description));
  const list = new Intl.ListFormat("en-GB").format(descriptions);
  const command = removeLineFor(root, [...pieces.map(({ name }) => name), "--purge"]);
  console.error(`Still set aside: ${list}. "${command}" deletes that for good`);
}
