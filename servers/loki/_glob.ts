import { Re2 } from "../../parser/regexp/mod.ts";

/** Returns a test for names that match a pattern with the wildcards `*` and `?`. */
export function globMatcher(glob: string): (name: string) => boolean {
  if (!/[*?]/.test(glob)) return (name) => name === glob;
  const source = glob.replace(/[^*?]+|./gs, (part) => (
    part === "*" ? ".*" : part === "?" ? "." : Re2.escape(part)
  ));
  const pattern = new Re2(source, { dotAll: true });
  return (name) => pattern.testWhole(name);
}
