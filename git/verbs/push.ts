/**
 * Pushing to a remote.
 *
 * @module
 */
import { type ByteString, encodeText } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { usesOwnLfs } from "../lfs/pointer.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { parseRefspec, prettyRef, type Refspec } from "../refspec.ts";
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
  applyLeases,
  defaultRefspecs,
  headSource,
  judge,
  type Lease,
  type LocalRef,
  mapped,
  Matcher,
  missingTags,
  pruneRemote,
  type PushRef,
  sourceRefName,
  trackingName,
} from "./push_plan.ts";
import { advise, statusLine } from "./_push_report.ts";
import { pushSubmodules, type Recursion } from "./recurse.ts";
import { type Context, die, Exit } from "./context.ts";

/** The options of git-push, by their long names. One that is left out follows the settings. */
export interface PushRequest extends Exchange {
  all?: boolean | undefined;
  atomic?: boolean | undefined;
  delete?: boolean | undefined;
  dryRun?: boolean | undefined;
  followTags?: boolean | undefined;
  force?: boolean | undefined;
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
  if (texts.length === 0 && remote.push.length > 0) {
    return await pushRefspecs(context, remote, [...remote.push], request);
  }
  if (texts.length === 0) {
    const byDefault = defaultRefspecs(context, remote, defaultRemoteName(repo));
    texts.push(...byDefault.refspecs);
    request.setUpstream ||= byDefault.setUpstream;
  }

  const refspecs = texts.map((text) => parseRefspec(text, "push"));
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
  const head = repository.head();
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
  const { repo } = context;
  const { mirror = false, setUpstream = false } = options;
  const local = localRefs(repo);
  const follow = options.followTags ?? context.config.bool("push.followtags", false) ?? false;
  const leases: Lease[] = [];
  let everywhere = false;
  for (const value of options.forceWithLease ?? []) {
    if (value === false) {
      leases.length = 0;
      everywhere = false;
    } else if (value === true) everywhere = true;
    else if (typeof value === "string") {
      const colon = value.indexOf(":");
      const expectText = colon < 0 ? undefined : value.slice(colon + 1);
      let expect: ObjectId | undefined;
      if (expectText !== undefined) {
        expect = expectText === "" ? repo.algorithm.zero : context.tryRevision(expectText);
        if (expect === undefined) {
          throw new Exit(
            129,
            `error: Cannot find the object '${expectText}' of --force-with-lease\n`,
          );
        }
      }
      leases.push({ name: colon < 0 ? value : value.slice(0, colon), expect });
    }
  }
  const ifIncludes = options.forceIfIncludes ??
    context.config.bool("push.useforceifincludes", false) ?? false;
  let code = 0;
  for (const url of remote.pushUrls) {
    const one = await pushTo(context, {
      options,
      remote,
      url,
      refspecs,
      local,
      mirror,
      follow,
      leases,
      everywhere,
      ifIncludes,
      setUpstream,
    });
    code ||= one;
  }
  return code;
}

interface PushRun {
  options: PushRequest;
  remote: Remote;
  url: ByteString;
  refspecs: Refspec[];
  local: LocalRef[];
  mirror: boolean;
  follow: boolean;
  leases: Lease[];
  everywhere: boolean;
  ifIncludes: boolean;
  setUpstream: boolean;
}

