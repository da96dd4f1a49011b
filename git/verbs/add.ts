/**
 * Staging files.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { directoriesAbove, lstat } from "../_files.ts";
import { intendedEntry, refuseIndirectPath } from "./add_path.ts";
import { type Context, die, refuse } from "./context.ts";
import { findUnstaged, reportOutsideSparse, sparseLimit, stageFiles } from "./stage.ts";
import { GitError } from "../errors.ts";
import type { GitIndex, IndexEntry } from "../index_file.ts";
import { isFileMode, MODE_EXECUTABLE, MODE_FILE, MODE_GITLINK } from "../objects/objects.ts";
import type { Pathspec } from "../pathspec.ts";
import { ignoreRulesOf, renewStatData, worktreeMode } from "../worktree/status.ts";
import { makePathspec } from "./revisions.ts";
import { sparseFilterOf } from "../worktree/sparse_checkout.ts";

/** The options of git-add, by their long names. One that is left out follows the settings. */
export interface AddOptions {
  all?: boolean | undefined;
  chmod?: ByteString | undefined;
  dryRun?: boolean | undefined;
  force?: boolean | undefined;
  ignoreErrors?: boolean | undefined;
  ignoreMissing?: boolean | undefined;
  ignoreRemoval?: boolean | undefined;
  intentToAdd?: boolean | undefined;
  refresh?: boolean | undefined;
  renormalize?: boolean | undefined;
  sparse?: boolean | undefined;
  update?: boolean | undefined;
  verbose?: boolean | undefined;
  warnEmbeddedRepo?: boolean | undefined;
}

function hint(context: Context, key: string, text: string): void {
  context.advise(
    key,
    `${text}\nSet advice.${key} to false to hide this hint.`,
  );
}

