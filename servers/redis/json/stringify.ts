/** Writes JSON as byte strings, in the notation of RedisJSON. */
import { type JsonNode, needRoom, VALUES_PER_HEAP_CHECK } from "./node.ts";

/** The white space that JSON.GET adds. */
export interface Layout {
  /** Once for each level, at the start of a line. */
  indent: string;
  /** At the end of a line. */
  newline: string;
  /** Between a name and its value. */
  space: string;
}

/** No white space. */
export const COMPACT: Readonly<Layout> = { indent: "", newline: "", space: "" };

/** Doubles between these two are written without an exponent. */
const MIN_PLAIN = 1e-5;
const MAX_PLAIN = 1e16;

/** Returns the JSON text of a value. `checkHeap` is called now and then while a large one is written. */
export function stringify(
  root: JsonNode,
  { indent, newline, space }: Layout = COMPACT,
  checkHeap: () => void = needRoom,
): string {
  const chunks: string[] = [];
  let parts: string[] = [];

  function write(node: JsonNode, lineStart: string): void {
    if (parts.length >= VALUES_PER_HEAP_CHECK) {
      chunks.push(parts.join(""));
      parts = [];
      checkHeap();
    }
    if (node === null || typeof node !== "object") return void parts.push(scalarText(node));

    const isArray = Array.isArray(node);
    const inner = lineStart + indent;
    let isEmpty = true;
    parts.push(isArray ? "[" : "{");
    for (const [name, value] of node.entries()) {
      parts.push(isEmpty ? inner : `,${inner}`);
      if (!isArray) parts.push(`${JSON.stringify(name)}:${space}`);
      write(value, inner);
      isEmpty = false;
    }
    parts.push(isEmpty ? "" : lineStart, isArray ? "]" : "}");
  }

  write(root, newline);
  return chunks.join("") + parts.join("");
}

function scalarText(node: null | boolean | bigint | number | string): string {
  // It escapes the same characters as RedisJSON, and leaves the bytes of UTF-8 alone.
  if (typeof node === "string") return JSON.stringify(node);
  return typeof node === "number" ? doubleText(node) : String(node);
}

/** The shortest digits, always with a point or an exponent. */
function doubleText(value: number): string {
  if (value === 0) return Object.is(value, -0) ? "-0.0" : "0.0";
  const size = Math.abs(value);
  if (size < MIN_PLAIN || size >= MAX_PLAIN) return value.toExponential().replace("+", "");
  return Number.isInteger(value) ? `${value}.0` : String(value);
}
