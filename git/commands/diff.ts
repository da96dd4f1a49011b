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
import { mergeBases } from "../merge_base.ts";
import { type ObjectId, SHA1 } from "../objects/hash_algorithm.ts";
import { MemoryObjectStore, mustPeel, type ObjectStore, peelTo } from "../objects/object_store.ts";
import { isGitlinkMode, MODE_FILE } from "../objects/objects.ts";
import { findInTree } from "../revision.ts";
import {
  diffIndexWorktree,
  diffTreeIndex,
  hashWorktreeFile,
  readWorktreeFile,
  worktreeMode,
} from "../worktree/status.ts";
import { makePathspec, parseRevs, type RevArguments } from "../verbs/revisions.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions, refuseLeftovers } from "./_diff_arguments.ts";
import { diffResult, showUnmerged, unmergedPairs } from "./_diff_result.ts";
import { combinedDiff } from "./_combined_output.ts";
import { usageError } from "../verbs/option_parser.ts";
import { VALUE_OPTIONS } from "./_revision_arguments.ts";
import type { DiffOutput } from "../verbs/diff_output.ts";
import type { Pathspec } from "../pathspec.ts";
import type { GitIndex } from "../index_file.ts";
import { headTree } from "../verbs/head_tree.ts";

const USAGE = "git diff [options] [COMMIT [COMMIT]] [-- PATH...]";

/** The options that compare the worktree with one stage of a conflict. */
const STAGES = new Map([["--base", 1], ["--ours", 2], ["--theirs", 3]]);

const FLAGS = [...STAGES.keys(), "--ita-visible-in-index", "--merge-base", "-0", "-q"];

type Operand = RevArguments["names"][number];

/** A command line, parsed. */
interface Request {
  readonly cli: Cli;
  readonly diff: DiffOutput;
  readonly flags: readonly ByteString[];
  /** Blobs and trees. */
  readonly operands: readonly Operand[];
  readonly paths: readonly ByteString[];
  readonly pathspec: Pathspec | undefined;
}

/** The forms of the manual's synopsis, over a letter for each blob, tree and path that is given. */
const FORMS: readonly (readonly [RegExp, (request: Request) => number])[] = [
  [/^(bb|bp)$/, compareBlob],
  [/^ttp*$/, compareTrees],
  [/^t{3,}p*$/, compareMerge],
  [/^tp*$/, compareWithTree],
  [/^p*$/, (request) => (request.diff.cached ? compareWithTree : compareWithIndex)(request)],
  [/b.*b.*b/, () => die("Only two blobs can be compared")],
];

/** `git diff` */
export function run(cli: Cli, args: ByteString[]): number {
  const words = args.filter((word) => word !== "--no-index");
  if (words.length < args.length || !cli.findRepository()) return compareOutside(cli, words);

  const request = parseRequest(cli, words);
  const kinds = request.operands.map(({ id }) =>
    cli.repo.objects.describe(id)?.type === "blob" ? "b" : "t"
  );
  const shape = kinds.join("") + "p".repeat(request.paths.length);

  const [, compare] = FORMS.find(([form]) => form.test(shape)) ?? [];
  if (compare === undefined) throw usageError("", USAGE);
  return compare(request);
}

function parseRequest(cli: Cli, args: ByteString[]): Request {
  const revs = parseRevs(cli, args, { takesValue: VALUE_OPTIONS });
  const { diff, rest: flags } = parseDiffOptions(cli, revs.rest);
  const unknown = flags.find((flag) => !FLAGS.includes(flag));
  if (unknown !== undefined) throw usageError(`error: Unknown option ${unknown}`, USAGE);

  diff.runsPrograms = diff.convertsText = true;
  diff.applyConfig(cli);
  diff.patch ||= !diff.given;

  const store = cli.repo.objects;
  const operands = operandsOf(cli, revs, flags.includes("--merge-base")).map((operand) => ({
    ...operand,
    id: peelTo(store, operand.id, "tree") ?? peelTo(store, operand.id, "blob") ??
      unreadable(store, operand.id),
  }));
  const { paths } = revs;
  return {
    cli,
    diff,
    flags,
    operands,
    paths,
    pathspec: paths.length > 0 ? makePathspec(cli, paths) : undefined,
  };
}

/** `A...B` means `--merge-base A B`, which puts a common ancestor in the place of `A`. */
function operandsOf(
  cli: Cli,
  { symmetric, include, names }: RevArguments,
  fromBase: boolean,
): Operand[] {
  if (symmetric && include.length > 2) throw usageError("", USAGE);
  const given = symmetric?.map((id) => ({ id, name: id, negative: false })) ?? names;
  if (given.length === 0 || !(symmetric || fromBase)) return given;

  const store = cli.repo.objects;
  const sides = [given[0]!, given[1] ?? { name: "HEAD", id: cli.revision("HEAD") }];
  const [left, right] = sides.map(({ id, name }) =>
    peelTo(store, id, "commit") ?? die(`'${name}' is not a commit`)
  );
  const id = mergeBases(store, left!, [right!])[0] ??
    die(`${sides.map(({ name }) => name).join(" and ")} have no common ancestor`);
  return given.with(0, { ...given[0]!, id });
}

function showPairs({ cli, diff }: Request, pairs: DiffPair[], unchanged: DiffPair[] = []): number {
  return diffResult(cli, diff, diff.process(cli, pairs, unchanged), false);
}

