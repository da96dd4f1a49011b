/**
 * Creating and deleting tags.
 *
 * @module
 */
import type { GitErrorReason } from "../errors.ts";
import { type ByteString, toByteString } from "../_bytes.ts";
import { readTextIfAny, removeFile, writeFile } from "../_files.ts";
import { deleteRef } from "./branch.ts";
import { type Context, decline, die, Exit } from "./context.ts";
import { cleanupMessage, commentCharacter } from "./message.ts";
import { signText } from "./signing.ts";
import { formatDate } from "../text/date.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { formatTag, isObjectType, parseSignature, type Tag } from "../objects/objects.ts";
import { subjectOf } from "../history/message_parts.ts";
import { isShortName } from "../refs/ref_name.ts";

/** The options of git-tag, by their long names. One that is left out follows the settings. */
export interface TagOptions {
  annotate?: boolean | undefined;
  cleanup?: ByteString | undefined;
  createReflog?: boolean | undefined;
  edit?: boolean | undefined;
  file?: ByteString | undefined;
  force?: boolean | undefined;
  localUser?: ByteString | undefined;
  message?: readonly ByteString[] | undefined;
  sign?: boolean | undefined;
}

/** Deletes tags; returns the exit code. */
export function deleteTags(context: Context, names: ByteString[]): number {
  const { repo } = context;
  let failed = 0;
  for (const name of names) {
    const id = repo.refs.id(`refs/tags/${name}`);
    if (id === undefined) {
      context.failureReason = "not_found";
      failed = context.error(`There is no tag '${name}'`);
      continue;
    }
    if (!deleteRef(context, `refs/tags/${name}`)) failed = 1;
    else context.out(`Deleted tag '${name}' (was ${context.abbrev(id)})\n`);
  }
  return failed;
}

function reflogMessage(context: Context, id: ObjectId): ByteString {
  const { objects } = context.repo;
  const type = objects.describe(id)?.type;
  const what = (): ByteString => {
    if (type !== "commit") return `${type === "tag" ? "other tag" : type ?? "unknown"} object`;
    const commit = readCommit(objects, id);
    const { time } = parseSignature(commit.committer);
    return `${subjectOf(commit.message)}, ${formatDate(time, "+0000", { type: "short" })}`;
  };
  const action = context.env.get("GIT_REFLOG_ACTION") ?? `tag: tagging ${context.abbrev(id)}`;
  return `${action} (${what()})`;
}

/** Looks up a tag's name and object. Fails with all that is wrong with them. */
function surveyTag(context: Context, name: ByteString, target: ByteString, force = false): NewTag {
  const ref = `refs/tags/${name}`;
  const replaced = context.repo.refs.id(ref);
  const id = context.tryRevision(target);

  const problems = new Map<GitErrorReason, ByteString>();
  if (replaced && !force) {
    problems.set("exists", `tag '${name}' already exists; pass -f to move it`);
  }
  if (!isShortName(name)) problems.set("invalid", `'${name}' is not allowed as the name of a tag`);
  if (id === undefined) problems.set("not_found", `Cannot find an object named '${target}'`);

  const [reason] = problems.keys();
  if (reason) decline(reason, [...problems.values()].join("\n"));
  return { name, target, id: id!, replaced };
}

/** Tags a revision; returns the exit code. */
export function makeTag(
  context: Context,
  name: ByteString,
  target: ByteString,
  options: TagOptions,
): number {
  const { refs, algorithm: { zero } } = context.repo;
  const tag = surveyTag(context, name, target, options.force);
  const style = styleOf(context, options);

  const update = {
    name: `refs/tags/${name}`,
    oldId: tag.replaced ?? zero,
    newId: style ? annotate(context, tag, style) : tag.id,
    message: reflogMessage(context, tag.id),
    createReflog: options.createReflog === true,
  };
  refs.update(update);

  const hasMoved = ![zero, update.newId].includes(update.oldId);
  if (hasMoved) context.out(`Updated tag '${name}' (was ${context.abbrev(update.oldId)})\n`);
  return 0;
}

/** The tag that is being made. */
interface NewTag {
  readonly name: ByteString;
  /** The tagged object, as the user named it. */
  readonly target: ByteString;
  readonly id: ObjectId;
  /** The value of the tag until now. */
  readonly replaced: ObjectId | undefined;
}

/** The way in which an annotated tag gets its message and its signature. */
interface Style {
  /** The text of `-m` or `-F`. */
  readonly given: ByteString | undefined;
  readonly edits: boolean;
  readonly cleanup: ByteString;
  readonly signs: boolean;
  readonly key: ByteString | undefined;
}

const CLEANUP_MODES = ["strip", "whitespace", "verbatim"];

