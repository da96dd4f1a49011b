/**
 * Shows commits of a log one after the other: headers, message, notes, and the differences each
 * makes to its parents, with the drawing of the history beside them.
 *
 * @module
 */
import { type ByteString, ByteWriter, toByteString } from "../_bytes.ts";
import { currentProcess } from "../_process.ts";
import { currentTime } from "../text/date.ts";
import { reencodeCommit } from "../text/encoding.ts";
import { HistoryGraph } from "../graph.ts";
import { type Mailmap, readMailmap } from "../mailmap.ts";
import { findNote } from "../notes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readBlob, readCommit } from "../objects/object_store.ts";
import type { Commit, Signature } from "../objects/objects.ts";
import { formatMessage, isMailStyle, type PrettyContext } from "../history/pretty.ts";
import type { WalkedCommit } from "../rev_list.ts";
import { appendTrailer } from "../text/trailers.ts";
import { LogColors } from "../verbs/colors.ts";
import { type DiffOutput, terminalColumns } from "../verbs/diff_output.ts";
import { signatureField, type Verification, verifyObject } from "../verbs/signing.ts";
import { hasWildcard, matchesGlob } from "../text/glob.ts";
import type { Cli } from "./cli.ts";
import { combinedDiff } from "./_combined_output.ts";
import {
  type ChangeOptions,
  CommitChanges,
  type Comparison,
  type PairwiseComparison,
  withConflicts,
} from "./_commit_changes.ts";
import { LogMargin } from "./_log_margin.ts";
import { Decorations, type LogSettings } from "./_log_options.ts";
import { dateMode } from "./_revision_arguments.ts";
import { describeText } from "./describe.ts";

/** A buffer for output that grew beyond this (bytes) is not kept. */
const LARGE = 16 * 1024 * 1024;

/** The settings of one mail. */
export interface MailSettings {
  /** In front of the subject, as `[PATCH 2/3] `. */
  subjectPrefix: ByteString;
  /** Header lines that the user wants in every mail. */
  userHeaders: ByteString;
  /** The boundary of a mail with parts (RFC 2046). */
  boundary?: ByteString | undefined;
  /** Parts of a mail are shown as attachments rather than in place. */
  attach: boolean;
  /** Name of the patch inside a mail with parts. */
  fileName: ByteString;
  messageId?: ByteString | undefined;
  references?: ByteString[] | undefined;
  from?: Signature | undefined;
  /** Whether the body names the author even if that is the sender. */
  forcesInBodyFrom?: boolean | undefined;
  keepSubject?: boolean;
  zeroCommit?: boolean;
  signoff?: ByteString | undefined;
}

/** The headers that place a mail in its thread. */
function threadHeaders({ messageId, references = [] }: MailSettings): ByteString {
  const id = messageId === undefined ? "" : `Message-Id: <${messageId}>\n`;
  if (references.length === 0) return id;
  return `${id}In-Reply-To: <${references.at(-1)}>\nReferences: <${references.join(">\n\t<")}>\n`;
}

/** How {@linkcode CommitPrinter} shows commits. */
export interface CommitPrinterOptions extends ChangeOptions {
  /** Show the message, not only the id. */
  verbose: boolean;
  /** Show commits without differences too. */
  always: boolean;
  /** Compute differences. */
  diff: boolean;
  noCommitId?: boolean;
  /** Marks of `--left-right` and `--boundary`. */
  mark?: (id: ObjectId) => string;
  /** The value of `%m`. */
  formatMark?: (id: ObjectId) => string;
  children?: ReadonlyMap<ObjectId, readonly ObjectId[]>;
  mail?: MailSettings | undefined;
  /** The ref through which a commit was found (`--source` and `%S`). */
  source?: (id: ObjectId) => ByteString | undefined;
}

/** A tree of notes, and the line above each of its notes. */
interface Notebook {
  readonly tree: ObjectId;
  readonly title: ByteString;
}

function configuredNotes(cli: Cli): ByteString[] {
  const displayed = cli.config.entries.flatMap(({ key, value }) =>
    key === "notes.displayref" ? value ?? [] : []
  );
  return [chosenNotesRef(cli), ...cli.env.get("GIT_NOTES_DISPLAY_REF")?.split(":") ?? displayed];
}

