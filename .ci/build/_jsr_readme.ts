/** Turns the READMEs of the repository into the packages' pages on JSR. */
import { dirname, join } from "@std/path/posix";
import { INTERNAL, SCOPE, STD } from "./jsr_packages.ts";

/**
 * The target of a relative link. JSR shows a page of the manual as source, which has no anchors.
 */
const RELATIVE_TARGET = /(?<=\]\()(?![a-z]+:|#)(?<path>[^)#\s]+)(?:#[^)]*)?(?=\))/g;

export const INTERNAL_README: string = `# ${SCOPE}/${INTERNAL}\n\n` +
  "The code that groundwork's packages share. Do not import it: any version may change it.\n";

/**
 * Makes the links of the page at `path` absolute. `urlOf()` returns the address of a file of the
 * repository, and throws if no package has it.
 */
export function withAbsoluteLinks(
  path: string,
  text: string,
  urlOf: (target: string) => string,
): string {
  return text.replaceAll(RELATIVE_TARGET, (_, target) => urlOf(join(dirname(path), target)));
}

function firstSentenceOf(doc: string): string {
  const text = doc.replace(/^\/\*\*\s*|\s*\*\/\s*$/g, "").replaceAll(/^ ?\* ?/gm, "");
  const paragraph = text.split(/\n\n|\n@/)[0]!.replaceAll("\n", " ");
  const sentence = paragraph.split(/(?<=\.) (?=[A-Z`{])/)[0]!;
  return sentence.replaceAll(/\{@link(?:code)? ([^}]+)\}/g, "`$1`");
}

/**
 * Returns the last section of a module's page. `docs` has the comment of each public entry point.
 */
export function listOfEntries(name: string, docs: ReadonlyMap<string, string>): string {
  const entries = [...docs].sort().map(([entry, doc]) => {
    const url = `https://jsr.io/${SCOPE}/${name}/doc${entry.slice(1)}`;
    return `- [\`${SCOPE}/${name}${entry.slice(1)}\`](${url}): ${firstSentenceOf(doc)}`;
  });
  return `\n## Entry points\n\n${entries.join("\n")}\n\n` +
    "Paths that begin with `internal` serve groundwork's other packages, and any version may change " +
    `them. [\`${SCOPE}/${STD}\`](https://jsr.io/${SCOPE}/${STD}) has all modules under one name.\n`;
}

const CLONE_SET_UP = /^The package is not on JSR yet.*$/m;
/** The clone's folder at the start of a path. */
const OF_THE_CLONE = /\.\.\/groundwork\//g;
const BEFORE_ENTRY_POINT = /(?<=^deno run (?:-\S+ )*)(?=@)/gm;

/** Replaces the commands that use a clone with those that use a package on JSR. */
export function withJsrCommands(readme: string, packageName: string): string {
  if (!CLONE_SET_UP.test(readme)) throw new Error(`The README of ${packageName} lacks its set-up`);

  const setUp = ["```sh ignore", `deno add jsr:${packageName}`, "```"].join("\n");
  return readme.replace(CLONE_SET_UP, setUp)
    .replaceAll(OF_THE_CLONE, "")
    .replaceAll(BEFORE_ENTRY_POINT, "jsr:");
}
