/**
 * How merges are done here: configuration, strategy options, attributes with their drivers, and
 * the submodules that are checked out.
 *
 * @module
 */
import { throwIfDenial } from "../../../_internal/permissions.ts";
import { type ByteString, shellQuote } from "../../_bytes.ts";
import { nativePath, removeFile } from "../../_files.ts";
import { runChild, shellPath } from "../../system/program.ts";
import {
  type MergeAttributes,
  mergeContents,
  type MergeDriver,
  type MergeDriverInput,
} from "../../diff/merge_content.ts";
import { DEFAULT_MARKER_SIZE } from "../../diff/merge_file.ts";
import type { MergeTreesOptions, SubmoduleRepository } from "../../diff/merge_trees.ts";
import { FULL_SCORE } from "../../diff/tree_diff.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { Repository } from "../../repository.ts";
import {
  attributesOf,
  cleanWorktreeContent,
  smudgeContent,
} from "../../worktree/worktree_content.ts";
import { type Context, die } from "../context.ts";

/** How conflicts are marked, from the configuration. */
export function conflictStyle(context: Context): "merge" | "diff3" | "zdiff3" {
  const style = context.config.get("merge.conflictstyle");
  if (style === undefined || style === "merge" || style === "diff3" || style === "zdiff3") {
    return style ?? "merge";
  }
  die(`The conflict style must be merge, diff3 or zdiff3, not '${style}'`);
}

/** A similarity as an option gives it: `50%`, `0.5`, or the digits behind the point. */
function similarity(text: ByteString): number | undefined {
  const match = /^(\d*)(?:\.(\d*))?(%?)$/.exec(text);
  if (match === null) return undefined;
  const [, whole, fraction, percent] = match;
  const value = percent === "%"
    ? Number(`${whole || "0"}.${fraction || "0"}`) / 100
    : fraction !== undefined
    ? Number(`${whole || "0"}.${fraction || "0"}`)
    : Number(`0.${whole || "0"}`);
  return value >= 1 ? FULL_SCORE : Math.floor(value * FULL_SCORE);
}

/** The options that a form of `-X` sets, given its value; `undefined` if that is malformed. */
type Meaning = (value: ByteString) => MergeTreesOptions | undefined;

/** The forms of `-X`, from git-merge(1). Lines are always compared by histogram. */
const STRATEGY_OPTIONS: readonly (readonly [RegExp, Meaning])[] = [
  [/^diff-algorithm=(?:default|histogram|minimal|myers|patience)$/, () => ({})],
  [/^(?:find-renames$|find-renames=|rename-threshold=)(.*)$/, (value) => {
    const renameScore = similarity(value);
    return renameScore === undefined ? undefined : { renames: true, renameScore };
  }],
  [/^(?:histogram|patience)$/, () => ({})],
  [/^(ignore-(?:all-space|cr-at-eol|space-at-eol|space-change))$/, (name) => ({
    whitespace: { [name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())]: true },
  })],
  [/^no-renames$/, () => ({ renames: false })],
  [/^(ours|theirs)$/, (side) => ({ favor: side as "ours" | "theirs" })],
  [/^subtree(?:=(.*))?$/s, (subtree) => ({ subtree })],
];

function meaningOf(option: ByteString): MergeTreesOptions {
  const [form, meaning] = STRATEGY_OPTIONS.find(([form]) => form.test(option)) ?? [];
  return meaning?.(form!.exec(option)![1] ?? "") ?? die(`The strategy has no option -X${option}`);
}

/** The version that each placeholder of a driver's command stands for: gitattributes(5). */
const FILE_PLACEHOLDERS = new Map<string, "base" | "ours" | "theirs">([["%A", "ours"], [
  "%B",
  "theirs",
], ["%O", "base"]]);
/** A shell reports a signal with an exit code above this. */
const MAX_DRIVER_CODE = 128;

/** Compiles the command of a merge driver. Only the versions that it mentions become files. */
function commandDriver(context: Context, name: ByteString, command: ByteString): MergeDriver {
  const cwd = context.repo.paths.workTree ?? context.repo.paths.gitDir;
  const pieces = command.split(/(%[%ABLOP])/);
  const mentioned = [...FILE_PLACEHOLDERS].filter(([placeholder]) => pieces.includes(placeholder));

  return (input) => {
    using files = new DisposableStack();
    const words = new Map([["%%", "%"], ["%L", `${input.markerSize}`], [
      "%P",
      shellQuote(input.path),
    ]]);
    for (const [placeholder, version] of mentioned) {
      const file = `.merge_file_${crypto.randomUUID().slice(0, 6)}`;
      Deno.writeFileSync(nativePath(`${cwd}/${file}`), input[version], { createNew: true });
      files.defer(() => removeFile(`${cwd}/${file}`));
      words.set(placeholder, file);
    }

    context.flush();
    const line = pieces.map((piece) => words.get(piece) ?? piece).join("");
    const code = runChild([shellPath(), "-c", line], { cwd, inherit: true });
    if (code > MAX_DRIVER_CODE) die(`The merge driver '${name}' ended with code ${code}`);

    const output = words.get("%A");
    return {
      data: output ? Deno.readFileSync(nativePath(`${cwd}/${output}`)) : input.ours,
      clean: code === 0,
    };
  };
}

