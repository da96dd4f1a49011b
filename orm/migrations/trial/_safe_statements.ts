/**
 * The statements that a trial may run in the live database. Each only writes to the catalog, so a
 * rollback undoes it, and evaluates no expression, since the trial's tables never get a row.
 *
 * @module
 */
import { FULL_NAME, IF, KIND, masked, NAME, nameOf } from "../text/postgres_names.ts";
import { statementsIn } from "../../sql_text/statements.ts";

const anyOf = (...sources: string[]) => new RegExp(`^(?:${sources.join("|")})`, "iu");

const MODIFIERS = String.raw`(?:(?:OR\s+REPLACE|UNIQUE|UNLOGGED|GLOBAL|LOCAL|TEMP|TEMPORARY|` +
  String.raw`RECURSIVE|CONSTRAINT)\s+)*`;
const ATTACHED = String.raw`(?:TRIGGER|POLICY|RULE)\s`;

const SAFE = anyOf(
  String.raw`CREATE\s+${MODIFIERS}(?:${KIND}|${ATTACHED}|OPERATOR\s)`,
  String.raw`CREATE\s+(?:EXTENSION|SERVER)\s`,
  String.raw`CREATE\s+SCHEMA\s+${IF}${NAME}\s*(?:AUTHORIZATION\s+${NAME}\s*)?;?\s*$`,
  String.raw`DROP\s+SCHEMA\s+${IF}${NAME}(?!\s*,|[\p{L}\w$])`,
  String.raw`(?:ALTER|DROP)\s+(?:${KIND}|${ATTACHED})(?!ALL\s+IN\b)`,
);
/** Of a list of functions, only the first name could be redirected. */
const DROPS_FUNCTIONS = /^DROP\b[^]*\)\s*,/i;
/** It would lock a role or need one that the trial has not created. */
const CHANGES_OWNER = new RegExp(String.raw`^ALTER\b[^,]*\sOWNER\s+TO\s+${NAME}\s*;?\s*$`, "iu");
const CHANGES_ROWS = anyOf(String.raw`(?:INSERT\s+INTO|UPDATE|DELETE\s+FROM)\s`);
const FILLS_TABLE = new RegExp(
  String.raw`^CREATE\s+${MODIFIERS}(?:TABLE|MATERIALIZED\s+VIEW)\s+${IF}${FULL_NAME}\s*` +
    String
      .raw`(?:(?:WITH\s*)?\([^()]*\)\s*|(?:USING|TABLESPACE)\s+${NAME}\s+|ON\s+COMMIT\s+\w+(?:\s+ROWS)?\s+)*AS\b`,
  "iu",
);
/** Statements that are left out although they may change a table. */
const MAY_SHAPE =
  /^(?:CALL|EXECUTE|IMPORT|ALTER\s+SCHEMA|DROP\s+(?:SCHEMA|OWNED|EXTENSION|FUNCTION))\b/i;

/** The start of a piece of PL/pgSQL, up to the statement that it may hold. */
const CONTROL_FLOW = anyOf(
  String.raw`(?:\s*(?:<<\w+>>|(?:BEGIN|ELSE|EXCEPTION|LOOP)\b|` +
    String.raw`(?:IF|ELSE?IF|WHEN|CASE)\b[^]*?\bTHEN\b(?![^]*\bEND\b[^]*\bTHEN\b)|` +
    String.raw`(?:FOR|FOREACH|WHILE)\b[^]*?\bLOOP\b))*\s*`,
);
/** The statements of PL/pgSQL that only read, provided that they call no volatile function. */
const READS = anyOf(
  String.raw`(?:END|NULL|RAISE|RETURN|EXIT|CONTINUE|GET|SELECT|PERFORM)\b`,
  String.raw`[\w.]+\s*:?=`,
);
/** Words by which a query writes, locks or repeats. */
const ACTS =
  /\b(?:INSERT|UPDATE|DELETE|MERGE|SHARE|EXECUTE|WHILE)\b|(?:^|BEGIN|THEN|ELSE)\s*LOOP\b/i;
