/**
 * `ls-files`: what the index and the worktree hold.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { lstat, readFileIfAny, readTextIfAny } from "../_files.ts";
import { IgnoreRules } from "../worktree/ignore.ts";
import {
  compareEntries,
  type GitIndex,
  type IndexEntry,
  makeEntry,
  readIndex,
} from "../index_file.ts";
import { readBlob } from "../objects/object_store.ts";
import { isFileMode, isGitlinkMode } from "../objects/objects.ts";
import { quotePath, relativeToPrefix } from "../text/quote.ts";
import type { Repository } from "../repository.ts";
import { flattenTree, ignoreRulesOf, listUntracked, WorktreeComparer } from "../worktree/status.ts";
import { openSubmodule } from "../worktree/submodules.ts";
import { treeArgument } from "../verbs/head_tree.ts";
import { makePathspec, refuseUnmatched } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import { attributesOf, lineEndings } from "../worktree/worktree_content.ts";
import type { Cli } from "./cli.ts";
import {
  optionName,
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";
import type { Pathspec } from "../pathspec.ts";

/** The rules that the options `--exclude*` give. */
function excludeRules(cli: Cli, o: Options, index: GitIndex): IgnoreRules {
  const { repo } = cli;
  const rules = o.flag("exclude-standard") ? ignoreRulesOf(repo, index) : new IgnoreRules(
    (path) => readTextIfAny(repo.worktreePath(path)),
    false,
    o.text("exclude-per-directory") ?? "",
  );
  for (const pattern of o.list("exclude")) rules.addPattern(pattern);
  for (const file of o.list("exclude-from")) rules.addFile(cli.fileArgument(file));
  return rules;
}

function eolAttribute(cli: Cli, path: ByteString): string {
  const attributes = attributesOf(cli.repo).get(path);
  const text = attributes.get("text") ?? attributes.get("crlf"), eol = attributes.get("eol");
  if (text === false) return "-text";
  const ending = eol === "lf" || eol === "crlf" ? ` eol=${eol}` : text === "input" ? " eol=lf" : "";
  return text === "auto"
    ? `text=auto${ending}`
    : text === true || ending !== ""
    ? `text${ending}`
    : "";
}

/** Makes the function that prints an entry, or with mode 0 a file that is not tracked. */
function printer(cli: Cli, o: Options): (tag: string, entry: IndexEntry) => void {
  const { repo } = cli;
  const quoteHigh = cli.config.bool("core.quotepath", true);
  const atoms: Record<string, (entry: IndexEntry) => ByteString> = {
    "objectmode": ({ mode }) => mode.toString(8).padStart(6, "0"),
    "objecttype": ({ mode }) => isGitlinkMode(mode) ? "commit" : "blob",
    "objectname": ({ id }) =>
      o.flag("abbrev") ? cli.abbrev(id, Number(o.text("abbrev")) || undefined) : id,
    "stage": ({ stage }) => String(stage),
    "eolinfo:index": ({ mode, id }) =>
      isFileMode(mode) ? lineEndings(readBlob(repo.objects, id)) : "",
    "eolinfo:worktree": ({ path }) =>
      lstat(repo.worktreePath(path))?.isFile
        ? lineEndings(readFileIfAny(repo.worktreePath(path))!)
        : "",
    "eolattr": ({ path }) => eolAttribute(cli, path),
    "path": ({ path }) => {
      const shown = o.flag("full-name") ? path : relativeToPrefix(path, cli.prefix);
      return o.flag("z") ? shown : quotePath(shown, quoteHigh);
    },
  };
  const tagged = o.lastOf("t", "v", "f") !== undefined,
    staged = o.lastOf("stage", "unmerged", "resolve-undo") !== undefined;
  const format = o.text("format");
  let last: ByteString | undefined;
  return (tag, entry) => {
    if (o.flag("deduplicate") && !tagged && !staged && last === entry.path) return;
    last = entry.path;
    const atom = (name: string) =>
      Object.hasOwn(atoms, name) ? atoms[name]!(entry) : die(`There is no field %(${name})`);
    if (tagged) cli.out(`${o.flag("v") && entry.assumeValid ? tag.toLowerCase() : tag} `);
    if (staged && entry.mode !== 0) {
      cli.out(`${atom("objectmode")} ${atom("objectname")} ${entry.stage}\t`);
    }
    if (o.flag("eol")) {
      cli.out(
        `i/${atom("eolinfo:index").padEnd(5)} w/${atom("eolinfo:worktree").padEnd(5)} attr/${
          atom("eolattr").padEnd(17)
        }\t`,
      );
    }
    cli.out(
      format?.replace(
        /%(?:\(([^)]*)\)|x([0-9a-fA-F]{2})|[%n])/g,
        (all, name, hex) =>
          name !== undefined
            ? atom(name)
            : hex
            ? String.fromCharCode(parseInt(hex, 16))
            : all === "%n"
            ? "\n"
            : "%",
      ) ?? atom("path"),
    );
    cli.out(o.flag("z") ? "\0" : "\n");
    if (!o.flag("debug")) return;
    const s = entry.stat;
    cli.out(
      `  ctime: ${s.ctime}:${s.ctimeNs}\n  mtime: ${s.mtime}:${s.mtimeNs}\n  dev: ${s.dev}\tino: ${s.ino}\n  uid: ${s.uid}\tgid: ${s.gid}\n  size: ${s.size}\tflags: ${
        entry.intentToAdd ? "20004000" : "0"
      }\n`,
    );
  };
}

