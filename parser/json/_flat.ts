/** Bounds the memory of strings that are decoded escape by escape. */

/** Escapes after which the text decoded so far is flattened. */
export const FLATTEN_EVERY = 1024;

/** Returns the text in one piece. V8 keeps a node of 32 bytes for each `+=` until the string is read, so this reads it. */
export function flat(text: string): string {
  return text.charCodeAt(0) >= 0 ? text : "";
}
