/**
 * Fetching from one or several remotes.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { stat, writeFile } from "../_files.ts";
import { GitError } from "../errors.ts";
import { FetchSession } from "../transport/fetch_pack.ts";
import { defaultRemoteName, readRemote, remoteNames } from "../transport/remote.ts";
import { connect, type Exchange, protocolVersion } from "./connect.ts";
import { negotiationTips } from "./fetching/download.ts";
import { fetchFrom } from "./fetching/fetch_from.ts";
import { asArguments, nested } from "./nested.ts";
import { fetchWithSubmodules, forwardedFetchArguments, type Recursion } from "./recurse.ts";
import { type Context, die, Exit } from "./context.ts";

/** The options of git-fetch, by their long names. One that is left out follows the settings. */
export interface FetchOptions extends Exchange {
  all?: boolean | undefined;
  append?: boolean | undefined;
  atomic?: boolean | undefined;
  deepen?: ByteString | undefined;
  depth?: ByteString | undefined;
  dryRun?: boolean | undefined;
  force?: boolean | undefined;
  keep?: boolean | undefined;
  multiple?: boolean | undefined;
  negotiateOnly?: boolean | undefined;
  negotiationTip?: readonly ByteString[] | undefined;
  prefetch?: boolean | undefined;
  progress?: boolean | undefined;
  prune?: boolean | undefined;
  pruneTags?: boolean | undefined;
  quiet?: boolean | undefined;
  refetch?: boolean | undefined;
  refmap?: readonly ByteString[] | undefined;
  serverOption?: readonly ByteString[] | undefined;
  setUpstream?: boolean | undefined;
  shallowExclude?: readonly ByteString[] | undefined;
  shallowSince?: ByteString | undefined;
  showForcedUpdates?: boolean | undefined;
  tags?: boolean | undefined;
  /** Skips a refspec whose source the remote lacks. */
  skipsAbsent?: boolean | undefined;
  unshallow?: boolean | undefined;
  updateHeadOk?: boolean | undefined;
  updateShallow?: boolean | undefined;
  uploadPack?: ByteString | undefined;
  verbose?: number | undefined;
  writeCommitGraph?: boolean | undefined;
  writeFetchHead?: boolean | undefined;
  filter?: ByteString | false | undefined;
  recurseSubmodules?: Recursion | undefined;
  /** Applies where neither the option nor a setting says whether to recurse. */
  recurseSubmodulesDefault?: ByteString | undefined;
  submodulePrefix?: ByteString | undefined;
  autoMaintenance?: boolean | undefined;
  /** The text for reflogs. */
  action?: ByteString | undefined;
}

/** Whether a name is a remote, or one of the older files for one. */
export function isKnownRemote(context: Context, name: ByteString): boolean {
  return readRemote(context.repo, name).configured;
}

/** Remotes of a group (`remotes.<name>`), or `undefined` when it is none. */
export function remoteGroup(context: Context, name: ByteString): ByteString[] | undefined {
  const values = context.config.all(`remotes.${name}`);
  return values.length === 0
    ? undefined
    : values.flatMap((value) => value.split(/[ \t\n]+/).filter((word) => word !== ""));
}

/** Fetches; `names` are a remote and refspecs, or several remotes. Returns the exit code. */
export async function fetchRefs(
  context: Context,
  names: readonly ByteString[],
  options: FetchOptions,
): Promise<number> {
  if (options.negotiateOnly) return await negotiateOnly(context, names[0], options);
  const code = await fetchWithSubmodules(
    context,
    names[0],
    options,
    () => fetchWith(context, options, names),
  );
  if (
    (options.autoMaintenance ?? context.config.bool("maintenance.auto", true)) && !options.dryRun
  ) {
    await nested(context, [
      "maintenance",
      "run",
      "--auto",
      ...asArguments({ quiet: options.quiet }),
    ]);
    context.reopen();
  }
  return code;
}

/** Prints the commits that both sides have of some tips, and fetches nothing. */
async function negotiateOnly(
  context: Context,
  name: ByteString | undefined,
  options: FetchOptions,
): Promise<number> {
  const tips = negotiationTips(context, options);
  if (tips === undefined) die("--negotiate-only works only with --negotiation-tip");
  const remote = readRemote(context.repo, name ?? defaultRemoteName(context.repo));
  const url = remote.urls[0];
  if (url === undefined) die("There is no default remote; name one, or give a URL");
  const transport = connect(context, url, {
    program: options.uploadPack ?? remote.uploadPack,
    open: options.open,
  });
  try {
    const session = await FetchSession.open(transport, {
      version: protocolVersion(context),
      serverOptions: options.serverOption ?? [],
    });
    const common = await session.negotiate(context.repo, { wants: [], haveTips: tips });
    await session.close();
    for (const id of common) context.out(`${id}\n`);
    return 0;
  } catch (error) {
    await transport.close();
    throw error;
  }
}

