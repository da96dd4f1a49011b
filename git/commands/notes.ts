/**
 * `git notes`: text attached to objects.
 *
 * @module
 */
import { type ByteString, fromByteString, joinLines, toByteString } from "../_bytes.ts";
import { nativePath, readFileIfAny, writeFile } from "../_files.ts";
import { findNote, listNotes } from "../notes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readBlob } from "../objects/object_store.ts";
import { saveNotes } from "../verbs/commit_notes.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { chosenNotesRef } from "./_commit_printer.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";
import { commentCharacter } from "../verbs/message.ts";

const USAGE =
  "git notes [--ref REF] (add | append | edit | show | remove | list) [options] [OBJECT]\n" +
  "       git notes [--ref REF] copy FROM TO\n" +
  "       git notes [--ref REF] (prune | get-ref)";

const MAX_ARGUMENTS = new Map([
  ["list", 1],
  ["show", 1],
  ["add", 1],
  ["append", 1],
  ["edit", 1],
  ["copy", 2],
  ["prune", 0],
  ["get-ref", 0],
]);

/** The text that `-m`, `-F`, `-c` and `-C` give, paragraphs apart; `undefined` without any. */
function messageOf(cli: Cli, o: Options): ByteString | undefined {
  const parts: ByteString[] = [];
  for (const [key, value] of o.order) {
    if (typeof value !== "string") continue;
    if (key === "message") parts.push(clean(value));
    else if (key === "file") {
      const data = value === "-" ? cli.readStdin() : readFileIfAny(cli.fileArgument(value)) ??
        die(`Cannot read '${value}'`);
      parts.push(clean(toByteString(data)));
    } else if (key === "reuse-message" || key === "reedit-message") {
      const id = cli.tryRevision(value) ?? die(`Cannot find an object named '${value}'`);
      parts.push(toByteString(readBlob(cli.repo.objects, id)));
    }
  }
  return parts.length === 0 ? undefined : parts.join("\n");
}

function clean(text: ByteString): ByteString {
  const lines = text.split("\n").map((line) => line.replace(/[\t\v\f\r ]+$/, ""));
  const body = lines.join("\n").replace(/^\n+/, "").replace(/\n{3,}/g, "\n\n").replace(/\n+$/, "");
  return body === "" ? "" : `${body}\n`;
}

/** The makings of a new note: a part that stays as it is, then a part that the user may edit. */
interface Composition {
  readonly fixed: ByteString;
  readonly draft: ByteString;
  readonly needsEditor: boolean;
  /** Whether a note would be lost without the user's consent. */
  readonly overwrites: boolean;
}

function compositionOf(
  command: string,
  o: Options,
  old: ByteString | undefined,
  given: ByteString | undefined,
): Composition {
  const appends = command === "append";
  const [fixed = "", replaced = ""] = appends ? [old, ""] : ["", old];
  return {
    fixed,
    draft: given ?? replaced,
    needsEditor: given === undefined || (!appends && o.list("reedit-message").length > 0),
    overwrites: command === "add" && !o.flag("force") && old !== undefined && given !== undefined,
  };
}

const OPTIONS: OptionSpecs = [
  { names: ["allow-empty"] },
  { names: ["n", "dry-run"] },
  { names: ["F", "file"], kind: "list" },
  { names: ["f", "force"] },
  { names: ["ignore-missing"] },
  { names: ["m", "message"], kind: "list" },
  { names: ["c", "reedit-message"], kind: "list" },
  { names: ["C", "reuse-message"], kind: "list" },
  { names: ["stdin"] },
  { names: ["v", "verbose"] },
];

