/**
 * `mv`: files moved in the index and the worktree.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { directoryName, joinPath, lstat, makeDirectories } from "../_files.ts";
import type { GitIndex, IndexEntry } from "../index_file.ts";
import { reason } from "../lock_file.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { ensureSafePath } from "../worktree/safe_path.ts";
import { recordSubmoduleMove, refuseUnstagedSubmodules } from "../worktree/submodules.ts";
import { reportOutsideSparse, sparseLimit } from "../verbs/stage.ts";
import { die, Exit } from "../verbs/context.ts";
import { checkoutBelowFolders } from "../worktree.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";
import { type SparseFilter, sparseFilterOf } from "../worktree/sparse_checkout.ts";
import { FORCE, linkAbove, WorktreeGate } from "../worktree/worktree_gate.ts";

const OPTIONS: OptionSpecs = [
  { names: ["n", "dry-run"] },
  { names: ["f", "force"] },
  { names: ["k"] },
  { names: ["sparse"] },
  { names: ["v", "verbose"] },
];

const USAGE = "git mv [options] SOURCE... DESTINATION";

/** One end of a move, as the disk and the index have it. */
interface Place {
  readonly path: ByteString;
  readonly info: Deno.FileInfo | undefined;
  /** The entries at the path or below it. */
  readonly entries: IndexEntry[];
  /** Whether the path has an entry of its own. */
  readonly isEntry: boolean;
  /** Whether it is tracked, and the sparse checkout leaves all of it out. */
  readonly isLeftOut: boolean;
}

interface Move {
  readonly from: Place;
  readonly to: Place;
  /** Whether the source exists only in the index, because of the sparse checkout. */
  readonly isHidden: boolean;
  /** Whether the destination lies outside the sparse checkout. */
  readonly hides: boolean;
  /** Whether something else is on disk at the destination. */
  readonly overwrites: boolean;
  /** Whether the destination was written with a slash at its end, but is not a folder. */
  readonly lacksFolder: boolean;
}

interface Job {
  readonly cli: Cli;
  readonly o: Options;
  readonly index: GitIndex;
  readonly inCone: SparseFilter;
  readonly gate: WorktreeGate;
}

/** Everything that may speak against a move: about its destination, its source, and the two together. */
const OBJECTIONS: Readonly<Record<string, (move: Move, job: Job) => boolean | undefined>> = {
  "something is already there": ({ from, to, isHidden, hides, overwrites }, { o }) => {
    const isReserved = o.flag("sparse") && (isHidden ? to.entries.length > 0 : hides && to.isEntry);
    const areFiles = from.isEntry && !from.info?.isDirectory && !to.info?.isDirectory;
    return (overwrites || isReserved) && !(areFiles && o.flag("force"));
  },
  "the folder is missing": ({ from, lacksFolder }) => lacksFolder && !from.info?.isDirectory,
  "a conflicted file must be resolved first": ({ from }) =>
    from.entries.some(({ stage }) => stage > 0),
  "it is not tracked": ({ from: { info, entries, isEntry } }) =>
    info && (info.isDirectory ? entries.length === 0 : !isEntry),
  "a folder has taken the place of the tracked file": ({ from: { info, entries, isEntry } }) =>
    info?.isDirectory && isEntry && !isGitlinkMode(entries[0]!.mode),
  "there is nothing to move": ({ from, isHidden }, { cli, o }) =>
    from.info === undefined
      ? !isHidden
      : !o.flag("k") && from.entries.some((entry) => isMissing(cli, entry)),
  "nothing can be moved into itself": ({ from, to }) => `${to.path}/`.startsWith(`${from.path}/`),
};

function isMissing({ repo }: Cli, { path, skipWorktree }: IndexEntry): boolean {
  return !skipWorktree && !lstat(repo.worktreePath(path));
}

function entriesAt(index: GitIndex, path: ByteString): IndexEntry[] {
  return index.stages(path).concat(index.entries.slice(...index.range(`${path}/`)));
}

function placeAt({ cli, index, inCone }: Job, path: ByteString): Place {
  const entries = entriesAt(index, path);
  return {
    path,
    info: lstat(cli.repo.worktreePath(path)),
    entries,
    isEntry: index.hasPath(path),
    isLeftOut: entries.length > 0 &&
      entries.every((entry) => entry.skipWorktree && !inCone(entry.path)),
  };
}

