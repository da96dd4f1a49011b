/**
 * Pushing to a remote.
 *
 * @module
 */
import { type ByteString, encodeText } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { usesOwnLfs } from "../lfs/pointer.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { parseRefspec, prettyRef, type Refspec } from "../refs/refspec.ts";
import type { Repository } from "../repository.ts";
import { FetchSession } from "../transport/fetch_pack.ts";
import {
  anonymousUrl,
  defaultPushRemoteName,
  defaultRemoteName,
  readRemote,
  type Remote,
} from "../transport/remote.ts";
import { type PushReport, PushSession } from "../transport/send_pack.ts";
import { connect, type Exchange, remoteMessages } from "./connect.ts";
import { recordUpstream } from "./create_branch.ts";
import { pushLfs } from "./lfs.ts";
import {
  defaultRefspecs,
  type LocalRef,
  mapped,
  pairRefs,
  sourceRefName,
  trackingName,
} from "./push_plan.ts";
import { advise, statusLine } from "./_push_report.ts";
import { pushSubmodules, type Recursion } from "./recurse.ts";
import { parseBool } from "../config.ts";
import { type Context, die } from "./context.ts";
import {
  compileLeases,
  isLive,
  isSettled,
  type Leases,
  type PushRef,
  type Refusal,
  review,
} from "./pushing/review.ts";

/** The options of git-push, by their long names. One that is left out follows the settings. */
export interface PushRequest extends Exchange {
  all?: boolean | undefined;
  atomic?: boolean | undefined;
  delete?: boolean | undefined;
  dryRun?: boolean | undefined;
  followTags?: boolean | undefined;
  force?: boolean | undefined;
  signed?: ByteString | boolean | undefined;
  forceIfIncludes?: boolean | undefined;
  mirror?: boolean | undefined;
  noVerify?: boolean | undefined;
  porcelain?: boolean | undefined;
  prune?: boolean | undefined;
  pushOption?: readonly ByteString[] | undefined;
  quiet?: boolean | undefined;
  repo?: ByteString | undefined;
  setUpstream?: boolean | undefined;
  tags?: boolean | undefined;
  thin?: boolean | undefined;
  verbose?: number | undefined;
  recurseSubmodules?: Recursion | undefined;
  receivePack?: ByteString | undefined;
  forceWithLease?: readonly (ByteString | boolean)[] | undefined;
  /** Acts as `send-pack`, which gives no hints and ignores `push.recurseSubmodules`. */
  plumbing?: boolean | undefined;
  /** Whether LFS objects are uploaded. Default true. */
  lfs?: boolean | undefined;
  /** Sees what is to become of each ref, before anything is sent. */
  onPlan?: ((refs: readonly PushRef[]) => void) | undefined;
  /** Sees the response of the remote. */
  onReport?: ((report: PushReport) => void) | undefined;
}

/** Asks the remote's fetch service for the commits that both sides have (`push.negotiate`). */
async function negotiated(
  context: Context,
  { url, remote, options }: PushRun,
  sending: readonly PushRef[],
): Promise<ObjectId[]> {
  const transport = connect(context, url, {
    command: "push",
    program: remote.uploadPack,
    open: options.open,
  });
  try {
    const session = await FetchSession.open(transport, { version: 2 });
    const haveTips = sending.map((ref) => ref.newId).filter((id) =>
      id !== context.repo.algorithm.zero
    );
    const common = await session.negotiate(context.repo, { wants: [], haveTips });
    await session.close();
    return common;
  } catch (error) {
    await transport.close();
    if (!(error instanceof GitError)) throw error;
    context.warn("Cannot find out what the remote has, so the push may send more than it needs");
    return [];
  }
}

/** Pushes; `names` are a remote and refspecs, all optional. Returns the exit code. */
export async function pushRefs(
  context: Context,
  names: readonly ByteString[],
  options: PushRequest,
): Promise<number> {
  const { repo, config } = context;
  const [named = options.repo, ...words] = names;
  const remote = pushRemote(repo, named);
  refuseContradictions(remote, words, options);

  const pushOptions = options.pushOption?.length
    ? options.pushOption
    : config.all("push.pushoption");
  if (pushOptions.some((text) => text.includes("\n"))) die("A push option must fit on one line");

  const request = { ...options, mirror: options.mirror || remote.mirror };
  const texts = [
    ...expandWords(context, remote, words, options.delete === true),
    ...WILDCARDS.filter(({ option }) => request[option]).map(({ refspec }) => refspec),
  ];
  const isUnspecified = texts.length + remote.push.length === 0;
  const implied = isUnspecified
    ? defaultRefspecs(context, remote, defaultRemoteName(repo))
    : undefined;
  request.setUpstream ||= implied?.setUpstream;

  const parsed = (implied?.refspecs ?? texts).map((text) => parseRefspec(text, "push"));
  const refspecs = parsed.length > 0 ? parsed : [...remote.push];
  return await pushRefspecs(context, remote, refspecs, request);
}