/** The entries of an index, with those of its submodules in their place. */
function entriesWithSubmodules(repository: Repository): IndexEntry[] {
  return repository.readIndex().entries.flatMap((entry) => {
    using inner = isGitlinkMode(entry.mode) ? openSubmodule(repository, entry.path) : undefined;
    return inner === undefined
      ? entry
      : entriesWithSubmodules(inner).map((one) => ({ ...one, path: `${entry.path}/${one.path}` }));
  });
}

const OPTIONS: OptionSpecs = [
  { names: ["abbrev"], kind: "optional" },
  { names: ["c", "cached"] },
  { names: ["debug"] },
  { names: ["deduplicate"] },
  { names: ["d", "deleted"] },
  { names: ["directory"] },
  { names: ["empty-directory"] },
  { names: ["eol"] },
  { names: ["error-unmatch"] },
  { names: ["x", "exclude"], kind: "list" },
  { names: ["X", "exclude-from"], kind: "list" },
  { names: ["exclude-per-directory"], kind: "value" },
  { names: ["exclude-standard"] },
  { names: ["f"] },
  { names: ["format"], kind: "value" },
  { names: ["full-name"] },
  { names: ["i", "ignored"] },
  { names: ["k", "killed"] },
  { names: ["m", "modified"] },
  { names: ["o", "others"] },
  { names: ["recurse-submodules"] },
  { names: ["resolve-undo"] },
  { names: ["sparse"] },
  { names: ["s", "stage"] },
  { names: ["t"] },
  { names: ["u", "unmerged"] },
  { names: ["v"] },
  { names: ["with-tree"], kind: "value" },
  { names: ["z"] },
];

/** The inputs of a listing. */
interface Query {
  readonly cli: Cli;
  readonly o: Options;
  readonly index: GitIndex;
  readonly pathspec: Pathspec;
  readonly rules: IgnoreRules;
  readonly files: WorktreeComparer;
}

function untrackedEntries({ cli, o, index, pathspec, rules }: Query): IndexEntry[] {
  const found = listUntracked(cli.repo, index, {
    allIgnored: "both",
    collapse: o.flag("directory"),
    emptyDirectories: o.flag("directory") && !o.negated("empty-directory"),
    ignored: o.flag("ignored"),
    pathspec,
    rules,
  });
  return found[o.flag("ignored") ? "ignored" : "untracked"].map((path) => makeEntry(path, 0, ""));
}

