/**
 * Options of the commands that show commits, and the names of refs beside them.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { parseBool } from "../config.ts";
import { shallowCommits } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readTag } from "../objects/object_store.ts";
import { type Commit, parseSignature } from "../objects/objects.ts";
import type { RevListOptions } from "../rev_list.ts";
import type { LogColors } from "../verbs/colors.ts";
import { die } from "../verbs/context.ts";
import { hasWildcard, matchesGlob } from "../text/glob.ts";
import type { Mailmap } from "../mailmap.ts";
import type { Cli } from "./cli.ts";
import { optionTable } from "./_option_table.ts";
import { compilePattern, configuredPatternType, type PatternType } from "./_pattern.ts";
import { VALUE_OPTIONS } from "./_revision_arguments.ts";
import { timeArgument } from "../verbs/time_arguments.ts";

/** Options of `log` and its kin. */
export interface LogSettings {
  pretty: string;
  format: ByteString | undefined;
  terminator: boolean;
  abbrevCommit: boolean;
  maxCount: number;
  skip: number;
  walk: Partial<RevListOptions>;
  date: ByteString | undefined;
  decorate: "no" | "short" | "full" | "auto";
  parents: boolean;
  children: boolean;
  leftRight: boolean;
  reverse: boolean;
  graph: boolean;
  authors: ByteString[];
  committers: ByteString[];
  greps: ByteString[];
  /** The earliest commit date that is shown. Unlike `--since`, it does not end the walk. */
  sinceAsFilter: number | undefined;
  invertGrep: boolean;
  allMatch: boolean;
  ignoreCase: boolean;
  patternType: PatternType;
  showSignature: boolean | undefined;
  /** Paths choose commits, but do not limit their differences. */
  fullDiff: boolean;
  /** The arguments of `-L`. */
  lineRanges: ByteString[];
  walkReflogs: boolean;
  reflogGreps: ByteString[];
  /** Only the given commits, newest first or as they were given. */
  noWalk: false | "sorted" | "unsorted";
  simplifyMerges: boolean;
  simplifyByDecoration: boolean;
  /** Names of commits to be on the path; `undefined` stands for the starts of the range. */
  ancestryPath: (ByteString | undefined)[] | undefined;
  cherryPick: boolean;
  cherryMark: boolean;
  leftOnly: boolean;
  rightOnly: boolean;
  header: boolean;
  objects: boolean;
  count: boolean;
  boundary: boolean;
  filter: ByteString | undefined;
  timestamp: boolean;
  noNames: boolean;
  quiet: boolean;
  noCommitHeader: boolean;
  diskUsage: false | "bytes" | "human";
  objectsEdge: boolean;
  source: boolean;
  follow: boolean | undefined;
  showNotes: boolean | undefined;
  notesRefs: ByteString[];
  /** The default notes are shown beside those of `notesRefs`. */
  defaultNotes: boolean;
  decorateRefs: ByteString[];
  decorateRefsExclude: ByteString[];
  clearDecorations: boolean;
  showRoot: boolean | undefined;
  expandTabs: number | undefined;
  logSize: boolean;
  /** Names and addresses go through the mailmap; the configuration decides when not set. */
  mailmap: boolean | undefined;
  /** Encoding of messages; "none" leaves them as they are. */
  encoding: ByteString | undefined;
  abbrevLength: number | undefined;
  rest: ByteString[];
}

const STYLES = [
  "oneline",
  "short",
  "medium",
  "full",
  "fuller",
  "reference",
  "email",
  "mboxrd",
  "raw",
];