/** The notes to show: the refs that match a pattern, ranked by the first that they match. */
function notebooks(cli: Cli, { defaultNotes, notesRefs }: LogSettings): Notebook[] {
  const { refs, objects } = cli.repo;
  const patterns = [
    ...defaultNotes || notesRefs.length === 0 ? configuredNotes(cli) : [],
    ...notesRefs,
  ];
  const rank = (name: ByteString) => patterns.findIndex((pattern) => matchesGlob(pattern, name));
  const listed = patterns.some(hasWildcard) ? refs.list("refs/").map(({ name }) => name) : [];
  const names = new Set([
    ...listed,
    ...patterns.filter((name) => name !== "" && !hasWildcard(name)),
  ]);

  return [...names].filter((name) => rank(name) >= 0).sort((a, b) => rank(a) - rank(b)).flatMap(
    (name) => {
      const id = refs.id(name);
      const tree = id && peelTo(objects, id, "tree");
      const title = `Notes (${name.replace(/^refs\/(notes\/)?/, "")}):`.replace(" (commits)", "");
      return tree ? { tree, title } : [];
    },
  );
}

/** The ref that notes go to. */
export function chosenNotesRef(cli: Cli): ByteString {
  return cli.env.get("GIT_NOTES_REF") ?? cli.config.get("core.notesref") ?? "refs/notes/commits";
}

/** The encoding that messages are shown in; "" leaves them as they are. */
export function outputEncoding(cli: Cli, option?: ByteString): ByteString {
  const chosen = option ?? cli.config.get("i18n.logoutputencoding") ??
    cli.config.get("i18n.commitencoding") ?? "UTF-8";
  return chosen.toLowerCase() === "none" ? "" : chosen;
}

/** A piece of an entry's text. `from` is the parent that the commit is compared with. */
type Part = (
  entry: { commit: WalkedCommit; context: PrettyContext; from: ObjectId | undefined },
) => ByteString;

/** The shape that all entries of a log have. */
interface Layout {
  readonly parts: readonly Part[];
  readonly between: ByteString;
  readonly after: ByteString;
  /** Whether a diff follows without a gap. */
  readonly touchesDiff?: boolean;
}

/** The styles that show notes through a placeholder, and so without a title. */
const TEMPLATE_STYLES = ["format", "reference"];

/** Shows commits. */
export class CommitPrinter {
  readonly #cli: Cli;
  readonly #settings: LogSettings;
  readonly #diff: DiffOutput;
  readonly #options: CommitPrinterOptions;
  readonly #colors: LogColors;
  readonly #decorations: Decorations;
  readonly #decorate: boolean;
  readonly #notes: Notebook[];
  /** The drawing, with `--graph`. */
  readonly graph: HistoryGraph | undefined;
  #layout: Layout | undefined;
  #entryCount = 0;
  /** The last commit that was compared with a parent differed from it. */
  lastDiffered = false;
  readonly #margin: LogMargin;
  readonly #changes: CommitChanges;
  readonly #plain: LogColors;
  #mailmap: Mailmap | undefined;
  #patchBuffer = new ByteWriter();

  constructor(cli: Cli, settings: LogSettings, diff: DiffOutput, options: CommitPrinterOptions) {
    this.#cli = cli;
    this.#settings = settings;
    this.#diff = diff;
    this.#options = options;
    this.#colors = diff.colors(cli);
    this.#plain = new LogColors(cli, false);
    this.#changes = new CommitChanges(cli, diff, options);
    this.#decorations = new Decorations(cli, settings);
    this.#decorate = settings.decorate === "short" || settings.decorate === "full" ||
      (settings.decorate === "auto" && currentProcess().isTerminal("stdout"));
    const wantNotes = settings.showNotes ??
      ((settings.pretty === "" && options.verbose && options.always) ||
        (settings.pretty === "format" && /%[-+ ]?N/.test(settings.format ?? "")));
    this.#notes = wantNotes ? notebooks(cli, settings) : [];
    if (settings.graph) {
      const configured = cli.config.get("log.graphcolors");
      const colors = this.#colors.on
        ? configured?.split(",").map((one) => diff.parseColor(one)).filter((one) => one !== "") ??
          ["31", "32", "33", "34", "35", "36", "1;31", "1;32", "1;33", "1;34", "1;35", "1;36"].map(
            (code) => `\x1b[${code}m`,
          )
        : [];
      this.graph = new HistoryGraph({ colors });
    }
    this.#margin = new LogMargin(cli, diff.linePrefix, this.graph);
  }

