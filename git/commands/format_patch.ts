/**
 * `git format-patch`: commits as mails.
 *
 * @module
 */
import { concat } from "@std/bytes";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { type ByteString, fromByteString, joinLines } from "../_bytes.ts";
import { makeDirectories, nativePath, readTextIfAny } from "../_files.ts";
import { expandHome, parseBool } from "../config.ts";
import { formatDate } from "../text/date.ts";
import { patchId } from "../diff/patch_id.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { unlessFailing } from "../errors.ts";
import { commitLinks, mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import { type Commit, parseSignature, type Signature } from "../objects/objects.ts";
import type { Pathspec } from "../pathspec.ts";
import { charsetFields, foldWords } from "../history/mail_headers.ts";
import { subjectOf } from "../history/message_parts.ts";
import { walkCommits, type WalkedCommit } from "../rev_list.ts";
import type { DiffOutput } from "../verbs/diff_output.ts";
import { outputOf } from "../verbs/nested.ts";
import { makePathspec, parseRevs, type RevArguments } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { commitFilter, type LogSettings, parseLogOptions } from "./_log_options.ts";
import { CommitPrinter, envelope, type MailSettings } from "./_commit_printer.ts";
import { optionTable } from "./_option_table.ts";
import { namesNothing, VALUE_OPTIONS } from "./_revision_arguments.ts";
import { walkHistory } from "./_walk.ts";
import { refuseUnfollowed } from "./_unfollowed_log_options.ts";

/** Columns of statistics in mails. */
const MAIL_WIDTH = 72;
/** Longest name of a patch file, with its suffix. */
const DEFAULT_NAME_LENGTH = 64;
/** A base that is named only if the upstream gives one. */
const WHEN_ABLE = Symbol("whenAble");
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
  coversSeriesOnly: boolean;
  attach: boolean | undefined;
  boundary: ByteString;
  keepSubject: boolean;
  thread: "" | "shallow" | "deep";
  inReplyTo: ByteString | undefined;
  headers: ByteString;
  to: ByteString[];
  cc: ByteString[];
  from: Signature | undefined;
  signature: ByteString | undefined;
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
  /** The commit that the series applies to, or `auto`. */
  base: ByteString | typeof WHEN_ABLE | undefined;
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
  "--no-cover-letter": (o) => o.cover = o.coversSeriesOnly = false,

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
  "--cover-from-description": (_, { name, value }) =>
    die(`${name}=${value()} is not supported by this Git`),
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
    coversSeriesOnly: false,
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
    signature: config.get("format.signature"),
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
    base: configuredBase(cli),
  };
  const letterPolicy = config.entry("format.coverletter");
  if (letterPolicy?.value === "auto") o.coversSeriesOnly = true;
  else if (letterPolicy !== undefined) o.cover = config.bool("format.coverletter", false);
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

/** A command line, parsed. */
interface Request {
  readonly o: PatchOptions;
  readonly revs: RevArguments;
  readonly diff: DiffOutput;
  readonly settings: LogSettings;
  readonly pathspec: Pathspec | undefined;
}

/** A mail of the series. The cover letter has no commit. */
interface Letter extends MailSettings {
  readonly commit: WalkedCommit | undefined;
}

function parseRequest(cli: Cli, args: ByteString[]): Request {
  const [o, rest] = parsePatchOptions(cli, args);
  const revs = parseRevs(cli, rest, { takesValue: VALUE_OPTIONS });
  const { diff, rest: logArguments } = parseDiffOptions(cli, revs.rest);
  const given = parseLogOptions(cli, logArguments);

  const [, refusal] = ([
    [given.rest.length > 0, `Unknown argument ${given.rest[0]}`],
    [
      diff.check || diff.nameOnly || diff.nameStatus,
      "A mail needs the whole patch, so --check, --name-only and --name-status cannot be used",
    ],
    [o.keepSubject && o.numbered, "Cannot combine -n with -k"],
  ] as const).find(([applies]) => applies) ?? [];
  if (refusal !== undefined) die(refusal);
  refuseUnfollowed("format-patch", given);

  const { showNotes = false, notesRefs, defaultNotes } = given.showNotes === undefined
    ? parseLogOptions(cli, notesOptions(cli))
    : given;
  const pretty = given.pretty === "mboxrd" ? "mboxrd" : "email";
  return {
    o,
    revs,
    diff: suitedToMail(cli, diff, o),
    settings: { ...given, pretty, showNotes, notesRefs, defaultNotes },
    pathspec: revs.paths.length > 0 ? makePathspec(cli, revs.paths) : undefined,
  };
}