const LOG_OPTIONS = optionTable<LogSettings>({
  "-n --max-count": (s, { value }) => s.maxCount = integer(value()),
  "--skip": (s, { value }) => s.skip = integer(value()),
  "--oneline": (s) => {
    s.pretty = "oneline";
    s.abbrevCommit = true;
  },
  "--pretty --format": (s, { cli, name, inline, value }) =>
    Object.assign(s, resolveFormat(cli, inline ?? (name === "--format" ? value() : "medium"))),
  "--abbrev-commit": (s) => s.abbrevCommit = true,
  "--no-abbrev-commit": (s) => s.abbrevCommit = false,
  "--date": (s, { value }) => s.date = value(),
  "--relative-date": (s) => s.date = "relative",
  "--since --after": (s, { cli, value }) => s.walk.since = timeArgument(cli, value()),
  "--since-as-filter": (s, { cli, value }) => s.sinceAsFilter = timeArgument(cli, value()),
  "--until --before": (s, { cli, value }) => s.walk.until = timeArgument(cli, value()),
  "--max-age": (s, { value }) => s.walk.since = integer(value()),
  "--min-age": (s, { value }) => s.walk.until = integer(value()),
  "--merges": (s) => s.walk.minParents = 2,
  "--no-merges": (s) => s.walk.maxParents = 1,
  "--min-parents": (s, { value }) => s.walk.minParents = integer(value()),
  "--max-parents": (s, { value }) => s.walk.maxParents = integer(value()) >>> 0,
  "--no-min-parents": (s) => delete s.walk.minParents,
  "--no-max-parents": (s) => delete s.walk.maxParents,
  "--first-parent": (s) => s.walk.firstParent = true,
  "--topo-order": (s) => s.walk.order = "topo",
  "--date-order": (s) => s.walk.order = "date",
  "--author-date-order": (s) => s.walk.order = "author-date",
  "--reverse": (s) => s.reverse = !s.reverse,
  "--full-history": (s) => s.walk.fullHistory = true,
  "--parents": (s) => s.parents = true,
  "--children": (s) => s.children = true,
  "--left-right": (s) => s.leftRight = true,
  "--boundary": (s) => s.boundary = true,
  "--graph": (s) => {
    s.graph = true;
    if (s.walk.order === undefined) s.walk.order = "topo";
  },
  "--author": (s, { value }) => s.authors.push(value()),
  "--committer": (s, { value }) => s.committers.push(value()),
  "--grep": (s, { value }) => s.greps.push(value()),
  "--grep-reflog": (s, { value }) => s.reflogGreps.push(value()),
  "--invert-grep": (s) => s.invertGrep = true,
  "--all-match": (s) => s.allMatch = true,
  "-i --regexp-ignore-case": (s) => s.ignoreCase = true,
  "-F --fixed-strings": (s) => s.patternType = "fixed",
  "-E --extended-regexp": (s) => s.patternType = "extended",
  "-P --perl-regexp": (s) => s.patternType = "perl",
  "--basic-regexp": (s) => s.patternType = "basic",
  "-L": (s, { value }) => s.lineRanges.push(value()),
  "-g --walk-reflogs": (s) => s.walkReflogs = true,
  "--no-walk": (s, { inline }) => s.noWalk = inline === "unsorted" ? "unsorted" : "sorted",
  "--do-walk": (s) => s.noWalk = false,
  "--decorate": (s, { inline = "short" }) => {
    if (inline === "short" || inline === "full" || inline === "auto") s.decorate = inline;
    else {s.decorate =
        (parseBool(inline) ?? die(`--decorate takes short, full, auto or no, not '${inline}'`))
          ? "short"
          : "no";}
  },
  "--no-decorate": (s) => s.decorate = "no",
  "--header": (s) => s.header = true,
  "--objects": (s) => s.objects = true,
  "--objects-edge --objects-edge-aggressive": (s) => s.objects = s.objectsEdge = true,
  "--count": (s) => s.count = true,
  "--filter": (s, { value }) => s.filter = value(),
  "--no-filter": (s) => s.filter = undefined,
  "--timestamp": (s) => s.timestamp = true,
  "--no-object-names": (s) => s.noNames = true,
  "--object-names": (s) => s.noNames = false,
  "--no-commit-header": (s) => s.noCommitHeader = true,
  "--commit-header": (s) => s.noCommitHeader = false,
  "--disk-usage": (s, { inline }) => {
    if (inline !== undefined && inline !== "human") {
      die(`--disk-usage takes only human, not '${inline}'`);
    }
    s.diskUsage = inline ?? "bytes";
  },
  "--source": (s) => s.source = true,
  "--follow": (s) => s.follow = true,
  "--no-follow": (s) => s.follow = false,
  "--notes --show-notes": (s, { name, inline }) => {
    s.showNotes = true;
    if (inline === undefined || name === "--show-notes") s.defaultNotes = true;
    if (inline !== undefined) {
      s.notesRefs.push(
        inline.startsWith("refs/") ? inline : `refs/notes/${inline.replace(/^notes\//, "")}`,
      );
    }
  },
  "--no-notes": (s) => {
    s.showNotes = false;
    s.notesRefs = [];
    s.defaultNotes = false;
  },
  "--decorate-refs": (s, { value }) => s.decorateRefs.push(value()),
  "--decorate-refs-exclude": (s, { value }) => s.decorateRefsExclude.push(value()),
  "--clear-decorations": (s) => {
    s.clearDecorations = true;
    s.decorateRefs = [];
    s.decorateRefsExclude = [];
  },
  "--root": (s) => s.showRoot = true,
  "--no-expand-tabs": (s) => s.expandTabs = 0,
  "--expand-tabs": (s, { inline }) => s.expandTabs = inline === undefined ? 8 : integer(inline),
  "--log-size": (s) => s.logSize = true,
  "--no-graph": (s) => s.graph = false,
  "--simplify-merges": (s) => s.simplifyMerges = true,
  "--simplify-by-decoration": (s) => s.simplifyByDecoration = true,
  "--ancestry-path": (s, { inline }) => {
    (s.ancestryPath ??= []).push(inline);
  },
  "--cherry": (s) => {
    s.cherryMark = s.rightOnly = true;
    s.walk.maxParents = 1;
  },
  "--cherry-mark": (s) => s.cherryMark = true,
  "--cherry-pick": (s) => s.cherryPick = true,
  "--left-only": (s) => s.leftOnly = true,
  "--right-only": (s) => s.rightOnly = true,
  "--encoding": (s, { value }) => s.encoding = value(),
  "--use-mailmap --mailmap": (s) => s.mailmap = true,
  "--no-mailmap --no-use-mailmap": (s) => s.mailmap = false,
  "--show-signature": (s) => s.showSignature = true,
  "--no-show-signature": (s) => s.showSignature = false,
  "--full-diff": (s) => s.fullDiff = true,
  "--dense --use-bitmap-index --progress --always": () => {},
  "--show-pulls --sparse --in-commit-order --remove-empty --missing --exclude-promisor-objects --unpacked":
    (
      _,
      { name },
    ) => die(`${name} is not supported by this Git`),
});