const BLOCK =
  /^DO\s+(?:LANGUAGE\s+'?plpgsql'?\s+)?(?<tag>\$\w*\$|')(?<body>[^]*)\k<tag>\s*(?:LANGUAGE\s+'?plpgsql'?\s*)?;?\s*$/i;

/** The volatile functions that some code calls. A custom one may do anything, even create tables. */
export type Volatility = "none" | "built-in" | "custom";

/** The ways in which a trial treats the parts of a statement. */
export interface TrialRules {
  /** Rewrites a safe statement so that it reaches only the trial's objects. */
  redirect(statement: string): Promise<string | undefined>;
  /** Rewrites code that only reads so that it sees the trial's objects. */
  redirectReads(code: string): Promise<string>;
  /** Looks up the functions of these names. */
  volatilityOf(names: readonly string[]): Promise<Volatility>;
  /** Gets what was left out although it may change a table. */
  onOmitted(statement: string): void;
}

function volatilityIn(code: string, rules: TrialRules): Promise<Volatility> {
  const calls = code.matchAll(new RegExp(String.raw`(${NAME})\s*\(`, "gu"));
  return rules.volatilityOf(Array.from(calls, ([, name]) => nameOf(name!)));
}

async function safeDefinition(statement: string, rules: TrialRules): Promise<string | undefined> {
  const code = masked(statement);
  if (!SAFE.test(code) || DROPS_FUNCTIONS.test(code) || CHANGES_OWNER.test(code)) {
    const mayShape = MAY_SHAPE.test(code) ||
      (/^(?:SELECT|PERFORM)\b/i.test(code) && await volatilityIn(code, rules) === "custom");
    if (mayShape) rules.onOmitted(statement);
    return undefined;
  }
  if (!FILLS_TABLE.test(code)) return await rules.redirect(statement);

  const end = /\s*(?:\bWITH\s+(?:NO\s+)?DATA\s*)?;?\s*$/i.exec(code)!.index;
  return await rules.redirect(`${statement.slice(0, end)} WITH NO DATA;`);
}

async function onlyReads(text: string, rules: TrialRules): Promise<boolean> {
  const code = masked(text);
  return !ACTS.test(code) && await volatilityIn(code, rules) === "none";
}

/** Keeps a block's conditions and definitions, and makes its other statements do nothing. */
async function safeBlock(statement: string, rules: TrialRules): Promise<string | undefined> {
  const { tag, body } = BLOCK.exec(statement)?.groups ?? {};
  if (body === undefined) return undefined;

  const pieces: string[] = [];
  let isDeclaring = false;
  const source = tag === "'" ? body.replaceAll("''", "'") : body;
  for (const { text } of statementsIn(source, "postgres")) {
    const code = masked(text);
    const declare = /^\s*(?:BEGIN\s+)?DECLARE\b(?=\s*BEGIN\b)/i.exec(code)?.[0] ?? "";
    const start = declare.length + CONTROL_FLOW.exec(code.slice(declare.length))![0].length;
    const [head, rest, restCode] = [text.slice(0, start), text.slice(start), code.slice(start)];
    if (start > 0) isDeclaring = false;
    isDeclaring ||= /^DECLARE\b/i.test(restCode);
    if (!await onlyReads(isDeclaring ? text : head, rules)) return undefined;

    const isRead = isDeclaring || (READS.test(restCode) && await onlyReads(rest, rules));
    const safe = isRead ? await rules.redirectReads(rest) : await safeDefinition(rest, rules);
    pieces.push(`${await rules.redirectReads(head)}${safe ?? "NULL;"}`);
  }
  return `DO $_trial$\n${pieces.join("\n")}\n$_trial$`;
}

/** Returns the form of a statement that is safe in the live database, or `undefined` to leave it out. */
export async function safeForm(statement: string, rules: TrialRules): Promise<string | undefined> {
  if (CHANGES_ROWS.test(masked(statement))) {
    // Planning it shows whether it fits the schema.
    const redirected = await rules.redirect(statement);
    return redirected && `EXPLAIN ${redirected}`;
  }
  if (!/^DO\b/i.test(statement)) return await safeDefinition(statement, rules);

  const block = await safeBlock(statement, rules);
  if (block === undefined && /\b(?:CREATE|ALTER|DROP)\b/i.test(statement)) {
    rules.onOmitted(statement);
  }
  return block;
}