/** One of the two forms of git-mv(1): what the last argument means for each source. */
interface Destination extends Pick<Move, "hides" | "lacksFolder"> {
  readonly takesHiddenFolder: boolean;
  placeFor(source: Place, position: number): Place;
}

function intoFolder(job: Job, folder: Place): Destination {
  return {
    hides: folder.info === undefined,
    lacksFolder: false,
    takesHiddenFolder: job.o.flag("sparse") || folder.info !== undefined,
    placeFor: ({ path }) => placeAt(job, joinPath(folder.path, path.split("/").at(-1)!)),
  };
}

function underName({ cli, o, inCone }: Job, name: Place): Destination {
  return {
    hides: cli.config.bool("core.sparsecheckoutcone", false) && !inCone(name.path),
    lacksFolder: o.rest.at(-1)!.endsWith("/"),
    takesHiddenFolder: false,
    placeFor: (_, position) =>
      position === 0
        ? name
        : die(`Cannot move several paths to '${name.path}': it must be a folder`),
  };
}

/** The moves that the arguments ask for. */
function requestedMoves(job: Job): Move[] {
  const { cli, o } = job;
  const sources = o.rest.map((word) => placeAt(job, cli.pathArgument(word)));
  const last = sources.pop()!;
  const isFolder = last.path === "" || last.info?.isDirectory || (last.isLeftOut && !last.isEntry);
  const { placeFor, takesHiddenFolder, ...traits } = (isFolder ? intoFolder : underName)(job, last);
  const folds = cli.config.bool("core.ignorecase", false);

  return sources.map((from, position) => {
    const to = placeFor(from, position);
    const isRespelling = folds && from.path.toLowerCase() === to.path.toLowerCase();
    const isHidden = !from.info && from.isLeftOut && (from.isEntry || takesHiddenFolder);
    return { ...traits, from, to, isHidden, overwrites: to.info !== undefined && !isRespelling };
  });
}

function movedPath({ from, to }: Move, { path }: IndexEntry): ByteString {
  return to.path + path.slice(from.path.length);
}

/** The paths of a move that only `--sparse` may touch. */
function pathsOutside({ o, inCone }: Job, move: Move): ByteString[] {
  if (o.flag("sparse")) return [];
  if (move.isHidden) return move.from.entries.map(({ path }) => path);

  // As in Git, a sparse checkout limits neither a submodule nor a forced overwrite.
  return move.from.entries
    .filter(({ mode }) => move.hides || !(move.overwrites || isGitlinkMode(mode)))
    .flatMap((entry) => [entry.path, movedPath(move, entry)])
    .filter((path) => !inCone(path));
}

/** A move, with all that keeps it from happening. */
interface Verdict {
  readonly move: Move;
  readonly objections: string[];
  readonly outside: ByteString[];
}

function isAccepted({ objections, outside }: Verdict): boolean {
  return objections.length + outside.length === 0;
}

/** Judges each move alone, and then gives each destination to the first that claims it. */
function judge(job: Job, moves: readonly Move[]): Verdict[] {
  const verdicts = moves.map((move) => {
    const isOutOfReach = move.isHidden && !job.o.flag("sparse");
    const objections = Object.keys(OBJECTIONS).filter((text) =>
      !isOutOfReach && OBJECTIONS[text]!(move, job)
    );
    return { move, objections, outside: objections.length > 0 ? [] : pathsOutside(job, move) };
  });

  const claims = verdicts.filter(isAccepted);
  const owners = new Map(claims.toReversed().map(({ move }) => [move.to.path, move]));
  for (const { move, objections } of claims) {
    if (owners.get(move.to.path) !== move) objections.push("another path is moved there too");
  }
  return verdicts;
}