/** Takes the options of `log`; what it does not know is left in `rest`. */
export function parseLogOptions(cli: Cli, args: ByteString[]): LogSettings {
  const s: LogSettings = {
    pretty: "",
    format: undefined,
    terminator: false,
    abbrevCommit: false,
    maxCount: -1,
    skip: 0,
    walk: {},
    date: undefined,
    decorate: "auto",
    parents: false,
    children: false,
    leftRight: false,
    reverse: false,
    graph: false,
    authors: [],
    committers: [],
    greps: [],
    sinceAsFilter: undefined,
    invertGrep: false,
    allMatch: false,
    ignoreCase: false,
    patternType: configuredPatternType(cli),
    showSignature: undefined,
    fullDiff: false,
    lineRanges: [],
    walkReflogs: false,
    reflogGreps: [],
    noWalk: false,
    simplifyMerges: false,
    simplifyByDecoration: false,
    ancestryPath: undefined,
    cherryPick: false,
    cherryMark: false,
    leftOnly: false,
    rightOnly: false,
    header: false,
    objects: false,
    count: false,
    boundary: false,
    filter: undefined,
    timestamp: false,
    noNames: false,
    quiet: false,
    noCommitHeader: false,
    diskUsage: false,
    objectsEdge: false,
    source: false,
    follow: undefined,
    showNotes: undefined,
    notesRefs: [],
    defaultNotes: false,
    decorateRefs: [],
    decorateRefsExclude: [],
    clearDecorations: false,
    showRoot: undefined,
    expandTabs: undefined,
    logSize: false,
    mailmap: undefined,
    encoding: undefined,
    abbrevLength: undefined,
    rest: [],
  };
  s.rest = LOG_OPTIONS(
    cli,
    s,
    args.map((word, i) =>
      VALUE_OPTIONS.has(args[i - 1]!) ? word : word.replace(/^-(?=\d+$)/, "-n")
    ),
  );
  s.walk.keepMerges = s.parents || s.graph || s.children || s.simplifyMerges ||
    s.simplifyByDecoration;

  refuseContradictions(s);
  return s;
}