function suitedToMail(cli: Cli, diff: DiffOutput, { binary, noStat }: PatchOptions): DiffOutput {
  diff.color ??= "never";
  diff.mayLackStart = true;
  diff.output.binary = binary;
  diff.output.statWidth ??= MAIL_WIDTH;

  if (!diff.noPatch) {
    // Statistics come by default, unless another summary was chosen.
    diff.patch = false;
    if (!noStat && !diff.anyOutput) diff.stat = diff.summary = true;
    diff.patch = diff.given = true;
  }
  diff.applyConfig(cli);
  return diff;
}

/** The ends of the range to send. The manual's `<since>` is short for `<since>..HEAD`. */
function rangeOf(
  cli: Cli,
  { o, revs, settings }: Request,
): { include: ObjectId[]; exclude: ObjectId[] } {
  const commits = (ids: ObjectId[]) =>
    ids.flatMap((id) => peelTo(cli.repo.objects, id, "commit") ?? []);
  const named = revs.include.map(({ id }) => id);
  const isSince = revs.names.length === 1 && revs.exclude.length === 0 && !o.root &&
    settings.maxCount < 0;

  return {
    include: commits(isSince || namesNothing(revs) ? [cli.revision("HEAD")] : named),
    exclude: commits(isSince ? named : revs.exclude),
  };
}

/** The commits to send, oldest first. */
function seriesOf(cli: Cli, request: Request): WalkedCommit[] {
  const { o, revs, settings, pathspec } = request;
  const store = cli.repo.objects;
  const { include, exclude } = rangeOf(cli, request);
  const range = { ...revs, include: include.map((id) => ({ id, name: id })), exclude };
  const walk = { ...settings.walk, maxParents: 1 };
  const keep = commitFilter(settings);
  const candidates = [...walkHistory(cli, range, { ...settings, walk }, pathspec).commits]
    .filter(({ id }) => keep?.(readCommit(store, id)) ?? true);

  const upstream = o.ignoreIfInUpstream
    ? [...walkCommits(store, { include: exclude, exclude: include })]
    : [];
  const known = new Set(upstream.flatMap(({ id }) => patchId(store, id) ?? []));
  const page = candidates.slice(Math.max(0, settings.skip))
    .filter(({ id }) => known.size === 0 || !known.has(patchId(store, id) ?? ""))
    .slice(0, settings.maxCount < 0 ? undefined : settings.maxCount);
  return settings.reverse ? page : page.reverse();
}

function fileNameOf(o: PatchOptions, number: number, subject: ByteString): ByteString {
  if (o.numberedFiles) return String(number);

  const version = o.reroll === "" ? [] : [sanitised(`v${o.reroll}`)];
  const stem = [...version, String(number).padStart(4, "0"), sanitised(subject)].join("-");
  return stem.slice(0, o.nameLength - o.suffix.length - 1) + o.suffix;
}

/** Puts words in brackets, as in `[PATCH 2/3] `. No words need no brackets. */
function subjectTag(words: readonly ByteString[]): ByteString {
  return words.filter((word) => word !== "").join(" ").replace(/.+/s, "[$&] ");
}

/** Numbers, names and threads all mails, before any is written. */
function planLetters(cli: Cli, o: PatchOptions, series: readonly WalkedCommit[]): Letter[] {
  const store = cli.repo.objects;
  const hasCover = o.cover || (o.coversSeriesOnly && series.length > 1);
  const commits = hasCover ? [undefined, ...series] : series;
  const last = String(o.startNumber + series.length - 1);
  const isNumbered = o.numbered ?? commits.length > 1;

  const ids = (o.thread === "" ? [] : commits).map((commit) => {
    const { time } = commitLinks(store, (commit ?? series.at(-1)!).id);
    return `${commit?.id ?? "cover"}.${time}.git.${parseSignature(cli.ident("committer")).email}`;
  });
  // A shallow thread hangs from the cover letter, or else `--in-reply-to`, or else the first patch.
  const outside = o.inReplyTo === undefined ? [] : [o.inReplyTo];
  const answered = o.thread === "deep" ? ids : ids.slice(0, hasCover ? 1 : 1 - outside.length);

  const shared = sharedSettings(cli, o);
  return commits.map((commit, i) => {
    const number = commit ? o.startNumber + i - Number(hasCover) : 0;
    const position = isNumbered ? `${String(number).padStart(last.length, "0")}/${last}` : "";
    const subject = commit ? subjectOf(readCommit(store, commit.id).message) : "cover-letter";
    return {
      ...shared,
      commit,
      fileName: fileNameOf(o, number, subject),
      subjectPrefix: subjectTag(o.keepSubject ? [] : [o.prefix, position]),
      messageId: ids[i],
      references: [...outside, ...answered.slice(0, i)],
    };
  });
}

