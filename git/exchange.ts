/**
 * Cloning, fetching and pushing as functions over a {@linkcode Repository}. No hooks run.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText } from "./_bytes.ts";
import { GitError } from "./errors.ts";
import type { ObjectId } from "./objects/hash_algorithm.ts";
import { parseRefspec, prettyRef } from "./refs/refspec.ts";
import { Repository } from "./repository.ts";
import { openTransport, type TransportOptions } from "./transport/open_transport.ts";
import { readRemote, type Remote } from "./transport/remote.ts";
import type { PushReport } from "./transport/send_pack.ts";
import type { Exchange } from "./verbs/connect.ts";
import { fetchFrom } from "./verbs/fetching/fetch_from.ts";
import { isEffective } from "./verbs/fetching/ref_changes.ts";
import { rethrow, Silent } from "./verbs/silent.ts";
import { copyRepository } from "./verbs/clone.ts";
import { pushRefspecs } from "./verbs/push.ts";
import { populateWorktree } from "./worktree.ts";

/**
 * Options of {@linkcode fetchRemote} and {@linkcode pushBranches}.
 *
 * @category Remotes
 */
export interface ExchangeOptions extends TransportOptions {
  /** Called with how many objects are indexed or written. @default {none} */
  progress?: (done: number, total: number) => void;
  /** Stops the work. @default {none} */
  signal?: AbortSignal;
}

function remoteOf(repository: Repository, name: string): Remote {
  if (!repository.config.has(`remote.${encodeText(name)}.url`)) {
    throw new GitError("not_found", `no remote named '${name}'`);
  }
  return readRemote(repository, encodeText(name));
}

function exchangeOf(options: ExchangeOptions): Exchange {
  const { progress, signal } = options;
  return {
    open: (url) => openTransport(decodeText(url), options),
    transfer: { ...progress && { progress }, ...signal && { signal } },
  };
}

/**
 * Fetches a remote's configured refspecs and updates the remote-tracking refs. Returns the refs
 * that changed with their new ids.
 *
 * Throws `GitError`: "not_found" for an unknown remote, the errors of {@linkcode openTransport},
 * and "protocol", "refused" or "io" if the transfer fails; and the reason of an aborted signal.
 *
 * @see {@linkcode pushBranches} for an example.
 *
 * @category Remotes
 */
export async function fetchRemote(
  repository: Repository,
  remote = "origin",
  options: ExchangeOptions = {},
): Promise<{ name: ByteString; id: ObjectId }[]> {
  const source = remoteOf(repository, remote);
  if (source.fetch.length === 0) return [];
  const { changes } = await fetchFrom(new Silent(repository), source, [], {
    ...exchangeOf(options),
    keep: true,
    skipsAbsent: true,
    updateHeadOk: true,
    prune: false,
    quiet: true,
    tags: false,
    writeCommitGraph: false,
    writeFetchHead: false,
  }).catch(rethrow);

  const failure = changes.find(({ error }) => error !== undefined);
  if (failure !== undefined) throw failure.error;
  return changes.filter(isEffective).map(({ name, newId }) => ({ name, id: newId }));
}

/**
 * Pushes local branches (their short names) to branches of the same name. Returns the remote's
 * report. An update that is not a fast-forward is refused unless `force` is set.
 *
 * Throws as {@linkcode fetchRemote} does, and `GitError` ("not_found") for an unknown branch, ("refused")
 * for one that would lose history.
 *
 * @example
 * ```ts
 * import { cloneRepository, fetchRemote, pushBranches } from "@groundwork/std/git/plumbing";
 * import { commit, Repository, stage } from "@groundwork/std/git";
 * import { assertEquals } from "@std/assert";
 *
 * const root = await Deno.makeTempDir();
 * Repository.init(`${root}/origin`, { bare: true, initialBranch: "main" }).close();
 * using ada = await cloneRepository(`${root}/origin`, `${root}/ada`);
 * using bob = await cloneRepository(`${root}/origin`, `${root}/bob`);
 *
 * await Deno.writeTextFile(`${root}/ada/a.txt`, "hello\n");
 * stage(ada, ["a.txt"]);
 * const id = commit(ada, { message: "First", author: "Ada <ada@example.com> 0 +0000" });
 * await pushBranches(ada, ["main"]);
 * assertEquals(await fetchRemote(bob), [{ name: "refs/remotes/origin/main", id }]);
 * await Deno.remove(root, { recursive: true });
 * ```
 *
 * @category Remotes
 */
