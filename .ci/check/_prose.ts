const CODE_BLOCK = /^ *```.*?^ *```$/gms;
const LINK_TARGET = /\]\([^)]*\)/g;

/** Counts the words of a page outside its blocks of code. Headings and tables count. */
export function countProse(text: string): number {
  const prose = text.replace(CODE_BLOCK, "").replace(LINK_TARGET, "]");
  return prose.split(/\s+/).filter((word) => /[\p{L}\p{N}]/u.test(word)).length;
}