/** The paths that the user asks for by name, each with what is on disk there. */
function namedPaths(
  { repo }: Context,
  spec: Pathspec,
): { typed: ByteString; path: ByteString; info: Deno.FileInfo | undefined }[] {
  return spec.selectors.map(({ typed, rooted }) => ({ typed, path: rooted.replace(/\/$/, "") }))
    .filter(({ typed, path }) => path !== "" && !/^:([!^]|\(.*exclude)/.test(typed))
    .map((named) => ({ ...named, info: lstat(repo.worktreePath(named.path)) }));
}

/** Fails for paths that match nothing; names those that are ignored, and returns the exit code. */
function checkNamedPaths(
  context: Context,
  options: AddOptions,
  index: GitIndex,
  spec: Pathspec,
): number {
  const named = namedPaths(context, spec);
  for (const { path, typed } of named) refuseIndirectPath(context, index, path, typed);

  const { present = [], absent = [] } = Object.groupBy(
    named,
    ({ info }) => info || options.ignoreMissing ? "present" : "absent",
  );
  const unmatched = new Set(spec.unmatched());
  const unknown = absent.map(({ typed }) => typed).filter((typed) => unmatched.has(typed));
  if (unknown.length > 0) refuse("not_found", `'${unknown.join("', '")}' did not match any file`);
  if (options.force || options.update) return 0;

  const rules = ignoreRulesOf(context.repo, index);
  const ignored = present.filter(({ path, info }) =>
    !index.hasPath(path) && rules.isIgnored(path, info?.isDirectory ?? false)
  )
    .map(({ path }) =>
      directoriesAbove(path).find((above) => rules.isIgnored(above, true)) ?? path
    );
  if (ignored.length === 0) return 0;

  context.err(
    `Leaving out these paths, which an ignore rule matches:\n${
      joinLines([...new Set(ignored)].sort())
    }`,
  );
  hint(context, "addIgnoredFile", "Pass -f to track them all the same.");
  return 1;
}

/** Stages all that can be staged, and returns what is wrong with the rest. */
function stagePossible(
  { repo }: Context,
  index: GitIndex,
  paths: ByteString[],
  renormalize = false,
): string[] {
  const failures: string[] = [];
  stageFiles(repo, index, paths, {
    renormalize,
    onError(path, error) {
      if (error instanceof GitError && error.code === "invalid") failures.push(error.message);
      else if (error instanceof Deno.errors.PermissionDenied) {
        failures.push(`Cannot stage '${path}': you may not read it`);
      } else throw error;
    },
  });
  return failures;
}

/** Tries every path, and then judges the outcome as a whole. */
function addFiles(
  context: Context,
  options: AddOptions,
  index: GitIndex,
  paths: ByteString[],
): number {
  const { repo, config } = context;
  const fresh = paths.filter((path) => !index.hasPath(path));
  if (options.intentToAdd) {
    const modeOf = (path: ByteString) =>
      worktreeMode(lstat(repo.worktreePath(path))!, undefined, true);
    for (const path of fresh) index.add(intendedEntry(context, path, modeOf(path)));
    return 0;
  }

  const failures = stagePossible(context, index, paths, options.renormalize);
  const repositories = fresh.filter((path) =>
    options.warnEmbeddedRepo !== false && index.get(path)?.mode === MODE_GITLINK
  );
  for (const path of repositories) {
    context.warn(
      `${path} is a repository of its own, so only its commit is staged; see 'git submodule add'`,
    );
  }
  if (failures.length === 0) return 0;

  for (const failure of failures) context.error(failure);
  const keepsRest = options.ignoreErrors ?? config.bool("add.ignoreerrors") ??
    config.bool("add.ignore-errors");
  return keepsRest ? 1 : die("Nothing was staged");
}

/** The work of `add`, as far as the sparse checkout allows it. */
interface Survey {
  /** In the order in which they are reported. */
  readonly changes: { verb: "add" | "remove"; path: ByteString }[];
  /** The new files and the pathspecs that lie wholly outside the sparse checkout. */
  readonly outside: ByteString[];
  /** A named conflict that has no file, where nothing may be removed. */
  readonly unreadable: ByteString | undefined;
  /** The entries that the pathspecs select at the moment. */
  matching(): IndexEntry[];
}

function survey(context: Context, options: AddOptions, index: GitIndex, spec: Pathspec): Survey {
  const scope = options.update || options.renormalize
    ? "tracked"
    : options.force
    ? "ignored"
    : "untracked";
  const found = findUnstaged(context.repo, index, spec, scope);
  const limit = sparseLimit(context, index, options.sparse);
  // A repository that is not a submodule yet counts as a directory.
  const nested = new Set(
    (sparseFilterOf(context.repo) ? found.untracked : []).filter((path) =>
      lstat(context.repo.worktreePath(path))?.isDirectory
    ),
  );
  const inside = (path: ByteString) => limit(nested.has(path) ? `${path}/.git` : path);
  const matching = () =>
    index.entries.filter(({ stage, path }) => stage === 0 && spec.matches(path) && inside(path));
  const fresh = found.untracked.concat(options.force ? found.ignored : []).sort();
  // A pathspec that matches nothing but paths outside the sparse checkout is reported.
  const outside = index.entries.every(({ path }) => inside(path))
    ? []
    : spec.selectors.filter(({ typed }) => {
      const one = makePathspec(context, [typed]);
      const tracked = index.entries.filter(({ path }) => one.matches(path));
      return tracked.length > 0 && !tracked.some(({ path }) => inside(path)) &&
        !fresh.some((path) => one.matches(path));
    }).map(({ typed }) => typed);

  const gone = new Set(found.removed);
  const keepsRemoved = !options.update && (options.ignoreRemoval || options.all === false);
  const changed = options.renormalize
    ? matching().map(({ path }) => path)
    : found.changed.concat(keepsRemoved ? [] : found.removed).sort();
  return {
    changes: changed.concat(fresh).filter(inside).map((path) => ({
      verb: gone.has(path) ? "remove" : "add",
      path,
    })),
    matching,
    outside: outside.concat(fresh.filter((path) => !inside(path))),
    unreadable: spec.selectors.find(({ rooted }) =>
      keepsRemoved && gone.has(rooted) && !index.get(rooted)
    )
      ?.rooted,
  };
}

/** Applies `--chmod` to the regular files among some entries; returns the exit code. */
function setModes(context: Context, index: GitIndex, entries: IndexEntry[], chmod: string): number {
  const mode = chmod === "+x" ? MODE_EXECUTABLE : MODE_FILE;
  const special = entries.filter(({ mode }) => !isFileMode(mode)).map(({ path }) => `'${path}'`);
  for (const entry of entries) if (isFileMode(entry.mode)) index.add({ ...entry, mode });
  return special.length === 0
    ? 0
    : context.error(`${chmod} applies only to regular files, not to ${special.join(", ")}`, 255);
}

function addPaths(context: Context, options: AddOptions, index: GitIndex, spec: Pathspec): number {
  const { chmod, dryRun, verbose } = options;
  const { changes, matching, outside, unreadable } = survey(context, options, index, spec);
  const codes = [
    checkNamedPaths(context, options, index, spec),
    reportOutsideSparse(context, outside),
  ];
  if (unreadable !== undefined) die(`Cannot read '${unreadable}': the file is missing`);

  const pathsTo = (wanted: string) =>
    changes.flatMap(({ verb, path }) => verb === wanted ? path : []);
  if (!dryRun) {
    for (const path of pathsTo("remove")) index.remove(path);
    codes.push(addFiles(context, options, index, pathsTo("add")));
  }
  if (chmod !== undefined) codes.push(setModes(context, index, matching(), chmod));

  if (verbose || dryRun) {
    context.out(joinLines(changes.map(({ verb, path }) => `${verb} '${path}'`)));
  }
  return Math.max(...codes);
}

/** Stages what matches some pathspecs; returns the exit code. */
export function add(
  context: Context,
  paths: readonly ByteString[],
  options: AddOptions = {},
): number {
  context.demandWorkTree();
  const { repo } = context;
  if (paths.length === 0 && !options.all && !options.update && !options.renormalize) {
    context.err("Nothing was staged, because no path was given.\n");
    hint(context, "addEmptyPathspec", "To stage everything in this folder: git add .");
    return 0;
  }
  const spec = makePathspec(context, paths);
  if (options.dryRun) return addPaths(context, options, repo.readIndex(), spec);
  return repo.updateIndex((index) => {
    if (!options.refresh) return addPaths(context, options, index, spec);
    renewStatData(repo, index, spec);
    const [missing] = spec.unmatched();
    return missing === undefined ? 0 : die(`'${missing}' did not match any file`);
  });
}
