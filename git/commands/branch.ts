/**
 * `git branch`.
 *
 * @module
 */
import { unicodeWidth } from "@std/cli/unicode-width";
import { type ByteString, decodeText, joinLines } from "../_bytes.ts";
import { readTextIfAny, writeFile } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { colorSequence } from "../color.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { subjectOf } from "../history/message_parts.ts";
import { shortenRef } from "../refs/ref_filter.ts";
import { currentBranch, spellOutBranch, trackingRef } from "../revision.ts";
import { columnLayout } from "../verbs/column_layout.ts";
import {
  acceptOffer,
  branchStart,
  configuredTrack,
  createBranch,
  rebaseSetting,
  TRACKING,
} from "../verbs/create_branch.ts";
import { cleanupMessage, commentCharacter } from "../verbs/message.ts";
import { aheadBehind } from "../verbs/status_text.ts";
import { deleteBranches, detachedName, renameBranch } from "../verbs/branch.ts";
import { die, Exit } from "../verbs/context.ts";
import { matchesGlob } from "../text/glob.ts";
import { listWorktrees } from "../worktree/worktree_list.ts";
import type { Cli } from "./cli.ts";
import { printColumns } from "./_columns.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";
import {
  expandRefFormat,
  FILTER_OPTIONS,
  filterRows,
  FILTERS,
  type RefRow,
  sortRows,
} from "./_ref_format.ts";
import { trackOption } from "./_switch_options.ts";

const USAGE = "git branch [options] [--list PATTERN...]\n" +
  "       git branch [options] NAME [START]\n" +
  "       git branch (-m | -M | -c | -C) [OLD] NEW\n" +
  "       git branch (-d | -D) [-r] NAME...\n" +
  "       git branch (-u UPSTREAM | --unset-upstream | --edit-description) [NAME]";

const OPTIONS: OptionSpecs = [
  { names: ["abbrev"], kind: "optional" },
  { names: ["a", "all"] },
  { names: ["C"] },
  { names: ["column"], kind: "optional" },
  { names: ["c", "copy"] },
  { names: ["create-reflog"] },
  { names: ["D"] },
  { names: ["d", "delete"] },
  { names: ["edit-description"] },
  { names: ["f", "force"] },
  { names: ["l", "list"] },
  { names: ["M"] },
  { names: ["m", "move"] },
  { names: ["q", "quiet"] },
  { names: ["recurse-submodules"], unread: "refused" },
  { names: ["r", "remotes"] },
  { names: ["u", "set-upstream-to"], kind: "value" },
  { names: ["show-current"] },
  { names: ["t", "track"], kind: "optional" },
  { names: ["unset-upstream"] },
  { names: ["v", "verbose"], kind: "count" },
  ...FILTER_OPTIONS,
];

function hasFilter(o: Options): boolean {
  return o.order.some(([key]) => FILTERS.includes(key));
}

/**
 * Lets the user revise a text in a file of the Git directory, above a comment with instructions.
 */
function revised(cli: Cli, file: string, text: ByteString, instructions: ByteString): ByteString {
  const path = cli.gitPath(file);
  const comment = commentCharacter(cli);
  const notes = [instructions, "Comments like this one are left out."].map((note) =>
    `${comment} ${note}`
  );

  writeFile(path, joinLines([text.replace(/\n$/, ""), ...notes]));
  cli.edit(path);
  return cleanupMessage(readTextIfAny(path) ?? "", "strip", comment);
}