/** Every driver, by the value of the attribute that selects it. Settings replace built-in names. */
function driversOf(context: Context): Map<unknown, MergeAttributes["driver"]> {
  const { config } = context;
  const drivers = new Map<unknown, MergeAttributes["driver"]>([
    ["binary", "binary"],
    [false, "binary"],
    [true, "text"],
    ["union", "union"],
  ]);
  for (const name of config.subsections("merge")) {
    if (!config.has(`merge.${name}.driver`) && !config.has(`merge.${name}.name`)) continue;
    drivers.set(name, (input) => {
      const command = config.get(`merge.${name}.driver`) ??
        die(`The merge driver '${name}' has no command; set its 'driver'`);
      return commandDriver(context, name, command)(input);
    });
  }
  return drivers;
}

/** Returns a lookup of each path's merge attributes, drivers included. */
export function mergeAttributes(
  context: Context,
): (path: ByteString, virtual: boolean) => MergeAttributes | undefined {
  const attributes = attributesOf(context.repo);
  const { config } = context;
  const drivers = driversOf(context);

  return (path, virtual) => {
    const found = attributes.get(path);
    const size = Number.parseInt(String(found.get("conflict-marker-size") ?? ""), 10);
    const value = found.get("merge") ?? config.get("merge.default") ?? "text";
    const name = typeof value === "boolean" ? drivers.get(value) : value;
    const key = virtual ? config.get(`merge.${name}.recursive`) ?? name : value;
    return { driver: drivers.get(key) ?? "text", ...size > 0 && { markerSize: size } };
  };
}

/** Merges three versions of a file, as its attributes say. A file that has no lines stays ours. */
export function mergeVersions(
  context: Context,
  versions: Pick<MergeDriverInput, "path" | "base" | "ours" | "theirs">,
  style: ReturnType<typeof conflictStyle> = conflictStyle(context),
): ReturnType<MergeDriver> {
  const { driver, markerSize = DEFAULT_MARKER_SIZE } =
    mergeAttributes(context)(versions.path, false) ?? {};
  const { data, clean, isUndecided } = mergeContents({ ...versions, markerSize }, driver, {
    lines: { style, labels: { base: "base", ours: "ours", theirs: "theirs" } },
    preferred: undefined,
  });

  if (isUndecided) context.warn(`Cannot merge binary files: ${versions.path} (ours vs. theirs)`);
  return { data, clean };
}

/** A submodule that is checked out, for merges. */
function submoduleAt(context: Context, path: ByteString): SubmoduleRepository | undefined {
  if (context.repo.paths.workTree === undefined) return undefined;
  let sub: Repository;
  try {
    sub = Repository.open(context.repo.worktreePath(path), { environment: context.env });
  } catch (error) {
    throwIfDenial(error);
    return undefined;
  }
  // An empty directory is found to be a part of this repository.
  if (sub.paths.gitDir === context.repo.paths.gitDir) {
    sub.close();
    return undefined;
  }
  context.closeLater(sub);
  return {
    objects: sub.objects,
    *tips() {
      for (const ref of sub.refs.list("refs/")) {
        const id = sub.refs.id(ref.name);
        if (id !== undefined) yield id;
      }
      const head = sub.refs.id("HEAD");
      if (head !== undefined) yield head;
    },
    abbreviate: (id: ObjectId) => {
      for (let n = 7; n < id.length; n++) {
        if (sub.objects.withPrefix(id.slice(0, n), 2).length < 2) return id.slice(0, n);
      }
      return id;
    },
  };
}

/** How merges are done here; `strategyOptions` are the values of `-X`. */
export function mergeSettings(
  context: Context,
  strategyOptions: readonly ByteString[] = [],
): MergeTreesOptions {
  const { config } = context;
  const out: MergeTreesOptions = {
    style: conflictStyle(context),
    attributes: mergeAttributes(context),
    abbreviate: (id) => context.abbrev(id),
    submodule: (path) => submoduleAt(context, path),
  };
  const limit = Number(config.get("merge.renamelimit") ?? config.get("diff.renamelimit") ?? -1);
  if (limit > 0) out.renameLimit = limit;
  const follow = config.get("merge.directoryrenames");
  if (follow?.toLowerCase() === "conflict") out.directoryRenames = "conflict";
  else if (follow !== undefined) {
    out.directoryRenames = config.bool("merge.directoryrenames", false);
  }
  const setting = config.entry("merge.renames") ?? config.entry("diff.renames");
  if (setting !== undefined && !/^cop(y|ies)$/i.test(setting.value ?? "")) {
    out.renames = config.bool(setting.key, true);
  }
  let renormalize = config.bool("merge.renormalize", false);
  for (const option of strategyOptions) {
    if (option === "renormalize") renormalize = true;
    else if (option === "no-renormalize") renormalize = false;
    else {
      const { whitespace, ...others } = meaningOf(option);
      Object.assign(
        out,
        others,
        whitespace && { whitespace: { ...out.whitespace, ...whitespace } },
      );
    }
  }
  if (renormalize) {
    out.renormalize = (path, data) =>
      cleanWorktreeContent(context.repo, path, smudgeContent(context.repo, path, data), {
        renormalize: true,
      });
  }
  return out;
}
