/**
 * The examples of the previous release's manual. As a program, it saves those of this checkout, which
 * is a step of a release.
 */
import { listFiles } from "../_project.ts";
import { examplesOf } from "./_examples.ts";

const SAVED = new URL("testdata/previous_manual.json", import.meta.url);
const MANUAL = /(?:^|\/)README\.md$|^docs\/(?!api\/|architecture\/|contributing\/).*\.md$/;

/** Programs by their place, such as `docs/libraries/kv.md:12`. */
export type Examples = Record<string, string>;

export function currentExamples(): Examples {
  const pages = listFiles().filter((path) => MANUAL.test(path));
  return Object.fromEntries(
    pages.flatMap((page) =>
      Array.from(examplesOf(page), ([line, source]) => [`${page}:${line}`, source])
    ),
  );
}

export function previousExamples(): Examples {
  return JSON.parse(Deno.readTextFileSync(SAVED));
}

if (import.meta.main) {
  Deno.writeTextFileSync(SAVED, `${JSON.stringify(currentExamples(), null, 2)}\n`);
}
