/**
 * `git diff`: differences between commits, the index and the worktree.
 *
 * @module
 */
import { type ByteString, encodeText, fromByteString } from "../_bytes.ts";
import { isDirectory, listDirectory, lstat, nativePath, readFileIfAny } from "../_files.ts";
import {
  type DiffFile,
  type DiffPair,
  diffTrees,
  fileContent,
  makePair,
} from "../diff/tree_diff.ts";
import { unlessFailing } from "../errors.ts";
import { commitLinks, mergeBases } from "../merge_base.ts";
import { type ObjectId, SHA1 } from "../objects/hash_algorithm.ts";
import { MemoryObjectStore, peelTo } from "../objects/object_store.ts";
import { MODE_FILE } from "../objects/objects.ts";
import { findInTree } from "../revision.ts";
import { diffIndexWorktree, diffTreeIndex, readWorktreeFile, worktreeMode } from "../status.ts";
import { makePathspec, parseRevs } from "../verbs/revisions.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { diffResult, showUnmerged, unmergedPairs } from "./_diff_result.ts";
import { combinedDiff } from "./_combined_output.ts";
import { usageError } from "./_options.ts";
import { VALUE_OPTIONS } from "./_revision_arguments.ts";

const USAGE = "git diff [options] [COMMIT [COMMIT]] [-- PATH...]";

/** The options that compare the worktree with one stage of a conflict. */
const STAGES = new Map([["--base", 1], ["--ours", 2], ["--theirs", 3]]);