function trackedEntries({ cli, o, index, pathspec, rules }: Query): IndexEntry[] {
  const tree = o.text("with-tree");
  const removed = [...flattenTree(cli.repo, tree && treeArgument(cli, tree))]
    .filter(([path]) => !index.hasPath(path))
    .map(([path, { mode, id }]) => makeEntry(path, mode, id, 1));
  const entries = o.flag("recurse-submodules")
    ? entriesWithSubmodules(cli.repo)
    : index.entries.concat(removed).sort(compareEntries);

  const meant = entries.filter(({ path, mode }) => pathspec.matches(path, isGitlinkMode(mode)));
  return o.flag("ignored") ? meant.filter(({ path }) => rules.isIgnored(path, false)) : meant;
}

function resolvedEntries({ index, pathspec }: Query): IndexEntry[] {
  return [...index.resolveUndo]
    .flatMap(([path, { modes, ids }]) =>
      modes.map((mode, i) => makeEntry(path, mode, ids[i]!, i + 1))
    )
    .filter(({ path, mode }) => mode !== 0 && pathspec.matches(path));
}

/** A kind of line: the entries that it draws on, and the tag of each that it lists. */
interface View {
  source(query: Query): IndexEntry[];
  tag(entry: IndexEntry, query: Query): string | false;
}

/** The views, by the option that turns each on. */
const VIEWS: Readonly<Record<string, View>> = {
  "cached": {
    source: trackedEntries,
    tag: ({ stage, skipWorktree }, { o }) =>
      stage > 0 ? "M" : !o.flag("unmerged") && (skipWorktree ? "S" : "H"),
  },
  "deleted": {
    source: trackedEntries,
    tag: ({ path, skipWorktree }, { files }) => !skipWorktree && !files.info(path) && "R",
  },
  "modified": {
    source: trackedEntries,
    tag: (entry, { files }) => files.state(entry) !== "clean" && "C",
  },
  "others": { source: untrackedEntries, tag: () => "?" },
  "killed": {
    source: untrackedEntries,
    tag: ({ path }, { index }) => index.directoryConflict(path) && "K",
  },
  "resolve-undo": { source: resolvedEntries, tag: () => "U" },
};

/** The views that are on, grouped by source, in the order of the output. */
function sectionsFor(o: Options): { source: View["source"]; tags: View["tag"][] }[] {
  const named = Object.keys(VIEWS).filter((name) => o.flag(name));
  const implied = named.length === 0 || o.flag("stage") || o.flag("unmerged") ? ["cached"] : [];
  const views = Array.from(new Set([...implied, ...named]), (name) => VIEWS[name]!);

  return [untrackedEntries, trackedEntries, resolvedEntries]
    .map((source) => ({
      source,
      tags: views.flatMap((view) => view.source === source ? view.tag : []),
    }))
    .filter(({ tags }) => tags.length > 0);
}

const USAGE = "git ls-files [options] [PATH...]";

/** The options that bring a layout of their own. */
const OWN_LAYOUT = ["deduplicate", "eol", "killed", "others", "resolve-undo", "stage", "t"];

function refuseMisuse(o: Options): void {
  const rival = o.given("format") && OWN_LAYOUT.find((name) => o.flag(name));
  if (rival) throw usageError(`fatal: Cannot combine --format with ${optionName(rival)}`, USAGE);
  if (o.flag("ignored") && !o.lastOf("others", "cached")) {
    die("-i needs -c for tracked files or -o for untracked ones");
  }
}

/** `git ls-files` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  refuseMisuse(o);

  const { repo } = cli;
  const index = o.flag("sparse") ? readIndex(repo.indexPath, repo.algorithm) : repo.readIndex();
  const pathspec = makePathspec(cli, o.rest.length === 0 && cli.prefix !== "" ? ["."] : o.rest, {
    attributes: (path) => attributesOf(repo).get(path),
  });
  const rules = excludeRules(cli, o, index);
  const print = printer(cli, o);

  const query = { cli, o, index, pathspec, rules, files: new WorktreeComparer(repo, index) };
  for (const { source, tags } of sectionsFor(o)) {
    for (const entry of source(query)) {
      for (const tagOf of tags) {
        const tag = tagOf(entry, query);
        if (tag) print(tag, entry);
      }
    }
  }

  if (o.flag("error-unmatch")) {
    refuseUnmatched(pathspec, "Only tracked files count here; 'git add' starts tracking a file.\n");
  }
  return 0;
}
