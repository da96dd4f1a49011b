/**
 * `git format-patch`: commits as mails.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { type ByteString, concatBytes } from "../_bytes.ts";
import { makeDirectories, nativePath } from "../_files.ts";
import { parseBool } from "../config.ts";
import { formatDate } from "../date.ts";
import { patchId } from "../diff/patch_id.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { unlessFailing } from "../errors.ts";
import { commitLinks, isAncestor, mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import { type Commit, parseSignature, type Signature } from "../objects/objects.ts";
import type { Pathspec } from "../pathspec.ts";
import { foldWords, subjectOf } from "../pretty.ts";
import { walkCommits, type WalkedCommit } from "../rev_list.ts";
import type { DiffOutput } from "../verbs/diff_output.ts";
import { outputOf } from "../verbs/nested.ts";
import { makePathspec, parseRevs, type RevArguments } from "../verbs/revisions.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { type LogSettings, parseLogOptions } from "./_log_options.ts";
import {
  CommitPrinter,
  type MailSettings,
  MIME_BOUNDARY_LEADER,
  threadHeaders,
} from "./_commit_printer.ts";
import { optionTable } from "./_option_table.ts";
import { namesNothing, VALUE_OPTIONS } from "./_revision_arguments.ts";

/** Columns of statistics in mails. */
const MAIL_WIDTH = 72;
/** Longest name of a patch file, with its suffix. */
const DEFAULT_NAME_LENGTH = 64;
const VERSION = "2.39.5";

interface PatchOptions {
  stdout: boolean;
  numbered: boolean | undefined;
  numberedFiles: boolean;
  startNumber: number;
  suffix: ByteString;
  prefix: ByteString;
  directory: ByteString | undefined;
  cover: boolean;
  coverAuto: boolean;
  attach: boolean | undefined;
  boundary: ByteString;
  keepSubject: boolean;
  thread: "" | "shallow" | "deep";
  inReplyTo: ByteString | undefined;
  headers: ByteString;
  to: ByteString[];
  cc: ByteString[];
  from: Signature | undefined;
  signature: ByteString;
  signoff: boolean;
  zeroCommit: boolean;
  reroll: ByteString;
  nameLength: number;
  ignoreIfInUpstream: boolean;
  binary: boolean;
  root: boolean;
  always: boolean;
  noStat: boolean;
  quiet: boolean;
  description: ByteString;
  /** The commit that the series applies to, or `auto`. */
  base: ByteString | undefined;
}

const PATCH_OPTIONS = optionTable<PatchOptions>({
  "--stdout": (o) => o.stdout = true,
  "-n --numbered": (o) => o.numbered = true,
  "-N --no-numbered": (o) => o.numbered = false,
  "--numbered-files": (o) => o.numberedFiles = true,
  "--start-number": (o, { value }) => o.startNumber = Number(value()),
  "--suffix": (o, { value }) => o.suffix = value(),
  "--subject-prefix": (o, { value }) => o.prefix = value(),
  "--rfc": (o) => o.prefix = "RFC PATCH",
  "-v --reroll-count": (o, { value }) => o.reroll = value(),
  "-o --output-directory": (o, { value }) => o.directory = value(),
  "--cover-letter": (o) => o.cover = true,
  "--no-cover-letter": (o) => o.cover = o.coverAuto = false,

  "--attach --inline": (o, { name, inline }) => {
    o.attach = name === "--attach";
    if (inline !== undefined) o.boundary = inline;
  },
  "--no-attach": (o) => o.attach = undefined,
  "-k --keep-subject": (o) => o.keepSubject = true,
  "--thread": (o, { inline }) => o.thread = inline === "deep" ? "deep" : "shallow",
  "--no-thread": (o) => o.thread = "",
  "--in-reply-to": (o, { value }) =>
    o.inReplyTo = value().replace(/^\s*<?/, "").replace(/>?\s*$/, ""),
  "--add-header": (o, { value }) => o.headers += `${value().replace(/\n$/, "")}\n`,
  "--to": (o, { value }) => o.to.push(value()),
  "--no-to": (o) => o.to = [],
  "--cc": (o, { value }) => o.cc.push(value()),
  "--no-cc": (o) => o.cc = [],
  "--no-add-header": (o) => o.headers = "",
  "--from": (o, { cli, inline }) =>
    o.from = parseSignature(inline === undefined ? cli.ident("committer") : `${inline} 0 +0000`),
  "--no-from": (o) => o.from = undefined,
  "--signature": (o, { value }) => o.signature = value(),
  "--no-signature": (o) => o.signature = "",
  "-s --signoff": (o) => o.signoff = true,
  "--no-signoff": (o) => o.signoff = false,
  "--zero-commit": (o) => o.zeroCommit = true,
  "--filename-max-length": (o, { value }) => o.nameLength = Number(value()),
  "--ignore-if-in-upstream": (o) => o.ignoreIfInUpstream = true,
  "--no-binary": (o) => o.binary = false,
  "--root": (o) => o.root = true,
  "--always": (o) => o.always = true,
  "-p --no-stat": (o) => o.noStat = true,
  "-q --quiet": (o) => o.quiet = true,
  "--progress": () => {},
  "--base": (o, { value }) => o.base = value(),
  "--no-base": (o) => o.base = undefined,
  "--cover-from-description": (_, { cli, name, value }) =>
    cli.warn(`${name}=${value()} is not supported by this Git and is ignored`),
});