/** The options that stand for a refspec. */
const WILDCARDS = [
  { option: "all", refspec: "refs/heads/*" },
  { option: "mirror", refspec: "refs/*" },
  { option: "tags", refspec: "refs/tags/*" },
] as const;

function pushRemote(repo: Repository, named: ByteString | undefined): Remote {
  if (named === "") die("The name of the remote is empty");

  const remote = readRemote(repo, named ?? defaultPushRemoteName(repo));
  // Any other unknown name comes from the user, and may be a path.
  if (named === undefined && remote.name === "origin" && !remote.configured) {
    die(
      "There is no remote to push to\nGive a URL, or record one first: git remote add origin URL\n",
    );
  }
  return remote;
}

/** Of the ways to choose refs, only refspecs combine with another: `--tags` or `--delete`. */
function refuseContradictions(
  remote: Remote,
  words: readonly ByteString[],
  options: PushRequest,
): void {
  const given = (["delete", "all", "mirror", "tags"] as const)
    .filter((option) => options[option]).map((option) => `--${option}`);
  if (remote.mirror && !options.mirror) given.push(`remote.${remote.name}.mirror`);
  if (words.length > 0 && !options.tags && !options.delete) given.push("refspecs");

  if (given.length > 1) die(`Cannot combine ${given[0]} with ${given[1]}`);
  if (options.delete && words.length === 0) die("Name the refs to delete");
}

/** Turns the arguments after the remote into refspecs. */
function expandWords(
  context: Context,
  remote: Remote,
  words: readonly ByteString[],
  deletes: boolean,
): ByteString[] {
  const names = joinTagWords(words, (tag) => deletes ? tag : `${tag}:${tag}`);
  if (deletes) {
    const areNames = names.every((name) => /^[^:]+$/.test(name));
    if (!areNames) die("--delete takes names of refs, without a colon");
    return names.map((name) => `:${name}`);
  }

  const local = names.length === 0 ? [] : localRefs(context.repo);
  return names.map((name) => name.includes(":") ? name : mapped(context, remote, local, name));
}

/** Replaces each pair `tag NAME` by one word, which `spell` makes from the tag's full name. */
function joinTagWords(
  words: readonly ByteString[],
  spell: (tag: ByteString) => ByteString,
): ByteString[] {
  const names: ByteString[] = [];
  let awaitsName = false;
  for (const word of words) {
    if (awaitsName) names.push(spell(`refs/tags/${word}`));
    else if (word !== "tag") names.push(word);
    awaitsName = !awaitsName && word === "tag";
  }

  if (awaitsName) die("The word 'tag' must be followed by the name of a tag");
  return names;
}

function localRefs(repository: Repository): LocalRef[] {
  const head = repository.refs.id("HEAD");
  const refs = repository.refs.list().filter((ref) => !ref.broken);
  return head === undefined ? refs : [...refs, { name: "HEAD", id: head }];
}

/** Pushes exactly some refspecs to each address of a remote; returns the exit code. */
export async function pushRefspecs(
  context: Context,
  remote: Remote,
  refspecs: Refspec[],
  options: PushRequest,
): Promise<number> {
  const { repo, config } = context;
  const ifIncludes = options.forceIfIncludes ?? config.bool("push.useforceifincludes", false);
  const shared = {
    remote,
    refspecs,
    local: localRefs(repo),
    leases: compileLeases(context, remote, options.forceWithLease ?? [], ifIncludes),
    options: {
      ...options,
      followTags: options.followTags ?? config.bool("push.followtags", false),
    },
  };

  const codes: number[] = [];
  for (const url of remote.pushUrls) {
    const run = { ...shared, url };
    const outcome = await converse(context, run);
    codes.push(conclude(context, run, outcome));
  }
  return Math.max(0, ...codes);
}

/** A push to one address. */
interface PushRun {
  options: PushRequest;
  remote: Remote;
  url: ByteString;
  refspecs: Refspec[];
  local: LocalRef[];
  leases: Leases;
}

