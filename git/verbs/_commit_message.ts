/**
 * Where the message of a commit comes from, and the text around it for the editor.
 *
 * @module
 */
import { type ByteString, toByteString, trimSpace } from "../_bytes.ts";
import { exists, readTextIfAny } from "../_files.ts";
import { formatDate } from "../text/date.ts";
import type { GitIndex } from "../index_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";
import { bodyOf, subjectOf } from "../history/message_parts.ts";
import type { MakeCommitOptions } from "./commit.ts";
import type { StatusSettings } from "./status.ts";
import type { CommitOrigin } from "./merging/merge_state.ts";
import { type Context, die, Exit } from "./context.ts";
import { addSignoff, cleanupMessage } from "./message.ts";
import { longStatus, type StatusInfo } from "./status_text.ts";
import { showVerbose } from "./_verbose_status.ts";
import { interpretTrailers } from "./add_trailers.ts";
import { readForReuse } from "./commit_encoding.ts";

/** How a message is cleaned, once the default is settled. */
export type Cleanup = "strip" | "whitespace" | "scissors" | "verbatim";

/** The commit that the options ask for. */
export interface CommitRequest {
  options: MakeCommitOptions;
  origin: CommitOrigin;
  amend: boolean;
  head: ObjectId | undefined;
  /** The commit whose message is taken (`-C`, `-c`, `--amend`). */
  reuse: ByteString | undefined;
  /** The commit whose author is taken. */
  authorFrom: ObjectId | undefined;
  fixup: { prefix: "fixup" | "amend"; commit: ByteString } | undefined;
  template: ByteString | undefined;
  opensEditor: boolean;
  allowEmpty: boolean;
  only: boolean;
  cleanup: Cleanup;
  verbose: number;
}

/** A message before the editor sees it. */
export interface Draft {
  text: ByteString;
  /** The source of the message, as arguments of the hook `prepare-commit-msg`. */
  source: ByteString[];
}

/** The line below which nothing belongs to the message. */
function scissors(comment: string): ByteString {
  return `${comment} ------------------------ >8 ------------------------\n`;
}

function explainedScissors(comment: string): ByteString {
  return `${
    scissors(comment)
  }${comment} The message ends at the line above, so leave that line as ` +
    "it is.\n";
}

/** The commit that an option names. Fails if there is none. */
export function commitNamed(context: Context, name: ByteString): ObjectId {
  const id = context.tryRevision(name);
  const commit = id === undefined ? undefined : peelTo(context.repo.objects, id, "commit");
  return commit ?? die(`Cannot find a commit named '${name}'`);
}

function messageOf(context: Context, name: ByteString): ByteString {
  return readForReuse(context, commitNamed(context, name)).message;
}

/** The text that the options supply, if they supply any. */
function givenDraft(context: Context, { options, fixup, reuse }: CommitRequest): Draft | undefined {
  const { file, message = [] } = options;
  const model = fixup ? fixup.prefix === "amend" && fixup.commit : reuse;
  const typed = file === undefined
    ? message.map((text) => text.replace(/(?<=[^\n])$/, "\n"))
    : [context.readArgument(file)];

  // The user's own words replace those of any commit.
  if (typeof model !== "string" || typed.length > 0) {
    const text = typed.filter(Boolean).join("\n");
    return fixup || typed.length > 0 ? { text, source: ["message"] } : undefined;
  }

  // The subject of an earlier amendment only addresses its target.
  const text = messageOf(context, model);
  return {
    text: fixup && text.startsWith("amend!") ? bodyOf(text) : text,
    source: fixup ? ["message"] : ["commit", model],
  };
}

/** The hook's words for a message that starts empty. */
const BLANK_SOURCES: Record<CommitOrigin, ByteString[]> = {
  "cherry-pick": ["commit", "CHERRY_PICK_HEAD"],
  commit: [],
  merge: ["merge"],
  rebase: ["commit", "CHERRY_PICK_HEAD"],
};

/** The text of the files that other commands have left for this commit, or else of the template. */
function storedDraft(context: Context, { template, origin }: CommitRequest): Draft {
  const left = ["squash", "merge"].map((word) => ({
    word,
    path: context.gitPath(`${word.toUpperCase()}_MSG`),
  }))
    .filter(({ path }) => exists(path));
  const files = left.length > 0 || template === undefined
    ? left
    : [{ word: "template", path: template }];

  const texts = files.map(({ path }) =>
    readTextIfAny(path) ?? die(`Cannot read '${path}': the file is missing`)
  );
  return { text: texts.join(""), source: files[0] ? [files[0].word] : BLANK_SOURCES[origin] };
}

/** The start of a message that `rebase --autosquash` is to fold into another commit. */
function autosquashSubject(context: Context, { options, fixup, reuse }: CommitRequest): ByteString {
  const target = fixup?.commit ?? options.squash;
  if (target === undefined) return "";

  // The reused message of the target itself already starts with the right subject.
  const marker = `${fixup?.prefix ?? "squash"}! `;
  const reusesTarget = (options.reuseMessage ?? options.reeditMessage) !== undefined &&
    commitNamed(context, reuse!) === commitNamed(context, target);
  return reusesTarget ? marker : `${marker}${subjectOf(messageOf(context, target))}\n\n`;
}

