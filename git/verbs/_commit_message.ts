/**
 * Where the message of a commit comes from, and the text around it for the editor.
 *
 * @module
 */
import { type ByteString, toByteString, trimSpace } from "../_bytes.ts";
import { readTextIfAny } from "../_files.ts";
import { formatDate } from "../date.ts";
import type { GitIndex } from "../index_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";
import { bodyOf, subjectOf } from "../pretty.ts";
import type { MakeCommitOptions } from "./commit.ts";
import type { StatusSettings } from "./status.ts";
import type { CommitOrigin } from "./commit_index.ts";
import { type Context, die, Exit } from "./context.ts";
import { cleanupMessage, commentCharacter } from "./message.ts";
import { longStatus, type StatusInfo } from "./status_text.ts";
import { showVerbose } from "./_verbose_status.ts";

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
export interface ComposedMessage {
  text: ByteString;
  /** The source of the message, as arguments of the hook `prepare-commit-msg`. */
  source: ByteString[];
  /** A merge's message that has a line of scissors already. */
  hasScissors: boolean;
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
  return readCommit(context.repo.objects, commitNamed(context, name)).message;
}

/** A message, or a part of one, with the hook's words for where it is from (githooks). */
type Draft = Pick<ComposedMessage, "text" | "source">;

/** The text that the options supply, if they supply any. */
function givenDraft(context: Context, { options, fixup, reuse }: CommitRequest): Draft | undefined {
  const source = ["message"];
  if (options.message?.length) {
    const paragraphs = options.message.map((text) => text.replace(/(?<=[^\n])$/, "\n"));
    return { text: paragraphs.filter(Boolean).join("\n"), source };
  }
  if (options.file !== undefined) return { text: context.readArgument(options.file), source };
  if (fixup?.prefix === "fixup") return { text: "", source };
  if (fixup?.prefix === "amend") {
    // The subject of an earlier amendment only addresses its target.
    const old = messageOf(context, fixup.commit);
    return { text: old.startsWith("amend!") ? bodyOf(old) : old, source };
  }
  if (reuse === undefined) return undefined;
  return { text: messageOf(context, reuse), source: ["commit", reuse] };
}

/** The text that a merge, a squashed merge or a cherry-pick has left for this commit. */
function pendingDraft(context: Context): Draft | undefined {
  const squash = readTextIfAny(context.gitPath("SQUASH_MSG"));
  const merge = readTextIfAny(context.gitPath("MERGE_MSG"));
  if (squash === undefined && merge === undefined) return undefined;
  return {
    text: (squash ?? "") + (merge ?? ""),
    source: [squash === undefined ? "merge" : "squash"],
  };
}

function templateDraft({ template, origin }: CommitRequest): Draft {
  if (template !== undefined) {
    const text = readTextIfAny(template) ?? die(`Cannot read '${template}': the file is missing`);
    return { text, source: ["template"] };
  }
  if (origin === "commit") return { text: "", source: [] };
  return { text: "", source: origin === "merge" ? ["merge"] : ["commit", "CHERRY_PICK_HEAD"] };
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

/** Takes the message from wherever the options say. */
export function composeMessage(context: Context, request: CommitRequest): ComposedMessage {
  const draft = givenDraft(context, request) ?? pendingDraft(context) ?? templateDraft(request);
  const text = autosquashSubject(context, request) + draft.text;

  // The blank lines of a template are places to write in.
  const keepsLayout = request.cleanup === "verbatim" || draft.source[0] === "template";
  return {
    text: keepsLayout ? text : cleanupMessage(text, "whitespace", "#"),
    source: request.options.squash === undefined ? draft.source : ["message", ""],
    hasScissors: text.includes(scissors(commentCharacter(context, text))),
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
    hasScissors: boolean;
  },
): ByteString {
  const { comment, settings } = details;
  const { amend, cleanup, verbose } = request;
  const cutsAll = cleanup === "scissors";
  const cut = details.hasScissors ? "" : explainedScissors(comment);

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

/** Cleans the text that the editor and the hooks have left. Fails if the user wrote nothing. */
export function acceptMessage(
  { options, cleanup, verbose, template, fixup }: CommitRequest,
  text: ByteString,
  comment: string,
): ByteString {
  const clean = (text: ByteString) => cleanupMessage(text, cleanup, comment);
  const message = clean(verbose > 0 ? cleanupMessage(text, "cut", comment) : text);
  if (options.allowEmptyMessage) return message;

  // With `verbatim`, every byte counts as the user's.
  const isVerbatim = cleanup === "verbatim";
  const written = isVerbatim ? message : substanceOf(message);
  const offered = template === undefined || isVerbatim ? "" : readTextIfAny(template) ?? "";
  const objections = {
    "Aborting commit due to empty commit message.": written === "",
    "Nothing was committed, because the message is still the template.":
      written === substanceOf(clean(offered)),
    "Aborting commit due to empty commit message below the line 'amend!'.":
      fixup?.prefix === "amend" && message.startsWith("amend! ") &&
      substanceOf(bodyOf(message)) === "",
  };
  const objection = Object.entries(objections).find(([, holds]) => holds);
  if (objection !== undefined) throw new Exit(1, `${objection[0]}\n`);
  return message;
}