function parsePatchOptions(cli: Cli, args: readonly ByteString[]): [PatchOptions, ByteString[]] {
  const { config } = cli;
  const numbered = config.entry("format.numbered");
  const attach = config.entry("format.attach");
  const o: PatchOptions = {
    stdout: false,
    numbered: numbered === undefined || numbered.value === "auto"
      ? undefined
      : config.bool("format.numbered", false),
    numberedFiles: false,
    startNumber: 1,
    suffix: config.get("format.suffix") ?? ".patch",
    prefix: config.get("format.subjectprefix") ?? "PATCH",
    directory: undefined,
    cover: false,
    coverAuto: false,
    attach: attach === undefined ? undefined : true,
    boundary: attach?.value || VERSION,
    keepSubject: false,
    thread: "",
    inReplyTo: undefined,
    headers: config.entries.filter((entry) => entry.key === "format.headers").map((entry) =>
      `${(entry.value ?? "").replace(/\n$/, "")}\n`
    ).join(""),
    to: config.entries.filter((entry) => entry.key === "format.to").map((entry) =>
      entry.value ?? ""
    ),
    cc: config.entries.filter((entry) => entry.key === "format.cc").map((entry) =>
      entry.value ?? ""
    ),
    from: undefined,
    signature: config.get("format.signature") ?? VERSION,
    signoff: config.bool("format.signoff", false),
    zeroCommit: false,
    reroll: "",
    nameLength: config.int("format.filenamemaxlength") ?? DEFAULT_NAME_LENGTH,
    ignoreIfInUpstream: false,
    binary: true,
    root: false,
    always: false,
    noStat: false,
    quiet: false,
    description: "",
    base: undefined,
  };
  const coverSetting = config.entry("format.coverletter");
  if (coverSetting?.value === "auto") o.coverAuto = true;
  else if (coverSetting !== undefined) o.cover = config.bool("format.coverletter", false);
  const threadSetting = config.get("format.thread");
  if (threadSetting === "deep" || threadSetting === "shallow") o.thread = threadSetting;
  else if (threadSetting !== undefined && config.bool("format.thread", false)) o.thread = "shallow";
  const self = (): Signature => parseSignature(cli.ident("committer"));
  const rest = PATCH_OPTIONS(cli, o, args);
  if (o.stdout && o.directory !== undefined) {
    die("Cannot combine --stdout with --output-directory");
  }
  o.directory ??= config.get("format.outputdirectory");
  o.headers = o.headers.replace(/^(to|cc): (.*)\n/gim, (_, name: string, address) => {
    o[name.toLowerCase() as "to" | "cc"].push(address);
    return "";
  });
  if (
    config.has("format.from") && o.from === undefined &&
    !args.some((one) => /^--(no-)?from/.test(one))
  ) {
    const text = config.get("format.from") ?? "true";
    if (/^(true|yes|on|1)$/i.test(text)) o.from = self();
    else if (!/^(false|no|off|0)$/i.test(text)) o.from = parseSignature(`${text} 0 +0000`);
  }
  if (o.reroll !== "") o.prefix += ` v${o.reroll}`;
  return [o, rest];
}

/** `format.notes` as options: each value is a boolean or the name of a notes ref. */
function notesOptions({ config }: Cli): ByteString[] {
  return config.entries.filter(({ key }) => key === "format.notes").map(({ value }) => {
    const isOn = parseBool(value);
    if (isOn === undefined) return `--notes=${value}`;
    return isOn ? "--notes" : "--no-notes";
  });
}

