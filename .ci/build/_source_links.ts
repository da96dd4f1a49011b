/** Keeps the manual's links to source files alive in the npm package, which has only compiled code. */
import { cpSync } from "node:fs";
import { dirname, join, relative } from "@std/path/posix";
import { ROOT } from "../_project.ts";

const SOURCE_LINK = /(?<=\]\()[\w./]+\.ts(?=\))/g;
/** Their readers have a clone. */
const FOR_CLONES = /^docs\/(?:contributing\/|guides\/learn\.md)/;

/** Copies a source file for reading, under a name that no compiler takes, and returns that name. */
function provide(out: string, source: string): string {
  const copy = `docs/source/${source}.txt`;
  cpSync(join(ROOT, source), join(out, copy));
  return copy;
}

/** Rewrites a page that has been copied to the package in `out`. */
export function redirectSourceLinks(out: string, page: string): void {
  if (FOR_CLONES.test(page)) return;

  const folder = dirname(page);
  const text = Deno.readTextFileSync(join(out, page))
    .replaceAll(SOURCE_LINK, (target) => relative(folder, provide(out, join(folder, target))));
  Deno.writeTextFileSync(join(out, page), text);
}
