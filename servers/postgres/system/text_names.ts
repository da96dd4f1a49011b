// Names that are given as text, as in `nextval('my-app.ids')`. Unlike SQL, such text has no comments, key words
// or operators: it is split at dots, and what is not quoted is folded.
import { SqlError } from "../sql_error.ts";
import type { Name } from "../syntax/ast.ts";
import { ASCII_CASING } from "../types/casing.ts";
import { Scanner } from "../types/scanner.ts";
import { truncateName } from "../types/text.ts";

const PART = /"(?<quoted>(?:[^"]|"")*)"(?!")|[^". \t-\r][^. \t-\r]*/y;

function invalidName(): SqlError {
  return new SqlError("42602", "invalid name syntax");
}

function splitName(text: string): string[] {
  const scanner = new Scanner(text);
  const parts: string[] = [];
  do {
    const match = scanner.skipSpace().match(PART);
    if (!match) throw invalidName();
    parts.push(
      truncateName(match.groups!.quoted?.replaceAll('""', '"') ?? ASCII_CASING.lower(match[0])),
    );
  } while (scanner.skipSpace().accept("."));

  if (!scanner.done) throw invalidName();
  return parts;
}

/** The name of a schema or a role. */
export function simpleName(text: string): string {
  const [name, ...others] = splitName(text);
  if (others.length > 0) throw invalidName();
  return name!;
}

/** A name that may have a schema and a database. */
export function dottedName(text: string, noun: "relation" | "qualified" = "qualified"): Name {
  const parts = splitName(text);
  if (parts.length > 3) {
    const message = `improper ${noun} name (too many dotted names): ${parts.join(".")}`;
    throw new SqlError("42601", message);
  }
  return { name: parts.at(-1)!, schema: parts.at(-2), database: parts.at(-3) };
}

/** The name of a function or an operator, and the SQL of its types within their parentheses. */
export function splitSignature(text: string): [Name, string] {
  const open = /^(?:"[^"]*"|[^"(])*/.exec(text)![0].length;
  if (text[open] !== "(") throw new SqlError("22P02", "expected a left parenthesis");
  const name = dottedName(text.slice(0, open));
  if (!text.trimEnd().endsWith(")")) throw new SqlError("22P02", "expected a right parenthesis");
  return [name, text.slice(open)];
}
