/**
 * `git branch`.
 *
 * @module
 */
import { type ByteString, decodeText, toByteString } from "../_bytes.ts";
import { readFileIfAny, readTextIfAny, writeFile } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { colorSequence } from "../color.ts";
import { editConfig, updateConfigFile } from "../config.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { displayWidth, subjectOf } from "../pretty.ts";
import { shortenRef } from "../ref_filter.ts";
import { interpretBranchName, trackingRef } from "../revision.ts";
import { columnLayout } from "../verbs/_column_layout.ts";
import {
  branchStart,
  configuredTrack,
  createBranch,
  rebaseSetting,
  setupBranchTracking,
} from "../verbs/_create_branch.ts";
import { cleanupMessage } from "../verbs/_message.ts";
import { aheadBehind } from "../verbs/_status_text.ts";
import { deleteBranches, renameBranch } from "../verbs/branch.ts";
import { die } from "../verbs/context.ts";
import { wildmatch } from "../wildmatch.ts";
import { listWorktrees } from "../worktree_list.ts";
import type { Cli } from "./_cli.ts";
import { printColumns } from "./_columns.ts";
import { type Options, parseOptions, usageError } from "./_options.ts";
import { expandRefFormat, FILTER_SPEC, filterRows, type RefRow, sortRows } from "./_ref_format.ts";
import { trackOption } from "./_switch_options.ts";

const USAGE = "git branch [options] [--list PATTERN...]\n" +
  "       git branch [options] NAME [START]\n" +
  "       git branch (-m | -M | -c | -C) [OLD] NEW\n" +
  "       git branch (-d | -D) [-r] NAME...\n" +
  "       git branch (-u UPSTREAM | --unset-upstream | --edit-description) [NAME]";

function editDescription(cli: Cli, name: ByteString): void {
  const { repo } = cli;
  const key = `branch.${name}.description`;
  const before = repo.config.get(key);
  const path = `${repo.paths.gitDir}/EDIT_DESCRIPTION`;
  const text = (before ?? "").replace(/\n?$/, "\n");
  writeFile(
    path,
    `${text}# Describe the branch ${name} above.\n# Comments like this one are left out.\n`,
  );
  cli.edit(path);
  const after = cleanupMessage(
    toByteString(readFileIfAny(path) ?? new Uint8Array(0)),
    "strip",
    "#",
  );
  if (after === "" && before === undefined) return;
  const file = `${repo.paths.commonDir}/config`;
  updateConfigFile(
    file,
    (config) =>
      editConfig(config, `file ${file}`, key, after === "" ? undefined : after, { all: true }).text,
  );
}

/** The name that `git branch` shows for a detached HEAD. */
function detachedName(cli: Cli, headId: ObjectId): ByteString {
  const { repo } = cli;
  const { gitDir } = repo.paths;
  for (const directory of ["rebase-merge", "rebase-apply"]) {
    const branch = readTextIfAny(`${gitDir}/${directory}/head-name`)?.trim();
    if (branch === undefined) continue;
    const onto = readTextIfAny(`${gitDir}/${directory}/onto`)?.trim();
    if (branch.startsWith("refs/heads/")) return `(no branch, rebasing ${branch.slice(11)})`;
    const place = readTextIfAny(`${gitDir}/${directory}/orig-head`)?.trim() ?? onto;
    return `(no branch, rebasing detached HEAD ${place === undefined ? "" : cli.abbrev(place)})`;
  }
  const bisect = readTextIfAny(`${gitDir}/BISECT_START`)?.trim();
  if (bisect !== undefined) return `(no branch, bisect started on ${bisect})`;
  const moved = repo.refs.readLog("HEAD")?.findLast((entry) =>
    entry.message.startsWith("checkout: moving from ")
  );
  const place = moved === undefined
    ? undefined
    : /^checkout: moving from .* to ([^ ]+)$/.exec(moved.message)?.[1];
  if (moved === undefined || place === undefined) return "(no branch)";
  const hex = new RegExp(`^[0-9a-f]{${repo.algorithm.hexSize}}$`).test(place);
  return `(HEAD detached ${moved.newId === headId ? "at" : "from"} ${
    hex ? cli.abbrev(moved.newId) : place
  })`;
}

