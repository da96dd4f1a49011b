/**
 * In `git/`, only `WorktreeGate` may overwrite or delete a file of a working tree. So each other call
 * that overwrites or deletes a file is listed here, with what that file is.
 */
import { isPublished } from "../_project.ts";
import type { Finding } from "./_words.ts";

/** The first arguments of a file's calls, each with why it needs no gate. */
type Allowed = Readonly<Record<string, string>>;

const OURS = "a file of the Git directory";
const SCRATCH = "a temporary file of the command";
const OUTPUT = "an output that the user has named";
const EDITED = "a file that the user has asked to edit, and whose other lines stay";
const POINTER = "the file `.git` of a worktree";

export const ALLOWED: Readonly<Record<string, Allowed>> = {
  "repository/init.ts": {
    "source": OURS,
    "pointer": POINTER,
    "path": OURS,
    "link": SCRATCH,
    "probe": SCRATCH,
    "file": POINTER,
  },
  "system/raw_names.ts": { "file": SCRATCH, "path": "a folder that is only listed" },
  "commands/_pager.ts": { "directory": SCRATCH, "fifo": SCRATCH },
  "commands/_patch_mode.ts": { "file": OURS },
  "commands/_worktree_links.ts": { "file": POINTER },
  "commands/add.ts": { "draft": OURS },
  "commands/branch.ts": { "path": OURS },
  "commands/bundle.ts": { "cli.fileArgument(file)": OUTPUT },
  "commands/checkout_index.ts": {
    "obstacle": "a copy below the `--prefix` that the user has named, with `--force`",
    "target": "a copy below the `--prefix` that the user has named, with `--force`",
  },
  "commands/cli.ts": { "path": OUTPUT },
  "commands/credential_store.ts": { "path": "the file of credentials" },
  "commands/difftool.ts": { "copy": SCRATCH },
  "commands/fast_export.ts": { "cli.fileArgument(out)": OUTPUT },
  "commands/fast_import.ts": { "this.cli.fileArgument(this.exportMarks)": OUTPUT },
  "commands/filter_branch.ts": { "`${this.#directory}/${id}`": SCRATCH },
  "commands/format_patch.ts": { "cli.fileArgument(folder + fileName)": OUTPUT },
  "commands/fsck.ts": { "`${directory}/${id}`": OURS },
  "commands/gc.ts": { "path": OURS },
  "commands/index_pack.ts": {
    "directory": SCRATCH,
    "path": OUTPUT,
    "target": OUTPUT,
    "file": OUTPUT,
  },
  "commands/interpret_trailers.ts": { "path": EDITED },
  "commands/lfs.ts": { "file": EDITED, "path": OURS },
  "commands/mailinfo.ts": {
    "cli.fileArgument(o.rest[0]!)": OUTPUT,
    "cli.fileArgument(o.rest[1]!)": OUTPUT,
  },
  "commands/mailsplit.ts": {
    'cli.fileArgument( `${o.text("o")}/${String(++number).padStart(Number(o.text("d") ?? 4), "0")}`, )':
      OUTPUT,
  },
  "commands/merge_file.ts": { "cli.fileArgument(o.rest[0]!)": EDITED },
  "commands/multi_pack_index.ts": { "path": OURS, "file": OURS },
  "commands/notes.ts": { "path": OURS },
  "commands/patching/mail_queue.ts": { "this.path(name)": OURS, "this.#directory": OURS },
  "commands/patching/workspace.ts": {
    "`${this.#root}/${path}`": "a patched file outside any repository",
  },
  "commands/read_tree.ts": { 'o.text("index-output") ?? repo.indexPath': OUTPUT },
  "commands/remote/edits.ts": { "path": OURS },
  "commands/unpack_file.ts": { "name": SCRATCH },
  "commands/worktree.ts": {
    "path": "a whole worktree that `refuseObstacles()` has let go, or its Git directory",
    "gitDir": OURS,
    "...pointer": POINTER,
    "file": POINTER,
  },
  "config.ts": { "real": EDITED },
  "git.ts": { "draft": OURS },
  "lock_file.ts": {
    "path": "`LockFile`, whose callers are listed here",
    "`${this.path}.lock`": "`LockFile`, whose callers are listed here",
  },
  "repository.ts": { "this.indexPath": OURS },
  "history/shallow.ts": { "lock.path": OURS },
  "worktree/submodules.ts": {
    "`${workTree}/.git`": POINTER,
    "`${submoduleWorktree(outer, path)}/.git`": POINTER,
  },
  "verbs/bisecting/ledger.ts": { "path": OURS, "pathOf(field)": OURS },
  "verbs/clone.ts": { "alternates": OURS },
  "verbs/cloning/site.ts": {
    "made": "what a failed clone has put into an empty folder",
    "marker": SCRATCH,
  },
  "verbs/cloning/supply.ts": { "source": OURS, "to + file": OURS },
  "verbs/fetching/fetch_from.ts": {
    "single": OURS,
    "`${directory}/commit-graph-chain`": OURS,
    "`${directory}/${entry.name}`": OURS,
  },
  "verbs/merging/autostash.ts": { "path": OURS },
  "verbs/merging/merge_settings.ts": { "`${cwd}/${file}`": SCRATCH },
  "verbs/merging/merge_state.ts": { "path": OURS },
  "verbs/merging/rerere.ts": {
    'imagePath(context, variant, "postimage")': OURS,
    "image": OURS,
    "imagePath(context, variant, image)": OURS,
  },
  "verbs/merging/review.ts": { "path": OURS },
  "verbs/packing/forget_pruned.ts": {
    "`${objects.directory}/info/commit-graph`": OURS,
    "`${objects.directory}/info/commit-graphs`": OURS,
  },
  "verbs/packing/prune.ts": { "path": OURS },
  "verbs/packing/repack.ts": { "file": OURS },
  "verbs/packing/write_graph.ts": {
    "`${directory}/info/commit-graph`": OURS,
    "`${chain}/${name}`": OURS,
  },
  "verbs/rebasing/folder.ts": { "this.path": OURS },
  "verbs/record_commit.ts": { "path": OURS },
  "verbs/tag.ts": { "this.#path": OURS },
  "worktree.ts": { "full": "a new file, for which the gate has made room" },
};