function sanitised(subject: ByteString): ByteString {
  return subject.replace(/[^A-Za-z0-9._]+/g, "-").replace(/\.+/g, ".").replace(/^-|[-.]+$/g, "");
}

function addresses(label: string, list: readonly ByteString[]): ByteString {
  return list.length === 0 ? "" : `${label}: ${list.join(`,\n${" ".repeat(label.length + 2)}`)}\n`;
}

/** `git format-patch` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const [o, rest] = parsePatchOptions(cli, args);
  const revs = parseRevs(cli, rest, { takesValue: VALUE_OPTIONS });
  const { diff, rest: logArguments } = parseDiffOptions(cli, revs.rest);
  const settings = parseLogOptions(cli, logArguments);
  if (settings.rest.length > 0) {
    throw new Exit(128, `fatal: Unknown argument ${settings.rest[0]}\n`);
  }
  if (diff.nameOnly) die("Cannot use --name-only: a mail needs the whole patch");
  if (diff.nameStatus) die("Cannot use --name-status: a mail needs the whole patch");
  if (diff.check) die("Cannot use --check: a mail needs the whole patch");
  const store = cli.repo.objects;
  const pathspec = revs.paths.length > 0 ? makePathspec(cli, revs.paths) : undefined;
  const commits = chooseCommits(cli, o, revs, settings, pathspec);

  const total = commits.length;
  if (total === 0) return 0;
  let baseInfo = o.base === undefined
    ? ""
    : await describeBase(cli, o.base, commits.map(({ id }) => id));
  if (!diff.noPatch) {
    // Statistics come by default, unless another summary was chosen.
    diff.patch = false;
    if (!o.noStat && !diff.anyOutput) diff.stat = diff.summary = true;
    diff.patch = diff.given = true;
  }
  diff.output.binary = o.binary;
  diff.output.statWidth ??= MAIL_WIDTH;
  diff.color ??= "never";
  diff.applyConfig(cli);
  if (o.coverAuto && total > 1) o.cover = true;
  const numbered = o.numbered ?? (total > 1 || o.cover);
  settings.pretty = settings.pretty === "mboxrd" ? "mboxrd" : "email";
  if (settings.showNotes === undefined) {
    const { showNotes = false, notesRefs, defaultNotes } = parseLogOptions(cli, notesOptions(cli));
    Object.assign(settings, { showNotes, notesRefs, defaultNotes });
  }
  if (o.keepSubject && o.numbered === true) {
    throw new Exit(128, "fatal: Cannot combine -n with -k\n");
  }
  const fileName = (nr: number, subject: ByteString): ByteString => {
    const version = o.reroll === "" ? "" : `${sanitised(`v${o.reroll}`)}-`;
    if (o.numberedFiles) return String(nr);
    const longest = o.nameLength - o.suffix.length - 1;
    return `${version}${String(nr).padStart(4, "0")}-${sanitised(subject)}`.slice(0, longest) +
      o.suffix;
  };
  const mail: MailSettings = {
    subjectPrefix: o.keepSubject ? "" : o.prefix,
    nr: o.startNumber,
    total: numbered && !o.keepSubject ? total + o.startNumber - 1 : 0,
    extraHeaders: o.headers + addresses("To", o.to) + addresses("Cc", o.cc),
    mimeBoundary: o.attach === undefined ? undefined : o.boundary,
    attach: o.attach ?? false,
    fileName: (_id, commit) => fileName(mail.nr, subjectOf(commit.message)),
    from: o.from,
    keepSubject: o.keepSubject,
    zeroCommit: o.zeroCommit,
    signoff: o.signoff ? cli.ident("committer").replace(/ \d+ [+-]\d+$/, "") : undefined,
    references: o.inReplyTo === undefined ? [] : [o.inReplyTo],
  };
  const tree = new CommitPrinter(cli, settings, diff, {
    pathspec,
    verbose: true,
    always: o.always,
    diff: true,
    showRoot: true,
    mail,
  });
  const ordered = [...commits].reverse();
  const write = (name: ByteString, body: () => boolean): boolean => {
    if (o.stdout) return body();
    const parts: Uint8Array[] = [];
    const previous = cli.capture;
    cli.capture = (data) => void parts.push(data.slice());
    const shown = body();
    cli.capture = previous;
    tree.shownOne = false;
    if (!shown) return false;
    const directory = o.directory ?? "";
    const shownName = directory === "" ? name : `${directory.replace(/\/$/, "")}/${name}`;
    const path = cli.fileArgument(shownName);
    makeDirectories(path.replace(/\/[^/]*$/, ""));
    Deno.writeFileSync(nativePath(path), concatBytes(parts));
    if (!o.quiet) cli.out(`${shownName}\n`);
    return true;
  };
  // It goes into the first mail only.
  const showBase = (): void => {
    cli.out(baseInfo);
    baseInfo = "";
  };
  const signature = (): void => {
    if (o.signature !== "") cli.out(`-- \n${o.signature.replace(/\n?$/, "\n")}\n`);
  };
  const messageId = (id: ObjectId, time: number): ByteString =>
    `${id}.${time}.git.${parseSignature(cli.ident("committer")).email}`;
  if (o.cover) {
    const saved = mail.nr;
    mail.nr = 0 + o.startNumber - 1;
    const head = commits[0]!.id;
    if (o.thread !== "") mail.messageId = messageId("cover", commitLinks(store, head).time);
    write(
      o.numberedFiles ? "0" : fileName(mail.nr, "cover-letter"),
      () => {
        coverLetter(cli, { mail, head, ordered, diff, pathspec, o });
        showBase();
        signature();
        return true;
      },
    );
    mail.nr = saved;
  }
  for (const commit of ordered) {
    if (o.thread !== "") {
      // A shallow thread answers the cover letter, or else its first mail.
      const { messageId: previous, references = [] } = mail;
      const answersPrevious = o.thread === "deep" || references.length === 0 ||
        (o.cover && commit === ordered[0]);
      if (previous !== undefined && answersPrevious) mail.references = [...references, previous];
      mail.messageId = messageId(commit.id, commitLinks(store, commit.id).time);
    }
    write(fileName(mail.nr, subjectOf(readCommit(store, commit.id).message)), () => {
      const shown = tree.show(commit);
      if (!shown) return false;
      showBase();
      if (mail.mimeBoundary !== undefined) {
        cli.out(`\n--${MIME_BOUNDARY_LEADER}${mail.mimeBoundary}--\n\n\n`);
      } else signature();
      return true;
    });
    mail.nr++;
  }
  return 0;
}

function coverLetter(
  cli: Cli,
  what: {
    mail: MailSettings;
    head: ObjectId;
    ordered: readonly { id: ObjectId }[];
    diff: DiffOutput;
    pathspec: ReturnType<typeof makePathspec> | undefined;
    o: PatchOptions;
  },
): void {
  const { mail, head, ordered, diff, pathspec, o } = what;
  const store = cli.repo.objects;
  const who = parseSignature(cli.ident("committer"));
  const width = String(mail.total).length;
  const prefix = mail.total > 0
    ? `[${o.prefix} ${String(mail.nr).padStart(width, "0")}/${mail.total}] `
    : `[${o.prefix}] `;
  const commits = ordered.map(({ id }): Commit => readCommit(store, id));
  const plain = commits.some((commit) => /[\x80-\xff]/.test(commit.message))
    ? "MIME-Version: 1.0\nContent-Type: text/plain; charset=UTF-8\nContent-Transfer-Encoding: 8bit\n"
    : "";
  cli.out(
    `From ${o.zeroCommit ? cli.repo.algorithm.zero : head} Mon Sep 17 00:00:00 2001\n` +
      threadHeaders(mail) +
      `From: ${who.name} <${who.email}>\nDate: ${
        formatDate(who.time, who.zone, { type: "rfc" })
      }\nSubject: ${prefix}*** SUBJECT HERE ***\n${plain}${mail.extraHeaders}\n*** BLURB HERE ***\n\n`,
  );
  const groups = new Map<ByteString, ByteString[]>();
  for (const commit of commits) {
    const { name } = parseSignature(commit.author);
    getOrInsert(groups, name, () => []).push(subjectOf(commit.message));
  }
  for (const [name, subjects] of [...groups].sort(([a], [b]) => (a < b ? -1 : 1))) {
    cli.out(`${name} (${subjects.length}):\n`);
    for (const subject of subjects) cli.out(`${foldWords("  ", subject, MAIL_WIDTH, "    ")}\n`);
    cli.out("\n");
  }
  // Statistics over all of it, when there is one place it starts from.
  const listed = new Set(ordered.map(({ id }) => id));
  const [origin, ...others] = new Set(
    commits.flatMap(({ parents }) => parents).filter((id) => !listed.has(id)),
  );
  if (origin === undefined || others.length > 0) return;
  const pairs = diffTrees(
    store,
    commitLinks(store, origin).tree,
    commitLinks(store, head).tree,
    { pathspec },
  );
  const stats = diff.onlyStats();
  stats.stat = stats.summary = true;
  cli.out(`${stats.show(cli, stats.process(cli, pairs), false)}\n`);
}

/** The lines of `--base`: the commit, and the patches between it and the series. */
async function describeBase(cli: Cli, name: ByteString, series: ObjectId[]): Promise<ByteString> {
  const store = cli.repo.objects;
  const base = name === "auto"
    ? upstreamBase(cli, series)
    : cli.tryCommit(name) ?? die(`Cannot find a commit named '${name}'`);
  if (!series.every((id) => isAncestor(store, base, id))) {
    die("The commits to send do not descend from the base");
  }
  if (series.includes(base)) die("The base must be older than all commits to send");

  let text = `\nbase-commit: ${base}\n`;
  const walk = walkCommits(store, {
    include: series,
    exclude: [base],
    maxParents: 1,
    order: "topo",
    reverse: true,
  });
  for (const { id } of [...walk].filter(({ id }) => !series.includes(id))) {
    const input = asHashed(
      await outputOf(cli, ["diff-tree", "-p", "-M", "--full-index", "--root", id]),
    );
    const [patch] = (await outputOf(cli, ["patch-id", "--stable"], { input })).split(" ");
    text += `prerequisite-patch-id: ${patch || cli.repo.algorithm.zero}\n`;
  }
  return text;
}