/** `git diff` */
export function run(cli: Cli, args: ByteString[]): number {
  const noIndex = args.includes("--no-index");
  if (noIndex || cli.findRepository() === undefined) {
    return diffNoIndex(
      cli,
      args.filter((one) => one !== "--no-index"),
    );
  }
  const revs = parseRevs(cli, args, { takesValue: VALUE_OPTIONS });
  const { diff: d, rest } = parseDiffOptions(cli, revs.rest);
  d.runsPrograms = d.convertsText = true;
  d.applyConfig(cli);
  let mergeBase = false;
  let base = 0;
  let showsIntended = false;
  for (const option of rest) {
    if (option === "--merge-base") mergeBase = true;
    else if (option === "--ita-visible-in-index") showsIntended = true;
    else if (STAGES.has(option)) base = STAGES.get(option)!;
    else if (option !== "-q" && option !== "-0") {
      throw usageError(`error: Unknown option ${option}`, USAGE);
    }
  }
  if (revs.symmetric !== undefined && revs.include.length > 2) throw usageError("", USAGE);
  if (!d.given) d.patch = true;
  const { repo } = cli;
  const store = repo.objects;
  const pathspec = revs.paths.length > 0 ? makePathspec(cli, revs.paths) : undefined;
  const trees: ObjectId[] = [];
  const blobs: { id: ObjectId; name: ByteString }[] = [];
  const take = (id: ObjectId, name: ByteString): void => {
    const type = store.describe(peelTo(store, id, "any") ?? id)?.type;
    if (type === "blob") blobs.push({ id, name });
    else trees.push(peelTo(store, id, "tree") ?? die(`Cannot read the tree ${id}`));
  };
  if (revs.symmetric !== undefined) {
    const bases = mergeBases(store, revs.symmetric[0], [revs.symmetric[1]]);
    if (bases.length === 0) {
      die(`The two sides of ${revs.symmetric.join("...")} have no common ancestor`);
    }
    take(bases[0]!, "");
    take(revs.symmetric[1], "");
  } else {
    for (const { id, name } of revs.names) take(id, name);
  }
  if (mergeBase && revs.names.length > 0) {
    const a = peelTo(store, revs.names[0]!.id, "commit")!;
    const b = revs.names[1] === undefined
      ? cli.revision("HEAD")
      : peelTo(store, revs.names[1].id, "commit")!;
    trees[0] =
      commitLinks(store, mergeBases(store, a, [b])[0] ?? die("The commits have no common ancestor"))
        .tree;
  }
  const comparesBlobs = blobs.length + revs.paths.length === 2 && trees.length === 0;
  if (blobs.length > 2) die(`Only two blobs can be compared, and '${blobs[2]!.name}' is a third`);
  if (blobs.length > 0 && !comparesBlobs) throw usageError("", USAGE);

  let pairs: DiffPair[];
  const unchanged: DiffPair[] = [];
  if (blobs.length === 2) {
    const file = (blob: { id: ObjectId; name: ByteString }): DiffFile => {
      const path = blob.name.includes(":") ? blob.name.slice(blob.name.indexOf(":") + 1) : blob.id;
      return { path, mode: blobMode(cli, blob.name), id: blob.id, idKnown: true };
    };
    const [old, next] = [file(blobs[0]!), file(blobs[1]!)];
    pairs = old.id === next.id && old.mode === next.mode ? [] : [makePair(old, next)];
  } else if (blobs.length === 1 && revs.paths.length === 1) {
    const path = cli.pathArgument(revs.paths[0]!);
    const info = lstat(repo.worktreePath(path));
    const oldMode = blobMode(cli, blobs[0]!.name);
    const trustsMode = cli.config.bool("core.filemode", true);
    const mode = info === undefined ? oldMode : worktreeMode(info, oldMode, trustsMode);
    pairs = [{
      old: {
        path,
        mode: blobs[0]!.name.includes(":") ? oldMode : mode,
        id: blobs[0]!.id,
        idKnown: true,
      },
      new: {
        path,
        mode,
        id: repo.algorithm.zero,
        idKnown: false,
        load: () =>
          info?.isFile || info?.isSymlink
            ? readWorktreeFile(repo, path, mode)
            : die(`Cannot pack ${path}: the object is missing or damaged`),
      },
      status: "M",
      score: 0,
    }];
  } else if (trees.length >= 2) {
    const [a, b] =
      trees.length === 2 && revs.names[0]?.negative !== true && revs.names[1]?.negative === true
        ? [trees[1]!, trees[0]!]
        : [trees[0]!, trees[1]!];
    if (trees.length > 2) {
      if (d.combined === "") d.setMerges("cc", "merges");
      // `<merge>^!` lists the parents first.
      const merge = Math.max(0, revs.names.findIndex(({ negative }) => !negative));
      const parents = trees.filter((_, at) => at !== merge);
      cli.out(combinedDiff(cli, parents, trees[merge]!, d, pathspec, { rawFull: false }));
      return 0;
    }
    pairs = diffTrees(store, a, b, { pathspec });
    if (d.copies === "harder") {
      unchanged.push(
        ...diffTrees(store, a, b, { unchanged: true }).filter((pair) => pair.status === ""),
      );
    }
  } else {
    const index = repo.readIndex();
    // The index is not written back, so this only shows such entries as the empty files that they name.
    for (const entry of showsIntended ? index.entries : []) entry.intentToAdd = false;
    if (trees.length === 1 || d.cached) {
      const head = trees[0] ??
        (repo.head() === undefined ? undefined : commitLinks(store, repo.head()!).tree);
      if (!d.cached) cli.needWorkTree();
      d.mnemonicPrefixes(cli, "c/", d.cached ? "i/" : "w/");
      pairs = diffTreeIndex(repo, head, index, { cached: d.cached, pathspec });
    } else {
      cli.needWorkTree();
      d.mnemonicPrefixes(cli, "i/", "w/");
      pairs = diffIndexWorktree(repo, index, pathspec);
      pairs = unmergedPairs(cli, index, pairs, base, d);
    }
  }
  if (
    pairs.some((pair) => pair.status === "U") && d.patch && trees.length === 0 && !d.cached &&
    base === 0 && !rest.includes("-0")
  ) {
    return showUnmerged(cli, d, pairs);
  }
  return diffResult(cli, d, d.process(cli, pairs, unchanged), false);
}

/** The mode of a blob that is named as `<tree>:<path>` or `:[<stage>:]<path>`; else that of a file. */
function blobMode(cli: Cli, name: ByteString): number {
  const parts = /^(?::(?<stage>[0-3])|(?<revision>[^:]*)):(?<path>.*)$/s.exec(name)?.groups;
  if (parts === undefined) return MODE_FILE;
  const { repo } = cli;
  const path = /^\.\.?\//.test(parts.path!) ? cli.pathArgument(parts.path!) : parts.path!;
  if (!parts.revision) {
    return repo.readIndex().get(path, Number(parts.stage ?? 0))?.mode ?? MODE_FILE;
  }
  const id = unlessFailing(() => cli.tryRevision(parts.revision!));
  const tree = id && peelTo(repo.objects, id, "tree");
  return (tree ? findInTree(repo, tree, path)?.mode : undefined) ?? MODE_FILE;
}

