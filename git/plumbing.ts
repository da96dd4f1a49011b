/**
 * Git's plumbing: objects, packs, refs, the index, diffs and merges of trees, and transports.
 *
 * Use it to build what the class `Git` of the main entry has no method for. It runs no hooks,
 * ignores the user's settings, and loads none of Git's commands.
 *
 * - {@linkcode Repository} and {@linkcode MemoryRepository} each have an {@linkcode ObjectStore}.
 * - {@linkcode readCommit}, {@linkcode readTree} and {@linkcode readBlob} read objects from a store.
 *   {@linkcode formatCommit} and {@linkcode formatTree} make their bytes.
 * - {@linkcode writePack} and {@linkcode indexPack} write and read packs.
 * - {@linkcode diffTrees} and {@linkcode mergeTrees} need no working tree.
 * - {@linkcode FetchSession} and {@linkcode PushSession} speak Git's protocols.
 *
 * Names, paths and messages are bytes: a {@linkcode ByteString} has one byte in each code unit, and
 * {@linkcode decodeText} turns it into text. Failures are thrown as {@linkcode GitError}.
 *
 * @example
 * ```ts
 * import { formatTree, MemoryObjectStore, MODE_FILE, readTree } from "@groundwork/std/git/plumbing";
 * import { assertEquals } from "@std/assert";
 *
 * const store = new MemoryObjectStore();
 * const id = store.write("blob", new TextEncoder().encode("hello\n"));
 * const tree = store.write("tree", formatTree([{ mode: MODE_FILE, name: "a.txt", id }]));
 * assertEquals(readTree(store, tree).map(({ name }) => name), ["a.txt"]);
 * ```
 *
 * @module
 */
export { type ByteString, decodeText, encodeText, fromByteString, toByteString } from "./_bytes.ts";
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
export {
  type AppendedObject,
  type IndexedPack,
  indexPack,
  type IndexPackOptions,
} from "./objects/index_pack.ts";
export {
  type BaseResolver,
  type ByteSource,
  MemorySource,
  type PackEntryHeader,
  PackFile,
} from "./objects/pack_file.ts";
export { formatPackIndex, PackIndex, type PackIndexEntry } from "./objects/pack_index.ts";
export {
  type PackCandidate,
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
export { type OpenOptions, Repository, type RepositoryPaths } from "./repository.ts";
export type { InitOptions } from "./repository/init.ts";
export { resolveRevision, type RevisionOptions } from "./revision.ts";
export { type BigObject, type ObjectStream, openObjectStream } from "./objects/object_stream.ts";
export { isAncestor, mergeBases } from "./merge_base.ts";
export {
  type ObjectFilter,
  type ObjectWalkOptions,
  type RevListOptions,
  type WalkedObject,
  walkObjects,
} from "./rev_list.ts";
export { diffLines, type LineChange, type LineDiffOptions } from "./diff/line_diff.ts";
export { Lines } from "./diff/lines.ts";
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
export { type DiffFile, type DiffPair, diffTrees, type TreeDiffOptions } from "./diff/tree_diff.ts";
export { detectRenames, type RenameOptions } from "./diff/rename.ts";
export { Pathspec, type PathspecSettings } from "./pathspec.ts";
export {
  type DiffDriver,
  type DiffFormatOptions,
  diffStats,
  type FileStat,
  formatPatch,
} from "./diff/diff_format.ts";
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
export {
  type Credential,
  type CredentialSource,
  HttpTransport,
  type HttpTransportOptions,
} from "./transport/http_transport.ts";
export { applyHunks, type ApplyOptions, PatchConflict } from "./diff/apply_hunks.ts";
export {
  type BinaryHunk,
  type FilePatch,
  type ParseOptions,
  parsePatches,
  type PatchHunk,
} from "./diff/apply_patch.ts";
export { type MemoryCommitOptions, MemoryRefStore, MemoryRepository } from "./memory_repository.ts";
export {
  type CloneOptions,
  cloneRepository,
  type ExchangeOptions,
  fetchRemote,
  pushBranches,
} from "./exchange.ts";
export { CodedError, type ErrorKind } from "../_internal/coded_error.ts";

// Types that the signatures above name.
export type { FsckSeverity, ObjectCheckerOptions } from "./objects/fsck.ts";
export type { ReflogEntry } from "./refs/reflog.ts";
export type { Environment } from "./ident.ts";
export type { HunkOptions } from "./diff/hunks.ts";
export type { WhitespaceRule } from "./diff/whitespace.ts";
export type { MergeAttributes, MergeDriver, MergeDriverInput } from "./diff/merge_content.ts";
export type { DiffColors, WhitespaceHighlight, WordDiffStyle } from "./diff/patch_painter.ts";
export type { MovedOptions } from "./diff/moved_lines.ts";
export type { NegotiationAlgorithm } from "./transport/negotiator.ts";
export type { ReceivedPack } from "./transport/pack_receiver.ts";
export type { GitService, RequestBody, Transport } from "./transport/transport.ts";
export type { LogEntry } from "./log.ts";
export type { PacketStream } from "./transport/packet_stream.ts";
export type { Packet } from "./transport/pkt_line.ts";
