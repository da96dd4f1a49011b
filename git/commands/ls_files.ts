/**
 * `ls-files`: what the index and the worktree hold.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { lstat, readFileIfAny, readTextIfAny } from "../_files.ts";
import { IgnoreRules } from "../ignore.ts";
import { type GitIndex, type IndexEntry, makeEntry, readIndex } from "../index_file.ts";
import { readBlob } from "../objects/object_store.ts";
import { isFileMode, isGitlinkMode } from "../objects/objects.ts";
import { quotePath, relativeToPrefix } from "../quote.ts";
import type { Repository } from "../repository.ts";
import { flattenTree, ignoreRulesOf, listUntracked, WorktreeComparer } from "../status.ts";
import { openSubmodule } from "../submodules.ts";
import { treeArgument } from "../verbs/head_tree.ts";
import { makePathspec, refuseUnmatched } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import { attributesOf, lineEndings } from "../worktree_content.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions, usageError } from "./_options.ts";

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
  { names: ["z"] },
  { names: ["t"] },
  { names: ["v"] },
  { names: ["f"] },
  { names: ["deduplicate"] },
  { names: ["c", "cached"] },
  { names: ["d", "deleted"] },
  { names: ["m", "modified"] },
  { names: ["o", "others"] },
  { names: ["i", "ignored"] },
  { names: ["s", "stage"] },
  { names: ["k", "killed"] },
  { names: ["directory"] },
  { names: ["eol"] },
  { names: ["empty-directory"] },
  { names: ["u", "unmerged"] },
  { names: ["resolve-undo"] },
  { names: ["x", "exclude"], kind: "list" },
  { names: ["X", "exclude-from"], kind: "list" },
  { names: ["exclude-per-directory"], kind: "value" },
  { names: ["exclude-standard"] },
  { names: ["full-name"] },
  { names: ["recurse-submodules"] },
  { names: ["error-unmatch"] },
  { names: ["with-tree"], kind: "value" },
  { names: ["abbrev"], kind: "optional" },
  { names: ["debug"] },
  { names: ["sparse"] },
  { names: ["format"], kind: "value" },
];

/** `git ls-files` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git ls-files [options] [PATH...]",
  );
  const fixesFormat = ["stage", "others", "killed", "t", "resolve-undo", "deduplicate", "eol"];
  if (o.given("format") && fixesFormat.some((name) => o.flag(name))) {
    throw usageError(
      "fatal: Cannot combine --format with another layout: -s, -t, -o, -k, --eol, " +
        "--deduplicate or --resolve-undo",
      "git ls-files [options] [PATH...]",
    );
  }
  const { repo } = cli;
  const index = o.flag("sparse") ? readIndex(repo.indexPath, repo.algorithm) : repo.readIndex();
  const pathspec = makePathspec(cli, o.rest.length === 0 && cli.prefix !== "" ? ["."] : o.rest, {
    attributes: (path) => attributesOf(repo).get(path),
  });
  const rules = excludeRules(cli, o, index);
  const print = printer(cli, o);
  if (o.flag("ignored") && !o.lastOf("others", "cached")) {
    die("-i needs -c for tracked files or -o for untracked ones");
  }
  if (o.lastOf("others", "killed")) {
    const collapse = o.flag("directory"), ignored = o.flag("ignored");
    const found = listUntracked(repo, index, {
      collapse,
      ignored,
      pathspec,
      rules,
      allIgnored: "both",
      emptyDirectories: collapse && !o.negated("empty-directory"),
    });
    for (const path of ignored ? found.ignored : found.untracked) {
      if (o.flag("others")) print("?", makeEntry(path, 0, ""));
      if (o.flag("killed") && index.directoryConflict(path)) print("K", makeEntry(path, 0, ""));
    }
  }
  const withTree = o.text("with-tree");
  for (const [path, { mode, id }] of flattenTree(repo, withTree && treeArgument(cli, withTree))) {
    if (!index.hasPath(path)) index.add(makeEntry(path, mode, id, 1));
  }
  const cached = o.lastOf("cached", "stage", "unmerged") ||
    !o.lastOf("deleted", "modified", "others", "killed", "resolve-undo");
  const comparer = o.lastOf("deleted", "modified") && new WorktreeComparer(repo, index);
  for (
    const entry of o.flag("recurse-submodules")
      ? entriesWithSubmodules(repo)
      : cached || comparer
      ? index.entries
      : []
  ) {
    if (
      !pathspec.matches(entry.path, isGitlinkMode(entry.mode)) ||
      (o.flag("ignored") && !rules.isIgnored(entry.path, false))
    ) continue;
    if (cached && (entry.stage > 0 || !o.flag("unmerged"))) {
      print(entry.stage > 0 ? "M" : entry.skipWorktree ? "S" : "H", entry);
    }
    if (o.flag("deleted") && !entry.skipWorktree && comparer!.info(entry.path) === undefined) {
      print("R", entry);
    }
    if (o.flag("modified") && comparer!.state(entry) !== "clean") print("C", entry);
  }
  for (const [path, { modes, ids }] of o.flag("resolve-undo") ? index.resolveUndo : []) {
    modes.forEach((mode, i) =>
      mode !== 0 && pathspec.matches(path) && print("U", makeEntry(path, mode, ids[i]!, i + 1))
    );
  }
  if (o.flag("error-unmatch")) {
    refuseUnmatched(pathspec, "Only tracked files count here; 'git add' starts tracking a file.\n");
  }
  return 0;
}
