/**
 * Git: objects, packs, refs, index, diff, merge and a host, in Git's formats and protocols.
 *
 * Begin with these:
 *
 * - {@linkcode Git} has the everyday commands as methods, with text for names and paths.
 * - {@linkcode GitStatusEntry} describes a changed file.
 * - {@linkcode GitError} is what its methods reject with.
 * - {@linkcode Repository} is a repository on disk, for the functions below `Git`.
 * - {@linkcode MemoryRepository} is one without files.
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
export { GitError, type GitErrorCode, type GitErrorReason } from "./errors.ts";
export {
  type HashAlgorithm,
  hashAlgorithm,
  type Hasher,
  hashObject,
  isObjectId,
  type ObjectId,
  type ObjectType,
  SHA1,
  SHA256,
} from "./objects/hash_algorithm.ts";
export {
  type Commit,
  formatCommit,
  formatSignature,
  formatTag,
  formatTree,
  type GitObject,
  isFileMode,
  isGitlinkMode,
  isLinkMode,
  isTreeMode,
  MODE_EXECUTABLE,
  MODE_FILE,
  MODE_GITLINK,
  MODE_SYMLINK,
  MODE_TREE,
  parseCommit,
  parseSignature,
  parseTag,
  parseTree,
  type Signature,
  type Tag,
  type TreeEntry,
} from "./objects/objects.ts";
export {
  flattenTree,
  MAX_TREE_DEPTH,
  MAX_TREE_FILES,
  MemoryObjectStore,
  type ObjectStore,
  peelTo,
  readBlob,
  readCommit,
  readTag,
  readTree,
} from "./objects/object_store.ts";
export { FileObjectStore, type FileObjectStoreOptions, Pack } from "./objects/file_object_store.ts";
export { applyDelta, DeltaIndex } from "./objects/delta.ts";
export type { FsckSeverity, ObjectCheckerOptions } from "./objects/fsck.ts";
export {
  type AppendedObject,
  type IndexedPack,
  indexPack,
  type IndexPackOptions,
  indexPackSteps,
} from "./objects/index_pack.ts";
export {
  type BaseResolver,
  type ByteSource,
  MemorySource,
  PackFile,
  WindowedFile,
} from "./objects/pack_file.ts";
export type { PackEntryHeader } from "./objects/pack_file.ts";
export { formatPackIndex, PackIndex, type PackIndexEntry } from "./objects/pack_index.ts";
export {
  type PackCandidate,
  packChunks,
  packStream,
  type PackSummary,
  type PackWriterOptions,
  writePack,
} from "./objects/pack_writer.ts";
export { isRefName, type RefNameOptions } from "./refs/ref_name.ts";
export {
  FileRefStore,
  type RefEntry,
  type RefLock,
  type RefStoreOptions,
  type RefUpdate,
  type RefValue,
  type ResolvedRef,
} from "./refs/ref_store.ts";
export type { ReflogEntry } from "./refs/reflog.ts";
export { LockFile } from "./lock_file.ts";
export {
  type CacheTree,
  formatIndex,
  GitIndex,
  type IndexEntry,
  parseIndex,
  type ResolveUndo,
  type StatData,
} from "./index_file.ts";
export { Config, type ConfigEntry, type ConfigScope } from "./config.ts";
export type { Environment } from "./ident.ts";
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
export { type BigObject, type ObjectStream, openObjectStream } from "./objects/object_stream.ts";
export { type CommitLinks, isAncestor, mergeBases } from "./merge_base.ts";
export {
  type ObjectFilter,
  type ObjectWalkOptions,
  type RevListOptions,
  walkCommits,
  type WalkedCommit,
  type WalkedObject,
  walkObjects,
} from "./rev_list.ts";
export type { HunkOptions } from "./diff/hunks.ts";
export { diffLines, type LineChange, type LineDiffOptions } from "./diff/line_diff.ts";
export { Lines } from "./diff/lines.ts";
export { parseWhitespaceRule, type WhitespaceRule } from "./diff/whitespace.ts";
export { mergeFile, type MergeFileOptions, type MergeFileResult } from "./diff/merge_file.ts";
export {
  mergeCommits,
  type MergeConflict,
  type MergeMessage,
  type MergeSide,
  type MergeSubmodule,
  mergeTrees,
  type MergeTreesOptions,
  type MergeTreesResult,
  type SubmoduleRepository,
} from "./diff/merge_trees.ts";
export {
  type MergeAttributes,
  type MergeDriver,
  type MergeDriverInput,
} from "./diff/merge_content.ts";
export { type DiffFile, type DiffPair, diffTrees, type TreeDiffOptions } from "./diff/tree_diff.ts";
export { detectRenames, type RenameOptions } from "./diff/rename.ts";
export { Pathspec, type PathspecSettings } from "./pathspec.ts";
export { blame, type BlameEntry, type BlameOptions, type BlameResult } from "./blame.ts";
export { type GraphCommit, HistoryGraph } from "./graph.ts";
export { colorSequence } from "./color.ts";
export {
  type DiffDriver,
  type DiffFormatOptions,
  diffStats,
  type FileStat,
  formatPatch,
} from "./diff/diff_format.ts";
export type { DiffColors, WhitespaceHighlight, WordDiffStyle } from "./diff/patch_painter.ts";
export type { MovedOptions } from "./diff/moved_lines.ts";
export { findNote, listNotes, writeNotes } from "./notes.ts";
export {
  CommitGraph,
  formatCommitGraph,
  type GraphEntry,
  parseCommitGraph,
} from "./objects/commit_graph.ts";
export {
  formatMultiPackIndex,
  type MultiPackEntry,
  MultiPackIndex,
} from "./objects/multi_pack_index.ts";
export { openTransport, type TransportOptions } from "./transport/open_transport.ts";
export {
  type FetchRequest,
  type FetchResult,
  FetchSession,
  type RemoteRef,
  type SessionOptions,
} from "./transport/fetch_pack.ts";
export {
  type PushOptions,
  type PushReport,
  PushSession,
  type PushUpdate,
} from "./transport/send_pack.ts";
export type { NegotiationAlgorithm } from "./transport/negotiator.ts";
export type { PacketStream } from "./transport/packet_stream.ts";
export type { Packet } from "./transport/pkt_line.ts";
export type { ReceivedPack } from "./transport/pack_receiver.ts";
export type { GitService, RequestBody, Transport } from "./transport/transport.ts";
export {
  type Credential,
  type CredentialSource,
  HttpTransport,
  type HttpTransportOptions,
} from "./transport/http_transport.ts";
export { PosixRegex, type PosixRegexOptions, type RegexMatch } from "./posix_regex.ts";
export { applyHunks, type ApplyOptions, PatchConflict } from "./diff/apply_hunks.ts";
export {
  type BinaryHunk,
  type FilePatch,
  type ParseOptions,
  parsePatches,
  type PatchHunk,
} from "./diff/apply_patch.ts";
export { type ArchiveEntry, type ArchiveOptions, writeTar, writeZip } from "./archive.ts";
export { Mailmap } from "./mailmap.ts";
export { log, type LogEntry, revList } from "./log.ts";
export { type MemoryCommitOptions, MemoryRefStore, MemoryRepository } from "./memory_repository.ts";
export {
  type CloneOptions,
  cloneRepository,
  type ExchangeOptions,
  fetchRemote,
  pushBranches,
} from "./exchange.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../_internal/coded_error.ts";