function refuseContradictions(s: LogSettings): void {
  const exclusiveGroups = [
    { "--cherry-mark": s.cherryMark, "--cherry-pick": s.cherryPick },
    { "--children": s.children, "--parents": s.parents },
    { "--graph": s.graph, "--no-walk": s.noWalk !== false },
    { "--graph": s.graph, "--reverse": s.reverse, "--walk-reflogs": s.walkReflogs },
    { "--left-only": s.leftOnly, "--right-only": s.rightOnly },
  ];
  for (const group of exclusiveGroups) {
    const chosen = Object.entries(group).flatMap(([name, isOn]) => isOn ? name : []);
    if (chosen.length > 1) die(`Cannot combine ${chosen[0]} with ${chosen[1]}`);
  }

  if (s.reflogGreps.length > 0 && !s.walkReflogs) {
    die("--grep-reflog works only with --walk-reflogs");
  }
}

/** A format that is spelled out, and is not the name of one. */
const TEMPLATE = /^(?:(?<tag>t?format):|(?=.*%|$))(?<format>.*)$/s;

/** The settings for a value of `--pretty`. */
function resolveFormat({ config }: Cli, request: ByteString): Partial<LogSettings> {
  const aliases = config.entries.flatMap(({ key }) => /^pretty\.(.+)/.exec(key)?.[1] ?? []);
  const names = [...STYLES, ...aliases].sort((a, b) => a.length - b.length);

  // The set grows while it is iterated, and stops growing when the aliases form a circle.
  const chain = new Set([request]);
  for (const text of chain) {
    const template = TEMPLATE.exec(text)?.groups;
    if (template) {
      return { pretty: "format", format: template.format, terminator: template.tag !== "format" };
    }

    const name = names.find((name) => name.startsWith(text.toLowerCase())) ??
      die(`There is no format named '${text}'; a format of your own needs a '%' or 'format:'`);
    if (STYLES.includes(name)) return { pretty: name };
    chain.add(config.get(`pretty.${name}`) ?? die(`pretty.${name} has no value`));
  }
  die(`The format '${request}' is defined in terms of itself`);
}

function integer(text: ByteString): number {
  if (!/^-?\d+$/.test(text)) die(`Expected a whole number, not '${text}'`);
  return Number(text);
}

/** A ref that points at a commit. */
interface Decoration {
  kind: string;
  name: ByteString;
}