/** The fate of each ref, or the reasons why the push as a whole was called off. */
type Outcome = { refs: readonly PushRef[] } | { problems: readonly ByteString[] };

/** Refuses the live updates to which `object` has an objection. */
function veto(refs: readonly PushRef[], object: (ref: PushRef) => Refusal | undefined): PushRef[] {
  return refs.map((ref) => isLive(ref) ? { ...ref, refusal: object(ref) } : ref);
}

/** Predicts the outcome from the remote's advertisement, without any effect. */
function plan(
  context: Context,
  { options, local, refspecs, leases }: PushRun,
  session: PushSession,
): Outcome {
  const { zero } = context.repo.algorithm;
  const remote = new Map(session.refs.map(({ name, id }) => [name, id ?? zero]));
  const { pairings, problems } = pairRefs(context, { local, remote }, refspecs, options);
  if (problems.length > 0) return { problems };
  if (pairings.length + remote.size === 0) {
    return { problems: ["Nothing was pushed, because no branch exists on both sides; name one"] };
  }

  const forcesAll = options.force || (options.mirror && !options.plumbing);
  const refs = pairings.map(({ target, source, force }) => {
    const ref = {
      name: target,
      source: source?.name,
      oldId: remote.get(target) ?? zero,
      newId: source?.id ?? zero,
    };
    return source !== undefined || session.capabilities.has("delete-refs")
      ? review(context, ref, leases, forcesAll || force)
      : { ...ref, refusal: { reason: "the remote accepts no deletions" } };
  });
  return { refs };
}

function hookAgrees(context: Context, { remote, url }: PushRun, refs: readonly PushRef[]): boolean {
  const input = refs.filter((ref) => !isSettled(ref) && !ref.refusal?.skipsHook)
    .map(({ source = "(delete)", newId, name, oldId }) => `${source} ${newId} ${name} ${oldId}\n`)
    .join("");
  return context.runHook("pre-push", [remote.name, url], { input }) === 0;
}

/** Fails where Git would send a push certificate, since the remote's record would lack it. */
function refuseSignedPush(
  { config }: Context,
  { signed }: PushRequest,
  session: PushSession,
): void {
  const entry = config.entry("push.gpgsign");
  const wish = String(signed ?? (entry === undefined ? false : entry.value ?? true));
  const isWanted = wish.toLowerCase() === "if-asked"
    ? session.capabilities.has("push-cert")
    : parseBool(wish) !== false;
  if (isWanted) die("Cannot sign the push: this Git has no signed pushes. Pass --no-signed.");
}

/** Does everything that needs the connection. */
async function converse(context: Context, run: PushRun): Promise<Outcome> {
  const { options, remote, url } = run;
  if (options.verbose) context.err(`Pushing to ${anonymousUrl(url)}\n`);
  const program = options.receivePack ?? remote.receivePack;
  const transport = connect(context, url, { command: "push", program, open: options.open });

  try {
    const session = await PushSession.open(transport);
    refuseSignedPush(context, options, session);
    const planned = plan(context, run, session);
    if ("problems" in planned) return planned;

    const { refs } = planned;
    options.onPlan?.(refs);
    if (!options.noVerify && !hookAgrees(context, run, refs)) return { problems: [] };

    const isDoomed = options.atomic && refs.some(isRejected);
    return {
      refs: isDoomed
        ? veto(refs, () => ({ reason: "atomic push failed" }))
        : await deliver(context, run, session, refs),
    };
  } finally {
    await transport.close();
  }
}

/** Sends the live updates, after the submodules and large files on which they depend. */
async function deliver(
  context: Context,
  run: PushRun,
  session: PushSession,
  refs: readonly PushRef[],
): Promise<readonly PushRef[]> {
  const { options, remote, url } = run;
  const live = refs.filter(isLive);
  const tips = live.filter(({ source }) => source !== undefined).map(({ newId }) => newId);
  const known = session.refs.flatMap(({ id }) => id && context.repo.objects.has(id) ? id : []);

  const recurses = !options.plumbing || options.recurseSubmodules !== undefined;
  if (recurses && await pushSubmodules(context, options, tips, known) === "only") {
    return refs.filter((ref) => !isLive(ref));
  }
  if (live.length === 0 || options.dryRun) return refs;
  if (options.lfs !== false && usesOwnLfs(context.config)) {
    await pushLfs(context, remote.name, url, tips, known);
  }

  const report = await transmit(context, run, session, live);
  options.onReport?.(report);
  if (report.unpack !== "ok") {
    context.error(`The remote could not store the objects: ${report.unpack}`);
  }
  return veto(refs, ({ name }) => refusalIn(report, name));
}

