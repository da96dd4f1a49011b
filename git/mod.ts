/**
 * Git without the `git` program: repositories, commits, history, merges, fetch and push.
 *
 * Begin with these:
 *
 * - {@linkcode Git} has the everyday commands as methods, with text for names and paths.
 * - {@linkcode GitStatusEntry} describes a changed file.
 * - {@linkcode GitError} is what its methods reject with.
 * - {@linkcode Repository} is a repository on disk, for the functions below `Git`.
 * - {@linkcode MemoryRepository} is one without files.
 *
 * Objects, packs, refs, the index and transports are in `git/plumbing`, and a host is in `git/host`.
 *
 * Below `Git`, names, paths and messages are bytes: a {@linkcode ByteString} has one byte in each code unit;
 * {@linkcode decodeText} and {@linkcode encodeText} turn it into text and back. Everything that can go
 * wrong throws {@linkcode GitError} with a stable `code`, hostile data included.
 *
 * Limits: an object that is read whole 2 GiB; a tree 1024 directories deep and 5,000,000 entries in
 * all; chains of tags 1000; symbolic refs 5; includes of settings 10; packet lines 65,520 bytes;
 * patterns 1024 runs of stars; `.git` files 1 MiB; headers of bundles 64 MiB. Chains of deltas have no
 * limit.
 *
 * Left out: the dumb HTTP protocol, bitmaps, signed pushes, and bridges to other version control systems.
 *
 * @example
 * ```ts
 * import { Git } from "@groundwork/std/git";
 * import { assertEquals } from "@std/assert";
 *
 * const git = await Git.init(await Deno.makeTempDir());
 * await Deno.writeTextFile(`${git.directory}/notes.txt`, "hello\n");
 * await git.stage(["notes.txt"]);
 * assertEquals((await git.status())[0]?.staged, "added");
 * await Deno.remove(git.directory, { recursive: true });
 * ```
 *
 * @module
 */
export { type ByteString, decodeText, encodeText, fromByteString, toByteString } from "./_bytes.ts";
export { Git, type GitOptions, type GitStatusEntry, type Integration } from "./git.ts";
export { GitError, type GitErrorCode, type GitErrorReason } from "./errors.ts";
export { type OpenOptions, Repository, type RepositoryPaths } from "./repository.ts";
export type { InitOptions } from "./repository/init.ts";
export {
  checkout,
  type CheckoutOptions,
  commit,
  type CommitOptions,
  type FileChange,
  merge,
  type MergeOptions,
  type MergeResult,
  stage,
  status,
  type StatusEntry,
  type StatusOptions,
} from "./porcelain.ts";
export { type SwitchConflicts, SwitchError } from "./worktree.ts";
export { resolveRevision, type RevisionOptions } from "./revision.ts";
export { type RevListOptions, walkCommits, type WalkedCommit } from "./rev_list.ts";
export { mergeFile, type MergeFileOptions, type MergeFileResult } from "./diff/merge_file.ts";
export { Pathspec, type PathspecSettings } from "./pathspec.ts";
export { blame, type BlameEntry, type BlameOptions, type BlameResult } from "./blame.ts";
export { log, type LogEntry, revList } from "./log.ts";
export {
  type MemoryCommitOptions,
  type MemoryRefStore,
  MemoryRepository,
} from "./memory_repository.ts";
export { CodedError, type ErrorKind } from "../_internal/coded_error.ts";

// Types that the signatures above name.
export type { CommitEditOptions, EditConflict, EditResult } from "./methods/commit_edit.ts";
export type { CommitFilesOptions, FileUpdate } from "./methods/commit_files.ts";
export type { CommitSummary, GitLogOptions, LoggedCommit } from "./methods/history.ts";
export type { BlamedLine, GitBlameOptions } from "./methods/blame_text.ts";
export type { ReadFilesOptions } from "./methods/read_files.ts";
export type { GitDiffOptions } from "./methods/patch.ts";
export type { ConfigValue } from "./methods/signatures.ts";
export type { GitTransferOptions } from "./methods/transfer.ts";
export type {
  ChangedFile,
  ChangedFilesOptions,
  ListedEntry,
  ListTreeOptions,
} from "./methods/trees.ts";
export type { HashAlgorithm, Hasher, ObjectId, ObjectType } from "./objects/hash_algorithm.ts";
export type { Commit, GitObject } from "./objects/objects.ts";
export type { MemoryObjectStore, ObjectStore } from "./objects/object_store.ts";
export type { FileObjectStore, Pack } from "./objects/file_object_store.ts";
export type { BaseResolver, ByteSource, PackEntryHeader, PackFile } from "./objects/pack_file.ts";
export type {
  FileRefStore,
  RefEntry,
  RefLock,
  RefStoreOptions,
  RefUpdate,
  RefValue,
  ResolvedRef,
} from "./refs/ref_store.ts";
export type { ReflogEntry } from "./refs/reflog.ts";
export type { CacheTree, GitIndex, IndexEntry, ResolveUndo, StatData } from "./index_file.ts";
export type { Config, ConfigEntry, ConfigScope } from "./config.ts";
export type { Environment } from "./ident.ts";
export type { BigObject, ObjectStream } from "./objects/object_stream.ts";
export type { LineDiffOptions } from "./diff/line_diff.ts";
export type { Lines } from "./diff/lines.ts";
export type { MergeConflict, MergeSide } from "./diff/merge_trees.ts";
export type { Credential } from "./transport/http_transport.ts";
