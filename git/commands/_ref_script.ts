/**
 * The input of `update-ref --stdin`, read as a stream of updates and control words.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { unquotePath } from "../text/quote.ts";
import { isRefName } from "../refs/ref_name.ts";
import type { RefUpdate } from "../refs/ref_store.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";

/** The words that divide the updates into transactions. */
const CONTROLS = ["abort", "commit", "prepare", "start"] as const;
export type Control = typeof CONTROLS[number];

/** A value that follows the name of a ref. */
interface Slot {
  readonly field: "newId" | "oldId";
  readonly isOptional?: true;
  readonly forbidsZero?: true;
}

/** The instructions of git-update-ref. The field `zeroed` is the zero ID unless a slot fills it. */
const INSTRUCTIONS = new Map<ByteString, { slots: Slot[]; zeroed: Slot["field"] }>([
  ["create", { slots: [{ field: "newId", forbidsZero: true }], zeroed: "oldId" }],
  ["delete", { slots: [{ field: "oldId", isOptional: true, forbidsZero: true }], zeroed: "newId" }],
  ["update", {
    slots: [{ field: "newId" }, { field: "oldId", isOptional: true }],
    zeroed: "newId",
  }],
  ["verify", { slots: [{ field: "oldId", isOptional: true }], zeroed: "oldId" }],
]);

/** A space and a word, which is plain or quoted as in C. */
const ARGUMENT = / (?:"(?:[^"\\]|\\[abtnvfr"\\]|\\[0-3][0-7]{2})*"|(?!")[^ ]*)/gy;

/** The ID that a value stands for. The empty value is the zero ID. */
export function idOfValue(cli: Cli, text: ByteString): ObjectId {
  const { zero } = cli.repo.algorithm;
  if (text === "" || text === zero) return zero;
  return cli.tryRevision(text) ?? die(`Cannot find an object named '${text}'`);
}

/** Splits what follows the first word of a line. */
function lineArguments(tail: ByteString): ByteString[] {
  const words = tail.match(ARGUMENT) ?? [];
  if (words.join("") !== tail) die(`The arguments have malformed quotes:${tail}`);
  return words.map((word) => word[1] === '"' ? unquotePath(word.slice(1))!.path : word.slice(1));
}

/** With `-z`, every slot has a record of its own, which is empty to leave an optional value out. */
function recordArguments(
  cli: Cli,
  name: ByteString,
  slots: readonly Slot[],
  records: Iterator<ByteString>,
): ByteString[] {
  const values = slots.flatMap(({ isOptional, forbidsZero }) => {
    const value = records.next().value ?? die(`The input ends within the values for '${name}'`);
    if (value === "" && isOptional) return [];
    if (value === "" && !forbidsZero) {
      cli.warn(`Deleting ${name}, because it is given no new value`);
    }
    return [value];
  });
  return [name, ...values];
}

function updateOf(cli: Cli, word: ByteString, [name = "", ...values]: ByteString[]): RefUpdate {
  const { zero } = cli.repo.algorithm;
  const { slots, zeroed } = INSTRUCTIONS.get(word)!;
  const ids = values.map((text) => idOfValue(cli, text));

  const fits = isRefName(name, { oneLevel: true }) && ids.length <= slots.length &&
    slots.every((slot, at) =>
      at < ids.length ? !slot.forbidsZero || ids[at] !== zero : slot.isOptional
    );
  if (!fits) {
    const expected = slots.map(({ field, isOptional, forbidsZero }) =>
      `${isOptional ? "optionally " : ""}its ${field === "newId" ? "new" : "old"} value${
        forbidsZero ? ", which may not be zero" : ""
      }`
    );
    die(`Cannot ${word} '${name}': this takes a valid ref, and ${expected.join(", and ")}`);
  }

  return {
    name,
    [zeroed]: zero,
    ...Object.fromEntries(ids.map((id, at) => [slots[at]!.field, id])),
  };
}

/** Yields each statement as soon as it has arrived, since the writer may wait for an answer. */
export function* readRefScript(
  cli: Cli,
  usesNul: boolean,
): Generator<RefUpdate | Control, undefined> {
  const records = cli.stdinLines(usesNul ? "\0" : "\n");
  let modifiers: Partial<RefUpdate> = {};

  for (const record of records) {
    const word = record.split(" ", 1)[0]!;
    const tail = record.slice(word.length);
    const slots = INSTRUCTIONS.get(word)?.slots;

    if (slots !== undefined) {
      const args = usesNul
        ? recordArguments(cli, tail.slice(1), slots, records)
        : lineArguments(tail);
      yield { ...updateOf(cli, word, args), ...modifiers };
      modifiers = {};
    } else if (record === "option no-deref") modifiers = { noDeref: true };
    else {yield CONTROLS.find((control) => control === record) ??
        die(`There is no instruction '${record}'`);}
  }
}
