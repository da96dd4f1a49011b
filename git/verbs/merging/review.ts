/**
 * The parties that may change or reject the message of a commit or a merge, in the order of
 * githooks(5).
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { readTextIfAny, writeFile } from "../../_files.ts";
import { type Context, Exit } from "../context.ts";

/** A message that is up for review. */
interface Submission {
  /** The name of its file in the git directory. */
  readonly file: string;
  readonly text: ByteString;
  /** Its source, in the words of the hook `prepare-commit-msg`. */
  readonly source: readonly ByteString[];
  readonly edit: boolean | undefined;
  readonly noVerify: boolean | undefined;
  readonly env?: Record<string, string>;
}

function editorAccepts(context: Context, { file, env }: Submission): boolean {
  try {
    context.edit(context.gitPath(file), env);
    return true;
  } catch (error) {
    if (!(error instanceof Exit)) throw error;
    context.err(`${error.text}To do without an editor, pass -m MESSAGE or -F FILE.\n`);
    return false;
  }
}

/** Returns the text that all parties have accepted, or `undefined` once one rejects it. */
export function reviewMessage(context: Context, submission: Submission): ByteString | undefined {
  const { file, text, source, edit, noVerify, env = {} } = submission;
  const { gitDir, workTree } = context.repo.paths;
  const path = context.gitPath(file);
  const shown = gitDir === `${workTree}/.git` ? `.git/${file}` : path;
  const hookAccepts = (name: string, ...words: ByteString[]) =>
    context.runHook(name, [shown, ...words], { env }) === 0;

  writeFile(path, text);
  const isAccepted = hookAccepts("prepare-commit-msg", ...source) &&
    (!edit || editorAccepts(context, submission)) && (noVerify || hookAccepts("commit-msg"));
  return isAccepted ? readTextIfAny(path) ?? "" : undefined;
}
