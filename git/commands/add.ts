/**
 * `git add`: stages the content of files.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { directoriesAbove, lstat, readTextIfAny, removeFile, writeFile } from "../_files.ts";
import { GitError } from "../errors.ts";
import type { GitIndex } from "../index_file.ts";
import { isFileMode, MODE_EXECUTABLE, MODE_FILE, MODE_GITLINK } from "../objects/objects.ts";
import type { Pathspec } from "../pathspec.ts";
import { diffIndexWorktree, ignoreRulesOf, refreshIndex, worktreeMode } from "../status.ts";
import { addInteractively } from "./_add_interactive.ts";
import { intendedEntry, refuseIndirectPath } from "./_add_path.ts";
import { type Cli, die, refuse } from "./_context.ts";
import { DiffArguments } from "./_diff_arguments.ts";
import { type Options, parseOptions } from "./_options.ts";
import { applyChosenHunks } from "./_patch_mode.ts";
import { pathArguments } from "./_pathspec_file.ts";
import { makePathspec } from "./_revision_arguments.ts";
import { findUnstaged, reportOutsideSparse, sparseLimit, stageFiles } from "./_stage.ts";
import { applyText } from "./apply.ts";

const SPEC =
  "n,dry-run v,verbose i,interactive p,patch e,edit f,force u,update renormalize N,intent-to-add A,all ignore-removal refresh ignore-errors ignore-missing sparse chmod= warn-embedded-repo pathspec-from-file= pathspec-file-nul";

function hint(cli: Cli, key: string, text: string): void {
  cli.advise(key, `${text}\nTurn this message off by running\n"git config advice.${key} false"`);
}

/** Fails for paths that match nothing; names those that are ignored, and returns the exit code. */
function checkNamedPaths(cli: Cli, o: Options, index: GitIndex, spec: Pathspec): number {
  const { repo } = cli;
  const rules = ignoreRulesOf(repo, index);
  const unmatched = new Set(spec.unmatched());
  const ignored = new Set<ByteString>();
  for (const { original, match } of spec.items) {
    const path = match.replace(/\/$/, "");
    if (path === "" || /^:([!^]|\(.*exclude)/.test(original)) continue;
    refuseIndirectPath(cli, index, path, original);
    const info = lstat(repo.worktreePath(path));
    if (info === undefined && !o.flag("ignore-missing")) {
      if (unmatched.has(original)) {
        refuse("not_found", `pathspec '${original}' did not match any files`);
      }
    } else if (
      !o.flag("force") && !o.flag("update") && !index.hasPath(path) &&
      rules.isIgnored(path, info?.isDirectory ?? false)
    ) {
      ignored.add(directoriesAbove(path).find((above) => rules.isIgnored(above, true)) ?? path);
    }
  }
  if (ignored.size === 0) return 0;
  cli.err(
    `The following paths are ignored by one of your .gitignore files:\n${
      joinLines([...ignored].sort())
    }`,
  );
  hint(cli, "addIgnoredFile", "Use -f if you really want to add them.");
  return 1;
}

function addFiles(cli: Cli, o: Options, index: GitIndex, paths: ByteString[]): number {
  const { repo } = cli;
  const fresh = paths.filter((path) => !index.hasPath(path));
  if (o.flag("intent-to-add")) {
    for (const path of fresh) {
      index.add(
        intendedEntry(cli, path, worktreeMode(lstat(repo.worktreePath(path))!, undefined, true)),
      );
    }
    return 0;
  }
  let code = 0;
  stageFiles(repo, index, paths, {
    renormalize: o.flag("renormalize"),
    onError(path, error) {
      if (error instanceof Deno.errors.PermissionDenied) {
        code = cli.error(
          `open("${path}"): Permission denied\nerror: unable to index file '${path}'`,
        );
      } else if (error instanceof GitError && error.code === "invalid") {
        code = cli.error(
          error.message,
        );
      } else throw error;
      if (
        !(o.toggle("ignore-errors") ?? cli.config.bool("add.ignoreerrors") ??
          cli.config.bool("add.ignore-errors"))
      ) die("adding files failed");
    },
  });
  for (const path of o.negated("warn-embedded-repo") ? [] : fresh) {
    if (index.get(path)?.mode === MODE_GITLINK) cli.warn(`adding embedded git repository: ${path}`);
  }
  return code;
}

function addPaths(cli: Cli, o: Options, index: GitIndex, spec: Pathspec): number {
  const scope = o.flag("update") || o.flag("renormalize")
    ? "tracked"
    : o.flag("force")
    ? "ignored"
    : "untracked";
  const found = findUnstaged(cli.repo, index, spec, scope);
  const inside = sparseLimit(cli, o, index);
  const matching = () =>
    index.entries.filter(({ stage, path }) => stage === 0 && spec.matches(path) && inside(path));
  const fresh = found.untracked.concat(o.flag("force") ? found.ignored : []).sort();
  const outside = spec.items.filter(({ match }) => index.hasPath(match) && !inside(match)).map((
    { original },
  ) => original);
  let code = checkNamedPaths(cli, o, index, spec) |
    reportOutsideSparse(cli, outside.concat(fresh.filter((path) => !inside(path))));
  const gone = new Set(found.removed);
  const keepsRemoved = !o.flag("update") && (o.flag("ignore-removal") || o.negated("all"));
  const unresolved = keepsRemoved &&
    spec.items.find(({ match }) => gone.has(match) && !index.get(match));
  if (unresolved) die(`unable to stat '${unresolved.match}': No such file or directory`);
  const changed = o.flag("renormalize")
    ? matching().map(({ path }) => path)
    : found.changed.concat(keepsRemoved ? [] : found.removed).sort();
  const paths = changed.concat(fresh).filter(inside);
  if (!o.flag("dry-run")) {
    for (const path of paths) if (gone.has(path)) index.remove(path);
    code |= addFiles(cli, o, index, paths.filter((path) => !gone.has(path)));
  }
  if (o.flag("verbose") || o.flag("dry-run")) {
    cli.out(joinLines(paths.map((path) => `${gone.has(path) ? "remove" : "add"} '${path}'`)));
  }
  const chmod = o.text("chmod");
  for (const entry of chmod === undefined ? [] : matching()) {
    if (isFileMode(entry.mode)) {
      index.add({ ...entry, mode: chmod === "+x" ? MODE_EXECUTABLE : MODE_FILE });
    } else code = cli.error(`cannot chmod ${chmod} '${entry.path}'`, 255);
  }
  return code;
}

function editPatch(cli: Cli, paths: ByteString[]): number {
  const file = cli.gitPath("ADD_EDIT.patch");
  const pairs = diffIndexWorktree(cli.repo, cli.repo.readIndex(), makePathspec(cli, paths));
  writeFile(file, DiffArguments.parse(cli, ["-U7", "--no-color"]).diff.show(cli, pairs, false));
  cli.edit(file);
  const patch = readTextIfAny(file) || die("Empty patch. Aborted.");
  if (applyText(cli, patch, ["--cached", "--recount"]) !== 0) die(`Could not apply '${file}'`);
  removeFile(file);
  return 0;
}

/** `git add` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, SPEC, "git add [<options>] [--] <pathspec>...");
  cli.needWorkTree();
  const { repo } = cli;
  if (o.flag("all") && o.flag("update")) die("options '-A' and '-u' cannot be used together");
  if (!o.flag("dry-run") && o.flag("ignore-missing")) {
    die("the option '--ignore-missing' requires '--dry-run'");
  }
  if (!/^[+-]x$/.test(o.text("chmod") ?? "+x")) {
    die(`--chmod param '${o.text("chmod")}' must be either -x or +x`);
  }
  const paths = pathArguments(cli, o);
  if (o.flag("patch") || o.flag("interactive")) {
    if (o.flag("dry-run")) {
      die("options '--dry-run' and '--interactive/--patch' cannot be used together");
    }
    return o.flag("patch")
      ? applyChosenHunks(cli, "stage", undefined, paths)
      : addInteractively(cli, paths, (chosen) => run(cli, chosen));
  }
  if (o.flag("edit")) return editPatch(cli, paths);
  if (paths.length === 0 && !o.flag("all") && !o.flag("update") && !o.flag("renormalize")) {
    cli.err("Nothing specified, nothing added.\n");
    hint(cli, "addEmptyPathspec", "Maybe you wanted to say 'git add .'?");
    return 0;
  }
  const spec = makePathspec(cli, paths);
  if (o.flag("dry-run")) return addPaths(cli, o, repo.readIndex(), spec);
  return repo.updateIndex((index) => {
    if (!o.flag("refresh")) return addPaths(cli, o, index, spec);
    refreshIndex(repo, index, spec);
    const [missing] = spec.unmatched();
    return missing === undefined ? 0 : die(`pathspec '${missing}' did not match any files`);
  });
}