/** The moves to make. Unless `-k` is given, one that is rejected stops them all. */
function acceptedMoves({ cli, o, index }: Job, verdicts: readonly Verdict[]): Move[] {
  const moves = verdicts.filter(isAccepted).map(({ move }) => move);
  for (const { to } of moves) ensureSafePath(to.path);
  if (moves.some(({ from }) => from.isEntry && isGitlinkMode(from.entries[0]!.mode))) {
    refuseUnstagedSubmodules(cli.repo, index);
  }

  const complaints = verdicts.flatMap(({ move: { from, to }, objections }) =>
    objections.map((text) => `fatal: Cannot move '${from.path}' to '${to.path}': ${text}\n`)
  );
  if (complaints.length > 0 && !o.flag("k")) throw new Exit(128, complaints.join(""));

  const code = reportOutsideSparse(cli, verdicts.flatMap(({ outside }) => outside));
  if (code !== 0 && !o.flag("k")) throw new Exit(code);
  return moves;
}

/** Moves a file or folder on disk with one rename, and lets its entries follow. */
function moveWhole(
  { cli: { repo }, o, index, gate }: Job,
  move: Move,
  entries: readonly IndexEntry[],
): void {
  try {
    gate.move(move.from.path, move.to.path);
  } catch (error) {
    if (o.flag("k")) return;
    die(`Cannot move '${move.from.path}': ${reason(error)}`);
  }

  for (const entry of entries) {
    const path = movedPath(move, entry);
    index.remove(entry.path);
    index.add({ ...entry, path });
    if (isGitlinkMode(entry.mode)) recordSubmoduleMove(repo, index, entry.path, path);
  }
}

function perform(job: Job, move: Move): void {
  const { cli, o, index, inCone } = job;
  // An earlier move may have taken some entries away, and `-k` passes over those without a file.
  const entries = entriesAt(index, move.from.path).filter((entry) => !isMissing(cli, entry));
  const hasSubmodule = move.from.entries.some(({ mode }) => isGitlinkMode(mode));
  const crossesCone = o.flag("sparse") && (move.from.isLeftOut || (move.hides && !hasSubmodule));
  if (!crossesCone) return moveWhole(job, move, entries);

  for (const entry of entries) {
    const path = movedPath(move, entry);
    moveAcrossCone(job, entry, path, inCone(path));
  }
}

/** `git mv` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  cli.demandWorkTree();
  if (o.rest.length < 2) throw usageError("", USAGE);

  cli.repo.updateIndex((index) => {
    const gate = new WorktreeGate(cli.repo, o.flag("force") ? FORCE.named : FORCE.none, index);
    const limit = sparseLimit(cli, index);
    // Without a sparse checkout, a mark of `--skip-worktree` only shields a file that is missing.
    const isSparse = sparseFilterOf(cli.repo) !== undefined;
    const inCone = (path: ByteString) =>
      limit(path) || (!isSparse && lstat(cli.repo.worktreePath(path)) !== undefined);
    const job = { cli, o, index, gate, inCone };
    const moves = acceptedMoves(job, judge(job, requestedMoves(job)));

    for (const { from, to, overwrites } of o.flag("verbose") || o.flag("dry-run") ? moves : []) {
      cli.out(`Renaming ${from.path} to ${to.path}\n`);
      if (overwrites && o.flag("verbose")) cli.warn(`This replaces the file '${to.path}'`);
    }
    for (const move of o.flag("dry-run") ? [] : moves) perform(job, move);
  });
  return 0;
}

/** Moves an entry into, out of or outside the sparse checkout, and writes or removes its file to suit. */
function moveAcrossCone(
  { cli, index, gate }: Job,
  entry: IndexEntry,
  path: ByteString,
  isWanted: boolean,
): void {
  const { repo } = cli;
  const isPresent = lstat(repo.worktreePath(entry.path)) !== undefined;
  const isEdited = isPresent && gate.hasEdits(entry);
  ensureSafePath(path, entry.mode);
  index.remove(entry.path);

  if (isPresent && (isWanted || isEdited)) {
    const link = linkAbove(repo, path);
    if (link !== undefined) die(`The path '${path}' leads through a symbolic link`);
    makeDirectories(directoryName(repo.worktreePath(path)));
    gate.move(entry.path, path);
    index.add({ ...entry, path, skipWorktree: false });
    if (!isWanted) {
      cli.advise(
        "updateSparsePath",
        `'${path}' is outside the sparse checkout, and stays because it has changes.`,
      );
    }
  } else if (isWanted) index.add(checkoutBelowFolders(gate, { ...entry, path }));
  else index.add({ ...entry, path, skipWorktree: true });
  if (isPresent) gate.remove(entry.path);
}