/** The gate, the calls that it is made of, and the folders that know no working tree. */
const EXEMPT = /^git\/(?:worktree\/worktree_gate\.ts|_files\.ts|(?:lfs|objects|refs|transport)\/)/;
const HELPERS =
  "removeFile|removeTree|writeFile|writeFileAtomically|movePath|publishFile|onRawName";
const OF_DENO = "remove|rename|writeFile|writeTextFile|copyFile|truncate|create|open";
/** The start of a call, one of the helpers under another name, or a way around both. */
const OVERWRITE = new RegExp(
  `(?<!function |[#.\\w])(?:${HELPERS}|LockFile\\.take|Deno\\.(?:${OF_DENO})(?:Sync)?)\\(` +
    `|\\b(?:${HELPERS}) as \\w+|"node:fs(?:/promises)?"`,
  "g",
);
const COMMENT = /^\s*(?:\/\/|\/?\*)/;
/** A path that is visibly in the Git directory. */
const IN_GIT_DIRECTORY = /^(?:[\w.]*\bgitPath\(|`\$\{[\w.]*\b(?:gitDir|commonDir)\}\/)/;
/** Options with which a call loses no byte. */
const HARMLESS = /\b(?:createNew|append): true|\{ read: true \}/;

/** The arguments of the call whose parenthesis ends at `start`. */
function argumentsAt(source: string, start: number): string[] {
  const found = [""];
  for (let at = start, depth = 0; at < source.length; at++) {
    const character = source[at]!;
    if ("([{".includes(character)) depth++;
    if (")]}".includes(character) && depth-- === 0) break;
    if (character === "," && depth === 0) found.push("");
    else found[found.length - 1] += character;
  }
  return found.map((text) =>
    text.replace(/\s+/g, " ").trim().replace(/^nativePath\((.*)\)$/s, "$1")
  );
}

/** Returns the calls in a file that may destroy a user's file, each with its first argument. */
export function overwritesIn(source: string): (Finding & { argument: string | undefined })[] {
  return [...source.matchAll(OVERWRITE)].flatMap(({ 0: call, index }) => {
    const line = source.slice(source.lastIndexOf("\n", index) + 1, index);
    const [argument, ...others] = call.endsWith("(")
      ? argumentsAt(source, index + call.length)
      : [];
    const onlyReads = call.startsWith("Deno.open") && others.length === 0;
    const isSafe = IN_GIT_DIRECTORY.test(argument ?? "") &&
      !/rename|copy|movePath|publishFile/.test(call);
    if (COMMENT.test(line) || onlyReads || isSafe || HARMLESS.test(others.join())) return [];

    const message = `\`${call}\` may destroy uncommitted work: use \`WorktreeGate\` of ` +
      "git/worktree/worktree_gate.ts, or say in .ci/check/_overwrites.ts what the file is";
    return { range: [index, index + call.length], message, argument };
  });
}

export function findOverwrites(path: string, source: string): Finding[] {
  if (!path.startsWith("git/") || !isPublished(path) || EXEMPT.test(path)) return [];
  const allowed = ALLOWED[path.slice("git/".length)] ?? {};

  return overwritesIn(source)
    .filter(({ argument }) => argument === undefined || !Object.hasOwn(allowed, argument))
    .map(({ range, message }) => ({ range, message }));
}