async function pushTo(context: Context, push: PushRun): Promise<number> {
  const { options, remote, url, refspecs, local } = push;
  const { repo } = context;
  const zero = repo.algorithm.zero;
  const shownUrl = anonymousUrl(url);
  const quiet = options.quiet === true;
  const porcelain = options.porcelain === true;
  if (options.verbose) context.err(`Pushing to ${shownUrl}\n`);
  const failed = (): number => {
    if (options.plumbing) return 255;
    context.err(`error: failed to push some refs to '${shownUrl}'\n`);
    return 1;
  };
  const transport = connect(context, url, {
    command: "push",
    program: options.receivePack ?? remote.receivePack,
    open: options.open,
  });
  const messages = remoteMessages(context);
  try {
    const session = await PushSession.open(transport);
    const matcher = new Matcher(context, local, session.refs);
    const explicit = refspecs.filter((one) => !one.pattern && !one.matching && !one.negative);
    for (const refspec of explicit) {
      matcher.explicit(refspec.source === "HEAD" ? headSource(context, refspec) : refspec);
    }
    if (matcher.errors.length > 0) {
      for (const text of matcher.errors) context.err(`error: ${text}\n`);
      await session.close();
      return failed();
    }
    matcher.patterns(refspecs, false);
    if (push.follow) missingTags(context, matcher, local);
    if (options.prune) pruneRemote(context, matcher, refspecs, local);
    const refs = [...matcher.refs.values()];
    if (push.mirror) {
      for (const ref of refs) {
        if (!ref.matched) {
          ref.matched = true;
          ref.newId = zero;
        }
      }
    }
    let chosen = refs.filter((ref) => ref.matched);
    applyLeases(context, remote, chosen, push.leases, push.everywhere, push.ifIncludes);
    judge(context, chosen, options.force || (push.mirror && !options.plumbing));
    if (!session.capabilities.has("delete-refs")) {
      for (const ref of chosen) if (ref.newId === zero) ref.status = "no-delete";
    }
    options.onPlan?.(chosen);
    if (!options.noVerify) {
      const lines = chosen.filter((ref) =>
        !["non-fast-forward", "stale", "remote-updated", "uptodate"].includes(ref.status)
      ).map((ref) =>
        `${ref.newId === zero ? "(delete)" : ref.source} ${ref.newId} ${ref.name} ${ref.oldId}\n`
      );
      if (context.runHook("pre-push", [remote.name, url], { input: lines.join("") }) !== 0) {
        await session.close();
        return failed();
      }
    }
    if (session.refs.length === 0 && chosen.length === 0) {
      context.err(
        "Nothing was pushed, because no branch exists on both sides; name one.\n",
      );
      await session.close();
      return failed();
    }
    if (options.atomic && chosen.some(isRejected)) {
      for (const ref of chosen) if (ref.status === "ok") ref.status = "atomic";
    }
    let sending = chosen.filter((ref) => ref.status === "ok");
    const pushOptions = options.pushOption?.length
      ? options.pushOption
      : context.config.all("push.pushoption");
    const tips = sending.map((ref) => ref.newId).filter((id) => id !== zero);
    const known = refs.map((ref) => ref.oldId).filter((id) => repo.objects.hasLocally(id));
    const recurses = !options.plumbing || options.recurseSubmodules !== undefined;
    if (recurses && await pushSubmodules(context, options, tips, known) === "only") {
      chosen = chosen.filter((ref) => ref.status !== "ok");
      sending = [];
    }
    if (sending.length > 0 && !options.dryRun) {
      if (options.lfs !== false && usesOwnLfs(context.config)) {
        await pushLfs(context, remote.name, url, tips, known);
      }
      const report = await session.push(repo, sending, {
        atomic: options.atomic === true,
        thin: options.thin !== false,
        ...(context.config.bool("push.negotiate", false)
          ? { common: await negotiated(context, push, sending) }
          : {}),
        pushOptions,
        ...options.transfer,
        quiet,
        remoteMessage: messages.write,
      });
      messages.end();
      options.onReport?.(report);
      if (report.reported) {
        if (report.unpack !== "ok") {
          context.err(`error: The remote could not store the objects: ${report.unpack}\n`);
        }
        for (const ref of sending) {
          if (!report.refs.has(ref.name)) ref.status = "no-report";
          else if (report.refs.get(ref.name) !== undefined) {
            ref.status = "remote-rejected";
            ref.message = report.refs.get(ref.name);
          }
        }
      }
    }
    await session.close();
    reportRefs(context, options, chosen, shownUrl);
    if (push.setUpstream) recordUpstreams(context, push, chosen);
    const bad = chosen.some(isRejected);
    if (!options.dryRun) updateTracking(context, remote, chosen);
    if (porcelain) context.out("Done\n");
    else if (!quiet && !bad && sending.length === 0) context.err("Everything up-to-date\n");
    if (bad) {
      context.failureReason = "push_rejected";
      const code = failed();
      if (!options.plumbing) advise(context, chosen);
      return code;
    }
    return 0;
  } catch (error) {
    messages.end();
    await transport.close();
    throw error;
  }
}

/** Prints a line for each ref, with the failures last, where they are seen. */
function reportRefs(
  context: Context,
  { porcelain = false, quiet, verbose }: PushRequest,
  refs: readonly PushRef[],
  url: ByteString,
): void {
  const shown = [
    ...porcelain || (verbose && !quiet) ? refs.filter(({ status }) => status === "uptodate") : [],
    ...porcelain || !quiet ? refs.filter(({ status }) => status === "ok") : [],
    ...refs.filter(isRejected),
  ];
  if (shown.length === 0) return;

  const text = `To ${url}\n${shown.map((ref) => statusLine(context, ref, porcelain)).join("")}`;
  if (porcelain) context.out(text);
  else context.err(text);
}

function isRejected({ status }: PushRef): boolean {
  return status !== "ok" && status !== "uptodate";
}

/** Makes each local branch track the remote's branch that now has its commit. */
function recordUpstreams(
  context: Context,
  { remote, options: { dryRun, quiet = false } }: PushRun,
  refs: readonly PushRef[],
): void {
  const isBranch = (name: ByteString) => name.startsWith("refs/heads/");
  const links = refs
    .filter((ref) => !isRejected(ref))
    .map(({ source = "", name }) => [sourceRefName(context, source) ?? "", name] as const)
    .filter((ends) => ends.every(isBranch));

  for (const [local, upstream] of links) {
    const branch = prettyRef(local);
    if (!dryRun) recordUpstream(context, branch, remote.name, [upstream], quiet);
    else if (!quiet) {
      context.out(
        `The branch '${branch}' would track '${prettyRef(upstream)}' of '${remote.name}'\n`,
      );
    }
  }
}

function updateTracking(context: Context, remote: Remote, refs: readonly PushRef[]): void {
  const { repo } = context;
  const zero = repo.algorithm.zero;
  for (const ref of refs) {
    if (ref.status !== "ok" && ref.status !== "uptodate") continue;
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
