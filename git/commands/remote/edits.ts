/** The changes that `git remote` makes to a repository, as data, and the one place that makes them. */
import type { ByteString } from "../../_bytes.ts";
import { removeFile } from "../../_files.ts";
import { editConfig, renameSection, updateConfigFile } from "../../config.ts";
import { type Context, Exit } from "../../verbs/context.ts";

/** A change to the repository's configuration file. Without `to`, it removes what it names. */
export type SettingEdit =
  | { section: ByteString; to?: ByteString }
  | { key: ByteString; append: ByteString }
  | { key: ByteString; only?: ByteString; to?: ByteString };

/** Everything that one subcommand changes. */
export interface Edits {
  settings?: readonly SettingEdit[];
  /** A symbolic ref is deleted itself, not its target. */
  deletions?: readonly { name: ByteString; message?: ByteString }[];
  moves?: readonly { from: ByteString; to: ByteString; message: ByteString }[];
  links?: readonly { name: ByteString; target: ByteString; message: ByteString }[];
  obsoleteFiles?: readonly ByteString[];
  /** Text for standard error, once the changes are made. */
  notes?: readonly ByteString[];
}

/** The edits that add some values to a key. */
export function appending(key: ByteString, values: readonly ByteString[]): SettingEdit[] {
  return values.map((append) => ({ key, append }));
}

function edited(text: ByteString, source: string, edit: SettingEdit): ByteString {
  if ("section" in edit) {
    const result = renameSection(text, source, edit.section, edit.to);
    if (result !== undefined) return result;
    throw new Exit(1, `error: The section '${edit.section}' is not in the ${source}\n`);
  }
  if ("append" in edit) return editConfig(text, source, edit.key, edit.append, { add: true }).text;

  const matches = (value: ByteString) => edit.only === undefined || value === edit.only;
  return editConfig(text, source, edit.key, edit.to, { all: true, matches }).text;
}

/** Makes the changes. The settings go first and in one write, so a refusal there changes nothing. */
export function applyEdits(context: Context, edits: Edits): void {
  const { settings = [], deletions = [], moves = [], links = [] } = edits;
  if (settings.length > 0) {
    const path = `${context.repo.paths.commonDir}/config`;
    updateConfigFile(
      path,
      (original) => settings.reduce((text, edit) => edited(text, `file ${path}`, edit), original),
    );
    context.reopen();
  }

  const { refs } = context.repo;
  if (deletions.length > 0) {
    const newId = refs.algorithm.zero;
    refs.transaction(deletions.map((deletion) => ({ ...deletion, newId, noDeref: true })));
  }
  for (const { from, to, message } of moves) refs.rename(from, to, message);
  for (const { name, target, message } of links) refs.setSymbolic(name, target, message);

  for (const path of edits.obsoleteFiles ?? []) removeFile(path);
  for (const note of edits.notes ?? []) context.err(note);
}
