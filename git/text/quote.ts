/**
 * Paths as commands print and read them.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";

/** The bytes that have an escape of their own, and what follows the backslash for each. */
const ESCAPED = '\x07\b\t\n\v\f\r"\\';
const ESCAPES = 'abtnvfr"\\';

/** Quotes a path as Git does in output: C-style when it has unusual bytes. */
export function quotePath(path: ByteString, quoteHigh = true): ByteString {
  let plain = true;
  for (let i = 0; i < path.length; i++) {
    const c = path.charCodeAt(i);
    if (c < 32 || c === 34 || c === 92 || c === 127 || (quoteHigh && c > 127)) {
      plain = false;
      break;
    }
  }
  return plain ? path : `"${quoteBody(path, quoteHigh)}"`;
}

/** The inside of a C-style quoted path. */
export function quoteBody(path: ByteString, quoteHigh = true): ByteString {
  let out = "";
  for (let i = 0; i < path.length; i++) {
    const c = path.charCodeAt(i);
    const simple = ESCAPED.indexOf(path[i]!);
    if (simple >= 0) out += `\\${ESCAPES[simple]}`;
    else if (c < 32 || c === 127 || (quoteHigh && c > 127)) {
      out += `\\${c.toString(8).padStart(3, "0")}`;
    } else out += path[i];
  }
  return out;
}

/** Reads a C-style quoted path; `undefined` when it is not one. */
export function unquotePath(text: ByteString): { path: ByteString; end: number } | undefined {
  if (!text.startsWith('"')) return undefined;
  let out = "";
  for (let i = 1; i < text.length; i++) {
    const c = text[i]!;
    if (c === '"') return { path: out, end: i + 1 };
    if (c !== "\\") {
      out += c;
      continue;
    }
    const e = text[++i];
    if (e === undefined) return undefined;
    if (ESCAPES.includes(e)) out += ESCAPED[ESCAPES.indexOf(e)];
    else if (e >= "0" && e <= "3") {
      const digits = text.slice(i, i + 3);
      if (!/^[0-3][0-7]{2}$/.test(digits)) return undefined;
      out += String.fromCharCode(parseInt(digits, 8));
      i += 2;
    } else return undefined;
  }
  return undefined;
}

/** A path from the top of the worktree as seen from a prefix such as `a/b/`. */
export function relativeToPrefix(path: ByteString, prefix: ByteString): ByteString {
  if (prefix === "" || path.startsWith(prefix)) {
    const rest = path.slice(prefix.length);
    return rest === "" ? "./" : rest;
  }
  const from = prefix.split("/").filter((part) => part !== "");
  const to = path.split("/");
  let i = 0;
  while (i < from.length && i < to.length - 1 && from[i] === to[i]) i++;
  if (i === to.length - 1 && path.endsWith("/") && from[i] === to[i]) i++;
  return "../".repeat(from.length - i) + to.slice(i).join("/");
}
