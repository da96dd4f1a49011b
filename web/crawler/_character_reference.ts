/** Character references: HTML Standard, sections 13.2.5.72 to 13.2.5.80. */
import { ENTITIES } from "./_entities.ts";

const NAME = /[a-zA-Z\d]{1,31};?/y;
/** References to the C1 controls stand for these characters of windows-1252. */
const C1 = "€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ";

let table: Map<string, string> | undefined;

function readTable(): Map<string, string> {
  const names = new Map<string, string>();
  let text = "";
  for (const [, codes, name, isLegacy] of ENTITIES.matchAll(/(?:(\S+)=)?(\w+)(\?)?/g)) {
    if (codes) text = String.fromCodePoint(...codes.split("+").map((code) => parseInt(code, 16)));
    names.set(`${name};`, text);
    if (isLegacy) names.set(name!, text);
  }
  return names;
}

/** The longest named reference behind an ampersand, with its length in the input. */
export function namedReference(
  input: string,
  at: number,
  isInAttribute: boolean,
): { text: string; length: number } | undefined {
  table ??= readTable();
  NAME.lastIndex = at;
  for (let name = NAME.exec(input)?.[0]; name; name = name.slice(0, -1)) {
    const text = table.get(name);
    if (text === undefined) continue;
    // `?a=1&copy=2` is a query, not a copyright sign.
    const isQuery = isInAttribute && !name.endsWith(";") &&
      /[=a-zA-Z\d]/.test(input.charAt(at + name.length));
    return isQuery ? undefined : { text, length: name.length };
  }
}

export function numericReference(code: number): string {
  if (code === 0 || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff)) return "\ufffd";
  return C1[code - 0x80] ?? String.fromCodePoint(code);
}
