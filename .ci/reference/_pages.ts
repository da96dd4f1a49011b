/** Arranges the reference: an index for each module, and a page for each of its categories. */
import { dirname, relative } from "@std/path/posix";
import { type Export, membersOf, partsOf, tagOf, type Type } from "./_nodes.ts";
import { type Context, writeSection } from "./_section.ts";
import { readParameter } from "./_types.ts";

/** An index and its pages. */
export interface Chapter {
  /** The name of the index, and of the folder with the pages. */
  name: string;
  title: string;
  /** The exports by the title of their page. */
  topics: Map<string, Export[]>;
  /** The names of the exports that another chapter describes. */
  shared?: string[];
}

const FIRST_TOPIC = "Start here";
const NOTE = "Generated from the source's TSDoc by `deno task reference`.";

/** Groups a module's exports by their `@category`. Those of another module are left to it. */
export function chapterOf(name: string, exports: Export[]): Chapter {
  const visible = exports.filter(({ declarations: [first] }) =>
    first!.kind !== "reference" && tagOf(first!, "internal") === undefined
  ).sort((a, b) => a.name.localeCompare(b.name, "en"));

  const topics = new Map<string, Export[]>();
  for (const item of visible) {
    const topic = tagOf(item.declarations[0]!, "category") ?? "Other types";
    topics.set(topic, [...topics.get(topic) ?? [], item]);
  }

  const rank = (topic: string) => topic === FIRST_TOPIC ? "" : topic;
  const sorted = [...topics].sort(([a], [b]) => rank(a).localeCompare(rank(b), "en"));
  const shared = exports.filter(({ declarations }) => declarations[0]!.kind === "reference")
    .map(({ name }) => name);
  return { name, title: `\`${name.replace("_", "/")}\``, topics: new Map(sorted), shared };
}

function pathOf(chapter: Chapter, topic: string): string {
  return `${chapter.name}/${topic.toLowerCase().replace(/\W+/g, "_")}.md`;
}

function addressesOf(chapter: Chapter): [name: string, address: string][] {
  return [...chapter.topics].flatMap(([topic, exports]) => {
    const anchors = exports.map(({ name }) => name.toLowerCase());
    return exports.map(({ name }, index): [string, string] => {
      // Headings that differ only in case, such as `sql` and `Sql`, get numbered anchors.
      const earlier = anchors.slice(0, index).filter((anchor) => anchor === anchors[index]).length;
      return [name, `${pathOf(chapter, topic)}#${anchors[index]}${earlier ? `-${earlier}` : ""}`];
    });
  });
}

/** Finds the types that are named like options or passed as `options`, and those they extend. */
function findOptionTypes(exports: Export[]): Set<string> {
  const found = new Set(
    exports.map(({ name }) => name).filter((name) => /^[A-Z].*(?:Options|Limits|Init)$/.test(name)),
  );
  const add = (type: Type | undefined) => {
    for (const part of partsOf(type)) if (part.kind === "typeRef") found.add(part.value.typeName);
  };

  const parameters = exports.flatMap(({ declarations }) => declarations)
    .flatMap(({ def }) => [def, ...membersOf(def)])
    .flatMap(({ params = [] }) => params);
  for (const parameter of parameters) {
    if ((parameter.left ?? parameter).name === "options") add(readParameter(parameter).type);
  }

  for (const name of found) {
    const parents = exports.find((item) => item.name === name)?.declarations[0]?.def.extends;
    if (Array.isArray(parents)) parents.forEach(add);
  }
  return found;
}

/** Returns the text of each page by its path, and reports what the comments fail to say. */
export function writePages(chapters: Chapter[], report: Context["report"]): Map<string, string> {
  const pages = new Map<string, string>();
  const everywhere = chapters.flatMap(addressesOf);
  for (const chapter of chapters) {
    // A name that several modules declare gets no link, rather than a wrong one.
    const shared = (chapter.shared ?? [])
      .map((wanted) => everywhere.filter(([name]) => name === wanted))
      .filter((found) => found.length === 1).flat();
    const addresses = new Map([...shared, ...addressesOf(chapter)]);
    const optionTypes = findOptionTypes([...chapter.topics.values()].flat());
    const index = [`# API reference: ${chapter.title}`, NOTE];

    for (const [topic, exports] of chapter.topics) {
      const path = pathOf(chapter, topic);
      const linkTo = (name: string) => {
        const address = addresses.get(name);
        if (address?.startsWith(path)) return address.slice(path.length);
        return address && relative(`/${dirname(path)}`, `/${address}`);
      };
      const context: Context = { linkTo, isOptions: (name) => optionTypes.has(name), report };

      const blocks = [
        `# ${chapter.title}: ${topic}`,
        `${NOTE} See also [the index](../${chapter.name}.md).`,
        ...exports.map((item) => writeSection(item, context)),
      ];
      pages.set(path, `${blocks.join("\n\n")}\n`);

      const links = exports.map(({ name }) => `[\`${name}\`](${addresses.get(name)})`);
      index.push(`## ${topic}`, links.join(",\n"));
    }
    pages.set(`${chapter.name}.md`, `${index.join("\n\n")}\n`);
  }
  return pages;
}
