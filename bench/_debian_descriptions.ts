/**
 * The descriptions of Debian's packages, as documents and queries for the search benchmarks. They are
 * apt's `Translation-en`, which `apt-get update -o Acquire::Languages=en` fetches; `DEBIAN_DESCRIPTIONS`
 * may name an unpacked copy. Each package's section comes from `apt-cache`.
 */
import { setting } from "../_internal/testing/settings.ts";
import { randomIntegers } from "../_internal/testing/random.ts";

export interface Description {
  id: string;
  section: string;
  summary: string;
  body: string;
}

const LISTS = "/var/lib/apt/lists";

function output(program: string, ...args: string[]): string {
  return new TextDecoder().decode(new Deno.Command(program, { args }).outputSync().stdout);
}

function readTranslation(): string | undefined {
  const given = setting("DEBIAN_DESCRIPTIONS");
  if (given !== undefined) return Deno.readTextFileSync(given);
  try {
    const lists = [...Deno.readDirSync(LISTS)].filter(({ name }) =>
      /_main_i18n_Translation-en/.test(name)
    );
    const paths = lists.map(({ name }) => `${LISTS}/${name}`);
    return paths.length > 0 ? output("/usr/lib/apt/apt-helper", "cat-file", ...paths) : undefined;
  } catch {
    return undefined;
  }
}

/** Returns one description for each package, or nothing after saying how to get them. */
export function readDescriptions(): Description[] | undefined {
  const text = readTranslation();
  if (text === undefined) {
    console.error(
      "Debian's descriptions are absent: run `apt-get update -o Acquire::Languages=en` on Debian",
    );
    return undefined;
  }
  const sections = new Map(
    output("apt-cache", "dumpavail").split("\n\n").map((entry) =>
      [/^Package: (.*)/.exec(entry)?.[1], /^Section: (.*)/m.exec(entry)?.[1]] as const
    ),
  );
  const all = new Map<string, Description>();
  for (
    const [, id, summary, body] of text.matchAll(
      /^Package: (.*)\n.*\nDescription-en: (.*)((?:\n .*)*)/gm,
    )
  ) {
    const section = sections.get(id) ?? "other";
    all.set(id!, {
      id: id!,
      section,
      summary: summary!,
      body: body!.replace(/\n \.?/g, "\n").trim(),
    });
  }
  // Flat strings, as a program gets them from a file or a request.
  return JSON.parse(JSON.stringify([...all.values()]));
}

/** Makes up descriptions, in which a few words are frequent and most are rare. */
export function generateDescriptions(count: number): Description[] {
  const below = randomIntegers(1);
  const letters = (length: number) =>
    String.fromCharCode(...Array.from({ length }, () => 0x61 + below(26)));
  const words = Array.from({ length: 20_000 }, () => letters(3 + below(7)));
  const word = () => words[Math.floor(words.length ** (below(1e6) / 1e6))];
  const text = (length: number) => Array.from({ length }, word).join(" ");

  return Array.from({ length: count }, (_, index) => ({
    id: `package-${index}`,
    section: words[below(50)]!,
    summary: text(7),
    body: text(20 + below(80)),
  }));
}

/** Seeded pairs of words of three letters or more, each from one description, as often as they occur there. */
export function wordPairs(
  documents: Description[],
  count: number,
  areNeighbours: boolean,
): [string, string][] {
  let seed = 34;
  const below = (limit: number): number => (seed = seed * 48_271 % 2_147_483_647) % limit;
  const pairs: [string, string][] = [];
  while (pairs.length < count) {
    const words = documents[below(documents.length)]!.body.toLowerCase().split(/\s+/);
    const at = below(words.length);
    const pair: [string, string] = [
      words[at]!,
      words[areNeighbours ? at + 1 : below(words.length)] ?? "",
    ];
    if (pair[0] !== pair[1] && pair.every((word) => /^[a-z]{3,}$/.test(word))) pairs.push(pair);
  }
  return pairs;
}
