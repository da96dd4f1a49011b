/** The extension `pg_trgm`: the similarity of whole strings (PostgreSQL 15, appendix F.35). */
import { lowerCase } from "../types/text.ts";
import type { CallContext } from "../types/type.ts";
import { Library } from "./library.ts";

function trigramsOf(text: string): Set<string> {
  const trigrams = new Set<string>();
  for (const [word] of lowerCase(text).matchAll(/[\p{Alphabetic}\p{Nd}]+/gu)) {
    let [first, second] = [" ", " "];
    for (const third of `${word} `) {
      trigrams.add(first + second + third);
      [first, second] = [second, third];
    }
  }
  return trigrams;
}

function similarity(a: string, b: string): number {
  const [left, right] = [trigramsOf(a), trigramsOf(b)];
  const shared = [...left].filter((trigram) => right.has(trigram)).length;
  return shared && Math.fround(shared / (left.size + right.size - shared));
}

function threshold(context: CallContext): number {
  return Number(context.setting("pg_trgm.similarity_threshold"));
}

export function defineTrigrams({ registry }: Library): void {
  const library = new Library(registry, "pg_trgm");
  library.scalar("similarity(text, text) -> float4", similarity);
  library.scalar("text <-> text -> float4", (a, b) => Math.fround(1 - similarity(a, b)));
  library.contextual(
    "text % text -> bool",
    (context, a, b) => similarity(a, b) >= threshold(context),
  );
  library.contextual("show_limit() -> float4", (context) => Math.fround(threshold(context)));
}
