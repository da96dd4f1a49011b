/**
 * The stored state of a bisection, as a value that is read whole, edited in memory and saved.
 *
 * @module
 */
import { type ByteString, joinLines } from "../../_bytes.ts";
import { readTextIfAny, removeFile, writeFile } from "../../_files.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import type { Repository } from "../../repository.ts";

const MARKS = "refs/bisect/";
/** `BISECT_START` is written first and removed last, so that `reset` works after any crash. */
const FILES = {
  origin: "BISECT_START",
  basesTested: "BISECT_ANCESTORS_OK",
  firstParent: "BISECT_FIRST_PARENT",
  lastReport: "BISECT_RUN",
  offered: "BISECT_EXPECTED_REV",
  paths: "BISECT_NAMES",
  terms: "BISECT_TERMS",
  log: "BISECT_LOG",
};
type Field = keyof typeof FILES;
const FIELDS = Object.keys(FILES) as Field[];

/** The lines of each file that exists, and the refs. */
export interface Ledger extends Partial<Record<Field, readonly ByteString[] | undefined>> {
  /** The marked commits, by the names of their refs below `refs/bisect/`. */
  marks: Map<ByteString, ObjectId>;
  /** The commit under test, in a bisection that checks nothing out. */
  cursor?: ObjectId | undefined;
}

/** The words for the commits with the change and before it. */
export interface Terms {
  bad: ByteString;
  good: ByteString;
}

/** Returns the terms in use, or else the default ones. */
export function termsOf({ terms: [bad = "bad", good = "good"] = [] }: Ledger): Terms {
  return { bad, good };
}

/** Sorts the marked commits by their verdicts. */
export function verdictsOf(
  ledger: Ledger,
): { bad: ObjectId | undefined; good: ObjectId[]; skipped: Set<ObjectId> } {
  const { marks } = ledger;
  const { bad, good } = termsOf(ledger);
  const marked = (term: ByteString) =>
    [...marks].filter(([name]) => name.startsWith(`${term}-`)).map(([, id]) => id).sort();
  return { bad: marks.get(bad), good: marked(good), skipped: new Set(marked("skip")) };
}

/** Reads the state, which has no `origin` unless a bisection is running. */
export function readLedger({ refs, paths }: Repository): Ledger {
  const marks = new Map(refs.list(MARKS).map(({ name, id }) => [name.slice(MARKS.length), id]));
  const ledger: Ledger = { marks, cursor: refs.id("BISECT_HEAD") };
  for (const field of FIELDS) {
    const text = readTextIfAny(`${paths.gitDir}/${FILES[field]}`);
    ledger[field] = text === "" ? [] : text?.replace(/\n$/, "").split("\n");
  }
  return ledger;
}

/** Appends where it can, so that a crash does not take the log so far with it. */
function updateFile(path: ByteString, text: ByteString): void {
  const old = readTextIfAny(path);
  if (old === undefined || !text.startsWith(old)) writeFile(path, text);
  else if (text !== old) {
    writeFile(path, text.slice(old.length), { append: true });
  }
}

/** Makes the stored state equal to a ledger, and touches only what differs. */
export function saveLedger(repo: Repository, ledger: Ledger): void {
  const { refs, algorithm: { zero } } = repo;
  const stored = readLedger(repo);
  const pathOf = (field: Field) => `${repo.paths.gitDir}/${FILES[field]}`;
  for (const field of FIELDS) {
    if (ledger[field] !== undefined) updateFile(pathOf(field), joinLines(ledger[field]));
  }

  for (const name of new Set([...stored.marks.keys(), ...ledger.marks.keys()])) {
    const newId = ledger.marks.get(name) ?? zero;
    if (newId !== stored.marks.get(name)) refs.update({ name: MARKS + name, newId });
  }
  if (ledger.cursor !== stored.cursor) {
    refs.update({
      name: "BISECT_HEAD",
      newId: ledger.cursor ?? zero,
      noDeref: true,
      skipReflog: true,
    });
  }

  for (const field of FIELDS.toReversed()) {
    if (ledger[field] === undefined) removeFile(pathOf(field));
  }
}