function listBranches(cli: Cli, o: Options): void {
  const { repo } = cli;
  const remote = o.flag("remotes");
  const head = repo.headBranch();
  const headId = repo.refs.id("HEAD");
  const columns = columnLayout(cli, "branch", o.every("column"));
  const verbose = o.count("verbose");
  if (verbose > 0) {
    if (columns.asked) die("Cannot combine --column with --verbose");
    columns.active = false;
  }
  let rows: RefRow[] = repo.refs.list().filter((ref) =>
    !ref.broken &&
    ((ref.name.startsWith("refs/heads/") && !remote) ||
      (ref.name.startsWith("refs/remotes/") && (remote || o.flag("all"))))
  )
    .map((ref) => ({ name: ref.name, id: ref.id, symbolic: ref.symbolic }));
  const short = (name: ByteString): ByteString =>
    name.startsWith("refs/heads/")
      ? name.slice(11)
      : o.flag("all")
      ? name.slice(5)
      : name.slice(13);
  if (o.rest.length > 0) {
    rows = rows.filter((row) =>
      o.rest.some((pattern) =>
        matchesGlob(pattern, row.name.replace(/^refs\/(heads|remotes)\//, ""), {
          fold: o.flag("ignore-case"),
        })
      )
    );
  }
  rows = filterRows(cli, rows, o);
  const keys = o.list("sort").length > 0 ? o.list("sort") : repo.config.all("branch.sort");
  sortRows(cli, rows, keys.length > 0 ? [...keys].reverse() : ["refname"], o.flag("ignore-case"));
  if (keys.length === 0) {
    rows.sort((a, b) =>
      Number(b.name.startsWith("refs/heads/")) - Number(a.name.startsWith("refs/heads/"))
    );
  }
  const detached = head === undefined && headId !== undefined && !remote;
  const label = detached ? detachedName(cli) : "";
  const showDetached = detached &&
    (o.rest.length === 0 || o.rest.some((pattern) => matchesGlob(pattern, label))) &&
    (!hasFilter(o) || filterRows(cli, [{ name: "HEAD", id: headId }], o).length > 0);
  const format = o.text("format");
  if (format !== undefined) {
    const all = showDetached ? [{ name: label, id: headId }, ...rows] : rows;
    printColumns(
      cli,
      all.map((row) => expandRefFormat(cli, format, row, (text) => text)),
      columns,
    );
    return;
  }
  const colored = o.order.findLast(([key]) => key === "color")?.[1];
  const on = colored === undefined
    ? cli.useColor(cli.config.has("color.branch") ? "color.branch" : "color.ui")
    : colored === true || colored === "always"
    ? true
    : colored === "auto" && currentProcess().isTerminal("stdout");
  const color = (slot: string, fallback: string): string => {
    const text = cli.config.get(`color.branch.${slot}`);
    return !on ? "" : text === undefined ? fallback : colorSequence(text);
  };
  const reset = color("reset", "\x1b[m");
  const trees = listWorktrees(repo).filter((tree) =>
    !tree.bare && tree.gitDir !== repo.paths.gitDir
  );
  const abbrevText = o.negated("abbrev") ? "0" : o.text("abbrev");
  const abbrev = (id: ObjectId): string =>
    abbrevText === undefined
      ? cli.abbrev(id)
      : Number(abbrevText) === 0
      ? id
      : cli.abbrev(id, Number(abbrevText));
  const lines: ByteString[] = [];
  const names = [...(showDetached ? [label] : []), ...rows.map((row) => short(row.name))];
  const widthOf = (text: ByteString): number => unicodeWidth(decodeText(text));
  const width = Math.max(0, ...names.map(widthOf));
  const add = (row: RefRow | undefined, name: ByteString): void => {
    const here = row === undefined || row.name === head;
    const tree = row === undefined ? undefined : trees.find((one) => one.branch === row.name);
    const isRemote = row?.name.startsWith("refs/remotes/") ?? false;
    const mark = here ? "*" : tree !== undefined ? "+" : " ";
    const paint = here
      ? color("current", "\x1b[32m")
      : tree !== undefined
      ? color("worktree", "\x1b[36m")
      : isRemote
      ? color("remote", "\x1b[31m")
      : color("local", "");
    const pointer = row?.symbolic === undefined
      ? ""
      : ` -> ${shortenRef(repo, row.symbolic, false)}`;
    if (verbose === 0) {
      lines.push(`${mark} ${paint}${name}${reset}${pointer}`);
      return;
    }
    const padded = name + " ".repeat(width - widthOf(name));
    const start = `${mark} ${paint}${padded}${reset}`;
    if (isRemote && pointer !== "") {
      lines.push(start + pointer);
      return;
    }
    const id = row?.id ?? headId!;
    let info = "";
    if (verbose > 1 && tree !== undefined && !here) {
      info += `(${color("worktree", "\x1b[36m")}${tree.path}${reset}) `;
    }
    const branch = row?.name.startsWith("refs/heads/") ? row.name.slice(11) : undefined;
    const upstream = branch === undefined ? undefined : trackingRef(repo, branch);
    if (upstream !== undefined) {
      const theirs = repo.refs.id(upstream);
      let track = "";
      if (theirs === undefined) track = "gone";
      else {
        const [a, b] = aheadBehind(cli, id, theirs);
        track = [...(a > 0 ? [`ahead ${a}`] : []), ...(b > 0 ? [`behind ${b}`] : [])].join(", ");
      }
      if (verbose > 1) {
        info += `[${color("upstream", "\x1b[34m")}${shortenRef(repo, upstream, false)}${reset}${
          track === "" ? "" : `: ${track}`
        }] `;
      } else if (track !== "") info += `[${track}] `;
    }
    lines.push(`${start} ${abbrev(id)} ${info}${subjectOf(readCommit(repo.objects, id).message)}`);
  };
  if (showDetached) add(undefined, label);
  for (const row of rows) add(row, short(row.name));
  printColumns(cli, lines, columns);
}

/** Returns the branch that was named, or else the current one. */
function namedOrCurrent(cli: Cli, typed: ByteString | undefined, purpose: string): ByteString {
  if (typed !== undefined && typed !== "HEAD") return spellOutBranch(cli.repo, typed);
  return currentBranch(cli.repo) ?? die(`HEAD is detached; name the branch ${purpose}`);
}