function sharedSettings(
  cli: Cli,
  o: PatchOptions,
): Omit<MailSettings, "fileName" | "subjectPrefix"> {
  return {
    attach: o.attach ?? false,
    boundary: o.attach === undefined ? undefined : `------------${o.boundary}`,
    from: o.from,
    forcesInBodyFrom: cli.config.bool("format.forceinbodyfrom", false),
    keepSubject: o.keepSubject,
    signoff: o.signoff ? cli.ident("committer").replace(/ \d+ [+-]\d+$/, "") : undefined,
    userHeaders: o.headers + addresses("To", o.to) + addresses("Cc", o.cc),
    zeroCommit: o.zeroCommit,
  };
}

/** The mail of a commit, without its ending. It is empty for a commit that changes nothing. */
function patchMail(cli: Cli, { o, settings, diff, pathspec }: Request, mail: Letter): Uint8Array {
  const options = {
    pathspec: settings.fullDiff ? undefined : pathspec,
    mail,
    always: o.always,
    verbose: true,
    diff: true,
    showRoot: true,
  };
  const parts: Uint8Array[] = [];
  const previous = cli.capture;

  cli.capture = (data) => void parts.push(data.slice());
  try {
    new CommitPrinter(cli, settings, diff, options).show(mail.commit!);
  } finally {
    cli.capture = previous;
  }
  return concat(parts);
}

function subjectsByAuthor(commits: readonly Commit[]): ByteString[] {
  const groups = new Map<ByteString, ByteString[]>();
  for (const { author, message } of commits) {
    const line = foldWords("  ", subjectOf(message), MAIL_WIDTH, "    ");
    getOrInsert(groups, parseSignature(author).name, () => []).push(line);
  }

  return [...groups].sort(([a], [b]) => a < b ? -1 : 1)
    .flatMap(([name, lines]) => [`${name} (${lines.length}):`, ...lines, ""]);
}

/** The statistics of a whole series, if it starts from one commit. */
function totalStatistics(
  cli: Cli,
  { diff, pathspec }: Request,
  ids: readonly ObjectId[],
): ByteString[] {
  const store = cli.repo.objects;
  const starts = new Set(ids.flatMap((id) => commitLinks(store, id).parents));
  for (const id of ids) starts.delete(id);
  if (starts.size !== 1) return [];

  const [before, after] = [...starts, ids.at(-1)!].map((id) => commitLinks(store, id).tree);
  const stats = Object.assign(diff.onlyStats(), { stat: true, summary: true });
  return [
    stats.show(cli, stats.process(cli, diffTrees(store, before, after, { pathspec })), false),
  ];
}

function coverLetter(
  cli: Cli,
  request: Request,
  letter: Letter,
  ids: readonly ObjectId[],
): Uint8Array {
  const { name, email, time, zone } = parseSignature(cli.ident("committer"));
  const commits = ids.map((id) => readCommit(cli.repo.objects, id));
  const lines = [
    `From: ${name} <${email}>`,
    `Date: ${formatDate(time, zone, { type: "rfc" })}`,
    `Subject: ${letter.subjectPrefix}*** SUBJECT HERE ***`,
    ...charsetFields(commits.map(({ message }) => message).join(""), "UTF-8"),
    letter.userHeaders,
    "*** BLURB HERE ***\n",
    ...subjectsByAuthor(commits),
    ...totalStatistics(cli, request, ids),
  ];
  return fromByteString(envelope(ids.at(-1)!, letter) + joinLines(lines));
}

function endingOf({ commit, boundary }: Letter, signature: ByteString): ByteString {
  if (commit && boundary) return `\n--${boundary}--\n\n\n`;
  return signature && `-- \n${signature.replace(/\n?$/, "\n")}\n`;
}

/** The content of `format.signatureFile`, or else the version. */
function defaultSignature(cli: Cli): ByteString {
  const file = cli.config.get("format.signaturefile");
  if (!file) return VERSION;
  return readTextIfAny(expandHome(file, cli.env.get("HOME"))) ??
    die(`Cannot read the signature: '${file}' is not there`);
}