/** Compares a blob with another, or with a file. */
function compareBlob(request: Request): number {
  const { cli, operands, paths } = request;
  const [old, other] = operands.map(({ id, name }): DiffFile => (
    { path: /:(.*)/s.exec(name)?.[1] ?? id, mode: blobMode(cli, name), id, idKnown: true }
  )) as [DiffFile, DiffFile?];
  if (other !== undefined) {
    return showPairs(
      request,
      old.id === other.id && old.mode === other.mode ? [] : [makePair(old, other)],
    );
  }

  const file = worktreeFile(cli, cli.pathArgument(paths[0]!), old.mode);
  const hasPath = operands[0]!.name.includes(":");
  return showPairs(request, [
    makePair(hasPath ? old : { ...old, path: file.path, mode: file.mode }, file),
  ]);
}

function worktreeFile({ repo, config }: Cli, path: ByteString, knownMode: number): DiffFile {
  const info = lstat(repo.worktreePath(path));
  if (!info?.isFile && !info?.isSymlink) {
    die(`Cannot compare '${path}': it is not a file in the working tree`);
  }

  const mode = worktreeMode(info, knownMode, config.bool("core.filemode", true));
  return {
    path,
    mode,
    id: repo.algorithm.zero,
    idKnown: false,
    load: () => readWorktreeFile(repo, path, mode),
  };
}

function compareTrees(request: Request): number {
  const { cli: { repo: { objects } }, diff, operands, pathspec } = request;
  const [a, b] = operands.toSorted((x, y) => Number(y.negative) - Number(x.negative)).map((
    { id },
  ) => id);
  const all = diff.copies === "harder" ? diffTrees(objects, a, b, { unchanged: true }) : [];

  return showPairs(
    request,
    diffTrees(objects, a, b, { pathspec }),
    all.filter(({ status }) => status === ""),
  );
}

function compareMerge({ cli, diff, operands, pathspec }: Request): number {
  // `<merge>^!` lists the parents first.
  const merge = operands.find(({ negative }) => !negative) ?? operands[0]!;
  const parents = operands.filter((operand) => operand !== merge).map(({ id }) => id);

  if (diff.combined === "") diff.setMerges("cc", "merges");
  cli.out(combinedDiff(cli, parents, merge.id, diff, pathspec, { rawFull: false }));
  return 0;
}

function indexFor({ cli, diff, flags }: Request): GitIndex {
  if (!diff.cached) cli.demandWorkTree();
  const index = cli.repo.readIndex();

  // The index is not written back, so this only shows such entries as the empty files that they name.
  for (const entry of flags.includes("--ita-visible-in-index") ? index.entries : []) {
    entry.intentToAdd = false;
  }
  return index;
}

/** Compares the index or the working tree with a tree. */
function compareWithTree(request: Request): number {
  const { cli, diff, diff: { cached }, operands, pathspec } = request;
  const tree = operands[0]?.id ?? headTree(cli);

  const index = indexFor(request);
  const pairs = diffTreeIndex(cli.repo, tree, index, { cached, pathspec });

  diff.mnemonicPrefixes(cli, "c/", cached ? "i/" : "w/");
  return showPairs(request, withoutUnchanged(cli, index, pairs));
}

/** Drops the files that differ from their old version only by what the index says of them. */
function withoutUnchanged(cli: Cli, index: GitIndex, pairs: DiffPair[]): DiffPair[] {
  if (!cli.config.bool("diff.autorefreshindex", true)) return pairs;
  return pairs.filter((pair) => pair.status !== "M" || !isUnchangedOnDisk(cli, index, pair));
}

/** Whether a file with a staged change or a conflict has its old content on disk. */
function isUnchangedOnDisk({ repo }: Cli, index: GitIndex, { old, new: file }: DiffPair): boolean {
  if (file.idKnown || file.mode !== old.mode || isGitlinkMode(file.mode)) return false;

  // The file is known to differ from such an entry, so it need not be read again.
  const entry = index.get(file.path);
  if (entry?.id === old.id && entry.mode === old.mode && !entry.intentToAdd) return false;

  const info = lstat(repo.worktreePath(file.path));
  return info !== undefined && hashWorktreeFile(repo, file, info) === old.id;
}

function compareWithIndex(request: Request): number {
  const { cli, diff, flags, pathspec } = request;
  const index = indexFor(request);
  const stage = flags.flatMap((flag) => STAGES.get(flag) ?? []).at(-1) ?? 0;
  const pairs = unmergedPairs(
    cli,
    index,
    diffIndexWorktree(cli.repo, index, pathspec),
    stage,
    diff,
  );
  const combines = diff.patch && !diff.quiet && stage === 0 && !flags.includes("-0") &&
    pairs.some(({ status }) => status === "U");

  diff.mnemonicPrefixes(cli, "i/", "w/");
  return combines
    ? showUnmerged(cli, diff, pairs)
    : showPairs(request, withoutUnchanged(cli, index, pairs));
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

function compareOutside(cli: Cli, args: ByteString[]): number {
  const { diff: d, rest } = parseDiffOptions(cli, args);
  refuseLeftovers(rest, ["--no-index"]);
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

function unreadable(store: ObjectStore, id: ObjectId): never {
  mustPeel(store, id, true);
  die(`Cannot read the object ${id}`);
}
