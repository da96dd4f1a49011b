/**
 * Finding the LFS server of a remote (git-lfs, docs/api/server-discovery.md), and moving objects.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText, toByteString } from "../_bytes.ts";
import {
  absolutePath,
  isDirectory,
  lstat,
  readFileIfAny,
  readPieces,
  readTextIfAny,
} from "../_files.ts";
import { commonDirectory } from "../repository/git_directory.ts";
import { runProgram } from "../system/program.ts";
import { parseBool, parseConfig } from "../config.ts";
import { type LfsAction, LfsClient, receiveLfsObject } from "../lfs/client.ts";
import {
  hasLfsObject,
  lfsObjectPath,
  MAX_POINTER_BYTES,
  parsePointer,
  pointerOfBlob,
  usesOwnLfs,
} from "../lfs/pointer.ts";
import type { LfsLock } from "../lfs/server.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readBlob } from "../objects/object_store.ts";
import { isFileMode } from "../objects/objects.ts";
import { walkObjects } from "../rev_list.ts";
import { findInTree } from "../revision.ts";
import { sparseFilterOf } from "../worktree/sparse_checkout.ts";
import { flattenTree } from "../worktree/status.ts";
import { defaultRemoteName, parseRemoteAddress, readRemote } from "../transport/remote.ts";
import { findServedRepository } from "../transport/transport.ts";
import { checkoutFile, type TreeFile } from "../worktree.ts";
import { attributesFrom, isOwnLfsPath } from "../worktree/worktree_content.ts";
import { connectHttp, sshCommand } from "./connect.ts";
import { type Context, die, refuse } from "./context.ts";
import { treeArgument } from "./head_tree.ts";
import { FORCE, WorktreeGate } from "../worktree/worktree_gate.ts";

type Operation = "download" | "upload";

function configuredEndpoint(
  context: Context,
  remote: ByteString,
  operation: Operation,
): ByteString | undefined {
  const { repo } = context;
  const committed = findInTree(repo, context.treeOf(repo.refs.id("HEAD")), ".lfsconfig");
  const tokens = parseConfig(
    readTextIfAny(repo.worktreePath(".lfsconfig")) ??
      (committed ? toByteString(readBlob(repo.objects, committed.id)) : ""),
    "file .lfsconfig",
  );
  const keys = [
    ...(operation === "upload" ? ["lfs.pushurl", `remote.${remote}.lfspushurl`] : []),
    "lfs.url",
    `remote.${remote}.lfsurl`,
  ];
  // A setting that came with the repository may not name a local path.
  return keys.map((key) =>
    repo.config.get(key) ??
      tokens.findLast((token) => token.key === key && /^https?:/.test(token.value ?? ""))?.value
  ).find(Boolean);
}

/** The LFS server of a remote, or the Git directory of a remote on this machine. */
export function lfsRemote(
  context: Context,
  remote: ByteString,
  operation: Operation,
  url = readRemote(context.repo, remote).urls[0] ?? remote,
): LfsClient | ByteString {
  const configured = configuredEndpoint(context, remote, operation);
  const address = parseRemoteAddress(configured ?? url);
  if (address.kind === "file") {
    return commonDirectory(
      findServedRepository(absolutePath(address.path)) ??
        die(`Cannot find a repository at '${url}'`),
    );
  }
  const location = address.kind === "http"
    ? address.url
    : `https://${address.host.replace(/^.*@/, "")}/${address.path.replace(/^\//, "")}`;
  let endpoint: LfsAction = {
    href: decodeText(
      configured?.replace(/\/$/, "") ?? location.replace(/(\.git)?\/*$/, ".git/info/lfs"),
    ),
  };
  if (address.kind === "ssh") {
    const command = sshCommand(
      context,
      context.config,
      address.host,
      address.port,
      "git-lfs-authenticate",
      address.path,
      0,
    );
    const { code, stdout } = runProgram([...command, operation], { stdout: "capture" });
    if (code === 0) endpoint = { ...endpoint, ...JSON.parse(new TextDecoder().decode(stdout)) };
  }
  const http = connectHttp(context, encodeText(endpoint.href));
  return new LfsClient(http, endpoint, context.config, context.http.signal);
}

/** Moves the objects of those blobs that are pointers, as far as the other side lacks them. */
export async function transferLfs(
  context: Context,
  operation: Operation,
  remote: ByteString,
  blobs: Iterable<ObjectId>,
  url?: ByteString,
): Promise<void> {
  const { objects, paths: { commonDir } } = context.repo;
  const pointers = [...new Set(blobs)].flatMap((id) => pointerOfBlob(objects, id) ?? []).filter((
    pointer,
  ) => operation === "upload" || !hasLfsObject(commonDir, pointer));
  if (pointers.length === 0) return;
  const other = lfsRemote(context, remote, operation, url);
  if (typeof other !== "string") {
    await using client = other;
    return await client.transfer(operation, commonDir, pointers);
  }
  const [from, to] = operation === "upload" ? [commonDir, other] : [other, commonDir];
  for (const pointer of pointers) {
    if (!hasLfsObject(to, pointer)) {
      await receiveLfsObject(to, pointer, readPieces(lfsObjectPath(from, pointer.oid)));
    }
  }
}

/** The files of a commit that have the attribute `filter=lfs`. */
export function lfsFiles(context: Context, commit: ObjectId | undefined): TreeFile[] {
  const { repo } = context;
  const tree = flattenTree(repo, context.treeOf(commit));
  const attributes = attributesFrom(
    repo,
    (path) => tree.has(path) ? repo.objects.read(tree.get(path)!.id)?.data : undefined,
  );
  const includes = sparseFilterOf(repo) ?? (() => true);
  return Array.from(tree, ([path, file]) => ({ path, ...file })).filter(({ path, mode }) =>
    isFileMode(mode) && includes(path) && attributes.get(path).get("filter") === "lfs"
  );
}

/** Downloads what a checkout of a commit is going to need. */
export async function prefetchLfs(
  context: Context,
  remote: ByteString,
  commit: ObjectId,
): Promise<void> {
  if (usesOwnLfs(context.config) && !skipsLfsDownloads(context)) {
    await transferLfs(
      context,
      "download",
      remote,
      lfsFiles(context, commit).map(({ id }) => id),
    );
  }
}

/** The blobs that are here and that `tips` reach but `known` do not. */
export function blobsBetween(
  { repo: { objects } }: Context,
  tips: readonly ObjectId[],
  known: readonly ObjectId[],
): Iterable<ObjectId> {
  return walkObjects(objects, { include: tips.map((id) => ({ id })), exclude: known }).filter((
    { type, id },
  ) => type === "blob" && objects.has(id)).map(({ id }) => id);
}

/** Uploads the objects of commits that are about to be pushed; with `lfs.locksVerify`, honours locks. */
export async function pushLfs(
  context: Context,
  remote: ByteString,
  url: ByteString | undefined,
  tips: readonly ObjectId[],
  known: readonly ObjectId[],
): Promise<void> {
  if (!isDirectory(`${context.repo.paths.commonDir}/lfs/objects`)) return;
  const blobs = new Set(blobsBetween(context, tips, known));
  const server = context.config.bool("lfs.locksverify", false) &&
    lfsRemote(context, remote, "upload", url);
  await using client = server instanceof LfsClient ? server : undefined;
  for (
    const { path, owner }
      of (await client?.call<{ theirs: LfsLock[] }>("locks/verify", {}))?.theirs ?? []
  ) {
    if (
      tips.some((tip) =>
        blobs.has(findInTree(context.repo, treeArgument(context, tip), encodeText(path))?.id ?? "")
      )
    ) refuse("locked", encodeText(`'${path}' is locked by ${owner.name}`));
  }
  await transferLfs(context, "upload", remote, blobs, url);
}

/** Whether a file holds an LFS pointer. */
export function isPointerFile(path: ByteString): boolean {
  const info = lstat(path);
  return info?.isFile === true && info.size < MAX_POINTER_BYTES &&
    parsePointer(readFileIfAny(path)!) !== undefined;
}

/** Replaces pointer files by the content that is here. */
export function fillIn({ repo }: Context): void {
  repo.updateIndex((index) => {
    const gate = new WorktreeGate(repo, FORCE.none, index);
    for (const entry of index.entries) {
      if (
        entry.stage === 0 && isOwnLfsPath(repo, entry.path) &&
        isPointerFile(repo.worktreePath(entry.path)) && !gate.hasEdits(entry)
      ) entry.stat = checkoutFile(gate, entry).stat;
    }
  });
}

function skipsLfsDownloads(context: Context): boolean {
  return parseBool(context.env.get("GIT_LFS_SKIP_SMUDGE") ?? "") === true;
}

/** Downloads the objects for which a command had to write pointers, and puts them in their place. */
export async function completeCheckout(context: Context): Promise<void> {
  const blobs = context.missingLfsBlobs.splice(0);
  if (blobs.length === 0 || skipsLfsDownloads(context)) return;
  try {
    await transferLfs(context, "download", defaultRemoteName(context.repo), blobs);
  } catch (error) {
    context.error("some files are still LFS pointers; 'git lfs pull' tries again");
    throw error;
  } finally {
    fillIn(context);
  }
}