/** Returns why a branch cannot be configured, or `undefined` if it can. */
function absenceOf({ repo }: Cli, name: ByteString): ByteString | undefined {
  const ref = `refs/heads/${name}`;
  if (repo.refs.exists(ref)) return undefined;
  return listWorktrees(repo).some(({ branch }) => branch === ref)
    ? `The branch '${name}' needs a commit first`
    : `There is no branch '${name}'`;
}

function create(cli: Cli, o: Options): void {
  if (o.rest.length > 2) throw usageError("", USAGE);
  if (o.flag("all") || o.flag("remotes")) {
    die("-a and -r only list branches; add --list to filter them by a pattern");
  }

  const [name, start = currentBranch(cli.repo) ?? "HEAD"] = o.rest;
  createBranch(cli, spellOutBranch(cli.repo, name!), start, {
    force: o.flag("force"),
    reflog: o.flag("create-reflog"),
    quiet: o.flag("quiet"),
    track: trackOption(o, configuredTrack(cli.config)),
  });
}

function remove(cli: Cli, o: Options): number {
  if (o.flag("all")) die("Cannot combine -d with -a; use -r for remote-tracking branches");
  return deleteBranches(cli, o.rest, {
    force: o.flag("force") || o.flag("D"),
    remote: o.flag("remotes"),
    quiet: o.flag("quiet"),
  });
}

function moveOrCopy(cli: Cli, o: Options): void {
  const isCopy = o.flag("copy") || o.flag("C");
  const from = namedOrCurrent(cli, o.rest.at(-2), isCopy ? "to copy" : "to rename");
  const to = spellOutBranch(cli.repo, o.rest.at(-1)!);
  renameBranch(cli, from, to, isCopy, o.flag("force") || o.flag("M") || o.flag("C"));
}

function showCurrent(cli: Cli): void {
  const name = currentBranch(cli.repo);
  if (name !== undefined) cli.out(`${name}\n`);
}

function describe(cli: Cli, o: Options): void {
  const name = namedOrCurrent(cli, o.rest[0], "to describe");
  const absence = absenceOf(cli, name);
  if (absence !== undefined) throw new Exit(1, `error: ${absence}\n`);

  const key = `branch.${name}.description`;
  const text = revised(
    cli,
    "EDIT_DESCRIPTION",
    cli.config.get(key) ?? "",
    `Describe the branch ${name} above.`,
  );
  cli.configure({ [key]: text || undefined });
}

function setUpstream(cli: Cli, o: Options): void {
  const upstream = o.text("set-upstream-to")!;
  const name = namedOrCurrent(cli, o.rest[0], `that is to follow ${upstream}`);
  const absence = absenceOf(cli, name);
  if (absence !== undefined) die(absence);

  const { offers } = branchStart(cli, upstream, TRACKING.direct);
  acceptOffer(cli, name, offers, { track: TRACKING.direct, quiet: o.flag("quiet") });
}

function unsetUpstream(cli: Cli, o: Options): void {
  const name = namedOrCurrent(cli, o.rest[0], "whose upstream is to be removed");
  const present = ["merge", "remote"].map((variable) => `branch.${name}.${variable}`).filter((
    key,
  ) => cli.config.has(key));
  if (present.length < 2) die(`The branch '${name}' has no upstream`);
  cli.configure(Object.fromEntries(present.map((key) => [key, undefined])));
}

/** One of the things that `git branch` does. */
interface Action {
  /** Any of these options selects it. */
  readonly options: readonly string[];
  /** The least and the most arguments that it takes. Default: any number. */
  readonly names?: readonly [least: number, most: number];
  /** Returns the exit code, or nothing for success. */
  readonly perform: (cli: Cli, o: Options) => number | void;
}

const LIST: Action = { options: ["list", ...FILTERS], perform: listBranches };
const CREATE: Action = { options: [], perform: create };
const ACTIONS: readonly Action[] = [
  LIST,
  { options: ["show-current"], perform: showCurrent },
  { options: ["delete", "D"], names: [1, Infinity], perform: remove },
  { options: ["move", "M"], names: [1, 2], perform: moveOrCopy },
  { options: ["copy", "C"], names: [1, 2], perform: moveOrCopy },
  { options: ["set-upstream-to"], names: [0, 1], perform: setUpstream },
  { options: ["unset-upstream"], names: [0, 1], perform: unsetUpstream },
  { options: ["edit-description"], names: [0, 1], perform: describe },
];

/** `git branch` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  // A wrong setting must stop the command before it has changed anything.
  rebaseSetting(cli.config);

  const chosen = ACTIONS.filter(({ options }) =>
    options.some((key) => o.given(key) && !o.negated(key))
  );
  if (chosen.length > 1) throw usageError("", USAGE);
  const action = chosen[0] ?? (o.rest.length === 0 ? LIST : CREATE);

  const [least, most] = action.names ?? [0, Infinity];
  if (o.rest.length < least) die("Name a branch");
  if (o.rest.length > most) {
    die(most === 1 ? "Name one branch at most" : "Name two branches at most: the old and the new");
  }
  return action.perform(cli, o) ?? 0;
}