  /** Style of entries; `medium` where none was asked for. */
  get #style(): string {
    return this.#settings.pretty === "" ? "medium" : this.#settings.pretty;
  }

  get #delimiter(): ByteString {
    return this.#diff.nul ? "\0" : "\n";
  }

  /** Shows a commit, once for each comparison that it has. Returns whether anything was shown. */
  show(commit: WalkedCommit, reflog?: PrettyContext["reflog"]): boolean {
    const { diff: wantsDiff, always, noCommitId } = this.#options;
    const comparisons = wantsDiff ? this.#changes.of(commit) : [];
    this.lastDiffered = comparisons.length > 0;
    if (comparisons.length === 0 && always) this.#writeEntry(commit, reflog, undefined);

    for (const comparison of comparisons) {
      if (!noCommitId) this.#writeEntry(commit, reflog, comparison);
      if (!this.#diff.anyOutput) continue;
      if (comparison === "combined") this.#writeCombined(commit);
      else this.#writePairs(comparison);
    }
    return always || comparisons.length > 0;
  }

  /** Shows an entry for an object that is not a commit. */
  showOther(title: ByteString, text: ByteString): void {
    const gap = this.#entryCount++ > 0 ? "\n" : "";
    this.#cli.out(`${gap}${this.#colors.diff("commit")}${title}${this.#colors.reset}\n${text}`);
  }

  /** Writes a commit's text, up to where the output of `comparison` begins. */
  #writeEntry(
    commit: WalkedCommit,
    reflog: PrettyContext["reflog"],
    comparison: Comparison | undefined,
  ): void {
    const { between, parts, after, touchesDiff } = this.#layout ??= this.#chooseLayout();
    const from = comparison === "combined" ? undefined : comparison?.from;
    const entry = { commit, from, context: this.#context(commit, reflog) };
    const text = parts.reduce((text, part) => text + part(entry), "");
    const hasGap = comparison !== undefined && this.#diff.anyOutput && !touchesDiff;

    this.#margin.writeDelimiter(this.#entryCount++ === 0 ? "" : between);
    this.#margin.writeEntry(text);
    this.#margin.writeDelimiter(after);
    if (hasGap) this.#margin.write(this.#gapBefore(comparison, entry.context));
  }

  /** Returns the line between a message and its diff. `git am` ends a message at the first `---`. */
  #gapBefore(comparison: Comparison, { notes, mail }: PrettyContext): ByteString {
    if (comparison === "combined") return this.#delimiter;
    if (this.#style === "oneline") return "";

    const isMessageEnded = mail !== undefined && Boolean(notes);
    return this.#diff.wantsStat && this.#diff.wantsPatch && !isMessageEnded ? "---\n" : "\n";
  }

  #writeCombined({ id, parents }: WalkedCommit): void {
    const { pathspec, rawFull = false } = this.#options;
    this.#margin.writePrefixed(
      combinedDiff(this.#cli, parents, id, this.#diff, pathspec, { rawFull }),
    );
  }

  #writePairs({ pairs, conflicts }: PairwiseComparison): void {
    const [cli, diff, buffer] = [this.#cli, this.#diff, this.#patchBuffer];
    const { mail, rawFull = false } = this.#options;
    buffer.clear();
    diff.write(cli, buffer, pairs, rawFull, {
      indent: this.graph?.marginColumns ?? 0,
      ...mail?.boundary !== undefined && { patchPreamble: patchPartHeaders(mail) },
    });
    if (buffer.length > LARGE) this.#patchBuffer = new ByteWriter();

    if (conflicts !== undefined && diff.wantsPatch) {
      this.#margin.writePrefixed(withConflicts(cli, diff, toByteString(buffer.view()), conflicts));
    } else if (this.graph !== undefined) {
      this.#margin.writePrefixed(toByteString(buffer.view()));
    } else {
      cli.outBytes(buffer.bytes, buffer.length);
    }
  }

  #name(id: ObjectId): string {
    const { abbrevCommit, abbrevLength } = this.#settings;
    return abbrevCommit ? this.#cli.abbrev(id, abbrevLength) : id;
  }

  /** Returns the commit's id, and those that `--parents` and `--children` add. */
  #ids(commit: WalkedCommit): string {
    const parents = this.#settings.parents ? commit.parents : [];
    const children = this.#options.children?.get(commit.id) ?? [];
    return [commit.id, ...parents, ...children].map((id) => this.#name(id)).join(" ");
  }

  /** A graph shows the mark itself. */
  #sideMark(id: ObjectId): string {
    return this.graph === undefined ? this.#options.mark?.(id) ?? "" : "";
  }

  /** Returns what `--source` and `--decorate` add. */
  #refs(id: ObjectId): ByteString {
    const source = this.#settings.source ? this.#options.source?.(id) : undefined;
    const decorations = this.#decorate ? this.#decorations.text(id, this.#colors) : "";
    return source === undefined ? decorations : `\t${source}${decorations}`;
  }

  /** Returns the text that names the commit. */
  #heading(
    commit: WalkedCommit,
    reflog: PrettyContext["reflog"],
    from: ObjectId | undefined,
  ): ByteString {
    if (isMailStyle(this.#style)) return envelope(commit.id, this.#options.mail);

    const isOneLine = this.#style === "oneline";
    const words = [
      isOneLine ? "" : "commit",
      this.#sideMark(commit.id),
      this.#ids(commit),
      from === undefined ? "" : `(from ${this.#name(from)})`,
    ].filter((word) => word !== "");
    const title = this.#colors.diff("commit") + words.join(" ") + this.#colors.reset +
      this.#refs(commit.id);

    if (reflog === undefined) return title + (isOneLine ? " " : "\n");
    const { selector, who, message } = reflog;
    return isOneLine
      ? `${title} ${selector}: `
      : `${title}\nReflog: ${selector} (${who})\nReflog message: ${message}\n`;
  }

  /** Chooses, once for all commits, the parts that an entry consists of and what surrounds it. */
  #chooseLayout(): Layout {
    const { showSignature, format, terminator } = this.#settings;
    const ended = { between: "", after: this.#delimiter };
    const separated = { between: this.#delimiter, after: "" };

    const ids: Part = ({ commit }) =>
      this.#sideMark(commit.id) + this.#ids(commit) + this.#refs(commit.id);
    const heading: Part = ({ commit, context, from }) =>
      this.#heading(commit, context.reflog, from);
    const verdict: Part[] = showSignature ? [({ commit }) => this.#verdict(commit.id)] : [];
    const template = this.#measured(({ commit, context }) => this.#styled(commit.id, context));
    // In a mail, notes go below a `---`, which keeps them out of the commit that `git am` makes.
    const noteRule = this.#options.mail === undefined ? "" : "---\n";
    const annotated = this.#measured(({ commit, context }) =>
      this.#styled(commit.id, context) + (context.notes ? noteRule + context.notes : "")
    );
    const summary: Part = (entry) => entry.context.reflog?.message ?? annotated(entry);

    const layouts: Record<string, Layout> = {
      format: {
        ...terminator ? ended : separated,
        parts: [...verdict, template],
        ...format === "" && { after: "", touchesDiff: true },
      },
      ids: { ...ended, parts: [ids], touchesDiff: true },
      oneline: { ...ended, parts: [heading, ...verdict, summary] },
      reference: { ...ended, parts: [...verdict, template] },
    };
    return layouts[this.#options.verbose ? this.#style : "ids"] ??
      { ...separated, parts: [heading, ...verdict, annotated] };
  }

  /** Makes a part announce its length, if `--log-size` asks for that. */
  #measured(part: Part): Part {
    if (!this.#settings.logSize) return part;
    return (entry) => {
      const text = part(entry);
      return `log size ${text.length}\n${text}`;
    };
  }

  /** Returns what the signing program says of a commit, coloured by the outcome. */
  #verdict(id: ObjectId): ByteString {
    const { grade, report } = verifyObject(this.#cli, id);
    const color = this.#colors.diff(grade === "G" || grade === "U" ? "frag" : "whitespace");
    return report.replace(/[^\n]+/g, (line) => color + line + this.#colors.reset);
  }

  /** Returns a commit's headers and message in the output's encoding. */
  #styled(id: ObjectId, context: PrettyContext): ByteString {
    const encoding = outputEncoding(this.#cli, this.#settings.encoding);
    const stored = readCommit(this.#cli.repo.objects, id);
    let commit = reencodeCommit(stored, encoding, this.#style === "raw");

    const signer = this.#options.mail?.signoff;
    if (signer !== undefined) {
      commit = { ...commit, message: appendTrailer(commit.message, `Signed-off-by: ${signer}`) };
    }
    return formatMessage(id, commit, { ...context, encoding: encoding || undefined });
  }

  #context(commit: WalkedCommit, reflog: PrettyContext["reflog"]): PrettyContext {
    const { mail } = this.#options;
    const style = this.#style;
    let check: Verification | undefined;
    return {
      style,
      signature: (letter) => signatureField(check ??= verifyObject(this.#cli, commit.id), letter),
      format: this.#settings.format,
      abbrev: (id) =>
        this.#diff.abbrev === 0 ? id : this.#cli.abbrev(id, this.#settings.abbrevLength),
      date: dateMode(this.#cli, this.#settings.date),
      now: currentTime(this.#cli.env),
      decorate: (id, form, color) => {
        const colors = color ? this.#colors : this.#plain;
        return form === "bare"
          ? this.#decorations.text(id, colors, "", ", ", "")
          : this.#decorations.text(id, colors);
      },
      describe: (id, args) => describeText(this.#cli, id, args),
      source: this.#options.source?.(commit.id),
      columns: terminalColumns(this.#cli),
      graphWidth: this.graph?.marginColumns ?? 0,
      ...(this.#settings.expandTabs === undefined ? {} : { expandTabs: this.#settings.expandTabs }),
      mark: this.#options.formatMark?.(commit.id) ?? ">",
      color: this.#colors.on,
      autoColor: (kind) => kind === "commit" ? this.#colors.diff("commit") : this.#colors.reset,
      reflog,
      parents: commit.parents,
      ...(this.#settings.mailmap ? { mailmap: this.#mailmap ??= readMailmap(this.#cli.repo) } : {}),
      readMailmap: () => this.#mailmap ??= readMailmap(this.#cli.repo),
      notes: this.#notesOn(commit.id).map(TEMPLATE_STYLES.includes(style) ? bareNote : titledNote)
        .join(""),
      ...(isMailStyle(style)
        ? {
          mail: {
            subjectPrefix: mail?.subjectPrefix ?? "[PATCH] ",
            moreHeaders: mail === undefined ? "" : mail.userHeaders + multipartHeaders(mail),
            plain: mail?.boundary !== undefined,
            keepSubject: mail?.keepSubject ?? false,
            from: mail?.from,
            forcesInBodyFrom: mail?.forcesInBodyFrom,
          },
        }
        : {}),
    };
  }

  /** Reads a commit as `--grep` sees it: the notes that are shown count as part of its message. */
  readonly readWithNotes = (id: ObjectId): Commit => {
    const commit = readCommit(this.#cli.repo.objects, id);
    if (this.#notes.length === 0) return commit;

    const notes = this.#notesOn(id).map(({ text }) => text);
    return { ...commit, message: commit.message + notes.join("") };
  };

  #notesOn(id: ObjectId): Note[] {
    const store = this.#cli.repo.objects;
    return this.#notes.flatMap(({ tree, title }) => {
      const blob = findNote(store, tree, id);
      return blob ? { title, text: toByteString(readBlob(store, blob)) } : [];
    });
  }
}

interface Note {
  readonly title: ByteString;
  readonly text: ByteString;
}

function bareNote({ text }: Note): ByteString {
  return text.replace(/[^\n]$/, "$&\n");
}

function titledNote(note: Note): ByteString {
  return `\n${note.title}\n${bareNote(note).replace(/[^\n]*\n/g, "    $&")}`;
}

/** Returns the start of a mail. Its date is fixed, so that programs can recognise a patch. */
export function envelope(id: ObjectId, mail: MailSettings | undefined): ByteString {
  const sender = mail?.zeroCommit ? "0".repeat(id.length) : id;
  return `From ${sender} Mon Sep 17 00:00:00 2001\n${mail ? threadHeaders(mail) : ""}`;
}

/** Returns the headers of a mail with parts, and the start of the part with the message. */
function multipartHeaders({ boundary }: MailSettings): ByteString {
  if (boundary === undefined) return "";
  return `MIME-Version: 1.0\nContent-Type: multipart/mixed; boundary="${boundary}"\n\n` +
    `This is a multi-part message in MIME format.\n--${boundary}\n` +
    "Content-Type: text/plain; charset=UTF-8; format=fixed\nContent-Transfer-Encoding: 8bit\n\n";
}

/** Returns the start of the part with the patch. */
function patchPartHeaders({ boundary, attach, fileName: name }: MailSettings): ByteString {
  return `\n--${boundary}\nContent-Type: text/x-patch; name="${name}"\n` +
    "Content-Transfer-Encoding: 8bit\n" +
    `Content-Disposition: ${attach ? "attachment" : "inline"}; filename="${name}"\n\n`;
}