/** Paths of the files below a directory, sorted; "" alone for a file. */
function filesBelow(path: ByteString): ByteString[] {
  const out: ByteString[] = [];
  const stack: ByteString[] = [""];
  while (stack.length > 0) {
    const at = stack.pop()!;
    for (const { name, isDirectory } of listDirectory(`${path}/${at}`)) {
      if (isDirectory) stack.push(`${at}${name}/`);
      else out.push(at + name);
    }
  }
  return out.sort();
}

function diffNoIndex(cli: Cli, args: ByteString[]): number {
  const { diff: d, rest } = parseDiffOptions(cli, args);
  const paths = rest.filter((one) => one !== "--" && (!one.startsWith("-") || one === "-"));
  if (paths.length !== 2) {
    throw new Exit(129, "usage: git diff --no-index [options] OLD NEW\n");
  }
  const repository = cli.findRepository();
  const store = repository?.objects ?? new MemoryObjectStore(SHA1);
  d.runsPrograms = d.convertsText = true;
  d.applyConfig(cli);
  if (!d.given) d.patch = d.given = true;
  const full = (path: ByteString): ByteString => cli.fileArgument(path);
  let [a, b] = paths as [ByteString, ByteString];
  const directory = (path: ByteString): boolean => path !== "-" && isDirectory(full(path));
  const file = (path: ByteString, shown: ByteString): DiffFile => {
    if (path === "/dev/null") {
      return { path: shown, mode: 0, id: store.algorithm.zero, idKnown: false };
    }
    if (path === "-") {
      const data = cli.readStdin();
      return {
        path: shown,
        mode: 0o100644,
        id: store.algorithm.zero,
        idKnown: false,
        load: () => data,
      };
    }
    const info = lstat(full(path));
    if (info === undefined) throw new Exit(1, `error: Cannot read '${path}'\n`);
    const link = info.isSymlink;
    return {
      path: shown,
      mode: link ? 0o120000 : ((info.mode ?? 0) & 0o100) !== 0 ? 0o100755 : 0o100644,
      id: store.algorithm.zero,
      idKnown: false,
      load: () =>
        link
          ? fromByteString(encodeText(Deno.readLinkSync(nativePath(full(path)))))
          : readFileIfAny(full(path)) ?? new Uint8Array(0),
    };
  };
  const strip = (path: ByteString): ByteString => path.replace(/^\/+/, "");
  const pair = (from: ByteString, to: ByteString): DiffPair | undefined => {
    const old = file(from, strip(from === "/dev/null" ? to : from));
    const next = file(to, strip(to === "/dev/null" ? from : to));
    if (old.mode === next.mode && old.mode !== 0) {
      const x = fileContent(store, old), y = fileContent(store, next);
      if (x.length === y.length && x.every((byte, i) => byte === y[i])) return undefined;
    }
    return makePair(old, next);
  };
  let pairs: DiffPair[] = [];
  if (directory(a) && directory(b)) {
    const left = filesBelow(full(a)), right = filesBelow(full(b));
    [a, b] = [a.replace(/\/+$/, ""), b.replace(/\/+$/, "")];
    for (const path of [...new Set([...left, ...right])].sort()) {
      const one = pair(
        left.includes(path) ? `${a}/${path}` : "/dev/null",
        right.includes(path) ? `${b}/${path}` : "/dev/null",
      );
      if (one !== undefined) pairs.push(one);
    }
  } else {
    // A file beside a directory is compared with the file of its name in there.
    if (directory(a) && b !== "/dev/null") a = `${a.replace(/\/+$/, "")}/${b.split("/").at(-1)}`;
    else if (directory(b) && a !== "/dev/null") {
      b = `${b.replace(/\/+$/, "")}/${a.split("/").at(-1)}`;
    }
    const one = pair(a, b);
    if (one !== undefined) pairs.push(one);
  }
  if (repository !== undefined) pairs = d.process(cli, pairs);
  const text = d.show(cli, pairs, false);
  if (!d.quiet) cli.out(text);
  return (d.differs(cli, pairs) ? 1 : 0) | (d.check && d.problems ? 2 : 0);
}
