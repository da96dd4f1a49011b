/**
 * The documents of the JSON benchmark: simdjson's, or without that suite made-up ones of the same
 * kinds.
 */
import { randomIntegers } from "../../_internal/testing/random.ts";
import { findSuite } from "../../_internal/testing/suites.ts";

const WORDS = ["tea", "garden", "Grüße", "日本語", 'a "quote"', "line\nbreak", "river", "2025"];

function generate(): Record<string, unknown> {
  const below = randomIntegers(1);
  const list = <T>(length: number, make: (index: number) => T) =>
    Array.from({ length }, (_, index) => make(index));
  const sentence = (words: number) => list(words, () => WORDS[below(WORDS.length)]).join(" ");
  const degrees = () => below(1e9) / 7e6 - 70;

  return {
    "generated texts": list(2_000, (id) => ({
      id,
      text: sentence(20),
      user: { name: sentence(2), isVerified: below(2) === 0, url: null },
    })),
    "generated records": list(8_000, (id) => ({
      id,
      prices: list(3, () => ({ amount: below(1e5), categoryId: below(1e9) })),
    })),
    "generated floats": list(50_000, () => [degrees(), degrees()]),
  };
}

/** Returns the bytes of each document by its name. */
export function jsonDocuments(): [name: string, bytes: Uint8Array][] {
  const folder = findSuite("json/bench");
  if (folder !== undefined) {
    return ["twitter", "citm_catalog", "canada"]
      .map((name) => [name, Deno.readFileSync(`${folder}/${name}.json`)]);
  }

  console.error("Using generated documents; `deno task suites` fetches those of simdjson");
  return Object.entries(generate())
    .map(([name, value]) => [name, new TextEncoder().encode(JSON.stringify(value))]);
}
