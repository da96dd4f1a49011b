/**
 * A fetch from one remote: choose the refs, download their objects, update the local refs, report.
 *
 * @module
 */
import { type ByteString, toHex } from "../../_bytes.ts";
import {
  listDirectory,
  makeDirectories,
  nativePath,
  readFileIfAny,
  removeFile,
  writeFile,
  writeFileAtomically,
} from "../../_files.ts";
import { currentBranch } from "../../revision.ts";
import type { Remote } from "../../transport/remote.ts";
import { checkedOutAt, listWorktrees } from "../../worktree/worktree_list.ts";
import { recordUpstream } from "../create_branch.ts";
import { mustRun } from "../nested.ts";
import { type Context, die, Exit } from "../context.ts";
import type { FetchOptions } from "../fetch.ts";
import { Downloader } from "./download.ts";
import {
  isEffective,
  isRejected,
  planChange,
  planPruning,
  type RefChange,
  staleRefs,
  writeChanges,
} from "./ref_changes.ts";
import { fetchHeadText, printDangling, printRows, rowOfChange, rowOfHead } from "./_report.ts";
import { type FetchedHead, prefixesOf, type Query, readQuery, Selection } from "./_selection.ts";

/** The result of a fetch from one remote. */
export interface FetchOutcome {
  /** The exit code. */
  readonly code: number;
  /** Every local ref that was considered. */
  readonly changes: readonly RefChange[];
}

/** The result of the exchange with the remote. */
interface Delivery {
  readonly url: ByteString;
  readonly selection: Selection;
  /** The local refs to prune. */
  readonly stale: readonly ByteString[];
}

/** Fetches the refspecs in `words`, or without any what the settings name. */
export async function fetchFrom(
  context: Context,
  remote: Remote,
  words: readonly ByteString[],
  options: FetchOptions,
): Promise<FetchOutcome> {
  const query = readQuery(context, remote, words, options);
  // A pull must not find the heads of an earlier fetch if this one fails.
  if (!options.append) writeFetchHead(context, "", options);

  const delivery = await receive(context, remote, query, options);
  const { url, selection } = delivery;
  const symbolicRefs = delivery.stale.length === 0
    ? []
    : context.repo.refs.list().filter(({ symbolic }) => symbolic !== undefined);
  const changes = updateRefs(context, delivery, options);
  const failed = changes.some((change) => isRejected(change) || change.error !== undefined);

  if (!(failed && options.atomic) && writesFetchHead(options)) {
    const text = fetchHeadText(context, url, selection.heads);
    writeFetchHead(context, text, { ...options, append: true });
  }
  if (!options.quiet) {
    const unstored = options.writeFetchHead === false
      ? []
      : selection.heads.filter(({ isStored }) => !isStored);
    const shown = changes.filter(({ verdict }) => options.verbose || verdict !== "unchanged");
    const pruned = shown.filter(({ verdict }) => verdict === "pruned");
    printRows(context, url, [
      ...pruned.map((change) => rowOfChange(context, change)),
      ...unstored.map(rowOfHead),
      ...shown.slice(pruned.length).map((change) => rowOfChange(context, change)),
    ]);
    printDangling(context, symbolicRefs, pruned, options.dryRun === true);
  }
  if (failed && options.atomic) context.error("No ref was updated, since the fetch is atomic");
  if (changes.some(({ name, error }) => error && context.repo.refs.conflict(name))) {
    context.error(
      "Cannot store some refs, because others are in the way of their names\n" +
        `Remove outdated ones with 'git remote prune ${remote.name}', and fetch again.`,
    );
  }

  if (!failed && !options.dryRun) {
    if (options.setUpstream) setUpstream(context, remote, selection.heads);
    if (options.writeCommitGraph ?? context.config.bool("fetch.writecommitgraph")) {
      await mustRun(context, ["commit-graph", "write", "--reachable"]);
      chainCommitGraph(context);
    }
  }
  return { code: failed ? 1 : 0, changes };
}