/** The base that `format.useAutoBase` asks for. */
function configuredBase({ config }: Cli): PatchOptions["base"] {
  if (config.entry("format.useautobase")?.value?.toLowerCase() === "whenable") return WHEN_ABLE;
  return config.bool("format.useautobase") ? "auto" : undefined;
}

/** The commit at which a series left its upstream, if there is one and the series lacks it. */
function automaticBaseIfAny(cli: Cli, series: ObjectId[]): ObjectId | undefined {
  const [base, ...others] = baseCandidates(cli, "auto", series);
  return others.length > 0 || series.includes(base!) ? undefined : base;
}

/** The commits that a value of `--base` may mean. */
function baseCandidates(cli: Cli, name: ByteString, series: ObjectId[]): ObjectId[] {
  const isAuto = name === "auto";
  const named = unlessFailing(() => cli.tryCommit(isAuto ? "@{upstream}" : name));
  if (named === undefined) return [];
  return isAuto ? mergeBases(cli.repo.objects, named, series) : [named];
}

/** The lines of `--base`: the commit, and the patches between it and the series. */
async function baseLines(cli: Cli, name: ByteString, series: ObjectId[]): Promise<ByteString> {
  const exclude = baseCandidates(cli, name, series);
  if (exclude.length !== 1) {
    const missing = name === "auto"
      ? "the one commit at which the branch left its upstream"
      : `'${name}'`;
    die(`Cannot find ${missing}; name the base with --base=COMMIT`);
  }

  // Parents come first, so one pass finds all that descends from the base.
  const above = [
    ...walkCommits(cli.repo.objects, { include: series, exclude, order: "topo", reverse: true }),
  ];
  const descendants = new Set<ObjectId>();
  for (const { id } of above) {
    const { parents } = commitLinks(cli.repo.objects, id);
    if (parents.some((parent) => parent === exclude[0] || descendants.has(parent))) {
      descendants.add(id);
    }
  }
  if (!series.every((id) => descendants.has(id))) {
    die("All commits to send must descend from the base");
  }

  const lines = ["", `base-commit: ${exclude[0]}`];
  for (
    const { id } of above.filter(({ id, parents }) => parents.length < 2 && !series.includes(id))
  ) {
    lines.push(`prerequisite-patch-id: ${await stablePatchId(cli, id)}`);
  }
  return joinLines(lines);
}

async function stablePatchId(cli: Cli, commit: ObjectId): Promise<string> {
  const patch = await outputOf(cli, ["diff-tree", "-p", "-M", "--full-index", "--root", commit]);
  const answer = await outputOf(cli, ["patch-id", "--stable"], { input: asHashed(patch) });
  return answer.split(" ")[0] || cli.repo.algorithm.zero;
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

/** The destination of finished mails. */
type Outbox = (letter: Letter, content: Uint8Array) => void;

function streamOutbox(cli: Cli, { diff }: Request): Outbox {
  let gap = "";
  return ({ commit }, content) => {
    if (content.length === 0) return;
    cli.out(gap);
    cli.out(content);
    if (commit !== undefined) gap = diff.nul ? "\0" : "\n";
  };
}

function folderOutbox(cli: Cli, { o }: Request): Outbox {
  const folder = o.directory ? o.directory.replace(/\/?$/, "/") : "";
  if (o.directory) makeDirectories(cli.fileArgument(o.directory));

  return ({ fileName }, content) => {
    Deno.writeFileSync(nativePath(cli.fileArgument(folder + fileName)), content);
    if (!o.quiet) cli.out(`${folder}${fileName}\n`);
  };
}

/** `git format-patch` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const request = parseRequest(cli, args);
  const { o } = request;
  const series = seriesOf(cli, request);
  const send = (o.stdout ? streamOutbox : folderOutbox)(cli, request);
  if (series.length === 0) return 0;

  const ids = series.map(({ id }) => id);
  const base = o.base === WHEN_ABLE ? automaticBaseIfAny(cli, ids) : o.base;
  const postscripts = base === undefined ? [] : [await baseLines(cli, base, ids)];
  const signature = o.signature ?? defaultSignature(cli);
  for (const letter of planLetters(cli, o, series)) {
    const body = letter.commit
      ? patchMail(cli, request, letter)
      : coverLetter(cli, request, letter, ids);
    const ending = body.length === 0 ? "" : (postscripts.pop() ?? "") + endingOf(letter, signature);
    send(letter, concat([body, fromByteString(ending)]));
  }
  return 0;
}