/** A patch as Git hashes it for `--base`: no lines about renames, and both names even without a hunk. */
function asHashed(patch: ByteString): ByteString {
  return patch.split(/^(?=diff --git )/m).map((file) => {
    const text = file.replace(/^(similarity index|rename from|rename to) .*\n/gm, "");
    const names = /^diff --git (?<from>a\/.*) (?<to>b\/.*)/.exec(text)?.groups;
    if (names === undefined || /^(--- |Binary files )/m.test(text)) return text;
    const from = /^new file/m.test(text) ? "/dev/null" : names.from;
    const to = /^deleted file/m.test(text) ? "/dev/null" : names.to;
    return `${text}--- ${from}\n+++ ${to}\n`;
  }).join("");
}

function upstreamBase(cli: Cli, series: ObjectId[]): ObjectId {
  const upstream = unlessFailing(() => cli.tryCommit("@{upstream}")) ??
    die("The branch has no upstream; name the base with --base=COMMIT");
  const bases = mergeBases(cli.repo.objects, upstream, series);
  return bases.length === 1 ? bases[0]! : die(
    "The branch and its upstream have no single common ancestor; name the base with " +
      "--base=COMMIT",
  );
}

/** The commits to write, newest first. */
function chooseCommits(
  cli: Cli,
  o: PatchOptions,
  revs: RevArguments,
  settings: LogSettings,
  pathspec: Pathspec | undefined,
): WalkedCommit[] {
  const store = cli.repo.objects;
  if (revs.names.length === 1 && !revs.names[0]!.negative && !o.root && settings.maxCount < 0) {
    // One revision: what HEAD has that it has not.
    revs.exclude.push(revs.names[0]!.id);
    revs.include = [{ id: cli.revision("HEAD"), name: "HEAD" }];
  } else if (namesNothing(revs)) {
    revs.include.push({ id: cli.revision("HEAD"), name: "HEAD" });
  }

  const exclude = revs.exclude.flatMap((id) => peelTo(store, id, "commit") ?? []);
  const include = revs.include.flatMap(({ id }) => peelTo(store, id, "commit") ?? []);
  let commits = [...walkCommits(store, {
    include,
    exclude,
    pathspec,
    ...settings.walk,
    maxParents: 1,
  })];
  if (o.ignoreIfInUpstream) {
    const upstream = walkCommits(store, { include: exclude, exclude: include });
    const applied = new Set([...upstream].flatMap(({ id }) => patchId(store, id) ?? []));
    commits = commits.filter(({ id }) => !applied.has(patchId(store, id) ?? ""));
  }
  return settings.maxCount >= 0 ? commits.slice(0, settings.maxCount) : commits;
}
