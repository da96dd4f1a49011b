/**
 * The `files` of `Git.commitFiles()` and `Git.commitEdit()`, as edits of a tree.
 *
 * @module
 */
import { type ByteString, encodeText } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import {
  isGitlinkMode,
  isTreeMode,
  MODE_EXECUTABLE,
  MODE_FILE,
  MODE_SYMLINK,
} from "../objects/objects.ts";
import { findInTree } from "../revision.ts";
import { type Context, refuse } from "../verbs/context.ts";
import { ensureSafePath } from "../worktree/safe_path.ts";
import { editTree, type FileEdit } from "./_edit_tree.ts";
import type { FileUpdate } from "./commit_files.ts";

/** A change of one path, which the caller can no longer alter. */
export interface CopiedChange {
  readonly path: ByteString;
  /** `null` deletes the file, and `undefined` keeps its content. */
  readonly data: Uint8Array | null | undefined;
  readonly mode: number | undefined;
  readonly source: ByteString | undefined;
}

const MODES = { executable: MODE_EXECUTABLE, file: MODE_FILE, symlink: MODE_SYMLINK } as const;

function bytesOf(content: FileUpdate["content"]): Uint8Array | undefined {
  if (typeof content === "string") return new TextEncoder().encode(content);
  return content == null ? undefined : new Uint8Array(content);
}

/** Copies the files of a call. */
export function copyChanges(
  files: Readonly<Record<string, string | Uint8Array | FileUpdate | null>>,
): CopiedChange[] {
  return Object.entries(files).map(([name, value]) => {
    const isContent = typeof value === "string" || value instanceof Uint8Array;
    const { content, type, renamedFrom }: FileUpdate = isContent ? { content: value } : value ?? {};
    return {
      path: encodeText(name),
      data: value === null ? null : bytesOf(content),
      mode: type == null ? undefined : MODES[type],
      source: renamedFrom == null ? undefined : encodeText(renamedFrom),
    };
  });
}

/** Every path that some changes write or delete. Throws `GitError` ("unsafe") for one such as `../a`. */
export function touchedPaths(changes: readonly CopiedChange[]): ByteString[] {
  const paths = changes.flatMap(({ path, source }) => source === undefined ? path : [path, source]);
  for (const path of paths) ensureSafePath(path);
  return paths;
}

/** Stores the tree that some changes make of a commit's, or of the empty one. */
export function applyChanges(
  context: Context,
  commit: ObjectId | undefined,
  changes: readonly CopiedChange[],
): ObjectId {
  const { repo } = context;
  const tree = context.treeOf(commit);
  const sources = new Set(changes.flatMap(({ source }) => source ?? []));

  function fileAt(path: ByteString): { id: ObjectId; mode: number } | undefined {
    const entry = findInTree(repo, tree, path);
    return entry && !isTreeMode(entry.mode) && !isGitlinkMode(entry.mode) ? entry : undefined;
  }

  const edits = changes.map(({ path, data, mode, source }): FileEdit => {
    if (data === null) return { path, blob: undefined };
    const written = data && repo.objects.write("blob", data);
    if (written !== undefined && source === undefined) return { path, blob: written, mode };

    const origin = source ?? path;
    const old = fileAt(origin) ?? refuse("not_found", `Cannot change '${origin}': no such file`);
    if (source !== undefined && !sources.has(path) && fileAt(path) !== undefined) {
      refuse("exists", `Cannot rename '${source}': '${path}' exists`);
    }
    return { path, blob: written ?? old.id, mode: mode ?? old.mode };
  });

  for (const { path } of changes) sources.delete(path);
  const vacated = Array.from(sources, (path) => ({ path, blob: undefined }));
  return editTree(repo.objects, commit && tree, [...edits, ...vacated]);
}