/** Chooses refs and downloads their objects. No ref changes yet. */
async function receive(
  context: Context,
  remote: Remote,
  query: Query,
  options: FetchOptions,
): Promise<Delivery> {
  const { objects } = context.repo;
  await using downloader = new Downloader(context, remote, options);
  const offered = await downloader.listRefs(prefixesOf(query));
  const selection = new Selection(context, query, offered, options.skipsAbsent === true);
  if (!options.updateHeadOk) refuseCheckedOut(context, selection);

  // Most tags are known to be reachable beforehand, and so need no second connection.
  const tips = new Set(selection.ids);
  selection.followTags((id) => tips.has(id) || objects.hasLocally(id));
  const cutOff = await downloader.download(selection.ids);

  const downloaded = selection.heads.length;
  selection.followTags((id) => objects.has(id));
  for (const id of await downloader.complete(selection.ids.slice(downloaded))) cutOff.add(id);

  for (const { source: { name, id } } of selection.heads) {
    if (!cutOff.has(id)) continue;
    context.warn(`Skipping ${name}, whose history is shallow; pass --update-shallow to accept it`);
  }
  selection.drop(cutOff);

  const prunes = options.prune ?? remote.prune ?? context.config.bool("fetch.prune", false);
  const stale = prunes
    ? staleRefs(context, query.refspecs, new Set(offered.map(({ name }) => name)))
    : [];
  return {
    url: downloader.url,
    selection,
    stale: stale.filter((name) => !selection.assignments.has(name)),
  };
}

/** Moving a branch under its working tree would make the files look like a change that undoes it. */
function refuseCheckedOut(context: Context, selection: Selection): void {
  const branches = [...selection.assignments.keys(), ...selection.copies().keys()]
    .filter((name) => name.startsWith("refs/heads/"));
  const worktrees = branches.length === 0 ? [] : listWorktrees(context.repo);

  for (const name of branches) {
    const user = checkedOutAt(worktrees, name);
    if (user === undefined) continue;
    die(`Cannot fetch into '${name}': the working tree '${user.path}' is on that branch`);
  }
}

/** Plans and writes all changes. Pruning comes first, because it can free the name of a new ref. */
function updateRefs(
  context: Context,
  { selection, stale }: Delivery,
  options: FetchOptions,
): RefChange[] {
  const prunings = stale.map((name) => planPruning(context, name));
  const updates = [...selection.assignments, ...selection.copies()]
    .map(([name, assignment]) => planChange(context, name, assignment, options));
  const changes = [...prunings, ...updates];
  if (options.dryRun || (options.atomic && updates.some(isRejected))) return changes;

  const transactions = options.atomic
    ? [changes.filter(isEffective)]
    : [prunings, ...updates.filter(isEffective).map((change) => [change])];
  for (const transaction of transactions) {
    writeChanges(context, transaction, options.action ?? "fetch");
  }
  return changes;
}

function writesFetchHead({ dryRun, writeFetchHead }: FetchOptions): boolean {
  return !dryRun && writeFetchHead !== false;
}

function writeFetchHead(context: Context, text: ByteString, options: FetchOptions): void {
  if (!writesFetchHead(options)) return;

  try {
    writeFile(context.gitPath("FETCH_HEAD"), text, { append: options.append === true });
  } catch (error) {
    throw new Exit(1, `error: Cannot write FETCH_HEAD: ${(error as Error).message}\n`);
  }
}

/** Makes the branch that was fetched without a destination the upstream of the current one. */
function setUpstream(context: Context, remote: Remote, heads: readonly FetchedHead[]): void {
  const names = heads.filter(({ isStored }) => !isStored).map(({ source }) => source.name);
  const branch = currentBranch(context.repo);
  const ignore = (reason: string) => context.warn(`Ignoring --set-upstream, because ${reason}`);

  if (branch === undefined) ignore("HEAD is detached");
  else if (names.length === 0) ignore("no branch was named; name one");
  else if (names.length > 1) ignore("more than one branch was fetched");
  else if (!/^(HEAD$|refs\/heads\/)/.test(names[0]!)) ignore("the source is not a branch");
  else recordUpstream(context, branch, remote.name, names, true);
}

/** Makes a commit graph the only layer of a chain, which is where a fetch leaves it. */
function chainCommitGraph(context: Context): void {
  const { objects, algorithm } = context.repo;
  const single = `${objects.directory}/info/commit-graph`;
  const data = readFileIfAny(single);
  if (data === undefined) return;
  const name = toHex(data, data.length - algorithm.rawSize);
  const directory = `${objects.directory}/info/commit-graphs`;
  makeDirectories(directory);
  Deno.renameSync(nativePath(single), nativePath(`${directory}/graph-${name}.graph`));
  writeFileAtomically(`${directory}/commit-graph-chain`, `${name}\n`, {
    fsync: context.repo.fsync,
  });
  for (const entry of listDirectory(directory)) {
    if (entry.name.endsWith(".graph") && entry.name !== `graph-${name}.graph`) {
      removeFile(`${directory}/${entry.name}`);
    }
  }
}