/** The slots of `color.decorate`, by the names of refs. */
const REF_KINDS: readonly [RegExp, string][] = [
  [/^HEAD$/, "HEAD"],
  [/^refs\/heads\//, "branch"],
  [/^refs\/remotes\//, "remoteBranch"],
  [/^refs\/stash$/, "stash"],
  [/^refs\/tags\//, "tag"],
];
const GRAFTED: Decoration = { kind: "grafted", name: "grafted" };
const REPLACED: Decoration = { kind: "grafted", name: "replaced" };

const USUAL_DECORATIONS = ["HEAD", "heads", "remotes", "replace", "stash", "tags"];

/** The patterns of the refs that decorate commits. `--decorate-refs` overrides the configuration. */
function decorationPatterns(
  { config }: Cli,
  settings: LogSettings,
): { shown: ByteString[]; hidden: ByteString[] } {
  const { decorateRefs, decorateRefsExclude, clearDecorations } = settings;
  if (decorateRefs.length > 0) return { shown: decorateRefs, hidden: decorateRefsExclude };

  const configured = config.entries.flatMap(({ key, value }) =>
    key === "log.excludedecoration" ? value ?? [] : []
  );
  const hidden = [...configured, ...decorateRefsExclude];
  const showsAll = hidden.length > 0 || clearDecorations ||
    config.get("log.initialdecorationset") === "all";
  return { shown: showsAll ? ["HEAD", "refs/"] : USUAL_DECORATIONS, hidden };
}

/** Whether a ref matches one of some globs, or is at or below one of some names. */
function covers(patterns: readonly ByteString[], ref: ByteString): boolean {
  return patterns.map((pattern) => pattern.replace(/^(?!HEAD$|refs\/)/, "refs/")).some((pattern) =>
    hasWildcard(pattern)
      ? matchesGlob(pattern, ref)
      : `${ref}/`.startsWith(pattern.replace(/\/?$/, "/"))
  );
}

/** Names the refs at commits. */
export class Decorations {
  readonly #cli: Cli;
  readonly #settings: LogSettings;
  #map: Map<ObjectId, Decoration[]> | undefined;

  constructor(cli: Cli, settings: LogSettings) {
    this.#cli = cli;
    this.#settings = settings;
  }

  /** Whether a commit has a name. */
  has(id: ObjectId): boolean {
    return (this.#map ??= this.#load()).has(id);
  }

  /** The labels in the order in which they are shown: HEAD, then the refs from last to first. */
  #load(): Map<ObjectId, Decoration[]> {
    const { repo, env, config } = this.#cli;
    const { shown, hidden } = decorationPatterns(this.#cli, this.#settings);
    const head = repo.head();
    const refs = [
      ...head === undefined ? [] : [{ name: "HEAD", id: head }],
      ...repo.refs.list().filter(({ broken }) => !broken).reverse(),
    ].filter(({ name }) => covers(shown, name) && !covers(hidden, name));

    const base = env.get("GIT_REPLACE_REF_BASE") ?? "refs/replace/";
    const { ordinary = [], replacing = [] } = Object.groupBy(
      refs.map(({ name, id }, rank) => ({ name, id, rank })),
      ({ name }) => name.startsWith(base) ? "replacing" : "ordinary",
    );
    const showsReplaced = replacing.length > 0 && env.get("GIT_NO_REPLACE_OBJECTS") === undefined &&
      config.bool("core.usereplacerefs", true);

    const direct = ordinary.map((ref) => ({
      ...ref,
      kind: REF_KINDS.find(([pattern]) => pattern.test(ref.name))?.[1] ?? "",
    }));
    const labels = [
      ...withTagTargets(this.#cli, direct),
      ...[...shallowCommits(repo.objects)].map((id) => ({ ...GRAFTED, id, rank: -1 })),
      ...(showsReplaced ? replacing : []).map(({ name, rank }) => ({
        ...REPLACED,
        id: name.slice(base.length),
        rank,
      })),
    ];
    return Map.groupBy(labels.sort((a, b) => a.rank - b.rank), ({ id }) => id);
  }

  /** The names with what goes in front, between and behind; "" without any. */
  text(
    id: ObjectId,
    colors: LogColors,
    prefix = " (",
    separator = ", ",
    suffix = ")",
  ): ByteString {
    const all = (this.#map ??= this.#load()).get(id);
    if (all === undefined) return "";

    // The branch that is checked out stands behind HEAD, and not on its own.
    const branch = all.some(({ kind }) => kind === "HEAD")
      ? this.#cli.repo.headBranch()
      : undefined;
    const current = all.find(({ name }) => name === branch);
    const groups = all.filter((decoration) => decoration !== current)
      .map((decoration) =>
        decoration.kind === "HEAD" && current ? [decoration, current] : [decoration]
      );

    const hidden = this.#settings.decorate === "full" ? "" : /^refs\/(heads|tags|remotes)\//;
    const spans = groups.flatMap((group, at) => [
      colors.diff("commit") + (at === 0 ? prefix : separator),
      ...group.map(({ kind, name }, position) =>
        colors.decorate(kind) + (kind === "tag" ? "tag: " : "") + name.replace(hidden, "") +
        (position + 1 < group.length ? " -> " : "")
      ),
    ]);
    return [...spans, colors.diff("commit") + suffix, ""].join(colors.reset);
  }
}

function matcher(sources: ByteString[], settings: LogSettings): (text: ByteString) => boolean {
  const patterns = sources.map((source) =>
    compilePattern(source, settings.patternType, settings.ignoreCase)
  );
  return (text) => patterns[settings.allMatch ? "every" : "some"]((pattern) => pattern.test(text));
}

/** Whether a commit has what `--author`, `--grep` and their kin look for. */
export function commitFilter(
  settings: LogSettings,
  mailmap?: () => Mailmap,
): ((commit: Commit) => boolean) | undefined {
  const { authors, committers, greps, sinceAsFilter } = settings;
  if (authors.length + committers.length + greps.length === 0 && sinceAsFilter === undefined) {
    return undefined;
  }
  const people = mailmap?.();
  const ident = (line: ByteString): ByteString =>
    line.replace(/ \d+ [+-]\d+$/, "").replace(/^(.*?) <(.*)>$/, (whole, name, email) => {
      const mapped = people?.lookup(name, email);
      return mapped === undefined ? whole : `${mapped.name} <${mapped.email}>`;
    });
  const byAuthor = settings.authors.length > 0
    ? matcher(settings.authors, { ...settings, allMatch: false })
    : undefined;
  const byCommitter = settings.committers.length > 0
    ? matcher(settings.committers, { ...settings, allMatch: false })
    : undefined;
  const byMessage = settings.greps.length > 0 ? matcher(settings.greps, settings) : undefined;
  return (commit) => {
    if (sinceAsFilter && parseSignature(commit.committer).time < sinceAsFilter) return false;
    if (byAuthor !== undefined && !byAuthor(ident(commit.author))) return false;
    if (byCommitter !== undefined && !byCommitter(ident(commit.committer))) return false;
    if (byMessage !== undefined && byMessage(commit.message) === settings.invertGrep) return false;
    return true;
  };
}

/** The test of `--grep-reflog` for the message of a reflog's entry. */
export function reflogFilter(settings: LogSettings): (message: ByteString) => boolean {
  if (settings.reflogGreps.length === 0) return () => true;
  return matcher(settings.reflogGreps, { ...settings, allMatch: false });
}

/** A decoration on an object. Lower ranks are shown first. */
type PlacedDecoration = Decoration & { id: ObjectId; rank: number };

/** Copies the labels on tag objects to their targets, one level of nesting at a time. */
function withTagTargets(
  { repo: { objects } }: Cli,
  labels: PlacedDecoration[],
): PlacedDecoration[] {
  const levels: PlacedDecoration[][] = [];
  for (let level = labels; level.length > 0;) {
    levels.push(level);
    level = level.filter(({ id }) => objects.describe(id)?.type === "tag")
      .map((label) => ({ ...label, kind: "tag", id: readTag(objects, label.id).object }));
  }
  return levels.flat();
}