async function transmit(
  context: Context,
  run: PushRun,
  session: PushSession,
  refs: readonly PushRef[],
): Promise<PushReport> {
  const { repo, config } = context;
  const { atomic = false, thin = true, quiet = false, pushOption, transfer } = run.options;
  const messages = remoteMessages(context);

  return await session.push(repo, refs, {
    atomic,
    thin,
    quiet,
    common: config.bool("push.negotiate", false) ? await negotiated(context, run, refs) : [],
    pushOptions: pushOption?.length ? pushOption : config.all("push.pushoption"),
    remoteMessage: messages.write,
    ...transfer,
  }).finally(() => messages.end());
}

function refusalIn({ refs, reported }: PushReport, name: ByteString): Refusal | undefined {
  const reason = refs.get(name);
  if (reason !== undefined) return { summary: "remote rejected", reason };
  return reported && !refs.has(name)
    ? { summary: "remote failure", reason: "missing from the remote's report" }
    : undefined;
}

/** Records an outcome in this repository and tells the user. Returns the exit code. */
function conclude(context: Context, run: PushRun, outcome: Outcome): number {
  const { options, remote } = run;
  const url = anonymousUrl(run.url);
  const fail = (problems: readonly ByteString[], refs: readonly PushRef[]): number => {
    for (const problem of problems) context.error(problem);
    if (options.plumbing) return 255;

    context.error(`failed to push some refs to '${url}'`);
    advise(context, refs);
    return 1;
  };
  if ("problems" in outcome) return fail(outcome.problems, []);

  const { refs } = outcome;
  if (!options.dryRun) updateTracking(context, remote, refs);
  reportRefs(context, options, refs, url);
  if (options.setUpstream) recordUpstreams(context, run, refs);
  if (options.porcelain) context.out("Done\n");
  if (!refs.some(isRejected)) return 0;

  context.failureReason = "push_rejected";
  return fail([], refs);
}

/** Prints a line for each ref, with the failures last, where they are seen. */
function reportRefs(
  context: Context,
  { porcelain = false, quiet, verbose }: PushRequest,
  refs: readonly PushRef[],
  url: ByteString,
): void {
  const shown = [
    ...porcelain || (verbose && !quiet) ? refs.filter(isSettled) : [],
    ...porcelain || !quiet ? refs.filter(isLive) : [],
    ...refs.filter(isRejected),
  ];

  const lines = shown.map((ref) => statusLine(context, ref, porcelain));
  const table = lines.length === 0 ? "" : `To ${url}\n${lines.join("")}`;
  if (porcelain) context.out(table);
  else context.err(!quiet && refs.every(isSettled) ? `${table}Everything up-to-date\n` : table);
}

function isRejected({ refusal }: PushRef): boolean {
  return refusal !== undefined;
}

/** Makes each local branch track the remote's branch that now has its commit. */
function recordUpstreams(
  context: Context,
  { remote, options: { dryRun, quiet = false } }: PushRun,
  refs: readonly PushRef[],
): void {
  const isBranch = (name: ByteString) => name.startsWith("refs/heads/");
  const links = refs.flatMap(({ name: upstream, refusal, source = "" }) => {
    const local = sourceRefName(context, source) ?? "";
    return !refusal && [local, upstream].every(isBranch)
      ? { branch: prettyRef(local), upstream }
      : [];
  });

  const pairs = links.map(({ branch, upstream }) => `${branch} -> ${prettyRef(upstream)}`).join(
    ", ",
  );
  if (dryRun && pairs && !quiet) {
    context.out(`These branches would track '${remote.name}': ${pairs}\n`);
  }
  for (const { branch, upstream } of dryRun ? [] : links) {
    recordUpstream(context, branch, remote.name, [upstream], quiet);
  }
}

function updateTracking(context: Context, remote: Remote, refs: readonly PushRef[]): void {
  const { repo } = context;
  const zero = repo.algorithm.zero;
  for (const ref of refs) {
    if (isRejected(ref)) continue;
    const tracking = trackingName(remote, ref.name);
    if (tracking === undefined) continue;
    try {
      if (ref.newId === zero) {
        if (repo.refs.exists(tracking)) repo.refs.update({ name: tracking, newId: zero });
      } else if (repo.refs.id(tracking) !== ref.newId) {
        repo.refs.update({ name: tracking, newId: ref.newId, message: "update by push" });
      }
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      context.err(`error: ${encodeText(error.message)}\n`);
    }
  }
}