/** Returns the message that the options ask for, as the editor is to get it. */
export function composeMessage(context: Context, request: CommitRequest): Draft {
  const { options: { signoff, squash, trailer = [] }, cleanup } = request;
  const { text, source } = givenDraft(context, request) ?? storedDraft(context, request);

  // The blank lines of a template are places to write in.
  const mode = cleanup === "verbatim" || source[0] === "template" ? "verbatim" : "whitespace";
  const filters: ((text: ByteString) => ByteString)[] = [
    (text) => cleanupMessage(autosquashSubject(context, request) + text, mode, "#"),
    (text) => signoff ? addSignoff(context, text, { isDraft: true }) : text,
    (text) =>
      trailer.length > 0
        ? interpretTrailers(context, text, trailer.map((text) => ({ text })))
        : text,
  ];
  return {
    text: filters.reduce((text, filter) => filter(text), text),
    source: squash === undefined ? source : ["message", ""],
  };
}

/** Tells the user what happens to the text in the editor. */
function instructions({ cleanup, options }: CommitRequest, comment: string): ByteString[] {
  const fate = cleanup === "strip" ? "are left out" : "stay in the message";
  return [
    `Describe the change above. Lines that begin with '${comment}' ${fate}.`,
    ...options.allowEmptyMessage ? [] : ["To cancel, leave the message empty."],
  ];
}

/** Reminds the user of the operation that the commit ends. */
function conclusion({ origin }: CommitRequest): ByteString[] {
  if (origin === "commit") return [];

  const [what, ref] = origin === "merge"
    ? ["merge", "MERGE_HEAD"]
    : ["cherry-pick", "CHERRY_PICK_HEAD"];
  return [
    `This commit concludes a ${what}.`,
    `For an ordinary commit, quit and run: git update-ref -d ${ref}`,
  ];
}

/** The author and the date, where they are not simply the committer and now. */
function authorship(
  request: CommitRequest,
  author: ByteString,
  committer: ByteString,
): ByteString[] {
  const { name, email, time, zone } = parseSignature(author);
  const self = parseSignature(committer);
  const hasOwnDate = request.authorFrom !== undefined || request.options.date !== undefined;
  return [
    ...name === self.name && email === self.email ? [] : [`Author:    ${name} <${email}>`],
    ...hasOwnDate ? [`Date:      ${formatDate(time, zone, { type: "default" })}`] : [],
  ];
}

/** Returns the text shown below the message in the editor. */
export function messageTemplate(
  context: Context,
  request: CommitRequest,
  details: {
    author: ByteString;
    committer: ByteString;
    comment: string;
    info: StatusInfo;
    settings: StatusSettings;
    index: GitIndex;
    /** The message above it. */
    text: ByteString;
  },
): ByteString {
  const { comment, settings } = details;
  const { amend, cleanup, verbose } = request;
  const cutsAll = cleanup === "scissors";
  const cut = details.text.includes(scissors(comment)) ? "" : explainedScissors(comment);

  const notes = [
    conclusion(request),
    cutsAll ? [] : instructions(request, comment),
    authorship(request, details.author, details.committer),
  ].filter((lines) => lines.length > 0)
    .map((lines) => `${lines.map((line) => `${comment} ${line}\n`).join("")}${comment}\n`);
  const status = longStatus(context, details.info, {
    comment,
    amend,
    template: true,
    untrackedShown: settings.untracked !== "no",
    ignoredShown: false,
    aheadBehind: settings.aheadBehind,
    ignoreSubmodules: settings.ignoreSubmodules,
  });
  const remarks = notes.join("") + status.text;
  if (verbose <= 0) return `\n${cutsAll ? cut : ""}${remarks}`;

  // A patch is not made of comments, so only the scissors keep it out of the message.
  const patch = captured(
    context,
    () => showVerbose(context, details.index, verbose, amend, comment),
  );
  return `\n${cutsAll ? cut + remarks : remarks + cut}${patch}`;
}

function captured(context: Context, action: () => void): ByteString {
  const before = context.capture;
  let text = "";
  context.capture = (data) => text += toByteString(data);
  try {
    action();
  } finally {
    context.capture = before;
  }
  return text;
}

/** The lines of a message that say something: neither blank nor a sign-off. */
function substanceOf(message: ByteString): ByteString {
  return message.split("\n")
    .filter((line) => trimSpace(line) !== "" && !line.startsWith("Signed-off-by: ")).join("\n");
}

/** Returns the texts that a message can have without a word from the user, each with its fault. */
function boilerplate(
  { template, fixup, cleanup }: CommitRequest,
  message: ByteString,
  comment: string,
): Map<ByteString, string> {
  const address = fixup?.prefix === "amend" ? /^amend! (.+\n?)*/.exec(message)?.[0] : "";
  const offered = template && cleanup !== "verbatim" ? readTextIfAny(template) : "";

  // Where two are the same text, the later and plainer description wins.
  return new Map([
    [
      substanceOf(address ?? ""),
      "Aborting commit due to empty commit message below the line 'amend!'.",
    ],
    [
      substanceOf(cleanupMessage(offered ?? "", cleanup, comment)),
      "Nothing was committed, because the message is still the template.",
    ],
    ["", "Aborting commit due to empty commit message."],
  ]);
}

/** Cleans the text that the editor and the hooks have left. Fails if the user wrote nothing. */
export function acceptMessage(
  request: CommitRequest,
  text: ByteString,
  comment: string,
): ByteString {
  const { options, cleanup, verbose } = request;
  const message = cleanupMessage(
    verbose > 0 ? cleanupMessage(text, "cut", comment) : text,
    cleanup,
    comment,
  );

  // With `verbatim`, even blank lines count as the user's.
  const written = substanceOf(message) || (cleanup === "verbatim" ? message : "");
  const fault = boilerplate(request, message, comment).get(written);
  if (fault === undefined || options.allowEmptyMessage) return message;
  throw new Exit(1, `${fault}\n`);
}