/** Fails for options about the depth of history that cannot be obeyed. */
function checkDepth(context: Context, { depth, deepen, unshallow }: FetchOptions): void {
  const ways = Object.entries({ deepen: Number(deepen ?? 0) !== 0, depth, unshallow })
    .filter(([, value]) => value).map(([name]) => `--${name}`);
  if (ways.length > 1) die(`Cannot combine ${ways[0]} with ${ways[1]}`);

  if (depth !== undefined && !(parseInt(depth) > 0)) {
    die(`--depth must be a number above zero, not '${depth}'`);
  }
  if (Number(deepen) < 0) die("--deepen must be zero or more");
  if (unshallow && stat(`${context.repo.paths.commonDir}/shallow`) === undefined) {
    die("Cannot use --unshallow: the history is already complete");
  }
}

/** The remotes that a command line stands for. */
interface Source {
  readonly remotes: readonly ByteString[];
  /** Whether each remote is announced, and the others go on after it fails. */
  readonly isBatch: boolean;
}

/** The source of a command line that names none. It may be empty, which is not an error. */
function impliedSource(context: Context, { all }: FetchOptions): Source {
  const { repo } = context;
  const remotes = all
    ? remoteNames(repo).filter((name) => !readRemote(repo, name).skipDefault)
    : [defaultRemoteName(repo)].filter((name) => name !== "origin" || isKnownRemote(context, name));
  return { remotes, isBatch: remotes.length !== 1 };
}

/** Reads every command line as `source* refspec*`, and then rejects what makes no sense. */
function readOperands(
  context: Context,
  options: FetchOptions,
  words: readonly ByteString[],
): Source & { refspecs: readonly ByteString[] } {
  const { all, multiple = false } = options;
  const sources = words.slice(0, multiple ? undefined : 1)
    .map((word) => ({ word, members: remoteGroup(context, word) }));
  const refspecs = words.slice(sources.length);
  const remotes = sources.flatMap(({ word, members }) => members ?? word);
  const hasRefspecs = refspecs.length > 0;

  const stranger = multiple &&
    sources.find(({ word, members }) => !members && !isKnownRemote(context, word));
  const mistakes = [
    hasRefspecs && remotes.length > 1 && "Cannot combine a group of remotes with refspecs",
    stranger && `There is no remote or group '${stranger.word}'`,
    all && words.length > 0 && `Cannot combine --all with ${hasRefspecs ? "refspecs" : "a remote"}`,
  ].filter(Boolean);
  if (mistakes.length > 0) die(mistakes.join("\n"));

  const [first] = sources;
  if (first === undefined) return { ...impliedSource(context, options), refspecs };
  const isBatch = multiple || (first.members !== undefined && !hasRefspecs);
  return { remotes: isBatch ? remotes : [first.word], isBatch, refspecs };
}

/** The start of a reflog entry for one of several remotes, as in the recorded cases. */
const BATCH_ACTION = "fetch --append --no-auto-gc --no-write-commit-graph";

function fetchWith(
  context: Context,
  options: FetchOptions,
  words: readonly ByteString[],
): Promise<number> {
  const { remotes, refspecs, isBatch } = readOperands(context, options, words);
  checkDepth(context, options);

  const visit = async (name: ByteString) => {
    if (name === "") die("There is no default remote; name one, or give a URL");
    const action = isBatch
      ? [BATCH_ACTION, ...forwardedFetchArguments(options), name].join(" ")
      : options.action;
    const settings = {
      ...options,
      action: context.env.get("GIT_REFLOG_ACTION") ?? action ?? "fetch",
      append: isBatch || options.append === true,
    };
    return (await fetchFrom(context, readRemote(context.repo, name), refspecs, settings)).code;
  };
  return isBatch ? fetchSeveral(context, options, remotes, visit) : visit(remotes[0]!);
}

/** Reports an expected failure, and returns an exit code in its place. */
function reportFailure(context: Context, error: unknown): number {
  if (error instanceof Exit) context.err(error.text);
  else if (error instanceof GitError) context.err(`fatal: ${error.message}\n`);
  else throw error;
  return 1;
}

async function fetchSeveral(
  context: Context,
  options: FetchOptions,
  names: readonly ByteString[],
  visit: (name: ByteString) => Promise<number>,
): Promise<number> {
  const keepsOldHeads = options.append || options.dryRun || options.writeFetchHead === false;
  if (!keepsOldHeads) {
    writeFile(`${context.repo.paths.gitDir}/FETCH_HEAD`, "");
  }

  const codes = await Array.fromAsync(names, (name) => {
    if (!options.quiet) context.out(`Fetching ${name}\n`);
    context.flush();
    return visit(name).catch((error) => reportFailure(context, error));
  });

  // One line at the end, where it is not lost among the reports.
  const failed = names.filter((_, i) => codes[i] !== 0);
  if (failed.length > 0) context.error(`Cannot fetch from ${failed.join(", ")}`);
  return Math.min(failed.length, 1);
}