/** `git notes` */
export function run(cli: Cli, args: ByteString[]): number {
  const { repo } = cli;
  const outer = parseOptions(cli, args, [{ names: ["ref"], kind: "value" }], USAGE, {
    stopAtArgument: true,
  });
  const given = outer.text("ref");
  const ref = given === undefined
    ? chosenNotesRef(cli)
    : given.startsWith("refs/notes/")
    ? given
    : given.startsWith("notes/")
    ? `refs/${given}`
    : `refs/notes/${given}`;
  const [command = "list", ...rest] = outer.rest;
  const store = repo.objects;
  const tip = repo.refs.id(ref);
  const tree = tip === undefined ? undefined : peelTo(store, tip, "tree");
  const object = (name: ByteString | undefined): ObjectId =>
    cli.tryRevision(name ?? "HEAD") ?? die(`Cannot find an object named '${name ?? "HEAD"}'`);
  const save = (notes: ReadonlyMap<ObjectId, ObjectId>, message: ByteString): void => {
    if (!ref.startsWith("refs/notes/")) {
      die(`Cannot ${command} notes in ${ref}: notes belong below refs/notes/`);
    }
    saveNotes(cli, ref, tip, notes, message);
  };
  /** Gives objects a note, or with `undefined` none. */
  const assign = (targets: ObjectId[], note: ObjectId | undefined): void => {
    const chosen = new Set(targets);
    const before = [...listNotes(store, tree)];
    const others = before.filter(([id]) => !chosen.has(id));
    const added = note === undefined ? [] : targets.map((id) => [id, note] as const);
    if (added.length === 0 && others.length === before.length) return;

    save(
      new Map([...others, ...added]),
      `Notes ${note ? "added" : "removed"} by 'git notes ${command}'`,
    );
  };
  const o = parseOptions(cli, rest, OPTIONS, USAGE);
  if (o.rest.length > (MAX_ARGUMENTS.get(command) ?? Infinity)) {
    throw usageError("error: There are more arguments than this subcommand takes", USAGE);
  }
  if (command === "copy" && !o.flag("stdin") && o.rest.length === 0) {
    throw usageError("error: An argument is missing", USAGE);
  }
  switch (command) {
    case "list": {
      if (o.rest.length === 0) {
        for (const [id, note] of listNotes(store, tree)) cli.out(`${note} ${id}\n`);
        return 0;
      }
      const id = object(o.rest[0]);
      const note = findNote(store, tree, id);
      if (note === undefined) return cli.error(`There is no note for ${id}`);
      cli.out(`${note}\n`);
      return 0;
    }
    case "show": {
      const id = object(o.rest[0]);
      const note = findNote(store, tree, id);
      if (note === undefined) return cli.error(`There is no note for ${id}`);
      cli.out(readBlob(store, note));
      return 0;
    }
    case "get-ref":
      cli.out(`${ref}\n`);
      return 0;
    case "add":
    case "append":
    case "edit": {
      const id = object(o.rest[0]);
      const note = findNote(store, tree, id);
      const old = note && toByteString(readBlob(store, note));
      const { fixed, draft, needsEditor, overwrites } = compositionOf(
        command,
        o,
        old,
        messageOf(cli, o),
      );
      if (overwrites) return cli.error(`There is already a note for ${id}; pass -f to replace it`);

      const text = [fixed, needsEditor ? editNote(cli, id, draft) : draft].filter(Boolean).join(
        "\n",
      );
      const blob = text || o.flag("allow-empty")
        ? store.write("blob", fromByteString(text))
        : undefined;
      assign([id], blob);
      if (blob === undefined) cli.err(`Deleting the note of ${id}\n`);
      return 0;
    }
    case "copy": {
      const pairs = o.flag("stdin")
        ? [...cli.stdinLines()].map((line) => line.split(" "))
        : [o.rest];
      const notes = new Map(listNotes(store, tree));
      let code = 0;
      let copied = false;
      for (const pair of pairs) {
        if (o.flag("stdin") && pair.length < 2) {
          die(`Expected two objects on each line, but read '${pair[0]}'`);
        }
        const from = object(pair[0]), to = object(pair[1]);
        const note = notes.get(from);
        if (note === undefined) {
          if (!o.flag("stdin")) {
            code = cli.error(`There is no note to copy from ${from}`);
          }
        } else if (notes.has(to) && !o.flag("force")) {
          code = cli.error(
            `There is already a note for ${to}; pass -f to replace it`,
          );
        } else {
          notes.set(to, note);
          copied = true;
        }
      }
      if (copied) save(notes, "Notes added by 'git notes copy'");
      return code;
    }
    case "remove": {
      const names = o.flag("stdin") ? [...cli.stdinLines()] : o.rest.length > 0 ? o.rest : ["HEAD"];
      const ids = names.map(object);
      // An object that is named twice has a note only the first time.
      const firstMention = new Map(ids.map((id, at) => [id, at] as const).reverse());
      const notes = new Map(listNotes(store, tree));
      const found = ids.map((id, at) => notes.has(id) && firstMention.get(id) === at);
      const isAccepted = o.flag("ignore-missing") || !found.includes(false);

      if (isAccepted) assign(ids, undefined);
      cli.err(
        joinLines(
          names.map((name, at) =>
            found[at] ? `Deleting the note of ${name}` : `There is no note for ${name}`
          ),
        ),
      );
      return isAccepted ? 0 : 1;
    }
    case "prune": {
      const gone = [...listNotes(store, tree)].map(([id]) => id).filter((id) => !store.has(id));
      if (o.flag("verbose") || o.flag("dry-run")) cli.out(joinLines(gone));
      if (!o.flag("dry-run")) assign(gone, undefined);
      return 0;
    }
    default:
      throw new Exit(129, `error: There is no subcommand '${command}'\nusage: ${USAGE}\n`);
  }
}

/** Lets the user edit a note, and returns it without comments. */
function editNote(cli: Cli, target: ObjectId, text: ByteString): ByteString {
  const path = cli.gitPath("NOTES_EDITMSG");
  const comment = commentCharacter(cli);
  const help = `\n#\n# The text above becomes the note for this object:\n#\n# ${target}\n`;
  writeFile(
    path,
    text + help.replace(/^#/gm, () => comment),
  );
  cli.edit(path);
  const result = toByteString(readFileIfAny(path) ?? new Uint8Array(0)).split("\n").filter((
    line,
  ) => !line.startsWith(comment)).join("\n");
  Deno.removeSync(nativePath(path));
  return clean(result);
}
