const ESCAPES: Record<number, string> = {
  10: "\\n",
  13: "\\r",
  9: "\\t",
  7: "\\a",
  8: "\\b",
  34: '\\"',
  92: "\\\\",
};

/** Bytes in double quotes with escapes, as MONITOR and DEBUG show them. */
export function quote(text: string): string {
  let quoted = '"';
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    quoted += ESCAPES[code] ??
      (code >= 32 && code < 127 ? text[i] : `\\x${code.toString(16).padStart(2, "0")}`);
  }
  return quoted + '"';
}