function listBranches(cli: Cli, o: Options): void {
  const { repo } = cli;
  const remote = o.flag("remotes");
  const head = repo.headBranch();
  const headId = repo.head();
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
        wildmatch(pattern, row.name.replace(/^refs\/(heads|remotes)\//, ""), {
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
  const label = detached ? detachedName(cli, headId) : "";
  const filtering = o.order.some(([key]) =>
    ["merged", "no-merged", "contains", "no-contains", "points-at"].includes(key)
  );
  const showDetached = detached &&
    (o.rest.length === 0 || o.rest.some((pattern) => wildmatch(pattern, label))) &&
    (!filtering || filterRows(cli, [{ name: "HEAD", id: headId }], o).length > 0);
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
  const widthOf = (text: ByteString): number => displayWidth(decodeText(text));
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

/** `git branch` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    `v,verbose+ q,quiet t,track? u,set-upstream-to= unset-upstream r,remotes abbrev? a,all d,delete D m,move M c,copy C l,list show-current create-reflog edit-description f,force column? ^recurse-submodules color? ${
      FILTER_SPEC.split(/\s+/).filter((word) => !word.startsWith("color")).join(" ")
    }`,
    USAGE,
  );
  const { repo } = cli;
  rebaseSetting(repo.config);
  let track = configuredTrack(repo.config);
  track = trackOption(o, track);
  const head = repo.headBranch();
  const current = head?.startsWith("refs/heads/") ? head.slice(11) : undefined;
  const expand = (name: ByteString): ByteString => interpretBranchName(repo, name);
  const filtering = o.order.some(([key]) =>
    ["merged", "no-merged", "contains", "no-contains", "points-at"].includes(key)
  );
  const deleting = o.flag("delete") || o.flag("D");
  const moving = o.flag("move") || o.flag("M"), copying = o.flag("copy") || o.flag("C");
  const other = [
    deleting,
    moving,
    copying,
    o.given("set-upstream-to"),
    o.flag("unset-upstream"),
    o.flag("show-current"),
    o.flag("edit-description"),
  ].filter((one) => one).length;
  const list = o.flag("list") || filtering || (other === 0 && o.rest.length === 0);
  if (other + (list ? 1 : 0) > 1) throw usageError("", USAGE);
  if (deleting) {
    if (o.rest.length === 0) die("Name a branch");
    if (o.flag("all")) die("Cannot combine -d with -a; use -r for remote-tracking branches");
    return deleteBranches(cli, o.rest, {
      force: o.flag("D") || o.flag("force"),
      remote: o.flag("remotes"),
      quiet: o.flag("quiet"),
    });
  }
  if (o.flag("show-current")) {
    if (current !== undefined) cli.out(`${current}\n`);
    return 0;
  }
  if (list) {
    listBranches(cli, o);
    return 0;
  }
  if (o.flag("edit-description")) {
    if (o.rest.length > 1) die("--edit-description takes one branch at most");
    const name = o.rest[0] === undefined
      ? current ?? die("HEAD is detached; name the branch to describe")
      : expand(o.rest[0]);
    if (!repo.refs.exists(`refs/heads/${name}`)) {
      return cli.error(
        o.rest.length === 0 || name === current
          ? `The branch '${name}' needs a commit first`
          : `There is no branch '${name}'`,
      );
    }
    editDescription(cli, name);
    return 0;
  }
  if (moving || copying) {
    if (o.rest.length === 0) die("Name a branch");
    if (o.rest.length > 2) {
      die(
        copying
          ? "Copying takes two names at most: the old and the new"
          : "Renaming takes two names at most: the old and the new",
      );
    }
    const from = o.rest.length === 2 ? expand(o.rest[0]!) : current ??
      die(`HEAD is detached; name the branch to ${copying ? "copy" : "rename"}`);
    const force = o.flag("M") || o.flag("C") || o.flag("force");
    renameBranch(cli, from, expand(o.rest.at(-1)!), copying, force);
    return 0;
  }
  const named = (): ByteString => {
    if (o.rest.length > 1) die("Name one branch at most");
    return o.rest[0] === undefined || expand(o.rest[0]) === "HEAD"
      ? current ??
        die(
          o.given("set-upstream-to")
            ? `HEAD is detached; name the branch that is to follow ${o.text("set-upstream-to")}`
            : "HEAD is detached; name the branch whose upstream is to be removed",
        )
      : expand(o.rest[0]);
  };
  if (o.given("set-upstream-to")) {
    const name = named();
    if (!repo.refs.exists(`refs/heads/${name}`)) {
      die(
        o.rest.length === 0 || name === current
          ? `The branch '${name}' needs a commit first`
          : `There is no branch '${name}'`,
      );
    }
    const { ref } = branchStart(cli, o.text("set-upstream-to")!, "override");
    setupBranchTracking(cli, name, ref!, "override", o.flag("quiet"));
    return 0;
  }
  if (o.flag("unset-upstream")) {
    const name = named();
    if (!repo.config.has(`branch.${name}.merge`)) {
      die(`The branch '${name}' has no upstream`);
    }
    const file = `${repo.paths.commonDir}/config`;
    updateConfigFile(file, (text) => {
      const all = { all: true };
      text = editConfig(text, `file ${file}`, `branch.${name}.remote`, undefined, all).text;
      return editConfig(text, `file ${file}`, `branch.${name}.merge`, undefined, all).text;
    });
    return 0;
  }
  if (o.flag("all") || o.flag("remotes")) {
    die(
      "-a and -r only list branches; add --list to filter them by a pattern",
    );
  }
  if (o.rest.length > 2) throw usageError("", USAGE);
  createBranch(cli, expand(o.rest[0]!), o.rest[1] ?? current ?? "HEAD", {
    force: o.flag("force"),
    reflog: o.flag("create-reflog"),
    quiet: o.flag("quiet"),
    track,
  });
  return 0;
}
