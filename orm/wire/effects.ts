/** Tells from the tokens of SQL what it may do to its transaction and its session. */
import { commentEnd, Nesting, tokenPattern } from "../sql_text/statements.ts";
import { KEYWORDS, READING_FUNCTIONS, WRITING_FUNCTIONS } from "../sql_text/known_calls.ts";
import { addUses, type Use } from "./_parameter_uses.ts";

/**
 * The role of one statement:
 *
 * - `begin`, `commit`, `rollback`, and `mode` for `SET TRANSACTION`;
 * - `setting`: only changes the session, as `SET` and `LISTEN` do;
 * - `inert`: another command that stores nothing, such as `SHOW` or `SAVEPOINT`;
 * - `read`: a query that shows no sign of writing;
 * - `procedure`: may commit by itself before it ends;
 * - `write`: everything else.
 */
export type Step =
  | "begin"
  | "commit"
  | "rollback"
  | "mode"
  | "setting"
  | "inert"
  | "read"
  | "procedure"
  | "write";

/** The effects of a statement or a script. Those of triggers, views and operators are not seen. */
export interface Effects {
  readonly steps: Step[];
  /** Whether it is known to leave its session alone. */
  isShareable: boolean;
  /** Whether it leaves its session alone if its `calls` do. */
  isPlain: boolean;
  /** Whether it may leave something in the session without a command tag, apart from its `calls`. */
  leaves: boolean;
  /** The functions that only the catalog can judge, by their plain names in lower case. */
  readonly calls: string[];
  /** Whether it has a `COPY`. */
  copies: boolean;
  /** Whether it takes an advisory lock for the session, and does not release it. */
  locks: boolean;
  /** Whether it ends with a `set_config()` that only later statements could use. */
  configures: boolean;
  /** Whether it has a literal such as `'now'`, whose value is fixed when it is parsed. */
  readsClock: boolean;
  /** The parameters without a cast, whose types the server infers, by index. */
  readonly inferred: Map<number, Use>;
}

const STEPS: ReadonlyMap<string, Step> = new Map([
  ["begin", "begin"],
  ["start", "begin"],
  ["commit", "commit"],
  ["end", "commit"],
  ["rollback", "rollback"],
  ["abort", "rollback"],
  ["set", "setting"],
  ["listen", "setting"],
  ["show", "inert"],
  ["savepoint", "inert"],
  ["release", "inert"],
  ["reset", "inert"],
  ["discard", "inert"],
  ["unlisten", "inert"],
  ["call", "procedure"],
  ["do", "procedure"],
]);

const READS = ["select", "with", "values", "table", "("];
const WRITES = ["insert", "update", "delete", "merge"];
/** Other commands that evaluate a query. */
const EVALUATES = ["explain", "copy", "declare"];
/** After these, a name and a parenthesis are a table or a type rather than a call. */
const BEFORE_NAME = ["into", "as", "with", "recursive", "copy", ")"];
const BEFORE_TEMPORARY = ["create", "replace", "global", "local"];