/** Reads the options and the settings. Returns `undefined` for a lightweight tag. */
function styleOf(context: Context, options: TagOptions): Style | undefined {
  const { config } = context;
  const { message = [], file, cleanup = "strip", localUser: key } = options;
  if (message.length > 0 && file !== undefined) die("Cannot combine -F with -m");
  if (!CLEANUP_MODES.includes(cleanup)) {
    die(`The cleanup mode must be strip, whitespace or verbatim, not '${cleanup}'`);
  }

  const paragraphs = file === undefined ? message : [context.readArgument(file)];
  const given = paragraphs.length > 0 ? paragraphs.join("\n\n") : undefined;
  // `tag.forceSignAnnotated` yields to an explicit `--annotate`; `tag.gpgSign` does not.
  const isImplied = given !== undefined && !options.annotate;
  const signs = key !== undefined || (options.sign ?? config.bool("tag.gpgsign") ?? false) ||
    (isImplied && config.bool("tag.forcesignannotated") === true);

  if (!signs && !options.annotate && given === undefined) return undefined;
  return { given, edits: given === undefined || options.edit === true, cleanup, signs, key };
}

/** An annotated tag in the making. Its edited message stays in a file until the tag is stored. */
class TagDraft {
  readonly #context: Context;
  readonly #tag: NewTag;
  readonly #style: Style;
  readonly #path: ByteString;

  constructor(context: Context, tag: NewTag, style: Style) {
    this.#context = context;
    this.#tag = tag;
    this.#style = style;
    this.#path = context.gitPath("TAG_EDITMSG");
  }

  /** The text that the message starts out as. */
  #proposal(): ByteString {
    const { given, cleanup } = this.#style;
    const { name, replaced } = this.#tag;
    if (given !== undefined) return given;

    const comment = commentCharacter(this.#context);
    const fate = cleanup === "strip" ? "are left out" : "stay in the message, so delete these";
    const instructions = `\n${comment}\n${comment} Describe the tag ${name} above.\n` +
      `${comment} Lines that begin with '${comment}' ${fate}.\n`;
    return (replaced && tagBody(this.#context, replaced)) || instructions;
  }

  #edited(text: ByteString): ByteString {
    writeFile(this.#path, text);
    explainFailure(
      () => this.#context.edit(this.#path),
      1,
      "To tag without an editor, pass -m MESSAGE or -F FILE.\n",
    );
    return readTextIfAny(this.#path) ?? "";
  }

  /** Obtains the final message, from the editor if need be. */
  compose(): ByteString {
    const { given, edits, cleanup } = this.#style;
    const text = edits ? this.#edited(this.#proposal()) : this.#proposal();
    const message = cleanupMessage(text, cleanup, commentCharacter(this.#context));
    return message === "" && given === undefined
      ? die("No tag was made, because the message is empty")
      : message;
  }

  /** Stores the tag object with a message and any signature, and ends the draft. */
  store(type: Tag["type"], message: ByteString): ObjectId {
    const context = this.#context;
    const { signs, key, edits } = this.#style;
    const header = {
      object: this.#tag.id,
      type,
      tag: this.#tag.name,
      tagger: context.ident("committer"),
    };

    const signature = !signs ? "" : explainFailure(
      () => signText(context, toByteString(formatTag({ ...header, message })), key),
      128,
      `error: No tag was made\n${edits ? `Your message is kept in ${this.#path}\n` : ""}`,
    );
    const id = context.repo.objects.write(
      "tag",
      formatTag({ ...header, message: message + signature }),
    );
    removeFile(this.#path);
    return id;
  }
}

/** Runs a step that relies on another program; its failure gets an exit code and an explanation. */
function explainFailure<T>(step: () => T, code: number, explanation: ByteString): T {
  try {
    return step();
  } catch (error) {
    throw error instanceof Exit ? new Exit(code, error.text + explanation) : error;
  }
}

/** Stores a tag object, and returns its id. */
function annotate(context: Context, tag: NewTag, style: Style): ObjectId {
  const type = context.repo.objects.describe(tag.id)?.type ?? "";
  if (!isObjectType(type)) die("Cannot tag an object of an unknown type");

  const draft = new TagDraft(context, tag, style);
  const id = draft.store(type, draft.compose());

  if (type === "tag") {
    context.advise(
      "nestedTag",
      "The new tag points to another tag. To point it to that tag's object instead:\n" +
        `git tag -f ${tag.name} ${tag.target}^{}\n` +
        "Set advice.nestedTag to false to hide this hint.",
    );
  }
  return id;
}

/** The message of an annotated tag without its signature; "" for anything else. */
function tagBody(context: Context, id: ObjectId): ByteString {
  const object = context.repo.objects.read(id);
  if (object?.type !== "tag") return "";
  const text = toByteString(object.data);
  const at = text.indexOf("\n\n");
  if (at < 0) return "";
  const body = text.slice(at + 2);
  const signature = body.search(/^-----BEGIN (PGP|SSH|SIGNED) /m);
  return signature < 0 ? body : body.slice(0, signature);
}
