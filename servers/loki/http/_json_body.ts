/** Large JSON responses. As one string, a result would need several times its own memory on the heap. */
import { Buffer } from "node:buffer";

const PART_LENGTH = 256 * 1024;

/** Serializes the outer `depth` levels of arrays and plain objects piece by piece, outside the heap. */
export function toJsonBytes(
  body: unknown,
  depth: number,
  replacer?: (name: string, value: unknown) => unknown,
): Uint8Array {
  const parts: Uint8Array[] = [];
  let text = "";
  const write = (value: unknown, levels: number) => {
    if (levels === 0 || typeof value !== "object" || value === null || "toJSON" in value) {
      text += JSON.stringify(value, replacer);
      if (text.length < PART_LENGTH) return;
      parts.push(Buffer.from(text));
      text = "";
      return;
    }
    const isArray = Array.isArray(value);
    let separator = "";
    text += isArray ? "[" : "{";
    for (const [key, item] of isArray ? value.entries() : Object.entries(value)) {
      if (item === undefined) continue;
      text += isArray ? separator : `${separator}${JSON.stringify(key)}:`;
      separator = ",";
      write(item, levels - 1);
    }
    text += isArray ? "]" : "}";
  };
  write(body, depth);
  return Buffer.concat([...parts, Buffer.from(text)]);
}