export async function pushBranches(
  repository: Repository,
  branches: readonly string[],
  remote = "origin",
  options: ExchangeOptions & {
    /** Allows updates that are not fast-forwards. @default {false} */
    force?: boolean;
  } = {},
): Promise<PushReport> {
  const target = remoteOf(repository, remote);
  const refspecs = Array.from(new Set(branches), (branch) => {
    const name = `refs/heads/${encodeText(branch)}`;
    if (repository.refs.id(name) === undefined) {
      throw new GitError("not_found", `There is no branch '${branch}'`);
    }
    return parseRefspec(`${name}:${name}`, "push");
  });
  const result = {
    unpack: "ok",
    refs: new Map<ByteString, ByteString | undefined>(),
    reported: true,
  };
  await pushRefspecs(
    new Silent(repository),
    { ...target, pushUrls: target.urls.slice(-1) },
    refspecs,
    {
      ...exchangeOf(options),
      force: options.force,
      followTags: false,
      lfs: false,
      recurseSubmodules: false,
      onPlan(refs) {
        for (const { name, source, oldId, newId, refusal } of refs) {
          if (source !== undefined && oldId === newId) result.refs.set(name, undefined);
          else if (refusal !== undefined) {
            throw new GitError(
              "refused",
              `'${decodeText(prettyRef(name))}' would lose history of the remote`,
            );
          }
        }
      },
      onReport: (report) =>
        Object.assign(result, report, { refs: new Map([...result.refs, ...report.refs]) }),
    },
  ).catch(rethrow);
  return result;
}

/**
 * Options of {@linkcode cloneRepository}.
 *
 * @category Remotes
 */
export interface CloneOptions extends TransportOptions {
  /** No worktree. Default false. */
  bare?: boolean;
  /** The branch or tag to check out. Default what the other side's `HEAD` names. */
  branch?: string;
  /**
   * The number of commits to fetch of each branch, for a shallow clone.
   *
   * @default {the whole history}
   */
  depth?: number;
  /** Partial clone filter, such as `blob:none`; such a clone is made bare. @default {none} */
  filter?: string;
  /** Write files into the worktree. Default true. */
  checkout?: boolean;
  /** Flush writes to disk. Default true. */
  fsync?: boolean;
  /** Called with how many objects are indexed. @default {none} */
  progress?: (done: number, total: number) => void;
}

/**
 * Clones a repository into a directory that does not exist or is empty. The caller closes what is
 * returned.
 *
 * Throws `GitError`: "exists" if the directory is not empty, the errors of
 * {@linkcode openTransport}, "protocol", "refused" or "io" if the transfer fails, and "not_found"
 * for an unknown branch.
 *
 * @example
 * ```ts
 * import { cloneRepository, Repository } from "@groundwork/std/git/plumbing";
 * import { assertEquals } from "@std/assert";
 *
 * const root = await Deno.makeTempDir();
 * Repository.init(`${root}/source`, { bare: true, initialBranch: "main" }).close();
 * using copy = await cloneRepository(`${root}/source`, `${root}/copy`);
 * assertEquals(copy.headBranch(), "refs/heads/main");
 * await Deno.remove(root, { recursive: true });
 * ```
 *
 * @category Remotes
 */
export async function cloneRepository(
  url: string,
  directory: string,
  options: CloneOptions = {},
): Promise<Repository> {
  const { branch, depth, filter, bare = filter !== undefined, fsync = true } = options;
  const context = new Silent();
  try {
    await copyRepository(context, encodeText(url), encodeText(directory), {
      ...exchangeOf(options),
      bare,
      branch: branch && encodeText(branch),
      depth: depth?.toString(),
      filter: filter && encodeText(filter),
      fsync,
      local: false,
      quiet: true,
      singleBranch: false,
    }).catch(rethrow);
    if (!bare && options.checkout !== false && context.repo.head() !== undefined) {
      populateWorktree(context.repo);
    }
  } finally {
    context.close();
  }
  return Repository.open(directory, { fsync });
}