const NAME = /^["\p{L}_]/u;
/** A name that the catalog spells the same way, and that is safe in a literal. */
const PLAIN_CALL = /^(?:[^.]+\.)?(?<quote>"?)(?<name>[a-z_][a-z0-9_$]{0,62})\k<quote>$/;
const SESSION_LOCK = /^"?pg_(?:try_)?advisory_lock(?:_shared)?"?$/;
const CLOCK_LITERAL = /^'\s*(?:now|today|tomorrow|yesterday)\b/;
/** PostgreSQL cuts names at 63 bytes, and only the start of a literal matters here. */
const MAX_TOKEN_LENGTH = 66;

/** Yields each statement's tokens in lower case, without comments. `ends` gets their offsets. */
export function* tokenize(text: string, ends?: number[]): Generator<string[]> {
  // An insert of many rows is mostly parameters and punctuation, so those are tried first.
  const pattern = new RegExp(`\\$\\d+,?|[(),]|${tokenPattern("postgres").source}`, "gu");
  const maySplit = text.includes(";");
  let nesting = new Nesting(true);
  let words: string[] = [];

  for (let match; (match = pattern.exec(text)) !== null;) {
    const word = match[0].slice(0, MAX_TOKEN_LENGTH).toLowerCase();
    if (word.startsWith("--")) {
      // A carriage return ends the comment too.
      const end = match[0].indexOf("\r");
      if (end >= 0) pattern.lastIndex = match.index + end;
    } else if (word === "/*") {
      const end = commentEnd(text, pattern.lastIndex);
      if (end < 0) break;
      pattern.lastIndex = end;
    } else if (maySplit && nesting.take(word.toUpperCase())) {
      if (words.length > 0) {
        ends?.push(pattern.lastIndex);
        yield words;
      }
      words = [];
      nesting = new Nesting(true);
    } else words.push(word);
  }

  if (words.length > 0) yield words;
}

/** Returns the functions that a query calls. Those outside `pg_catalog` keep their schema. */
function callsIn(words: readonly string[]): string[] {
  const calls: string[] = [];
  for (let at = 1; at < words.length; at++) {
    const word = words[at]!;
    if (words[at + 1] !== "(" || !NAME.test(word)) continue;

    const schema = words[at - 1] === "." ? words[at - 2] : undefined;
    const start = schema === undefined ? at : at - 2;
    // The first field of a select follows the parenthesis of `DISTINCT ON`.
    const isField = words[start - 1] === ")" && words.includes("distinct");
    if (BEFORE_NAME.includes(words[start - 1]!) && !isField) continue;

    if (schema !== undefined && schema !== "pg_catalog") calls.push(`${schema}.${word}`);
    else if (!KEYWORDS.has(word)) calls.push(word);
  }
  return calls;
}

function stepOf(words: readonly string[], calls: readonly string[]): Step {
  const [first = "", second] = words;
  if (second === "transaction" && first === "set") return "mode";
  if (second === "transaction" && first === "prepare") return "commit";
  if (second === "prepared" && (first === "commit" || first === "rollback")) return "write";
  if (first === "rollback" && words.includes("to")) return "inert";
  if (!READS.includes(first)) {
    return STEPS.get(first) ?? (words.includes("concurrently") ? "procedure" : "write");
  }

  if (words.some((word) => word === "into" || WRITES.includes(word))) return "write";
  return calls.every((name) => READING_FUNCTIONS.has(name)) ? "read" : "write";
}

/** Whether the word at an index creates a temporary object or changes a setting. */
function leavesState(word: string, at: number, words: readonly string[]): boolean {
  if (word.length === 1 || word[0] === "$") return false;

  switch (word.replaceAll('"', "")) {
    case "set_config":
    case "pg_temp":
      return true;
    case "pg_settings":
      return words.includes("update");
    case "temp":
    case "temporary":
      return BEFORE_TEMPORARY.includes(words[at - 1]!) ||
        (words[at - 1] === "into" && !WRITES.includes(words[at - 2]!));
    default:
      return SESSION_LOCK.test(word);
  }
}

/** The position of the parenthesis that closes the one at `open`. */
function closingOf(words: readonly string[], open: number): number {
  let depth = 0;
  for (let at = open; at < words.length; at++) {
    if (words[at] === "(") depth++;
    else if (words[at] === ")" && --depth === 0) return at;
  }
  return words.length;
}

/** Whether a query that calls `set_config()` does so for the statements that follow it. */
function configuresLater(words: readonly string[], calls: readonly string[]): boolean {
  // The words outside these calls.
  const rest: string[] = [];
  for (let at = 0; at < words.length; at++) {
    if (words[at] !== "set_config" || words[at + 1] !== "(") {
      rest.push(words[at]!);
      continue;
    }
    at = closingOf(words, at + 1);
    const isLocal = /^'?t(?:rue)?'?$/.test(words[at - 1]!);
    if (!isLocal) return true;
  }

  // A local setting has a use if the same statement selects something else, which may read it.
  const [list] = rest.join(" ").split(/ (?:from|where) /);
  const isAlone = /^select(?: pg_catalog \.| as \S+| ,)*$/.test(list!);
  const readsNothing = !rest.includes("from") && calls.every((name) => name === "set_config");
  return words[0] === "select" && (isAlone || readsNothing);
}

function addStatement(effects: Effects, words: readonly string[]): void {
  const first = words[0]!;
  const isQuery = READS.includes(first) || WRITES.includes(first);
  const calls = isQuery || EVALUATES.includes(first) ? callsIn(words) : [];

  const step = stepOf(words, calls);
  effects.steps.push(step);
  const ends = step === "commit" || step === "rollback";
  if (ends && words.at(-1) === "chain" && words.at(-2) === "and") effects.steps.push("begin");

  for (const call of calls) {
    if (READING_FUNCTIONS.has(call) || WRITING_FUNCTIONS.has(call)) continue;
    const name = PLAIN_CALL.exec(call)?.groups?.name;
    if (name === undefined) effects.leaves = true;
    else if (!effects.calls.includes(name)) effects.calls.push(name);
  }

  const runsUnknownCode = first === "call" || first === "do" || first === "execute";
  effects.leaves ||= runsUnknownCode || words.some(leavesState);
  effects.isPlain &&= (isQuery || first === "show") && !effects.leaves;
  effects.isShareable = effects.isPlain && effects.calls.length === 0;

  for (const name of calls) {
    if (SESSION_LOCK.test(name)) effects.locks = true;
    else if (name.startsWith("pg_advisory_unlock")) effects.locks = false;
  }
  effects.copies ||= first === "copy";
  effects.configures = calls.includes("set_config") && configuresLater(words, calls);

  effects.readsClock ||= words.some((word) => word[0] === "'" && CLOCK_LITERAL.test(word));
  addUses(effects.inferred, words);
}

const MAX_KNOWN_TEXTS = 2_000;
const MAX_KNOWN_CHARACTERS = 2_000_000;
const known = new Map<string, Readonly<Effects>>();
let knownCharacters = 0;

/** Returns the effects of a statement or a script. Recent texts are remembered. */
export function effectsOf(text: string): Readonly<Effects> {
  const found = known.get(text);
  if (found !== undefined) return found;

  const effects: Effects = {
    steps: [],
    isShareable: true,
    isPlain: true,
    leaves: false,
    calls: [],
    copies: false,
    locks: false,
    configures: false,
    readsClock: false,
    inferred: new Map(),
  };
  for (const words of tokenize(text)) addStatement(effects, words);

  knownCharacters += text.length;
  if (known.size < MAX_KNOWN_TEXTS && knownCharacters <= MAX_KNOWN_CHARACTERS) {
    known.set(text, effects);
  } else {
    known.clear();
    knownCharacters = 0;
  }
  return effects;
}

/** The course of the transaction through a statement or a script. */
export interface Course {
  /** Whether a transaction is open afterwards. */
  isOpen: boolean;
  /** Whether it may make a change permanent. A query may call a view that writes. */
  mayCommit: boolean;
  /** Whether it may have done so even if it fails. */
  mayCommitPartly: boolean;
}

/** Follows a text that starts inside a transaction, or outside of one. */
export function courseOf(text: string, isOpen: boolean): Course {
  const { steps } = effectsOf(text);
  const course = { isOpen, mayCommit: false, mayCommitPartly: false };

  steps.forEach((step, at) => {
    if (step === "begin" || step === "rollback") course.isOpen = step === "begin";
    else if (step === "commit") {
      course.isOpen = false;
      course.mayCommit = true;
      course.mayCommitPartly ||= at < steps.length - 1;
    } else if (!course.isOpen && (step === "read" || step === "write" || step === "procedure")) {
      course.mayCommit = true;
      course.mayCommitPartly ||= step === "procedure";
    }
  });
  return course;
}
