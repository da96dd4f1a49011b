/** Keys and values of the store as people wrote them: namespaces and encodings, found by their bytes. */
import { codecs, type Database } from "../../../kv/mod.ts";
import { escapeBytes } from "../../../_internal/bytes/escape_bytes.ts";

const MARK = 0x21; // "!"
const EQUALS = 0x3d;
const MAX_NAMESPACES = 100;

/** A key, taken apart. */
export interface KeyName {
  /** Names of the namespaces around it, `users/posts`; empty for a key of the database itself. */
  readonly namespace: string;
  /** The key in it, as text. */
  readonly text: string;
}

/** Where the key itself begins, and the namespaces before it: `!users!!posts!=` and the key. */
function splitKey(key: Uint8Array): { at: number; names: string[] } {
  const names: string[] = [];
  let at = 0;
  while (key[at] === MARK) {
    const end = key.indexOf(MARK, at + 1);
    if (end <= at + 1) return { at: 0, names: [] };
    names.push(escapeBytes(key.subarray(at + 1, end)));
    at = end + 1;
  }
  return names.length > 0 && key[at] === EQUALS ? { at: at + 1, names } : { at: 0, names: [] };
}

function isPlain(text: string): boolean {
  return !/\p{Cc}|\uFFFD/u.test(text);
}

/** Bytes by the codec that they fit: text, else a tuple, else a number, else with escapes. */
function decodeBytes(bytes: Uint8Array): string {
  try {
    const text = codecs.utf8.decode(bytes);
    if (isPlain(text)) return text;
  } catch {
    // Not text.
  }
  try {
    const tuple = codecs.tuple.decode(bytes);
    if (escapeBytes(codecs.tuple.encode(tuple)) === escapeBytes(bytes)) {
      return JSON.stringify(
        tuple,
        (_, part) =>
          typeof part === "bigint"
            ? String(part)
            : part instanceof Uint8Array
            ? escapeBytes(part)
            : part,
      );
    }
  } catch {
    // Not a tuple.
  }
  if (bytes.length === 8) {
    const number = codecs.number.decode(bytes);
    const size = Math.abs(number);
    if (number === 0 || (size > 1e-9 && size < 1e16)) return String(number);
  }
  return escapeBytes(bytes);
}

export function nameOf(key: Uint8Array): KeyName {
  const { at, names } = splitKey(key);
  // Without a namespace there is no sign that a codec was used.
  const text = names.length === 0 ? escapeBytes(key) : decodeBytes(key.subarray(at));
  return { namespace: names.join("/"), text };
}

/** The bytes before a namespace's keys; undefined if the text does not name one. */
export function rootOf(namespace: string): Uint8Array | undefined {
  if (namespace === "") return undefined;
  const names = namespace.split("/").map((name) => `!${name}!`).join("");
  return codecs.utf8.encode(`${names}=`);
}

/** The namespaces that hold keys, found by jumping from one to the next. */
export function listNamespaces(db: Database): string[] {
  const found: string[] = [];
  let from: Uint8Array = Uint8Array.of(MARK);
  while (found.length < MAX_NAMESPACES) {
    const [key] = [...db.keys({ gte: from, lt: Uint8Array.of(MARK + 1), limit: 1 })];
    if (key === undefined) break;
    const { at, names } = splitKey(key);
    if (names.length === 0) {
      from = Uint8Array.from([...key, 0]);
      continue;
    }
    found.push(names.join("/"));
    // Behind "=", which ends the way to its keys, come those of the next.
    from = key.slice(0, at);
    from[at - 1] = EQUALS + 1;
  }
  return found;
}
