/** The package's manual as a search index in memory, with a document for each section. */
import { SearchIndex } from "../../../servers/elasticsearch/mod.ts";

/** A part of a page, from one heading to the next. */
export interface Section {
  /** The heading's fragment in a URL. */
  readonly anchor: string;
  readonly heading: string;
  readonly markdown: string;
}

/** The manual, and its index. */
export interface Manual {
  /** The sections by the page's name, which is its path without `.md`: `services/redis`. */
  readonly pages: ReadonlyMap<string, readonly Section[]>;
  readonly index: SearchIndex;
}

const FOLDER = new URL("../../../docs/", import.meta.url);
const TEXT = { type: "text", analyzer: "english", variants: { words: "text" } } as const;

/** Splits a page at its headings, whose anchors are those that GitHub gives them. */
export function sectionsOf(markdown: string): Section[] {
  const parts: string[][] = [];
  let isInCode = false;
  for (const line of markdown.split(/\r?\n/)) {
    if (/^\s*```/.test(line)) isInCode = !isInCode;
    if (parts.length === 0 || (!isInCode && /^#{1,4} /.test(line))) parts.push([]);
    parts.at(-1)!.push(line);
  }
  const uses = new Map<string, number>();
  return parts.map((lines) => {
    const heading = plainText(lines[0]!.replace(/^#+ /, ""));
    const slug = heading.toLowerCase().replace(/[^\p{L}\p{N} _-]/gu, "").replaceAll(" ", "-");
    const count = uses.get(slug) ?? 0;
    uses.set(slug, count + 1);
    return { anchor: count === 0 ? slug : `${slug}-${count}`, heading, markdown: lines.join("\n") };
  });
}

function plainText(markdown: string): string {
  return markdown.replace(/^\s*```.*$|^[-|: ]+$|^- |`|\*\*/gm, "")
    .replace(/\[([^[\]]*)\]\([^()]*\)/g, "$1")
    .replace(/^\|(.*)\|$/gm, (_, cells: string) => `${cells.replace(/ +\| +/g, " · ").trim()}\n`);
}

async function readPages(folder: string, pages: Map<string, Section[]>): Promise<void> {
  for await (const { name, isDirectory } of Deno.readDir(new URL(folder, FOLDER))) {
    const path = folder + name;
    if (isDirectory) await readPages(`${path}/`, pages);
    else if (name.endsWith(".md")) {
      pages.set(path.slice(0, -3), sectionsOf(await Deno.readTextFile(new URL(path, FOLDER))));
    }
  }
}

/** Reads and indexes the manual. It is empty if the package came without one, as from JSR. */
export async function loadManual(): Promise<Manual> {
  const pages = new Map<string, Section[]>();
  try {
    if (FOLDER.protocol === "file:") await readPages("", pages);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
  const index = await SearchIndex.open(undefined, {
    dynamic: false,
    meta: { searchFields: ["title^2", "text"] },
    fields: { title: TEXT, text: TEXT, topic: "keyword", page: "keyword" },
  });
  // The generated API reference is longer than all other pages, and would crowd them out.
  const names = [...pages.keys()].filter((name) => !name.startsWith("api/"));
  await index.putAll(
    names.sort().flatMap((name) => {
      const sections = pages.get(name)!;
      const page = sections[0]!.heading;
      return sections.map(({ anchor, heading, markdown }) => ({
        id: `${name}#${anchor}`,
        title: heading === page ? page : `${page} › ${heading}`,
        text: plainText(markdown.slice(markdown.indexOf("\n") + 1)),
        topic: name.includes("/") ? name.split("/")[0] : "guides",
        page,
      }));
    }),
  );
  return { pages, index };
}
