/** Finds names in PostgreSQL's statements without parsing them. */
import { unquote } from "../../sql_text/sql_tokens.ts";
import { commentEnd, tokenPattern } from "../../sql_text/statements.ts";

/** The source of a pattern for a name in quotes. */
export const QUOTED = String.raw`"(?:[^"]|"")+"`;
/** The source of a pattern for one name, with or without quotes. */
export const NAME = String.raw`(?:${QUOTED}|(?<![\p{L}\w$])[\p{L}_][\p{L}\w$]*)`;
/** The source of a pattern for a name that may have a schema. */
export const FULL_NAME = String.raw`${NAME}(?:\s*\.\s*${NAME})?`;
/** The source of a pattern for an optional `IF EXISTS` or `IF NOT EXISTS`. */
export const IF = String.raw`(?:IF\s+(?:NOT\s+)?EXISTS\s+)?`;
/** The source of a pattern for the kinds of objects that a trial makes in its own schemas. */
export const KIND = String.raw`(?:(?:FOREIGN\s+)?TABLE|(?:MATERIALIZED\s+)?VIEW|INDEX|SEQUENCE|` +
  String.raw`TYPE|DOMAIN|FUNCTION|PROCEDURE|ROUTINE|AGGREGATE|COLLATION|STATISTICS|` +
  String.raw`TEXT\s+SEARCH\s+(?:CONFIGURATION|DICTIONARY))\s+`;

const CREATED = new RegExp(
  String.raw`\b(?:CREATE\s+(?:\w+\s+){0,3}?${KIND}${IF}|RENAME\s+TO\s+)(?<name>${FULL_NAME})`,
  "giu",
);

/** Stands for a space within a quoted name, so that no keyword is found there. No SQL holds it. */
const HIDDEN_SPACE = "\0";

/** A name as the catalog holds it. */
export interface ObjectName {
  readonly schema: string | undefined;
  readonly name: string;
}

/** Reads one name as PostgreSQL does. */
export function nameOf(written: string): string {
  if (written[0] === '"') return unquote(written).replaceAll(HIDDEN_SPACE, " ");
  return written.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase());
}

/** Reads a name that may have a schema. */
export function objectNameOf(written: string): ObjectName {
  const parts = written.match(new RegExp(NAME, "gu"))!.map(nameOf);
  return { schema: parts.at(-2), name: parts.at(-1)! };
}

/** The objects that a text creates, also within blocks and by renaming. */
export function createdIn(text: string): ObjectName[] {
  return Array.from(text.matchAll(CREATED), ({ groups }) => objectNameOf(groups!.name!));
}

/** The roles that a text creates, also within blocks. */
export function rolesCreatedIn(text: string): string[] {
  const pattern = new RegExp(String.raw`\bCREATE\s+(?:ROLE|USER)\s+(${NAME})`, "giu");
  return Array.from(text.matchAll(pattern), ([, name]) => nameOf(name!));
}

/** Hides a text's comments, its strings and the spaces in its names. All else keeps its position. */
export function masked(text: string): string {
  const tokens = tokenPattern("postgres");
  let result = "";
  for (let match; (match = tokens.exec(text)) !== null;) {
    const [token] = match;
    if (token === "/*") {
      const end = commentEnd(text, tokens.lastIndex);
      tokens.lastIndex = end < 0 ? text.length : end;
    }

    const isComment = token === "/*" || token.startsWith("--");
    const isString = token.length > 1 && /^(?:[eE]?'|\$)/.test(token);
    const kept = isComment
      ? ""
      : isString
      ? "'".repeat(token.length)
      : token.replaceAll(" ", HIDDEN_SPACE);
    result = result.padEnd(match.index) + kept;
  }
  return result.padEnd(text.length);
}
