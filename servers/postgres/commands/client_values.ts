// Text and values as a client sends and receives them.
import { applyModifier, constrain, parseValue } from "../analyzer/coercion.ts";
import type { AnalyzerContext } from "../analyzer/context.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { unsupported } from "../sql_error.ts";
import type { StateContext } from "../state/context.ts";
import { decodeText, markEscapeStrings } from "../syntax/lexer.ts";
import type { Type, Value } from "../types/mod.ts";

export function decodeClientText(backend: CatalogContext, bytes: Uint8Array): string {
  // For a few ASCII characters, a decoder costs far more than the work.
  for (let i = 0, text = ""; bytes.length <= 12 && bytes[i]! > 0 && bytes[i]! < 0x80;) {
    text += String.fromCharCode(bytes[i]!);
    if (++i === bytes.length) return text;
  }
  return backend.clientEncoding?.toText(bytes) ?? decodeText(bytes);
}

/** The messages and hints of `escape_string_warning`, by the character after the backslash. */
const ESCAPE_WARNINGS: Record<string, [subject: string, hint: string]> = {
  "'": ["\\'", "Double the quote, or put E before the string."],
  "\\": ["\\\\", "Put E before a string that escapes a backslash, as in E'a\\\\b'."],
  other: ["escape", "Put E before a string with escapes, as in E'a\\tb'."],
};

const MAY_HAVE_ESCAPES = /\\|&'/;

/** A client's SQL in a form that means the same under any setting, as stored definitions need. */
export function standardized(backend: StateContext, sql: string): string {
  if (!MAY_HAVE_ESCAPES.test(sql) || backend.setting("standard_conforming_strings") === "on") {
    return sql;
  }
  return markEscapeStrings(sql, (position, escaped) => {
    if (backend.setting("escape_string_warning") === "off") return;
    const [subject, hint] = ESCAPE_WARNINGS[escaped] ?? ESCAPE_WARNINGS.other!;
    backend.notice("WARNING", "22P06", `nonstandard use of ${subject} in a string literal`, {
      hint,
      position,
    });
  });
}

export function checkBinary(type: Type): void {
  if (!type.send || !type.receive) throw unsupported(`the binary format of type ${type.sqlName}`);
}

export function decodeValue(
  backend: AnalyzerContext,
  type: Type,
  bytes: Uint8Array | null,
  binary?: boolean,
  typmod = -1,
): Value {
  if (!binary || !bytes) {
    return parseValue(backend, type, bytes && decodeClientText(backend, bytes), typmod);
  }
  checkBinary(type);
  return constrain(
    backend,
    type,
    applyModifier(type, type.receive!(new Uint8Array(bytes), backend), typmod),
  );
}
